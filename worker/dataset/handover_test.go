package dataset

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

const handedRecords = source.BlockRows + 900

func handedText(records int) string {
	return "label,a,b,x,tags,w\n" + lines(records, func(i int) string {
		return fmt.Sprintf("%d,u%d,%s,%d.5,t%d|s%d,%d\n", i%4/3, i, []string{"", "v"}[i%2], i, i%7, i%3, i%5)
	})
}

// afterTraining has what the gate and the report read, and the units that each has decoded for it.
type afterTraining struct {
	Batches      []*Batch
	Visited      int64
	gate, report int64
}

func readAfterTraining(t *testing.T, known Inventory, d job.Data) (got afterTraining) {
	t.Helper()
	sampler, err := NewSampler(d, known)
	if err != nil {
		t.Fatal(err)
	}
	defer sampler.Close()
	for _, split := range []string{"valid", "test", "train"} {
		if !d.Has(split) {
			continue
		}
		for _, want := range []int64{1 << 20, 100} {
			sample, err := sampler.Sample(t.Context(), split, handedRecords, want)
			if err != nil {
				t.Fatal(err)
			}
			rows := make([]int, len(sample.Labels()))
			for i := range rows {
				rows[i] = i
			}
			got.Batches = append(got.Batches, sample.Batch(rows))
		}
	}
	got.report = sampler.set.decodings.Load()

	read := func(s *Set, split string, err error) {
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		all := new(Batch)
		if err := s.splits[split].Read(t.Context(), all, 0, s.splits[split].Rows()); err != nil {
			t.Fatal(err)
		}
		got.Batches = append(got.Batches, all)
		got.gate += s.decodings.Load()
	}
	s, err := known.OpenSome(t.Context(), d, "valid", 1<<20, quiet())
	read(s, "valid", err)
	d.Train, d.Valid, d.Test, d.Holdout = nil, nil, d.Train, nil
	var visited atomic.Int64
	for _, visit := range []func(*Batch){nil, func(b *Batch) { visited.Add(int64(b.N)) }} {
		s, _, err = known.Count(t.Context(), d, quiet(), visit)
		read(s, "test", err)
	}
	got.Visited = visited.Load()
	return got
}

