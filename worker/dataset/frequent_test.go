package dataset

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// countedByRecord is the reference: it counts the keys of the batches that training reads.
func countedByRecord(t *testing.T, s *Set, fields []countedField) FrequentValues {
	b, frequent := all(t, s, "train"), FrequentValues{}
	for _, f := range fields {
		counts := map[shard.Key]int64{}
		for r := range b.N {
			for _, k := range b.Values(r, f.field) {
				counts[k]++
			}
		}
		different := len(counts)
		maps.DeleteFunc(counts, func(_ shard.Key, n int64) bool { return n < f.least })
		if len(counts) == 0 || len(counts) == different {
			t.Fatalf("field %d has %d frequent values of %d", f.field, len(counts), different)
		}
		frequent[f.field] = slices.Sorted(maps.Keys(counts))
	}
	return frequent
}

func countShared(t *testing.T, c *Counting, workers int) FrequentValues {
	var results [][]byte
	for {
		round, err := c.Merge(t.Context(), nil, results, workers)
		if err != nil {
			t.Fatal(err)
		}
		if round.Index != nil {
			frequent, err := OpenFrequentValues(round.Index)
			if err != nil {
				t.Fatal(err)
			}
			return frequent
		}
		results = nil
		for _, piece := range round.Pieces {
			found, _, err := c.Piece(t.Context(), piece)
			if err != nil {
				t.Fatal(err)
			}
			results = append(results, found)
		}
	}
}

// Blocks with a list have no dictionaries. A sketch of one line is full at once, and 300 is more than a counter holds.
func TestCountingIsExactForAnyWorkersSketchAndCache(t *testing.T) {
	t.Parallel()
	for _, separator := range []string{"", "|"} {
		r := rand.New(rand.NewPCG(1, 2))
		zipf := rand.NewZipf(r, 1.2, 1, 1_000_000)
		text := "label,a,b\n" + lines(5*source.BlockRows+7, func(i int) string {
			return fmt.Sprintf("%d,u%d,t%d|t%d\n", i%2, zipf.Uint64(), zipf.Uint64()%50, zipf.Uint64()%3000)
		})
		d := filesOf(t, "csv", map[string]string{"train.csv": text})
		d.Fields[1].Separator = separator
		d.Fields = append(d.Fields, job.Field{Name: "pair", Type: "categorical", Cross: []string{"a", "b"}})
		for _, cacheBytes := range []int64{1 << 18, 1 << 28} {
			d.CacheBytes = cacheBytes
			s, err := openShared(t, d, 2)
			if err != nil {
				t.Fatal(err)
			}
			c := &Counting{order: s.splits["train"].Order(orderJob(job.ShuffleByLane, 64, 4)), fields: []countedField{{0, 3, 256}, {1, 300, 4}, {2, 2, 1}}}
			want := countedByRecord(t, s, c.fields)
			for _, workers := range []int{1, 2, 3, 9} {
				if got := countShared(t, c, workers); !reflect.DeepEqual(got, want) {
					t.Errorf("separator %q, %d workers, a cache of %d bytes: other values are frequent", separator, workers, cacheBytes)
				}
			}
		}
	}
}
