package onnx

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A model stores its rows under hashes, which tell neither their value nor their field. So the rows that the strings of
// Options.Values do not reach are counted by elimination: they remain when all keys that an input can stand for are struck off.

// unreachable counts the trained rows of some fields whose values an ONNX model would take for unknown ones.
type unreachable struct {
	fields   []string
	rows, of int64
}

// checkReach refuses values that lack some of those which the model has rows for. Inputs that are keys reach every row.
func (b *builder) checkReach(values *job.Data) error {
	if b.texts == nil {
		return nil
	}
	lost, err := b.unreachable(otherKeys{})
	if err != nil || len(lost) == 0 {
		return err
	}
	others, unread := b.readOtherKeys(*values)
	if unread != nil && !errors.As(unread, new(*dataset.InputError)) {
		return unread
	}
	if lost, err = b.unreachable(others); err != nil || len(lost) == 0 {
		return err
	}
	return errors.Join(outOfReach(lost), unread)
}

// fieldsNamed bounds the groups of fields in a refusal.
const fieldsNamed = 5

func outOfReach(lost []unreachable) error {
	var lacking []string
	for _, u := range lost[:min(len(lost), fieldsNamed)] {
		lacking = append(lacking, fmt.Sprintf("%d of the %d trained rows of %q", u.rows, u.of, strings.Join(u.fields, ", ")))
	}
	return fmt.Errorf("%w: the files of --values lack the values of %s, so these would get other scores than from fathom; "+
		"give --values all files that the model has trained on, including validation files and those of earlier days, "+
		"or leave --values out and pass keys as inputs", ErrOptions, strings.Join(lacking, " and "))
}

// unreachable counts the rows out of reach, for each group of fields that share tables and for each table of counts.
func (b *builder) unreachable(others otherKeys) (all []unreachable, err error) {
	add := func(table int, fields []string, keys []shard.Key) error {
		reached, err := b.rowsAmong(table, keys)
		at := slices.IndexFunc(all, func(u unreachable) bool { return slices.Equal(u.fields, fields) })
		if at < 0 {
			at, all = len(all), append(all, unreachable{fields: fields})
		}
		rows := b.from.Manifest.Tables[table].Rows
		all[at].of += rows
		all[at].rows += rows - reached
		return err
	}
	for t, table := range b.plan.Tables {
		if names := b.textFields(table.Fields); names != nil {
			if err := add(t, names, b.accountedKeys(t, others)); err != nil {
				return nil, err
			}
		}
	}
	for c, counter := range b.plan.Counters {
		first := counter.Statistics[0]
		keys := b.inputKeys(first.Field)
		if first.At > 0 || keys == nil { // the rows of other fields tell whether the values are there
			continue
		}
		keys = slices.Concat(keys, others.recorded[first.Field], []shard.Key{embedding.TotalKey})
		if err := add(len(b.plan.Tables)+c, []string{b.fields[first.Field].Name}, keys); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(all, func(u unreachable) bool { return u.rows == 0 }), nil
}

// textFields names those of some fields whose strings lead to rows of their own.
func (b *builder) textFields(fields []int) (names []string) {
	for _, i := range fields {
		if s, _ := b.plan.StatisticOf(i); s == nil && b.texts[b.fields[i].Name] != nil {
			names = append(names, b.fields[i].Name)
		}
	}
	return names
}

// accountedKeys returns the keys of all rows of a table that the ONNX model reaches, or that no model reads.
func (b *builder) accountedKeys(table int, others otherKeys) []shard.Key {
	keys := append([]shard.Key{embedding.OOVKey}, others.removed...)
	for _, i := range b.plan.Tables[table].Fields {
		var read []shard.Key
		for s := range b.plan.StatisticsOf(i) {
			read = append(read, s.Rows...)
		}
		if read == nil {
			read = append(b.inputKeys(i), others.recorded[i]...)
		}
		keys = append(keys, hasherOf(b.fields[i]).Common())
		for _, p := range b.plan.Fields[i] {
			if p.Table == table {
				for _, k := range read {
					keys = append(keys, p.Key.Row(k))
				}
			}
		}
	}
	return keys
}

// rowsAmong counts the rows of a table that some keys lead to. Several keys can lead to one row of a compact table.
func (b *builder) rowsAmong(table int, keys []shard.Key) (int64, error) {
	slices.Sort(keys)
	keys = slices.Compact(keys)
	has, err := b.from.Has(table, keys)
	if err != nil {
		return 0, err
	}
	var rows []uint64
	compact := b.from.Compact(table)
	for i, k := range keys {
		if has[i] && compact != nil {
			rows = append(rows, compact.Short(k))
		} else if has[i] {
			rows = append(rows, uint64(k))
		}
	}
	slices.Sort(rows)
	return int64(len(slices.Compact(rows))), nil
}

// No part of a time but the date is above lastYear. Dates count as reachable from 1900 to 2199.
const lastYear, firstDate, lastDate = 9999, -25567, 84005

// inputKeys returns the keys that the input of a field can stand for, or nil if they cannot be listed.
func (b *builder) inputKeys(field int) []shard.Key {
	f := b.fields[field]
	h := hasherOf(f)
	keys := []shard.Key{h.Missing()}
	switch {
	case f.Crossed():
		return b.combinations(f)
	case f.Part == "date":
		for v := int64(firstDate); v <= lastDate; v++ {
			keys = append(keys, h.Mixed(uint64(v)))
		}
	case f.Part != "" || f.Transform == job.TransformQuantile:
		keys = append(keys, binKeysOf(h, cmp.Or(len(f.Edges), lastYear+1))...)
	case f.Type != "numeric" && f.ScoringValue != "":
		return nil
	case f.Type != "numeric":
		for _, k := range b.texts[f.Name].keys {
			if k != noKey {
				keys = append(keys, k)
			}
		}
	case f.Transform == "bucket":
		keys = append(keys, bucketKeysOf(h, bucketMin, bucketMax)...)
	default:
		keys = append(keys, h.Value())
	}
	return keys
}

// binKeysOf returns the keys of a field's bins, and the key of the row that they share.
func binKeysOf(h shard.Hasher, bins int) []shard.Key {
	keys := []shard.Key{h.Value()}
	for v := range bins {
		keys = append(keys, h.Mixed(uint64(v)))
	}
	return keys
}

func bucketKeysOf(h shard.Hasher, first, last int64) (keys []shard.Key) {
	for v := first; v <= last; v++ {
		keys = append(keys, h.Int(v))
	}
	return keys
}

// combinationsMax bounds the keys of a cross that are listed.
const combinationsMax = 1 << 21

// combinations returns the keys of a cross for all values of its members, or nil if they are too many. The graph computes
// the key of any combination, so the files of the values need not have every one.
func (b *builder) combinations(cross job.Field) []shard.Key {
	keys := []shard.Key{shard.Key(hasherOf(cross))}
	for _, name := range cross.Cross {
		values := b.inputKeys(b.fieldNamed(name))
		if values == nil || b.lists[name] || len(keys)*len(values) > max(combinationsMax, len(values)) {
			return nil
		}
		longer := make([]shard.Key, 0, len(keys)*len(values))
		for _, k := range keys {
			for _, v := range values {
				longer = append(longer, shard.Hasher(k).Mixed(uint64(v)))
			}
		}
		keys = longer
	}
	return keys
}
