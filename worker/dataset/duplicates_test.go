package dataset

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// events returns lines of label, a, b, a unique id and the weight 1. a and b have so many values.
func events(seed uint64, n, as, bs int) (all []string) {
	r := rand.New(rand.NewPCG(seed, 0))
	for i := range n {
		a, label := r.IntN(as), 0
		if r.IntN(10) < 2+a%2*3 {
			label = 1
		}
		all = append(all, fmt.Sprintf("%d,a%d,%d,e%d-%d,1\n", label, a, r.IntN(bs), seed, i))
	}
	return all
}

// eventData has a holdout and a statistic. The groups of its batches are the ids.
func eventData(t *testing.T, files ...[]string) job.Data {
	texts := map[string]string{}
	for i, f := range files {
		texts[fmt.Sprintf("train-%d.csv", i)] = "label,a,b,id,w\n" + strings.Join(f, "")
	}
	d := filesOf(t, "csv", texts)
	d.Rules, d.Group, d.Holdout = job.RulesRecords, "id", &job.Holdout{Valid: 0.2}
	d.Fields = append(d.Fields, job.Field{Name: "rate", Column: "a", Statistic: "target"})
	return d
}

// placesOf returns the split and the fold of every event.
func placesOf(t *testing.T, d job.Data) map[uint64]string {
	s, places := open(t, d), map[uint64]string{}
	for _, split := range []string{"train", "valid"} {
		b := all(t, s, split)
		for i, id := range b.Groups {
			place := fmt.Sprint(split, b.Folds[i])
			if before, ok := places[id]; ok && before != place {
				t.Fatalf("copies are in %s and %s", before, place)
			}
			places[id] = place
		}
	}
	return places
}

func TestRecordsKeepTheirSplitsAndFolds(t *testing.T) {
	t.Parallel()
	for name, values := range map[string]int{"many values": 1000, "few values": 6} {
		day, other := events(1, 3000, values, values), events(2, 900, values, values)
		corrected, reversed := slices.Clone(day), slices.Clone(day)
		slices.Reverse(reversed)
		for i := range 100 {
			corrected[i] = "1" + day[i][1:]
		}
		fewer := eventData(t, day)
		fewer.Fields = []job.Field{{Name: "b"}, {Name: "a"}, {Name: "pair", Cross: []string{"a", "b"}, Statistic: "count"}}
		changes := map[string]job.Data{"a file before": eventData(t, other, day), "a file twice": eventData(t, day, day), "corrected labels": eventData(t, corrected),
			"a rolling file": eventData(t, slices.Concat(day[700:], other)), "other statistics": fewer}
		if values > 6 {
			changes["reversed copies"] = eventData(t, slices.Concat(reversed, day[:1000]))
		}
		want := placesOf(t, eventData(t, day))
		for change, d := range changes {
			moved := 0
			for id, place := range placesOf(t, d) {
				if was, ok := want[id]; ok && was != place {
					moved++
				}
			}
			if moved > 0 && (values > 6 || moved > 16) { // the first records of a file have no neighbors
				t.Errorf("%s, %s: %d records have moved", name, change, moved)
			}
		}
	}
}

func TestNaturalRepeatsAreToldFromCopies(t *testing.T) {
	t.Parallel()
	day := events(1, 9000, 1000, 1000)
	positives := slices.DeleteFunc(slices.Clone(day), func(line string) bool { return line[0] == '0' })
	var snapshots [][]string
	for seed := range uint64(3) {
		snapshots = append(snapshots, nil)
		for user, line := range events(seed, 1000, 2, 1) {
			snapshots[seed] = append(snapshots[seed], fmt.Sprintf("%c,u%d,0,e,1\n", line[0], user))
		}
	}
	for name, c := range map[string]struct {
		files  [][]string
		by     string
		copies bool
	}{
		"distinct":                 {[][]string{day}, job.ByContent, false},
		"doubled":                  {[][]string{day, day}, job.ByContent, true},
		"oversampled":              {[][]string{day, slices.Repeat(positives, 5)}, job.ByContent, true},
		"doubled among repeats":    {[][]string{slices.Repeat(events(1, 4000, 100, 100), 2)}, job.ByContent, true},
		"two records":              {[][]string{events(1, 2000, 2, 1)}, job.ByNeighbors, false},
		"rare ids alone":           {[][]string{events(1, 9000, 4000, 1)}, job.ByNeighbors, false},
		"sorted":                   {[][]string{slices.Sorted(slices.Values(events(1, 3000, 3, 1)))}, "", false},
		"the same users every day": {snapshots, job.ByPosition, false},
	} {
		d := eventData(t, c.files...)
		s := open(t, d)
		by, share := d.WithFits(s.Fits()).IdentifiedBy(), float64(s.splits["valid"].Rows())/float64(len(slices.Concat(c.files...)))
		if notices := fmt.Sprint(s.Notices()); c.by != "" && by != c.by || math.Abs(share-0.2) > 0.03 || strings.Contains(notices, "duplicate") != c.copies {
			t.Errorf("%s: by %s, %.3f are held out; %s", name, by, share, notices)
		}
		shared, err := openShared(t, d, 3)
		if err != nil || shared.Digest() != s.Digest() || !cmp.Equal(shared.Fits(), s.Fits()) || !cmp.Equal(shared.Notices(), s.Notices()) || !same(all(t, shared, "valid"), all(t, s, "valid")) {
			t.Errorf("%s: a shared pass finds something else: %v", name, err)
		}
		scored, err := OpenScoring(t.Context(), d.WithFits(s.Fits()), "valid", quiet())
		if err != nil || !same(all(t, scored, "valid"), all(t, s, "valid")) {
			t.Fatalf("%s: scoring finds another holdout: %v", name, err)
		}
		scored.Close()
	}
}

