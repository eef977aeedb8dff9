package onnx

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Unreachable counts the trained rows that no string of Options.Values leads to. The ONNX model takes the values of
// these rows for unknown ones, and so scores them differently from fathom.
type Unreachable struct {
	// Fields are the categorical fields that have the rows. A row does not tell which of them it belongs to.
	Fields []string `json:"fields"`
	Rows   int64    `json:"rows"`
	Of     int64    `json:"of_rows"`
}

// unreachable counts them for each group of fields that share tables. Inputs that are keys reach every row.
func (b *builder) unreachable(values *job.Data) (all []Unreachable, err error) {
	if b.texts == nil {
		return nil, nil
	}
	crosses, err := b.crossesIn(*values)
	if err != nil {
		return nil, err
	}
	for t, table := range b.plan.Tables {
		if crosses == nil && slices.ContainsFunc(table.Fields, func(i int) bool { return b.fields[i].Crossed() }) {
			continue
		}
		var names []string
		keys := []shard.Key{embedding.OOVKey}
		for _, i := range table.Fields {
			f := b.fields[i]
			reads := func() []shard.Key { return slices.AppendSeq(b.inputKeys(i), maps.Keys(crosses[i])) }
			if s, _ := b.plan.StatisticOf(i); s != nil {
				reads = func() []shard.Key { return s.Rows }
			} else if b.texts[f.Name] != nil {
				names = append(names, f.Name)
			}
			keys = append(keys, hasherOf(f).Common())
			for _, p := range b.plan.Fields[i] {
				if p.Table == t {
					for _, k := range reads() {
						keys = append(keys, p.Key.Row(k))
					}
				}
			}
		}
		if names == nil {
			continue
		}
		slices.Sort(keys)
		has, err := b.from.Has(t, slices.Compact(keys))
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(all, func(u Unreachable) bool { return slices.Equal(u.Fields, names) })
		if at < 0 {
			at, all = len(all), append(all, Unreachable{Fields: names})
		}
		rows := b.from.Manifest.Tables[t].Rows
		all[at].Of += rows
		all[at].Rows += rows - int64(len(slices.DeleteFunc(has, func(has bool) bool { return !has })))
	}
	counts, err := b.unreachableCounts()
	return slices.DeleteFunc(append(all, counts...), func(u Unreachable) bool { return u.Rows <= 0 }), err
}

// crossesIn returns, by field, the keys that the crosses have in some data. It returns nil if the model cannot read
// these data: only the columns of categories have to be there.
func (b *builder) crossesIn(d job.Data) (map[int]map[shard.Key]bool, error) {
	all := map[int]map[shard.Key]bool{}
	for i, f := range b.fields {
		if f.Crossed() && f.Statistic == "" {
			all[i] = map[shard.Key]bool{}
		}
	}
	if len(all) == 0 {
		return all, nil
	}
	data, err := dataset.OpenScoring(b.ctx, d, "test", slog.New(slog.DiscardHandler))
	if bad := new(dataset.InputError); errors.As(err, &bad) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer data.Close() // read only
	records, _ := data.Split("test")
	var batch dataset.Batch
	for lo := int64(0); lo < records.Rows(); lo += job.EvaluationBlockRows {
		if err := records.Read(b.ctx, &batch, lo, min(lo+job.EvaluationBlockRows, records.Rows())); err != nil {
			return nil, err
		}
		for i, keys := range all {
			for r := range batch.N {
				keys[batch.Keys[batch.Offsets[r*batch.Fields+i]]] = true
			}
		}
	}
	return all, nil
}

// No part of a time but the date is above lastYear. Dates count as reachable from 1900 to 2199.
const lastYear, firstDate, lastDate = 9999, -25567, 84005

// inputKeys returns the keys that the input of a field can stand for.
func (b *builder) inputKeys(field int) []shard.Key {
	f := b.fields[field]
	h := hasherOf(f)
	keys := []shard.Key{h.Missing()}
	switch {
	case f.Crossed(): // see crossesIn
	case f.Part == "date":
		for v := int64(firstDate); v <= lastDate; v++ {
			keys = append(keys, h.Mixed(uint64(v)))
		}
	case f.Part != "" || f.Transform == job.TransformQuantile:
		keys = append(keys, h.Value())
		for v := range cmp.Or(len(f.Edges), lastYear+1) {
			keys = append(keys, h.Mixed(uint64(v)))
		}
	case f.Type != "numeric" && f.ScoringValue != "": // no file can lead to its other rows
	case f.Type != "numeric":
		for _, k := range b.texts[f.Name].keys {
			if k != noKey {
				keys = append(keys, k)
			}
		}
	case f.Transform == "bucket":
		for v := int64(bucketMin); v <= bucketMax; v++ {
			keys = append(keys, h.Int(v))
		}
	default:
		keys = append(keys, h.Value())
	}
	return keys
}
