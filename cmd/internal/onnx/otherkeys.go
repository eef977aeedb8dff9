package onnx

import (
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// otherKeys are the keys of trained rows that need no string of their own, and that only the records can tell. In a shared
// table, these rows look like the rows of missing strings.
type otherKeys struct {
	// recorded has, by field, the keys of the crosses, and the keys that a field with a scoring value had in training.
	recorded map[int][]shard.Key
	// removed are the keys of fields that a warm start may have removed. Their rows stay, and nothing reads them.
	removed []shard.Key
}

// readOtherKeys reads the files of the values again. After an error, it returns the keys that it could read.
func (b *builder) readOtherKeys(values job.Data) (otherKeys, error) {
	recorded, unrecorded := b.recordedKeys(values)
	removed, err := b.removedKeys(values)
	return otherKeys{recorded, removed}, errors.Join(unrecorded, err)
}

func (b *builder) recordedKeys(d job.Data) (map[int][]shard.Key, error) {
	seen := map[int]map[shard.Key]bool{}
	for i, f := range b.fields {
		if f.Crossed() || f.ScoringValue != "" {
			seen[i] = map[shard.Key]bool{}
		}
	}
	if len(seen) == 0 {
		return nil, nil
	}
	d.Fields = slices.Clone(d.Fields)
	for i := range d.Fields {
		d.Fields[i].ScoringValue = ""
	}
	data, err := dataset.OpenScoring(b.ctx, d, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer data.Close() // read only
	records, _ := data.Split("test")
	var batch dataset.Batch
	for lo := int64(0); lo < records.Rows(); lo += job.EvaluationBlockRows {
		if err := records.Read(b.ctx, &batch, lo, min(lo+job.EvaluationBlockRows, records.Rows())); err != nil {
			return nil, err
		}
		for field, keys := range seen {
			for r := range batch.N {
				keys[batch.Keys[batch.Offsets[r*batch.Fields+field]]] = true
			}
		}
	}
	all := map[int][]shard.Key{}
	for field, keys := range seen {
		all[field] = slices.Collect(maps.Keys(keys))
	}
	return all, nil
}

// removedKeys returns the keys that each column without a field of its name would have as a categorical or a numeric field.
func (b *builder) removedKeys(d job.Data) (keys []shard.Key, err error) {
	if b.job.Spec.From == nil {
		return nil, nil
	}
	for _, file := range d.Test {
		one := d
		one.Train, one.Test = []string{file}, nil
		columns, err := dataset.Columns(b.ctx, one)
		if err != nil {
			return nil, err
		}
		one.Train, one.Test = nil, []string{file}
		for _, column := range columns {
			if b.fieldNamed(column) >= 0 {
				continue
			}
			more, err := b.keysOfColumn(one, column)
			if err != nil && !errors.As(err, new(*dataset.InputError)) { // a column that no field can read has left no rows
				return nil, err
			}
			keys = append(keys, more...)
		}
		slices.Sort(keys)
		keys = slices.Compact(keys)
	}
	return keys, nil
}

func (b *builder) keysOfColumn(d job.Data, column string) ([]shard.Key, error) {
	h := shard.NewHasher(column)
	keys := slices.Concat([]shard.Key{h.Missing(), h.Common()}, binKeysOf(h, lastYear+1), bucketKeysOf(h, bucketMin, bucketMax))
	v, err := newVocabulary(d, job.Field{Name: column, Column: column, Type: "categorical"})
	if err != nil {
		return keys, err
	}
	for row, err := range dataset.Texts(b.ctx, d, []string{column}) {
		if err != nil {
			return keys, err
		}
		_ = v.addText(row[0]) // a value that fathom refuses has no row
	}
	return slices.AppendSeq(keys, maps.Values(v.keys)), nil
}
