package quantize

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/budget"
)

// The precisions that a table with a head may have, and those of the head.
var (
	tailPrecisions = []string{embedding.None, embedding.Int1, embedding.Int2}
	headPrecisions = []string{embedding.Int8, embedding.Int4, embedding.Int3, embedding.Int2}
)

const (
	// Smaller tables get no head: its keys would take more than it saves.
	headRowsMin = 256
	// tiers is the number of results of tierOf.
	tiers = 512
	// sampledRows is how many rows of each tier the forms are tried on. Keys are hashes, so the first ones are a fair sample.
	sampledRows = 256
)

// tierOf sorts rows by what it costs to lose them, in half octaves. The most important ones are in the first tier.
func tierOf(cost float64) int { return tiers - 1 - int(math.Float32bits(float32(cost))>>22)%tiers }

// survey describes the rows of a group.
type survey struct {
	Group
	costs  budget.Costs
	sizes  embedding.Magnitudes
	rows   int64
	inTier [tiers]int64
	sample []sampled
}

type sampled struct {
	table, tier int
	vector      []float32
	weight      float64 // of all rows that it stands for
}

func surveyOf(ctx context.Context, costs budget.Costs, g Group) (*survey, error) {
	s := &survey{Group: g, costs: costs}
	for _, t := range g.Tables {
		first := len(s.sample)
		s.inTier = [tiers]int64{} // only a group of one table needs it later
		err := costs.Scan(ctx, t, func(_ shard.Key, v []float32, weight float64) {
			tier := tierOf(weight * costs.Of(t, v))
			s.sizes.Add(v, weight)
			s.rows++
			if s.inTier[tier]++; s.inTier[tier] <= sampledRows {
				s.sample = append(s.sample, sampled{t, tier, slices.Clone(v), weight})
			}
		})
		if err != nil {
			return nil, err
		}
		for i := first; i < len(s.sample); i++ {
			s.sample[i].weight *= max(1, float64(s.inTier[s.sample[i].tier])/sampledRows)
		}
	}
	return s, nil
}

// losses returns what a form costs in each tier and all before it, if every row is in its head. Weights that do not fit cost NaN.
func (s *survey) losses(f Form) (upTo [tiers]float64) {
	var rest []float32
	for _, r := range s.sample {
		if f.Precision != embedding.None && embedding.RoundWithin(embedding.WithScales(f.Precision, f.Scales), append(rest[:0], r.vector...)) != nil {
			upTo[0] = math.NaN()
		}
		if rest = f.AppendRest(rest[:0], r.vector); f.Head != "" {
			rest = (&Form{Precision: f.Head}).AppendRest(rest, rest)
		}
		upTo[r.tier] += float64(r.weight * s.costs.Of(r.table, rest[len(rest)-len(r.vector):]))
	}
	for t := 1; t < tiers; t++ {
		upTo[t] += upTo[t-1]
	}
	return upTo
}

// choices are a group as it is, whose form is empty, and all smaller forms; the smallest one is the first.
func (m *Model) choices(s *survey) (all []FieldBits) {
	plain := func(name, precision string, scales []float32) (FieldBits, [tiers]float64) {
		c := FieldBits{Name: s.Field, Precision: name, Rows: s.rows, form: Form{Field: s.Field, Precision: precision, Scales: scales}}
		upTo := s.losses(c.form)
		if c.Divergence = upTo[tiers-1]; precision != embedding.None {
			c.Bytes = m.bytes(s.Tables, embedding.WithScales(precision, scales)) + int64(len(scales))
			all = append(all, c)
		}
		return c, upTo
	}
	for _, p := range append(embedding.Precisions(), embedding.None) {
		if embedding.SharesScales(p) {
			plain(p+"/"+ByDimension, p, s.sizes.Scales(p, true))
			plain(p+"/"+ByTable, p, s.sizes.Scales(p, false))
		}
		if tail, upTo := plain(p, p, nil); s.Splits && s.rows >= headRowsMin && slices.Contains(tailPrecisions, p) {
			all = append(all, s.withHeads(tail, upTo)...)
		}
	}
	own := m.Artifact.Manifest.PrecisionOf(s.Tables[0])
	name, _, _ := strings.Cut(own, ":")
	asItIs := FieldBits{Name: s.Field, Precision: name, Rows: s.rows, Bytes: m.bytes(s.Tables, own)}
	all = append(slices.DeleteFunc(all, func(c FieldBits) bool { return c.Bytes >= asItIs.Bytes || !(c.Divergence < math.Inf(1)) }), asItIs)
	slices.SortStableFunc(all, func(a, b FieldBits) int { return cmp.Compare(a.Bytes, b.Bytes) })
	return all
}

// withHeads returns a form with each head that has at most half of the rows. without are the losses of the form itself.
func (s *survey) withHeads(tail FieldBits, without [tiers]float64) (all []FieldBits) {
	for _, head := range headPrecisions {
		c := tail
		c.Head, c.form.Head = head, head
		with := s.losses(c.form)
		for tier, rows := range s.inTier {
			if c.HeadRows += rows; rows > 0 && 2*c.HeadRows <= s.rows {
				c.tier, c.Divergence = tier, tail.Divergence-without[tier]+with[tier]
				c.Bytes = tail.Bytes + c.HeadRows*embedding.RowBytes(head, len(s.sample[0].vector))
				all = append(all, c)
			}
		}
	}
	return all
}
