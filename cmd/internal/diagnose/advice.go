package diagnose

// This file has the advice about fields, dimensions and layers. Following it must not harm the model: something is
// recommended for removal only where the measurements could have shown that it is needed. e2e/invariants trains models
// that follow each piece of advice, on data that are made to mislead it.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

const (
	// leak is the share of the label's entropy from which on a field is suspected to be the label.
	leak = 0.9
	// rare is the mean number of records per value below which counting says little about a field.
	rare = 3
	// dominant is the share of the records with one value from which on shuffling a field changes too few of them.
	dominant = 0.9
	// manyValues is the number of values from which on narrower embeddings save memory worth a change.
	manyValues = 256
)

// tied reports whether a field has pretrained or shared embeddings, or is in a cross. It then carries information that counts of its
// own values do not show, and other fields may depend on it.
func tied(fields []job.Field, f job.Field) bool {
	return f.Vectors != nil || f.Share != "" || slices.ContainsFunc(fields, func(o job.Field) bool { return o.Share == f.Name || slices.Contains(o.Cross, f.Name) })
}

// advise returns the advice about a field before any training, given the fields that are listed above it. Counts cannot
// rule out an interaction with other fields, so only a field that is redundant for every model is to be removed.
func (c *candidate) advise(r *probe.Records, above []*candidate) string {
	const keep = ", but it may matter together with other fields; keep it, and check after training"
	repeats := r.N >= rare*int64(c.Values)
	switch {
	case c.unused:
		return ""
	case c.Alone > leak:
		return "nearly the label itself; if it is known only after the click, remove it"
	case c.tells() || c.tied:
		return ""
	case c.column.exact && c.Values == 1:
		return "has the same value in every record; remove it"
	case c.column.exact && int64(c.Values) == r.Total:
		return "has a different value in every record; if it identifies the record, remove it"
	case !repeats:
		return "most values are too rare to judge by counting; keep it, and check after training"
	}
	for _, o := range above {
		if c.column.exact && o.column.exact && o.Values == c.Values && o.Alone <= leak && cross(c.column, o.column).values == c.Values {
			return fmt.Sprintf("corresponds one to one to %s; remove it", o.Name)
		}
	}
	if c.Alone > leastShare {
		return "adds nothing to the fields above" + keep
	}
	return "nothing about the label on its own" + keep
}

// advise fills in the advice about a trained model. spreads are those of the fields' embeddings, nil where there are none.
func (m *Model) advise(ctx context.Context, u *Use, records *probe.Records, spreads []*spread) error {
	if !slices.ContainsFunc(u.Fields, func(f FieldUse) bool { return f.Shuffled.hurts() }) {
		return nil // the model has learned nothing, or there are too few records to show it
	}
	fields := m.Job.Spec.Data.ResolvedFields()
	var narrow []int
	without := records // with the fields shuffled that are to be removed so far: small losses add up
	for i, f := range fields {
		use := &u.Fields[i]
		blind, err := m.blindSpot(records, i, f)
		switch {
		case err != nil:
			return err
		case tied(fields, f):
			continue
		case blind != "":
			if !use.Shuffled.hurts() {
				use.Advice = blind + ", so they cannot show whether it is needed"
			}
			continue
		}
		if use.Shuffled.harmless(u.Score) {
			next := &probe.Records{Pieces: without.Shuffled(m.Job.Spec.Data.ResolvedFields(), i)}
			s, err := probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, next.Pieces)
			if err != nil {
				return err
			}
			if changeOf(s, u.Score).harmless(u.Score) {
				use.Advice, without = "the model does not need it for these records; remove it", next
				continue
			}
		}
		if d := use.Dimensions; d != nil && f.Statistic == "" && d.Used > 0 && 4*d.Used <= d.Width && len(m.Plan.Fields[i]) == 1 && len(records.Reads(i)) >= manyValues {
			narrow = append(narrow, i)
		}
	}
	adviseWidth(u, narrow, spreads)
	adviseLayer(u)
	return nil
}

// blindSpot says why shuffling a field in these records would change little even if the field matters; empty: it would not.
func (m *Model) blindSpot(records *probe.Records, field int, of job.Field) (string, error) {
	c := columnOf(records, field, of)
	counts := make([]int, c.values)
	for _, v := range c.of {
		counts[v]++
	}
	if float64(slices.Max(counts)) > dominant*float64(len(c.of)) {
		return "nearly all of these records have the same value", nil
	}
	if !m.Plan.Tells(m.Job.Spec.Embedding, field) {
		return "", nil
	}
	reads := records.Reads(field)
	slices.SortFunc(reads, func(a, b probe.Value) int { return cmp.Compare(a.Key, b.Key) })
	keys := make([]shard.Key, len(reads))
	for i, r := range reads {
		keys[i] = r.Key
	}
	known, err := network.Known(m.Plan, m.Artifact.Has, field, keys)
	if err != nil {
		return "", err
	}
	balance := 0
	for i, r := range reads {
		if known[i] {
			balance += r.Times
		} else {
			balance -= r.Times
		}
	}
	if balance < 0 {
		return "most of these records have a value that the model does not know", nil
	}
	return "", nil
}

// adviseWidth recommends one width for the fields whose embeddings use few dimensions. Narrowed fields all store the first
// dimensions, so these must have room for all of them together. Training needs more room than its result occupies.
func adviseWidth(u *Use, narrow []int, spreads []*spread) {
	if len(narrow) == 0 {
		return
	}
	var of []*spread
	for _, i := range narrow {
		of = append(of, spreads[i])
	}
	width := 2 * usedTogether(of)
	for _, i := range narrow {
		if f := &u.Fields[i]; 2*width <= f.Dimensions.Width {
			f.Advice = fmt.Sprintf("uses few of its dimensions; to save memory, set width: %d in spec.embedding.fields, with tables: per_field", width)
		}
	}
}

// adviseLayer recommends removing the layer that is needed least. The others were measured with it in place, and the only
// layer of its kind stays. The log loss does not count: skipping a layer changes the scale of the logits, which training restores.
func adviseLayer(u *Use) {
	stack := func(l LayerUse) string { return l.Name[:strings.LastIndexByte(l.Name, '.')] }
	layers := map[string]int{}
	for _, l := range u.Layers {
		layers[stack(l)]++
	}
	var least *LayerUse
	for i, l := range u.Layers {
		if l.Skipped != nil && !l.Skipped.matters() && layers[stack(l)] > 1 && (least == nil || l.Skipped.Importance < least.Skipped.Importance) {
			least = &u.Layers[i]
		}
	}
	if least != nil {
		least.Advice = "the model does not need it for these records; train with one such layer fewer"
	}
}
