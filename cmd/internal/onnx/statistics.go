package onnx

import (
	"fmt"
	"io"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/shard"
)

// A file does not have the counts behind a statistic. It has, for every counted value, the weights that the
// field's rows get for it, so it needs no copy of the formulas.

// statistics takes the fields with statistics out of their bags, and gives each a bag of its own rows.
func (b *builder) statistics(bags []bag) (all []bag, err error) {
	found := map[int]onnx.Value{} // by counter table: its fields have the same keys
	for _, of := range bags {
		var fields, stay []int
		for at, field := range of.fields {
			var keys []int64
			var parts []onnx.Value
			for s, counter := range b.plan.StatisticsOf(field) {
				table := len(b.plan.Tables) + counter
				if found[table] == "" {
					if found[table], err = b.findCounted(table, b.arrange(of.keys, []int{at}, len(of.fields))); err != nil {
						return nil, err
					}
				}
				weights, err := b.weightsOf(s, table)
				if err != nil {
					return nil, err
				}
				parts = append(parts, b.Reshape(b.Do("Gather", weights, found[table]), -1, len(s.Rows)))
				for _, k := range s.Rows {
					keys = append(keys, int64(k))
				}
			}
			if len(parts) == 0 {
				fields, stay = append(fields, field), append(stay, at)
				continue
			}
			weights := b.joined(parts)
			if of.list {
				weights = b.weighed(of, weights, len(keys))
			}
			all = append(all, bag{fields: []int{field}, keys: onnx.Numbers(b.Graph, keys, len(keys), 1), weights: weights, fixed: true})
		}
		if len(stay) == 0 {
			continue
		}
		if of.keys = b.arrange(of.keys, stay, len(of.fields)); of.weights != "" {
			of.weights = b.arrange(of.weights, stay, len(of.fields))
		}
		of.fields = fields
		all = append(all, of)
	}
	return all, nil
}

// findCounted returns the places, from 1, of keys [rows, 1] in a counter table; 0 for those that it lacks.
func (b *builder) findCounted(table int, keys onnx.Value) (onnx.Value, error) {
	l := &lookup{name: fmt.Sprint("counted.", table), tables: []int{table}, rows: b.rowsOf(table),
		groups: []*group{{tables: []int{table}, others: make([][]float32, 1), of: map[int][]int{table: {0}}}}}
	if err := b.index(l); err != nil {
		return "", err
	}
	return b.find(l, keys, []slot{{part: embedding.Part{Table: table}}}), nil
}

// weightsOf adds the weights of a statistic, by the places of findCounted.
func (b *builder) weightsOf(s *embedding.Statistic, table int) (onnx.Value, error) {
	total := make([]float32, embedding.CounterWidth)
	if err := b.pull(table, embedding.TotalKey, total); err != nil {
		return "", err
	}
	formula, weights := embedding.NewFormula(s.Kind, embedding.TallyOf(total)), make([]float32, len(s.Rows))
	return b.Constant(fmt.Sprint("statistic.", s.Field, ".", s.At), onnx.Float32, []int{1 + b.rowsOf(table), len(weights)}, func(w io.Writer) error {
		write := func(value embedding.Tally) error {
			clear(weights)
			formula.Add(weights, value, 1)
			_, err := w.Write(onnx.Bytes(weights))
			return err
		}
		if err := write(embedding.Tally{}); err != nil {
			return err
		}
		return b.scan(table, func(_ shard.Key, row []float32) error { return write(embedding.TallyOf(row)) })
	}), nil
}

// counted returns which of some ascending keys any of some counter tables has.
func (b *builder) counted(keys []shard.Key, tables ...int) (map[shard.Key]bool, error) {
	known := map[shard.Key]bool{}
	for _, table := range tables {
		has, err := b.from.Has(table, keys)
		if err != nil {
			return nil, err
		}
		for i := range has {
			if has[i] {
				known[keys[i]] = true
			}
		}
	}
	return known, nil
}