func TestAnIDIdentifiesRecords(t *testing.T) {
	day := events(1, 2000, 3, 2)
	a, b := eventData(t, day), eventData(t, slices.Sorted(slices.Values(slices.Concat(day, day))))
	a.Identity.Columns, b.Identity.Columns, b.Fields = []string{"id"}, []string{"id"}, b.Fields[1:]
	if !cmp.Equal(placesOf(t, a), placesOf(t, b)) {
		t.Error("records have moved")
	}
}

func TestAHoldoutKeepsGroupsWhole(t *testing.T) {
	d := eventData(t, events(1, 4000, 50, 400))
	d.Fields, d.Group, d.Holdout.Group = fields("a"), "b", "b"
	s := open(t, d)
	train, valid := all(t, s, "train").Groups, all(t, s, "valid").Groups
	if len(valid) < 600 || len(valid) > 1000 || slices.ContainsFunc(valid, func(g uint64) bool { return slices.Contains(train, g) }) {
		t.Errorf("%d records are held out, or a group is in both splits", len(valid))
	}
}

func TestOverlapBetweenSplitsIsReported(t *testing.T) {
	for _, values := range []int{5, 100, 1000} {
		for _, copied := range []int{0, 400} {
			train := events(1, 3000, values, values)
			d := eventData(t, train)
			d.Holdout, d.Valid = nil, []string{write(t, d.Root, "valid.csv", "label,a,b,id,w\n"+strings.Join(slices.Concat(train[:copied], events(2, 600, values, values)), ""))}
			if notices := fmt.Sprint(open(t, d).Notices()); strings.Contains(notices, "of valid duplicate") != (copied > 0) {
				t.Errorf("%d values, %d copies: %s", values, copied, notices)
			}
		}
	}
}

func TestAWeightFitsLikeRepeatedRecords(t *testing.T) {
	fits := func(line func(record string, times int) string, weight string) []job.Fit {
		d := filesOf(t, "csv", map[string]string{"train.csv": "x,y,class,w\n" + lines(9000, func(i int) string {
			return line(fmt.Sprintf("%d,%d,%c", i%700, 1e6+i%4*i, "abcc"[i%4]), i%4*(1+i%700/300))
		})})
		d.Rules, d.Label, d.Weight, d.Fields = job.RulesRecords, "", weight, []job.Field{quantile("q", "x", 8), standard("s", "x")}
		d.Tasks = []job.Task{{Name: "y", Type: "regression"}, {Name: "class", Type: "multiclass", Classes: []string{"a", "b", "c"}}}
		shared, err := openShared(t, d, 2)
		if s := open(t, d); err != nil || !cmp.Equal(shared.Fits(), s.Fits()) || shared.MeanWeight() != s.MeanWeight() {
			t.Fatalf("a shared pass fits something else: %v", err)
		}
		return shared.Fits()
	}
	want := fits(func(record string, times int) string { return strings.Repeat(record+",1\n", times) }, "")
	for _, scale := range []float64{1e-9, 0.1, 1e12} {
		got := fits(func(record string, times int) string { return fmt.Sprintf("%s,%g\n", record, scale*float64(times)) }, "w")
		if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-6, 2e-4)); diff != "" {
			t.Errorf("weights times %g: %s", scale, diff)
		}
	}
}

func TestUnusualLabelsAreReadOrNamed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	amount, classes := job.Task{Name: "y", Type: "regression"}, job.Task{Name: "y", Type: "multiclass", Classes: []string{"None", "N/A"}}
	for name, c := range map[string]struct {
		task  job.Task
		label func(i int) any
		want  string
	}{
		"a heavy tail":   {amount, func(i int) any { return float64(i%10/9) * math.Exp(r.NormFloat64()) }, "[]"},
		"a placeholder":  {amount, func(i int) any { return i%30 - i%50/49*9999 }, "40 labels are outliers"},
		"lost digits":    {amount, func(i int) any { return 1_700_000_000 + i%90 }, "subtract a constant"},
		"listed classes": {classes, func(i int) any { return classes.Classes[i%2] }, "[]"},
		"an unlisted":    {classes, func(i int) any { return []string{"None", "null"}[i%2] }, "1000 training records with no label"},
	} {
		d := newest("csv", fields("a")...)
		d.Label, d.Tasks = "", []job.Task{c.task}
		s := mustOpen(t, "a,y\nNone,"+lines(2000, func(i int) string {
			return fmt.Sprintf("%v\n", c.label(i)) + strings.Repeat(fmt.Sprint(i, ","), min(1, 1999-i))
		}), d)
		if got := fmt.Sprint(s.Notices()); !strings.Contains(got, c.want) || all(t, s, "train").Keys[0] != shard.NewHasher("a").Missing() {
			t.Errorf("%s: %s, or None is a value of the field", name, got)
		}
	}
}

func TestMergedRowsStandForTheirRecords(t *testing.T) {
	day, counts := events(1, 3000, 30, 10), map[string]int{}
	for _, line := range day {
		counts[line[:strings.Index(line, ",e")]]++
	}
	var merged []string
	for _, row := range slices.Sorted(maps.Keys(counts)) {
		merged = append(merged, fmt.Sprintf("%s,e,%g\n", row, float64(counts[row])/3000))
	}
	for want, file := range map[uint64][]string{3000: merged, 0: day} {
		d := eventData(t, file)
		d.Weight, d.Holdout = "w", nil
		if got := open(t, d).splits["train"].Merged(); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}
