package onnx

import (
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// A key without a row reads as the random numbers that its row would begin with, in most tables. An
// ONNX file cannot compute them of a text, so it has rows for the keys that are known to come.

// The buckets of a numeric field that have a row in any case; the last one is that of 7e13.
const (
	freshBucketMin = -16
	freshBucketMax = 1023
)

// setNumbers lets missing values and numbers have rows.
func (b *builder) setNumbers() error {
	for i, f := range b.fields {
		h := hasherOf(f)
		keys := []shard.Key{h.Missing()}
		switch {
		case f.Type == "numeric" && f.Transform == "bucket":
			keys = append(keys, bucketKeysOf(h, freshBucketMin, freshBucketMax)...)
		case f.Type == "numeric":
			keys = append(keys, h.Value())
		}
		if _, err := b.told(i, keys); err != nil {
			return err
		}
	}
	return nil
}

// told returns which keys of a field the model tells apart, and notes those in b.fresh that have no row
// but begin with one of their own.
func (b *builder) told(field int, keys []shard.Key) (map[shard.Key]bool, error) {
	slices.Sort(keys)
	keys = slices.Compact(keys)
	if s, _ := b.plan.StatisticOf(field); s != nil {
		tables, _ := b.plan.Holders(field)
		return b.counted(keys, tables...)
	}
	known := map[shard.Key]bool{}
	for _, p := range b.plan.Fields[field] {
		rows := make([]shard.Key, len(keys))
		for n, k := range keys {
			rows[n] = p.Key.Row(k)
		}
		sorted := slices.Compact(slices.Sorted(slices.Values(rows)))
		has, err := b.from.Has(p.Table, sorted)
		if err != nil {
			return nil, err
		}
		differ := b.differ(p.Table)
		for n, k := range keys {
			at, _ := slices.BinarySearch(sorted, rows[n])
			if !has[at] && differ {
				b.fresh[p.Table] = append(b.fresh[p.Table], rows[n])
			}
			known[k] = known[k] || has[at] || differ || p.Key.Buckets > 0
		}
		slices.Sort(b.fresh[p.Table])
		b.fresh[p.Table] = slices.Compact(b.fresh[p.Table]) // fields may share rows
	}
	return known, nil
}

// differ reports whether keys without a row read as other weights each.
func (b *builder) differ(of int) bool {
	s := b.from.Manifest.Tables[of].Schema
	return !s.Closed && len(s.Common) == 0 && slices.ContainsFunc(s.Columns, beginsRandom)
}

func beginsRandom(c table.Column) bool {
	return c.Init.Kind == random.Normal || c.Init.Kind == random.Uniform
}
