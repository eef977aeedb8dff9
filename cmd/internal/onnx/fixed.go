package onnx

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
)

// setFixed finds the constants that the fields with a scoring value have in the place of an input.
func (b *builder) setFixed() error {
	b.fixed = map[string]onnx.Value{}
	for _, f := range b.fields {
		switch {
		case f.ScoringValue == "":
		case b.lists[f.Name]:
			return fmt.Errorf("%w: field %s has a scoring_value, which is no list", ErrOptions, f.Name)
		case f.Type == "numeric":
			x, err := strconv.ParseFloat(f.ScoringValue, 32)
			if err != nil {
				return err
			}
			b.fixed[f.Name] = b.Scalar(float32(x))
		default:
			v, err := newVocabulary(b.job.Spec.Data, f)
			if err == nil {
				err = v.addText(f.ScoringValue)
			}
			if err != nil {
				return err
			}
			b.fixed[f.Name] = b.int64(int64(v.keys[f.ScoringValue]))
		}
	}
	return nil
}

// fixedInput returns the constant of a field as [n, 1]. It takes n from the input of another field, which every job has.
func (b *builder) fixedInput(f job.Field) onnx.Value {
	other := slices.IndexFunc(b.fields, func(f job.Field) bool { return f.ScoringValue == "" && !f.Crossed() })
	n := b.Pick(b.Do("Shape", onnx.Value(b.fields[other].Name)), 0, []int{0})
	return b.Do("Expand", b.fixed[f.Name], b.With("Concat", onnx.Attrs{"axis": 0}, n, b.Ints(1)))
}
