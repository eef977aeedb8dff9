package dataset

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

func TestTheFirstPassCountsWhatASecondOneWould(t *testing.T) {
	const records = countedRecordsMin + 5000
	for name, c := range map[string]struct {
		workers int
		window  int64
		last    string
		again   bool
	}{
		"three workers":   {3, 1000, "1,broken\n", false},
		"one window":      {1, records + 1, "", false},
		"a missing label": {1, 1000, ",u,v,1\n", true},
	} {
		t.Run(name, func(t *testing.T) {
			d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b,w\n" + lines(records, func(i int) string {
				return fmt.Sprintf("%d,u%d,%s,0.%d\n", i%4/3, i%100_000, []string{"", "v"}[i%2], i%5)
			}) + c.last})
			d.ShuffleWindowRows, d.Weight, d.MaxBadRecords, d.NegativeRate, d.Holdout = c.window, "w", 1, 0.5, &job.Holdout{Valid: 0.1}
			last, _, err := indexShared(t, d, c.workers)
			if err != nil {
				t.Fatal(err)
			}
			trained, err := newPass(t, d).Open(t.Context(), last.Index)
			if err != nil {
				t.Fatal(err)
			}
			defer trained.Close()
			alone, err := Open(t.Context(), d, quiet())
			if err != nil || alone.Digest() != trained.Digest() || alone.Close() != nil {
				t.Fatalf("the pass has other records than Open: %v", err)
			}
			file := d
			file.Train, file.Test, file.Holdout = nil, d.Train, nil
			var counts [2]*Counts
			var tails [2]Batch
			for i, v := range []Inventory{{}, FindInventory(t.Context(), d, t.Name())} {
				var s *Set
				if s, counts[i], err = v.Count(t.Context(), file, quiet(), nil); err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				if decoded := s.cache.used > 0; decoded != (i == 0 || c.again) {
					t.Errorf("with %d known files, records were decoded: %v", len(v.files), decoded)
				}
				if err := s.splits["test"].Read(t.Context(), &tails[i], records-9, s.splits["test"].Rows()); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(counts[0], counts[1]) + cmp.Diff(tails[0].Keys, tails[1].Keys); diff != "" || counts[1].Duplicates < 0.2 || counts[1].Missing["b"].Records == 0 {
				t.Errorf("the first pass has %+v:\n%s", counts[1], diff)
			}
			if err := os.Truncate(filepath.Join(d.Root, "train.csv"), 1<<20); err != nil || FindInventory(t.Context(), d, t.Name()).files != nil {
				t.Errorf("a changed file has its old counts: %v", err)
			}
		})
	}
}

func TestOpenSomeDecodesOnlyWhatItNeeds(t *testing.T) {
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + lines(40*8192, func(int) string { return "1,u,v\n" })})
	s, err := Inventory{}.OpenSome(t.Context(), d, "train", 1000, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if units := s.splits["train"].units; len(units) != sampleUnits || units[len(units)-1].number < sampleUnits {
		t.Errorf("it has %d units, up to number %d", len(units), units[len(units)-1].number)
	}
}

// openedAlone returns 20,000 records of text as a sole worker with such a cache opens them.
func openedAlone(t *testing.T, cacheBytes int64) (*Set, job.Data) {
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + lines(20_000, func(i int) string { return fmt.Sprintf("1,u%d,v\n", i) })})
	d.CacheBytes = cacheBytes
	p := newPass(t, d)
	round, err := p.Merge(t.Context(), nil, nil, 1)
	for err == nil && round.Index == nil {
		var found []byte
		if found, _, err = p.Piece(t.Context(), round.Pieces[0]); err == nil {
			round, err = p.Merge(t.Context(), round.State, [][]byte{found}, 1)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := p.Open(t.Context(), round.Index)
	if err != nil {
		t.Fatal(err)
	}
	return s, d
}

func TestASoleWorkerKeepsOnDiskWhatItsMemoryCannotHold(t *testing.T) {
	s, d := openedAlone(t, 150_000)
	var got, want Batch
	if err := open(t, d).splits["train"].Read(t.Context(), &want, 0, 20_000); err != nil {
		t.Fatal(err)
	}
	write(t, d.Root, "train.csv", "") // so that nothing can be decoded again
	for range 2 {
		if err := s.splits["train"].Read(t.Context(), &got, 0, 20_000); err != nil || !slices.Equal(got.Keys, want.Keys) {
			t.Fatalf("the records are not those of the file: %v", err)
		}
	}
	if s.cache.misses.Load() == 0 {
		t.Error("the memory has held all records")
	}
}

func TestASingleEpochReadsWhatTheFirstPassHasLeftOnDisk(t *testing.T) {
	s, d := openedAlone(t, 150_000)
	j := orderJob(job.ShuffleByLane, 1000, 2)
	j.Spec.Train.Epochs = 1
	want := readLane(t, open(t, d), j, 0, 1)
	write(t, d.Root, "train.csv", "") // so that nothing can be decoded again
	if got := readLane(t, s, j, 0, 1); !slices.Equal(got, want) {
		t.Error("the records are not those of the file")
	}
}

func TestASoleWorkerDecodesItsRecordsOnce(t *testing.T) {
	s, _ := openedAlone(t, 0)
	if err := s.splits["train"].Read(t.Context(), new(Batch), 0, 20_000); err != nil || s.cache.misses.Load() > 0 {
		t.Errorf("%d units were decoded again: %v", s.cache.misses.Load(), err)
	}
}

func TestAnExcerptReadsAPartOfLargeDataOnly(t *testing.T) {
	const units = 40
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + lines(units*8192, func(i int) string { return fmt.Sprintf("1,u%d,v\n", i) })})
	d.Holdout = &job.Holdout{Valid: 0.1}
	d.Identity.Chosen = job.ByContent
	whole := open(t, d)
	for limit, want := range map[int64]int{units * 8192: units, units*8192 - 1: sampleUnits} {
		s, err := Excerpt{Rows: 1000, WholeUpTo: limit}.Open(t.Context(), d, quiet())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		for name, all := range whole.splits {
			read := s.splits[name].units
			if len(read) != want {
				t.Errorf("with a limit of %d, %s has %d units, want %d", limit, name, len(read), want)
			}
			for _, u := range read {
				if u.sum != all.units[u.number].sum {
					t.Errorf("unit %d of %s has other records than in the whole data", u.number, name)
				}
			}
		}
	}
}

func TestAPartOfAUnitHasTheRecordsOfTheWhole(t *testing.T) {
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + lines(10_000, func(i int) string {
		return fmt.Sprintf("%d,u%d,%s\n", i%2, i, []string{"v", "\"two\nlines\"", "before a gap\n"}[i%3])
	})})
	s, err := Open(t.Context(), d, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var want Batch
	if err := s.splits["train"].Read(t.Context(), &want, 0, 10_000); err != nil {
		t.Fatal(err)
	}
	var got block.Batch
	block.Reset(&got, want.N, want.Fields)
	parts := new(Set).divided(s.splits["train"].units)
	for _, u := range parts {
		b, err := s.load(t.Context(), u, func(*encode.Encoder, []fault.Record, *cells.Records) {})
		if err != nil {
			t.Fatal(err)
		}
		for r := range b.Rows {
			b.AppendRow(&got, r)
		}
	}
	if len(parts) != 5 || !cmp.Equal(got.Keys, want.Keys) {
		t.Errorf("%d parts have %d values, which are not the %d of the file", len(parts), len(got.Keys), len(want.Keys))
	}
}
