package chain

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func files(names ...string) (all []File) {
	for _, n := range names {
		all = append(all, File{Name: n, Size: 1, Version: "a"})
	}
	return all
}

// Take and Waiting are for a list of files.
func (c Chain) Take(seen []File) []Link    { return c.Decide(Table{Settled: seen}).Take() }
func (c Chain) Waiting(seen []File) []File { return c.Decide(Table{Settled: seen}).With(Update) }

// trained is the chain behind a job for each group of names.
func trained(groups ...string) (c Chain) {
	for _, g := range groups {
		c = c.Apply([]Link{{Number: c.next(), State: Training, Files: files(strings.Fields(g)...)}})
		c = c.Apply(c.Done("hash", "place"))
	}
	return c
}

// show is a chain in short: states, with the names of the files.
func (c Chain) show() string {
	var all []string
	for _, l := range c {
		one := l.State
		for _, f := range l.Files {
			one += " " + f.Name
			if f.Late {
				one += "(late)"
			}
		}
		all = append(all, one)
	}
	return strings.Join(all, "; ")
}

// Fault P21: a followed file is late, damaged, or gone again.
func TestTake(t *testing.T) {
	changed := files("a", "b", "c")
	changed[0].Version = "b"
	for name, c := range map[string]struct {
		chain Chain
		seen  []File
		want  string
	}{
		"nothing there":          {nil, nil, ""},
		"many at once":           {nil, files("a", "b", "c"), "training a b c"},
		"a new one":              {trained("a"), files("a", "b"), "trained a; training b"},
		"a late one":             {trained("b"), files("a", "b", "c"), "trained b; training a(late) c"},
		"changed after it":       {trained("a"), changed, "trained a; training b c"},
		"aside":                  {Chain{{Number: 1, State: Aside, Cause: Skipped, Files: files("a")}}, files("a"), "aside a"},
		"mended":                 {Chain{{Number: 1, State: Aside, Cause: Failed, Job: "m", Files: files("a", "b")}}, changed, "aside b; training a c"},
		"skipped and touched":    {Chain{{Number: 1, State: Aside, Cause: Skipped, Files: files("a", "b")}}, changed, "aside a b; training c"},
		"one at a time":          {Chain{{Number: 1, State: Training, Files: files("a")}}, files("a", "b"), "training a"},
		"half of those failed":   {Chain{{Number: 1, State: Again, Files: files("a", "b", "c")}}, files("a", "b", "c", "d"), "again c; training a b"},
		"not the files' fault":   {Chain{{Number: 1, State: Again, Files: files("a", "b"), Once: true}}, files("a", "b"), "aside; training a b"},
		"the vanished is as new": {trained("a"), files("b"), "trained a; training b"},
	} {
		if got := c.chain.Apply(c.chain.Take(c.seen)).show(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestManyFilesAreSeveralJobs(t *testing.T) {
	var seen []File
	for i := range 2*FilesMax + 1 {
		seen = append(seen, File{Name: fmt.Sprintf("%06d", i)})
	}
	var c Chain
	for _, want := range []int{FilesMax, FilesMax, 1} {
		c = c.Apply(c.Take(seen))
		if l := c.Active(); l == nil || len(l.Files) != want {
			t.Fatalf("link %+v, want %d files", l, want)
		}
		c = c.Apply(c.Done("hash", "place"))
	}
}

// TestCorrections are what people do after a bad day.
func TestCorrections(t *testing.T) {
	week := trained("a", "b", "c d", "e")
	busy := week.Apply(week.Take(files("a", "b", "c", "d", "e", "f")))
	back := func(to uint64) func(Chain) ([]Link, error) {
		return func(c Chain) ([]Link, error) { return c.BackTo(to) }
	}
	leave := func(name string) func(Chain) ([]Link, error) {
		return func(c Chain) ([]Link, error) { return c.LeaveOut(false, files(name)[0]) }
	}
	retry := func(name string) func(Chain) ([]Link, error) {
		return func(c Chain) ([]Link, error) { return c.Retry(name) }
	}
	gone := slices.Clone(week)
	gone[0].Checkpoint = ""
	for name, c := range map[string]struct {
		chain Chain
		do    func(Chain) ([]Link, error)
		want  string // an error, or the chain
	}{
		"back one":             {week, back(3), "trained a; trained b; trained c d; aside e"},
		"back two while busy":  {busy, back(2), "trained a; trained b; aside c d; aside e; aside"},
		"back to none":         {week, back(9), "the follower has no model 000009"},
		"back too far":         {gone, back(1), "model 000001 is not kept any more"},
		"leave out what's new": {week, leave("f"), "trained a; trained b; trained c d; trained e; aside f"},
		"leave out a bad day":  {busy, leave("c"), "trained a; trained b; aside; aside; aside; aside c"},
		"of the first job":     {week, leave("a"), "aside; aside; aside; aside; aside a"},
		"that is trained now":  {busy, leave("f"), "trained a; trained b; trained c d; trained e; aside; aside f"},
		"behind the kept":      {gone, leave("b"), "the one before it is not kept any more"},
		"retry":                {Chain{{Number: 1, State: Aside, Cause: Skipped, Files: files("a", "b")}}, retry("a"), "aside b"},
		"retry the trained":    {week, retry("a"), "a is not set aside: it is trained"},
		"retry nothing":        {week, retry("x"), "x is not set aside"},
		"retry what failed": {Chain{{Number: 1, State: Aside, Cause: Skipped, Files: files("before")}, {Number: 2, State: Aside, Cause: Failed, Files: files("a"), Job: "clicks-000002"}},
			func(c Chain) ([]Link, error) { return c.RetryAll(), nil }, "aside before; aside"},
	} {
		changed, err := c.do(c.chain)
		got := c.chain.Apply(changed).show()
		if err != nil {
			got = err.Error()
		}
		if got != c.want && (err == nil || !strings.Contains(got, c.want)) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestUnkept(t *testing.T) {
	c := trained("a", "b", "c", "d")
	numbers := func(links []Link) (n []uint64) {
		for _, l := range links {
			n = append(n, l.Number)
		}
		return n
	}
	if got := numbers(c.Unkept(3)); !slices.Equal(got, []uint64{1}) {
		t.Errorf("%v go", got)
	}
	changed, err := c.BackTo(2)
	if err != nil {
		t.Fatal(err)
	}
	if got := numbers(c.Apply(changed).Unkept(1)); !slices.Equal(got, []uint64{3, 1}) {
		t.Errorf("with the second as the newest %v go", got)
	}
}

// TestEveryFileOnce: whatever fails and whatever people do, no model has learned from a file twice,
// and in the end every sound file is in the newest one.
// Fault P21: a followed file changes.
func TestEveryFileOnce(t *testing.T) {
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		var c Chain
		var seen []File
		learned := map[uint64][]string{} // by link
		damaged := map[string]bool{}
		step := func(people bool) {
			var changed []Link
			switch l := c.Active(); {
			case people && r.IntN(12) == 0:
				changed, _ = c.BackTo(r.Uint64N(9)) // refused when it has no model
			case people && r.IntN(12) == 0 && len(seen) > 0:
				f := seen[r.IntN(len(seen))]
				damaged[f.Name] = true // it does not come back
				changed, _ = c.LeaveOut(false, f)
			case l == nil:
				changed = c.Take(seen)
			case slices.ContainsFunc(l.Files, func(f File) bool { return damaged[f.Name] }):
				changed = c.Failed("damaged", r.IntN(2) == 0)
			case people && r.IntN(5) == 0:
				changed = c.Failed("no memory", false)
			default:
				if head := c.Head(); head != nil {
					learned[l.Number] = slices.Clone(learned[head.Number])
				}
				for _, f := range l.Files {
					learned[l.Number] = append(learned[l.Number], f.Name)
				}
				changed = c.Done("hash", "place")
			}
			c = c.Apply(changed)
		}
		for i := range 40 {
			if r.IntN(3) == 0 {
				f := File{Name: fmt.Sprintf("%02d", i)}
				damaged[f.Name] = r.IntN(6) == 0
				seen = append(seen, f)
			}
			step(true)
		}
		for _, l := range c { // and what went back is tried again
			for _, f := range l.Files {
				if l.State == Aside && !damaged[f.Name] {
					changed, err := c.Retry(f.Name)
					if err != nil {
						t.Fatal(err)
					}
					c = c.Apply(changed)
				}
			}
		}
		for c.Active() != nil || c.Take(seen) != nil {
			step(false)
		}
		var want []string
		for _, f := range seen {
			if !damaged[f.Name] {
				want = append(want, f.Name)
			}
		}
		var got []string
		if head := c.Head(); head != nil {
			got = slices.Sorted(slices.Values(learned[head.Number]))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: the newest model has learned from %v, want %v\n%s", seed, got, want, c.show())
		}
	}
}

// Fault P21: a followed file is unfinished.
func TestSettling(t *testing.T) {
	s := Settling{Time: 5 * time.Second}
	now := time.Unix(0, 0)
	growing := func(size int64) []File { return []File{{Name: "a", Size: size}} }
	for i, c := range []struct {
		after time.Duration
		found []File
		still int
	}{{0, growing(1), 0}, {4, growing(1), 0}, {1, growing(2), 0}, {4, growing(2), 0}, {1, growing(2), 1}, {1, nil, 0}, {1, growing(2), 0}, {5, growing(2), 1}} {
		now = now.Add(c.after * time.Second)
		if got := s.Still(c.found, now); len(got) != c.still {
			t.Errorf("look %d: %v stand still, want %d", i, got, c.still)
		}
	}
}

// TestTheSettingsOfAStoreAreNoPartOfAName: people leave them out, and another launch may have others.
func TestTheSettingsOfAStoreAreNoPartOfAName(t *testing.T) {
	const name = "s3://data/days/04.csv"
	file := File{Name: name + "?region=x&endpoint=http://10.0.0.1:9000"}
	c := Chain{{Number: 1, State: Trained, Files: []File{file}}}
	for _, given := range []string{"04.csv", "days/04.csv", name, file.Name, "04.csv?region=x&endpoint=http://10.0.0.1:9000"} {
		if got, err := c.Find(given, nil); err != nil || got != file {
			t.Errorf("%s is %v, %v", given, got, err)
		}
	}
	if waiting := c.Waiting([]File{{Name: name + "?region=y"}}); len(waiting) > 0 {
		t.Errorf("%v would be trained on again", waiting)
	}
}
