package ps

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// A sketch of the size that a job plans gives every value its row in time, and few others one. It takes what the job says.
func TestSketchAdmitsLikeExactCounts(t *testing.T) {
	t.Parallel()
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.05, 1, 1e8)
	hash := shard.NewHasher("id")
	keys := make([]shard.Key, 1_000_000)
	counts := map[shard.Key]int64{}
	for i := range keys {
		keys[i] = hash.Int(int64(zipf.Uint64()))
		counts[keys[i]]++
	}
	facts := job.Facts{Records: int64(len(keys)), Values: map[string]int64{"id": int64(len(counts))}, Rare: map[string][]int64{"id": make([]int64, job.CountClasses)}}
	for _, n := range counts {
		facts.Rare["id"][job.CountClass(n)]++
	}
	for minCount, mostBytes := range map[int64]float64{2: 3.3, 5: 1.6, 33: 1.5} {
		j, err := job.Parse("sketch.yaml", fmt.Appendf(nil, `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m}, spec: {defaults: 2,
			data: {format: csv, train: [f], fields: [{name: id}]}, model: {name: lr}, embedding: {min_count: %d}, cluster: {ps: 1}}}`, minCount), nil)
		if err != nil {
			t.Fatal(err)
		}
		planned, err := j.Resolve(facts).StoredTables()
		if err != nil {
			t.Fatal(err)
		}
		s := table.Schema{MinCount: uint32(minCount), Sketch: planned[0].Sketch, Columns: []table.Column{{Width: 1, Optimizer: optim.Config{Name: optim.SGD}}}}
		tab, err := table.New(s, 1)
		if err != nil {
			t.Fatal(err)
		}
		defer tab.Close()
		tab.UpdateRows(nil, keys, nil, make([]float32, len(keys)), optim.Step{T: 1, Rate: 1, Count: 1})
		var rows, late int64
		for k, n := range counts {
			if n < minCount {
				continue
			}
			rows++
			if _, has := tab.Row(k); !has {
				late++
			}
		}
		waiting := int64(len(counts)) - rows
		bytes := int64(tab.Waiting().Rows() * (tab.Waiting().RowBytes() + 13))
		if each := float64(bytes) / float64(waiting); late > 0 || int64(tab.Rows()) > rows*102/100 || each > mostBytes {
			t.Errorf("min_count %d: %d rows, and %d with exact counts; %d are missing; a value that waits takes %.2f bytes", minCount, tab.Rows(), rows, late, each)
		}
		size, err := j.SizeOf(facts)
		if err != nil {
			t.Fatal(err)
		}
		memory, err := j.MemoryFor(size, j.Spec.Cluster.Shards, 1)
		if err != nil {
			t.Fatal(err)
		}
		for what, pair := range map[string][2]int64{"rows": {size.IDs, rows}, "bytes": {memory.Counts, bytes}, "values that wait": {int64(tab.WaitingValues()), waiting}} {
			if told, is := pair[0], pair[1]; 2*told > 3*is || 3*told < 2*is {
				t.Errorf("min_count %d: %d %s are estimated, and there are %d", minCount, told, what, is)
			}
		}
	}
}
