package onnx

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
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
func (b *builder) unreachable() (all []Unreachable, err error) {
	if b.texts == nil {
		return nil, nil
	}
	for t, table := range b.plan.Tables {
		var names []string
		keys := []shard.Key{embedding.OOVKey}
		for _, i := range table.Fields {
			f := b.fields[i]
			reads := func() []shard.Key { return b.inputKeys(i) }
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
	return slices.DeleteFunc(append(all, counts...), func(u Unreachable) bool { return u.Rows == 0 }), err
}

// inputKeys returns the keys that the input of a field can stand for.
func (b *builder) inputKeys(field int) []shard.Key {
	f := b.fields[field]
	h := hasherOf(f)
	keys := []shard.Key{h.Missing()}
	switch {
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
