package budget

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Compare cuts the trained baseline, which is the checkpoint at a location, to its bytes. It then scores the same records
// with it and with the artifact in dir, and fills in the result. root is as in Options.
func (b Baseline) Compare(ctx context.Context, location, root, dir string, result *report.Baseline) error {
	return probe.With(ctx, dir, func(winner *probe.Model) error {
		return withFull(ctx, location, root, func(m *full) error {
			cut, bytes, err := m.cut(ctx, b.terms)
			if err != nil {
				return err
			}
			weights := replaced{cut, make([]*artifact.CompactTable, len(m.Plan.Tables))}
			// No width changes the counts, so a baseline gets those of the winner. What the winner has removed, it keeps for free.
			for _, c := range m.Plan.Counters {
				var t *artifact.CompactTable
				if at := counterNamed(winner.Plan, c.Name); at >= 0 {
					t = winner.Artifact.Compact(len(winner.Plan.Tables) + at)
				}
				if weights.tables = append(weights.tables, t); t != nil {
					bytes += t.Bytes()
				}
			}
			result.Bytes, result.Metrics = uint64(bytes), map[string]report.Quality{}
			for _, splits := range [][]string{{"valid"}, {"test", "valid"}} {
				records, split, err := m.records(ctx, judgedRecords, splits...)
				if err != nil {
					return err
				}
				own, err := probe.ScoreOf(ctx, m.Job, weights, m.Dense, records.Pieces)
				if err != nil {
					return err
				}
				if records, _, err = samplesOf(winner.Job, dataPlace{m.data.Root, m.data.Copies}).records(ctx, judgedRecords, split); err != nil {
					return err
				}
				other, err := probe.ScoreOf(ctx, winner.Job, winner.Artifact, winner.Dense, records.Pieces)
				if err != nil {
					return err
				}
				if len(own.Losses) != len(other.Losses) {
					return errors.New("the two models read different records, because some have bad values in a removed field: correct them")
				}
				result.Metrics[split], result.Lead = qualityOf(own), new(differenceOf(other, own, split))
			}
			return nil
		})
	})
}

// cutModel are the weights of a baseline without its rarest rows, and quantized under a serving budget.
type cutModel struct {
	*full
	terms
	// least is the lowest rank that keeps its row.
	least uint32
	// levels has those of each weight of each table, where it is quantized.
	levels [][]artifact.Component
}

// rank orders rows by their frequency, and by chance where that is nearly the same.
func rank(k shard.Key, frequency float32) uint32 {
	return math.Float32bits(frequency)>>19<<8 | uint32(uint8(k))
}

func (m *full) cut(ctx context.Context, t terms) (c *cutModel, bytes int64, err error) {
	c = &cutModel{full: m, terms: t, levels: make([][]artifact.Component, len(m.Plan.Tables))}
	bits := map[uint32]int64{} // by rank
	for i, of := range m.Plan.Tables {
		rows := m.Artifact.Manifest.Tables[i].Rows
		rowBits, numberBits := t.rowBits(rows, of.EmbeddingWidth(), of.RowsMax > 0), t.bitsOf(rows)
		if of.RowsMax > 0 {
			numberBits = t.numberBits
		}
		total, sums, squares := 1e-300, make([]float64, of.Width), make([]float64, of.Width)
		low, high := make([]float64, of.Width), make([]float64, of.Width)
		err := m.scan(ctx, i, func(k shard.Key, row []float32, frequency float32) {
			bits[rank(k, frequency)] += rowBits
			total += float64(frequency)
			for d, x := range row {
				sums[d], squares[d] = sums[d]+float64(frequency*x), squares[d]+float64(frequency*x*x)
				low[d], high[d] = min(low[d], float64(x)), max(high[d], float64(x))
			}
		})
		if err != nil {
			return nil, 0, err
		}
		for d := 0; d < of.Width && t.precision == ""; d++ {
			mean := sums[d] / total
			if reach := float64(clippedAt * math.Sqrt(max(0, squares[d]/total-square(mean)))); numberBits < 8 {
				low[d], high[d] = max(low[d], mean-reach), min(high[d], mean+reach)
			}
			c.levels[i] = append(c.levels[i], levels(numberBits, low[d], high[d]))
		}
	}
	var kept int64
	for _, rank := range slices.Backward(slices.Sorted(maps.Keys(bits))) {
		if t.bytes > 0 && kept >= 8*t.bytes {
			break
		}
		kept, c.least = kept+bits[rank], rank
	}
	return c, kept / 8, nil
}

// clippedAt is how many standard deviations the 16 levels of a weight reach.
const clippedAt = 3

// Pull implements network.Weights for rows.
func (c *cutModel) Pull(ctx context.Context, version uint64, wanted []client.Rows, _ [][]float32) error {
	if err := c.Artifact.Pull(ctx, version, wanted, nil); err != nil {
		return err
	}
	for _, w := range wanted {
		if int(w.Table) >= len(c.levels) {
			continue
		}
		frequencies, err := c.frequenciesOf(ctx, int(w.Table), w.Keys)
		if err != nil {
			return err
		}
		at, width := 0, w.Width
		if c.precision != "" {
			at, width = trained.VectorIn(c.Artifact.Manifest.Tables[w.Table].Schema)
		}
		for i, k := range w.Keys {
			switch row := w.Values[i*w.Width:]; {
			case frequencies[i] == 0 || embedding.Absent(row):
			case rank(k, frequencies[i]) < c.least:
				clear(row[at : at+width])
			default:
				for d, l := range c.levels[w.Table] {
					code, _ := nearest(l, row[d])
					row[d] = l.Low + float32(float32(code)*l.Step)
				}
			}
		}
	}
	return nil
}
