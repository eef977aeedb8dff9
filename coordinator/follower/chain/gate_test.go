package chain

import (
	"fmt"
	"testing"
)

// step takes the next job and ends it: with a rejection, or with a model if there is none.
func (c Chain) step(seen []File, r *Rejection) Chain {
	c = c.Apply(c.Take(seen))
	c[len(c)-1].Job = "m"
	if r != nil {
		return c.Apply(c.Rejected(*r, nil))
	}
	return c.Apply(c.Done("hash", "place"))
}

func bad(names ...string) *Rejection {
	r := &Rejection{Files: map[string]string{}}
	for _, n := range names {
		r.Files[n] = "it is bad"
	}
	return r
}

func TestAReleasedFileIsTrainedAlone(t *testing.T) {
	seen := files("a", "b", "c", "d", "e")
	c := trained("a").step(seen[:4], bad("b", "c", "d"))
	if got := c.Waiting(seen[:4]); got != nil {
		t.Fatalf("files that are held back wait: %v", got)
	}
	released, err := c.Retry("c")
	if err != nil {
		t.Fatal(err)
	}
	c = c.Apply(released)
	if next := c.Apply(c.Take(seen)); !next.Active().Overruled() || next.show() != "trained a; aside b d; training c" {
		t.Errorf("after the release: %s", next.show())
	}
	c = c.step(seen, nil).step(seen, nil)
	if want := "trained a; aside b d; trained c; trained e"; c.show() != want || c.Take(seen) != nil {
		t.Errorf("%s, then %v; want %s", c.show(), c.Take(seen), want)
	}
}

func TestAReleaseCountsForOneJobAndOneVersionOfTheFile(t *testing.T) {
	seen := files("a")
	c := Chain{}.step(seen, bad("a"))
	released, _ := c.Retry("a")
	c = c.Apply(released)
	if next := c.Apply(c.Take([]File{{Name: "a", Size: 2}})); next.Active().Overruled() {
		t.Error("a file that has changed since its release is not checked")
	}
	c = c.Apply(c.Take(seen))
	if c = c.Apply(c.Failed("it is damaged", true)); c.Take(seen) != nil {
		t.Errorf("a released file whose job has failed is taken for ever: %s", c.show())
	}
}

func TestHalvesFindTheFileThatMakesTheModelWorse(t *testing.T) {
	seen, worse := files("a", "b", "c", "d"), &Rejection{Model: "it is worse"}
	c := trained("a").step(seen, worse).step(seen, worse).step(seen, nil).step(seen, worse).step(seen, nil)
	if want := "trained a; aside; aside; trained b; aside c; trained d"; c.show() != want || c[4].Files[0].HeldBack != worse.Model {
		t.Errorf("%s, want %s: %v", c.show(), want, c[4])
	}
}

func TestManyFilesThatAreCheckedAgainFitIntoOneWrite(t *testing.T) {
	var c Chain
	var seen []File
	for day := range 300 {
		seen = append(seen, files(fmt.Sprintf("%03d", day))...)
		c = c.step(seen, bad(seen[day].Name))
	}
	if changed := c.Decide(Table{Settled: seen, Edited: 300}).Take(); len(changed) != sourcesMax+1 {
		t.Errorf("one write changes %d links", len(changed))
	}
}