// trainOnce opens data as a worker does, and returns their inventory.
func trainOnce(t *testing.T, d job.Data) (*Set, Inventory) {
	t.Helper()
	s, err := OpenForTraining(t.Context(), d, t.Name(), quiet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	s.prefetching.Wait()
	return s, FindInventory(t.Context(), d, t.Name())
}

func compareWithDecoding(t *testing.T, known Inventory, d job.Data) afterTraining {
	t.Helper()
	got, want := readAfterTraining(t, known, d), readAfterTraining(t, Inventory{}, d)
	exact := []cmp.Option{cmpopts.IgnoreUnexported(got), cmpopts.EquateEmpty(), cmp.Comparer(func(a, b *Batch) bool {
		return slices.Equal(a.Keys, b.Keys) && slices.Equal(a.Weights, b.Weights) && slices.Equal(a.Offsets, b.Offsets) &&
			slices.Equal(a.Labels, b.Labels) && slices.Equal(a.Samples, b.Samples) && slices.Equal(a.Groups, b.Groups) &&
			slices.Equal(a.Folds, b.Folds) && slices.Equal(a.Dense, b.Dense)
	})}
	if !cmp.Equal(got, want, exact...) {
		t.Error("the records differ from those of the files")
	}
	if want.gate == 0 || want.report == 0 {
		t.Error("decodings are not counted")
	}
	return got
}

func TestAFileIsDecodedOnceForTrainingTheGateAndTheReport(t *testing.T) {
	same := func(*job.Data) {}
	for name, c := range map[string]struct {
		// job changes the data of the worker and of the later steps, and later only those of the latter.
		job, later   func(*job.Data)
		gate, report bool // has to decode
	}{
		"a random holdout": {job: same, later: same},
		"lists, groups, a rate and a dense input": {later: same, job: func(d *job.Data) {
			d.Fields = append(d.Fields, job.Field{Name: "tags", Separator: "|"}, job.Field{Name: "rate", Cross: []string{"a"}, Statistic: job.StatisticTarget})
			d.Group, d.Dense = "b", []job.DenseInput{{Name: "dense", Column: "w"}}
		}},
		"a holdout by time": {later: same, job: func(d *job.Data) { d.Holdout = &job.Holdout{Column: "x", ValidFrom: "8000", TestFrom: "8800"} }},
		"validation files":  {later: same, job: func(d *job.Data) { d.Holdout, d.Valid = nil, []string{"other*"} }},
		"a field that the model lacks": {job: func(d *job.Data) { d.Identity.Columns = []string{"a"} },
			later: func(d *job.Data) { d.Fields = slices.Delete(slices.Clone(d.Fields), 1, 2) }},
		"records of weight 0": {gate: true, later: same, job: func(d *job.Data) { d.Weight = "w" }},
		"sampled negatives":   {gate: true, report: true, later: same, job: func(d *job.Data) { d.NegativeRate = 0.5 }},
		"another holdout":     {gate: true, report: true, job: same, later: func(d *job.Data) { d.Holdout = &job.Holdout{Valid: 0.3} }},
		"another transform": {gate: true, report: true, job: same, later: func(d *job.Data) {
			d.Fields = append(fields("a", "b"), job.Field{Name: "x", Type: "numeric", Transform: "log"})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d := filesOf(t, "csv", map[string]string{"train.csv": handedText(handedRecords), "other.csv": handedText(500)})
			d.Fields, d.Holdout = append(d.Fields, job.Field{Name: "x", Type: "numeric"}), &job.Holdout{Valid: 0.1, Test: 0.1}
			c.job(&d)
			trained, known := trainOnce(t, d)
			if units := int64(2 + len(d.Valid)); trained.decodings.Load() != units {
				t.Errorf("training has decoded %d times, for %d units", trained.decodings.Load(), units)
			}
			d = d.WithFits(trained.Fits())
			c.later(&d)
			if got := compareWithDecoding(t, known, d); got.gate > 0 != c.gate || got.report > 0 != c.report {
				t.Errorf("the gate has decoded %d units, and the report %d", got.gate, got.report)
			}
		})
	}
}

func TestExcerptsOfBlocksThatWereHandedOverAreThoseOfTheFile(t *testing.T) {
	d := filesOf(t, "csv", map[string]string{"train.csv": handedText((sampleUnits + 2) * source.BlockRows)})
	d.Holdout = &job.Holdout{Column: "w", ValidFrom: "4"}
	_, known := trainOnce(t, d)
	if got := compareWithDecoding(t, known, d); got.report > 0 {
		t.Errorf("the report has decoded %d units", got.report)
	}
}

func TestDamagedBlocksAreDecodedAgainAndOldOnesDeleted(t *testing.T) {
	d := filesOf(t, "csv", map[string]string{"train.csv": handedText(900)})
	d.Holdout = &job.Holdout{Valid: 0.1}
	trained, known := trainOnce(t, d)
	file, err := trained.files.HandedOver(known.name)
	if err != nil || file == nil || file.Close() != nil {
		t.Fatalf("nothing was handed over: %v", err)
	}
	data, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	data[200] ^= 1
	if err := os.WriteFile(file.Name(), data, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := compareWithDecoding(t, known, d); got.gate == 0 || got.report == 0 {
		t.Error("the damaged block was not decoded")
	}
	for _, ended := range []bool{false, true} {
		if ended {
			trained.Close()
		}
		trainOnce(t, filesOf(t, "csv", map[string]string{"train.csv": handedText(10)}))
		if _, err := os.Stat(file.Name()); os.IsNotExist(err) != ended {
			t.Errorf("the first training has ended: %v; its blocks: %v", ended, err)
		}
	}
}
