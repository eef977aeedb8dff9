package ps

import (
	"context"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
)

// tensorsOf returns at least the scales of an earlier model, by the names of their tensors.
type tensorsOf func() (map[string][]float32, error)

// foldScales lets the builder multiply the scales of the earlier model's fields into its rows.
func foldScales(builder *fsm.WarmStartBuilder, before *job.Job, read tensorsOf) error {
	tensors, err := read()
	if err != nil {
		return err
	}
	factors, err := before.RowFactors(tensors)
	if err != nil {
		return err
	}
	tables, err := before.Tables()
	builder.Factors = map[string][]float32{}
	for i, t := range tables {
		builder.Factors[t.Name] = factors[i]
	}
	return err
}

// scalesOfCheckpoint reads the files that have scales. Tensors lie behind the rows, which it passes over.
func scalesOfCheckpoint(ctx context.Context, b checkpoint.Bucket, m *checkpoint.Manifest) tensorsOf {
	return func() (map[string][]float32, error) {
		var ids []uint32
		for _, t := range m.Schema.Dense {
			if strings.HasPrefix(t.Name, model.ScalesPrefix) {
				ids = append(ids, t.ID)
			}
		}
		tensors := map[string][]float32{}
		read := func(r *fsm.CheckpointReader) error {
			return r.Weights(r.Header.Factors, func(int, []shard.Key, []float32) error { return nil }, func(t fsm.DenseTensor, weights []float32) error {
				tensors[t.Name] = slices.Clone(weights)
				return nil
			})
		}
		for _, f := range m.Files {
			if !slices.ContainsFunc(f.Dense, func(id uint32) bool { return slices.Contains(ids, id) }) {
				continue
			}
			if err := withFile(ctx, b, f, read); err != nil {
				return nil, err
			}
		}
		return tensors, nil
	}
}

// scalesOfShape takes them from a smaller model's tensors.
func scalesOfShape(shaped *job.Job, shape *Shape) tensorsOf {
	return func() (map[string][]float32, error) {
		dense, err := shaped.Dense()
		tensors := map[string][]float32{}
		for _, d := range dense {
			tensors[d.Name] = shape.Dense[d.ID]
		}
		return tensors, err
	}
}
