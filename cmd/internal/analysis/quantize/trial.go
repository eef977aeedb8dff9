package quantize

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// trial is a model with the records that quantization is measured on. One half of them ranks the values by importance, and
// the other half measures the error. With a single sample, a head would appear to cover every value that occurs.
type trial struct {
	*Model
	judging []*dataset.Batch
	before  *probe.Score // of these
	// ranked and judged are the reads of the halves, by table.
	ranked, judged []reads
	// probes are the first pieces of judging, which changed models score; exact are their scores.
	probes []*dataset.Batch
	exact  *probe.Score
}

// reads has for rows the sum of p(1-p) over the records that read them, where p is the prediction: the curvature of the
// loss, and so its sensitivity to an error in the row.
type reads map[shard.Key]float64

// probePieces is how many pieces of the records are probes.
const probePieces = 4

func (m *Model) newTrial(ctx context.Context, records *probe.Records) (t *trial, err error) {
	var halves [2][]*dataset.Batch
	for i, p := range records.Pieces {
		halves[i%2] = append(halves[i%2], p)
	}
	if len(halves[1]) == 0 {
		halves[1] = halves[0]
	}
	t = &trial{Model: m, judging: halves[1]}
	if t.ranked, _, err = m.readsOf(ctx, halves[0]); err != nil {
		return nil, err
	}
	if t.judged, t.before, err = m.readsOf(ctx, t.judging); err != nil {
		return nil, err
	}
	n := min(probePieces, len(t.judging))
	for i := range n {
		t.probes = append(t.probes, t.judging[i*len(t.judging)/n])
	}
	t.exact, err = probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, t.probes)
	return t, err
}

// readsOf scores records and returns their reads, by table.
func (m *Model) readsOf(ctx context.Context, records []*dataset.Batch) ([]reads, *probe.Score, error) {
	s, err := probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, records)
	if err != nil {
		return nil, nil, err
	}
	all, losses, weights := make([]reads, len(m.Plan.Tables)), s.Losses, s.Weights
	for t := range all {
		all[t] = reads{}
	}
	for _, read := range records {
		b, err := probe.Seen(ctx, m.Plan, m.Rows, embedding.Samples{N: read.N, Keys: read.Keys, Weights: read.Weights, Offsets: read.Offsets})
		if err != nil {
			return nil, nil, err
		}
		for entry := range b.N * read.Fields {
			p := kernel.Exp64(-losses[entry/read.Fields])
			for o := b.Offsets[entry]; o < b.Offsets[entry+1]; o++ {
				for _, part := range m.Plan.Fields[entry%read.Fields] {
					all[part.Table][part.Key.Row(b.Keys[o])] += float64(weights[entry/read.Fields] * p * (1 - p) * float64(b.Weights[o]*b.Weights[o]))
				}
			}
		}
		losses, weights = losses[b.N:], weights[b.N:]
	}
	return all, s, nil
}

// eachJudged calls f for the embeddings of a group that the judging records read, by ascending key.
func (t *trial) eachJudged(ctx context.Context, g Group, f func(table int, k shard.Key, vector []float32, weight float64)) error {
	return EachVector(ctx, t.Artifact, g.Tables, func(table int, k shard.Key, v []float32) {
		if weight := t.judged[table][k]; weight > 0 {
			f(table, k, v, weight)
		}
	})
}

// divergenceWith is by how much the predictions of the probes change when the embeddings of a group are changed.
func (t *trial) divergenceWith(ctx context.Context, g Group, change func(table int, k shard.Key, vector []float32)) (float64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	s, err := probe.ScoreOf(ctx, t.Job, changed{t.Model, g.Tables, change}, t.Dense, t.probes)
	if err != nil {
		return 0, err
	}
	return divergence(s, t.exact), nil
}

// changed are the rows of a model with other embeddings in some tables.
type changed struct {
	of     *Model
	tables []int
	change func(table int, k shard.Key, vector []float32)
}

// Pull implements trainer.Weights.
func (c changed) Pull(ctx context.Context, version uint64, wanted []client.Rows, dense [][]float32) error {
	if err := c.of.Rows.Pull(ctx, version, wanted, dense); err != nil {
		return err
	}
	for _, w := range wanted {
		if !slices.Contains(c.tables, int(w.Table)) {
			continue
		}
		at, width := artifact.VectorIn(c.of.Artifact.Manifest.Tables[w.Table].Schema)
		for i, k := range w.Keys {
			if row := w.Values[i*w.Width:]; !embedding.Absent(row) {
				c.change(int(w.Table), k, row[at:at+width])
			}
		}
	}
	return nil
}

// divergence is the mean Kullback-Leibler divergence of the predictions from the exact ones, of the same records.
func divergence(s, exact *probe.Score) (mean float64) {
	for i, loss := range s.Losses {
		p, q := min(kernel.Exp64(-exact.Losses[i]), 1-1e-7), min(kernel.Exp64(-loss), 1-1e-7)
		mean += float64(s.Weights[i] * (float64(p*kernel.Ln(p/q)) + float64((1-p)*kernel.Ln((1-p)/(1-q)))))
	}
	return max(0, mean/float64(len(s.Losses)))
}
