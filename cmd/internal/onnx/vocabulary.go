package onnx

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// vocabulary has the keys of the values of one field, by their text.
type vocabulary struct {
	field  job.Field
	keys   map[string]shard.Key
	reader *request.Values
	read   request.Records // the value that was read last
}

// newVocabulary returns an empty one, which reads the items of a list one by one.
func newVocabulary(d job.Data, f job.Field) (*vocabulary, error) {
	one := f
	one.Name, one.Separator, one.Share, one.Sequence, one.ScoringValue = f.KeyName(), "", "", "", ""
	one.Key, one.Size, one.Weights, one.WithoutKeys = "", 0, "", nil
	one.Pair = nil
	d.Fields, d.Dense = []job.Field{one}, nil
	reader, err := request.NewValues(d)
	return &vocabulary{field: f, keys: map[string]shard.Key{}, reader: reader}, err
}

// readValues reads the values that the files of d have of the categorical fields, by their names.
func readValues(ctx context.Context, d job.Data, lists map[string]bool) (map[string]*vocabulary, error) {
	all := map[string]*vocabulary{}
	var fields []*vocabulary
	var columns []string
	for _, f := range d.ResolvedFields() {
		if !hasTexts(f) || f.ScoringValue != "" {
			continue
		}
		v, err := newVocabulary(d, f)
		if err != nil {
			return nil, err
		}
		if err := v.addItems(append(d.AllMissing(), f.Padding)); err != nil {
			return nil, err
		}
		all[f.Name], fields = v, append(fields, v)
		if !slices.Contains(columns, f.Column) {
			columns = append(columns, f.Column)
		}
	}
	if len(columns) == 0 {
		return all, nil
	}
	for row, err := range dataset.Texts(ctx, d, columns) {
		if err != nil {
			return nil, err
		}
		for _, v := range fields {
			if err := v.add(row[slices.Index(columns, v.field.Column)], lists[v.field.Name]); err != nil {
				return nil, err
			}
		}
	}
	return all, shareValues(fields)
}

// shareValues gives fields that share their rows the values of all of them. An item that training has met only in histories has a
// row as a candidate too.
func shareValues(fields []*vocabulary) error {
	for _, v := range fields {
		for _, other := range fields {
			if v == other || v.field.KeyName() != other.field.KeyName() {
				continue
			}
			if err := v.addItems(slices.Sorted(maps.Keys(other.keys))); err != nil {
				return err
			}
		}
	}
	return nil
}

// add takes in the value of a record, which has several in a list.
func (v *vocabulary) add(text string, list bool) error {
	switch {
	case v.field.Key+v.field.Weights != "", list && v.field.Separator == "" && strings.HasPrefix(text, "[{"):
		return v.addEntries(text)
	case v.field.Separator != "":
		return v.addItems(strings.Split(text, v.field.Separator))
	case list && !slices.Contains(append(job.MissingTexts(), ""), text):
		items, ok := dataset.ListItems(text)
		if !ok {
			return fmt.Errorf("%w: values: field %s has lists, and %q is none: give Parquet or Arrow files", ErrOptions, v.field.Name, text)
		}
		return v.addItems(items)
	}
	return v.addItem(text)
}

func (v *vocabulary) addItems(texts []string) error {
	for _, text := range texts {
		if err := v.addItem(text); err != nil {
			return err
		}
	}
	return nil
}

// addEntries takes in what the field reads of a map or a vector.
func (v *vocabulary) addEntries(text string) error {
	if slices.Contains(job.MissingTexts(), text) {
		return nil
	}
	entries, err := dataset.FieldEntries(v.field, text)
	if err != nil {
		return fmt.Errorf("%w: values: field %s: %w", ErrOptions, v.field.Name, err)
	}
	for i := 0; i < len(entries) && err == nil; i++ {
		switch entry := entries[i]; v.field.Key {
		case "":
			err = v.addItem(entry.Key)
		case entry.Key:
			err = v.addItem(strconv.FormatFloat(entry.Number, 'f', -1, 64))
		}
	}
	return err
}

// addItem takes in one value, also as other programs spell it.
func (v *vocabulary) addItem(text string) error {
	if _, ok := v.keys[text]; ok {
		return nil
	}
	for _, other := range v.reader.Spellings(0, text) {
		if other != text {
			_ = v.addText(other) // a spelling that fathom refuses stays unknown
		}
	}
	return v.addText(text)
}

func (v *vocabulary) addText(text string) error {
	v.reader.Reset()
	if err := v.reader.Add(0, request.Text([]byte(text))); err != nil {
		return err
	}
	v.reader.Take(&v.read, 1)
	v.keys[text] = v.read.Keys[0]
	return nil
}

// pandasMissing are the strings that the missing values of pandas turn into. They are missing even if the job does not list them,
// unless the model has learned them as values.
var pandasMissing = []string{"nan", "None", "<NA>", "NaT"}

// setTexts keeps the texts that the model can tell apart: those that have a row or begin with one of
// their own, and those that mean that there is none.
func (b *builder) setTexts(all map[string]*vocabulary) error {
	b.texts = all
	for i, f := range b.fields {
		v := all[f.Name]
		if v == nil {
			continue
		}
		known, err := b.told(i, slices.Collect(maps.Values(v.keys)))
		if err != nil {
			return err
		}
		missing := hasherOf(f).Missing()
		if !b.crossed(f.Name) && b.job.Spec.Embedding.Selector == nil && !b.plan.HasSequences() { // these read keys that have no row
			maps.DeleteFunc(v.keys, func(_ string, k shard.Key) bool { return !known[k] && k != missing })
		}
		for text, k := range v.keys {
			if k == missing {
				v.keys[text] = noKey
			}
		}
		for _, text := range pandasMissing {
			if k, ok := v.keys[text]; !ok || !known[k] {
				v.keys[text] = noKey
			}
		}
		for _, text := range append([]string{""}, f.WithoutKeys...) {
			v.keys[text] = noKey
		}
	}
	return nil
}

// category adds the input of a categorical field and returns keys: the input has them itself unless
// the texts of its values are known.
func (b *builder) category(f job.Field, length string) onnx.Value {
	if f.ScoringValue != "" {
		return b.fixedInput(f)
	}
	v := b.texts[f.Name]
	if v == nil {
		return b.Input(f.Name, onnx.Int64, "n", length)
	}
	texts := slices.Sorted(maps.Keys(v.keys))
	keys := make([]int64, len(texts))
	for i, text := range texts {
		keys[i] = int64(v.keys[text])
	}
	known := onnx.Attrs{"keys_strings": texts, "values_int64s": keys, "default_int64": unknownKey}
	return b.With("LabelEncoder", known, b.Input(f.Name, onnx.Text, "n", length))
}
