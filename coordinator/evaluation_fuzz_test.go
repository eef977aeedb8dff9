package coordinator

import (
	"testing"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// FuzzEvaluationBlock reads any bytes as what a worker found of a block, of every
// kind of evaluation: it is refused, or can be merged with its like.
func FuzzEvaluationBlock(f *testing.F) {
	var scores eval.Accumulator
	scores.Add([]float32{0.25, 0.75}, []float32{0, 1}, nil)
	for _, b := range []*proto.EvaluationBlock{
		{Scores: scores.Append(nil)},
		{Candidates: [][]byte{scores.Append(nil), scores.Append(nil)}},
		{Survey: []byte(`{"thresholds":[1],"tables":[{"rows":7,"kept":3,"gram":[1,2,3]}],"gates":[[1]]}`)},
	} {
		text, err := pb.Marshal(b)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, one, two []byte) {
		counts := &rowCounts{shards: make([]*strategy.Survey, 2)}
		for _, found := range []findings{
			&splitScores{blocks: new(eval.Collector)},
			&candidateScores{scores: []*eval.Collector{{}, {}}, have: make([]uint64, 2)},
			counts,
		} {
			accepted := 0
			for i, text := range [][]byte{one, two} {
				var b proto.EvaluationBlock
				if pb.Unmarshal(text, &b) != nil {
					continue
				}
				b.Block = uint64(i)
				if note, err := found.parse(&b); err == nil {
					note()
					accepted++
				}
			}
			if accepted == 2 {
				if err := found.merge(new(job.Job).Head()); err != nil {
					t.Fatal(err)
				}
			}
		}
		if counts.all != nil {
			_, _ = counts.all.Space([]string{"field"}, []int{1}, []float64{0.5, 1}) // refused, mostly
		}
	})
}
