package request

import (
	"fmt"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// ScoringValues are the constants that replace the values of fields such as the position in every scored record: see job.Field.ScoringValue.
type ScoringValues []scoringValue

type scoringValue struct {
	field  int
	key    shard.Key
	weight float32
}

// ScoringValuesOf reads the scoring values as if they stood in a file.
func ScoringValuesOf(s *schema.Schema) (all ScoringValues, err error) {
	v := &Values{e: encode.New(s)}
	for i := range s.Fields {
		f := &s.Fields[i]
		if f.ScoringValue == "" {
			continue
		}
		one, text := scoringValue{field: i, weight: 1}, Text([]byte(f.ScoringValue))
		if f.Numeric {
			one.key, one.weight = v.e.Number(0, f, v.number(f, text))
		} else {
			one.key = v.key(f, text)
		}
		if len(v.e.Faults) > 0 {
			return nil, &fault.InputError{Msg: fmt.Sprintf("the scoring_value of field %q: %s", f.Name, v.e.Faults[0].Msg)}
		}
		all = append(all, one)
	}
	return all, nil
}

// Apply replaces the values in a batch of the fields that read a column.
func (all ScoringValues) Apply(b *block.Batch) {
	for _, f := range all {
		for r := range b.N {
			lo, hi := b.Offsets[r*b.Fields+f.field], b.Offsets[r*b.Fields+f.field+1]
			for at := lo; at < hi; at++ {
				b.Keys[at] = f.key
				b.Weights[at] = f.weight / float32(hi-lo)
			}
		}
	}
}
