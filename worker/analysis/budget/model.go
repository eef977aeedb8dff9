// Package budget fits a trained model into a size (spec.budget.serving), and compares it with other ways to get there.
//
// Probes on held-out records measure how much an error in a row would raise the loss (probes.go). All tables then get one
// price for a bit. At that price each decides which rows it keeps and how many bits their keys and numbers get (vectors.go,
// counters.go), and the price is moved until the files fit (fit.go). docs/budgets.md is the user's guide.
package budget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// full is a model as it was trained.
type full struct {
	*probe.Model
	// frequencies has the same keys, each with the occurrences of its value per step.
	frequencies *export.Artifact
	// root is where the job's data are.
	root string
}

// withFull opens the model of a checkpoint. root is where its data are, unless it is empty.
func withFull(ctx context.Context, location, root string, do func(*full) error) error {
	return artifact.WithCheckpoint(ctx, location, func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		trained, err := job.FromJSON(from.Spec)
		if err != nil {
			return err
		}
		if !trained.Spec.Budget.Any() {
			return fault.Input(fmt.Errorf("job %s had no budget, so it has not counted how often values occur: train it with --budget", from.Job))
		}
		return artifact.InScratch(func(dir string) (err error) {
			if _, err := artifact.FromCheckpoint(ctx, location, dir); err != nil {
				return err
			}
			if _, err := export.Write(ctx, dir+"-frequencies", export.About{}, export.Frequencies(b, from)); err != nil {
				return err
			}
			m := &full{root: cmp.Or(root, trained.Spec.Data.Root)}
			if m.frequencies, err = export.Open(dir + "-frequencies"); err != nil {
				return err
			}
			return errors.Join(withModel(ctx, dir, func(opened *probe.Model) error { m.Model = opened; return do(m) }), m.frequencies.Close())
		})
	})
}

func withModel(ctx context.Context, dir string, do func(*probe.Model) error) error {
	a, j, err := artifact.OpenSingle(ctx, dir)
	if err != nil {
		return err
	}
	m, err := probe.Open(a, j)
	if err == nil {
		err = do(m)
	}
	return errors.Join(err, a.Close())
}

// frequenciesOf returns those of keys in a table, and 0 for keys without a row.
func (m *full) frequenciesOf(ctx context.Context, table int, keys []shard.Key) ([]float32, error) {
	values := make([]float32, len(keys))
	return values, m.frequencies.Pull(ctx, 0, []client.Rows{{Table: uint16(table), Width: 1, Keys: keys, Values: values}}, nil)
}

// scan calls f for every row of a table, by ascending key.
func (m *full) scan(ctx context.Context, table int, f func(k shard.Key, row []float32, frequency float32)) error {
	width := m.Artifact.Manifest.Tables[table].Schema.Width()
	return m.Artifact.Scan(ctx, table, func(keys []shard.Key, weights []float32) error {
		frequencies, err := m.frequenciesOf(ctx, table, keys)
		if err = cmp.Or(err, artifact.CheckFinite(weights)); err != nil {
			return err
		}
		for i, k := range keys {
			f(k, weights[i*width:(i+1)*width], frequencies[i])
		}
		return nil
	})
}

// records reads a sample of the first of some splits that the job has, or else of its training records, and names that split.
func (m *full) records(ctx context.Context, most int64, splits ...string) (*probe.Records, string, error) {
	d := m.Job.Spec.Data
	d.Root = m.root
	split := append(slices.DeleteFunc(splits, func(s string) bool { return !d.Has(s) }), "train")[0]
	data, err := dataset.OpenScoring(ctx, d, split, slog.New(slog.DiscardHandler)) // training has logged it all
	if err != nil {
		return nil, "", fmt.Errorf("a budget is measured on the %s split: %w", split, err)
	}
	r, err := probe.Read(ctx, data, split, most)
	return r, split, errors.Join(err, data.Close())
}

// replaced are weights in which some tables are compact. The others are nil.
type replaced struct {
	trainer.Weights
	tables []*export.CompactTable
}

// Pull implements trainer.Weights for rows.
func (r replaced) Pull(ctx context.Context, version uint64, wanted []client.Rows, _ [][]float32) error {
	for i, w := range wanted {
		if t := r.tables[w.Table]; t != nil {
			t.Gather(w.Values, w.Keys)
		} else if err := r.Weights.Pull(ctx, version, wanted[i:i+1], nil); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// significant rounds a number to so many significant bits. With bf16Bits, a codebook can hold it.
func significant(x float32, bits int) float32 {
	dropped := uint32(1) << (24 - bits)
	return math.Float32frombits((math.Float32bits(x) + dropped/2) &^ (dropped - 1))
}

const bf16Bits = 8

// octave is the exponent of a number, and 0 for 0.
func octave(x float32) int { return int(math.Float32bits(x) >> 23 & 255) }

func square(x float64) float64 { return float64(x * x) }
