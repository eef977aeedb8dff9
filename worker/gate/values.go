package gate

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/numbering"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// setCardinalities measures the inverse of Simpson's index for each field. Unlike a count of the different values, it
// does not grow with the sample. The numbers are raw, because all that are beyond the last edge would look alike.
func (m *measured) setCardinalities(raw []*dataset.Batch, fields []job.Field, timeColumn string) {
	m.Cardinality, m.leastCardinality, m.fitted = map[string]float64{}, map[string]float64{}, map[string]bool{}
	fields = slices.DeleteFunc(slices.Clone(fields), job.Field.Crossed) // their members are checked
	missing := missingKeys(fields)
	all, _ := mapFields(raw, len(fields), func(f int, records *dataset.Batch, place int) (valuePairs, error) { // it cannot fail
		// The values of a time, or of a partition such as hour=7, tell only how long the period is.
		column := cmp.Or(fields[f].Column, fields[f].Name)
		if fields[f].ExpectsNewValues() || column == timeColumn || strings.Contains("/"+m.files[0], "/"+column+"=") {
			return valuePairs{}, nil
		}
		return pairsOf(records, place, fields[f].Type == "numeric", missing[f]), nil
	})
	for f, p := range all {
		field := &fields[f]
		if p.equal.records < leastPairs || p.values*p.values < leastPairs*p.squares {
			continue
		}
		m.Cardinality[field.Name], m.fitted[field.Name] = p.all/p.equal.weight, len(field.Edges) > 0 || field.Deviation != 0
		if m.Size < 0.99*float64(m.Records) {
			m.leastCardinality[field.Name] = p.values * p.values / (float64(2*p.equal.weight) + p.squares)
		}
	}
}

type tally struct{ records, weight float64 }

// valuePairs has the weight of all pairs of a field's values, and the tally of the equal ones. values and squares sum the weights of
// the values, and their squares.
type valuePairs struct {
	all, values, squares float64
	equal                tally
}

func pairsOf(b *dataset.Batch, field int, numeric bool, missing shard.Key) (p valuePairs) {
	places := numbering.Borrow() // in seen
	defer places.Return()
	seen := make([]tally, 0, b.N/4)
	for r := range b.N {
		w := float64(b.Weight(r))
		for i := b.Offsets[r*b.Fields+field]; i < b.Offsets[r*b.Fields+field+1] && b.Keys[i] != missing && w > 0; i++ {
			value := b.Keys[i]
			if numeric && b.Weights[i] != 0 { // keys are hashes, so this is no other key
				value ^= shard.Key(math.Float32bits(b.Weights[i]))
			}
			v := places.Add(value)
			if int(v) == len(seen) {
				seen = append(seen, tally{})
			}
			same := seen[v]
			p.all += float64(w * p.values)
			p.equal = tally{p.equal.records + same.records, p.equal.weight + float64(w*same.weight)}
			p.values += w
			p.squares += float64(w * w)
			seen[v] = tally{same.records + 1, same.weight + w}
		}
	}
	return p
}

func missingKeys(fields []job.Field) (keys []shard.Key) {
	for _, f := range fields {
		keys = append(keys, shard.NewHasher(cmp.Or(f.Share, f.Name)).Missing())
	}
	return keys
}

// recentValues has the values of the last files of a job. They count as known, as if the files had come one by one.
// Each function returns those of a file in ascending order. They are sorted only if a later file asks for them.
type recentValues []func() []shard.Key

func (r *recentValues) add(values []shard.Key) {
	*r = append(*r, sync.OnceValue(func() []shard.Key {
		slices.Sort(values)
		return values
	}))
	*r = slices.Delete(*r, 0, max(0, len(*r)-window))
}

func (r recentValues) has(k shard.Key) bool {
	return slices.ContainsFunc(r, func(values func() []shard.Key) bool {
		_, found := slices.BinarySearch(values(), k)
		return found
	})
}

// countUnknown measures the share of each field's values that neither the current model nor a recent file has. In the
// first file of all, the first half of the records stands in for those.
func (e *examination) countUnknown(m *measured, by *probe.Model, sample *probe.Records) error {
	m.Unknown, m.independent = map[string]float64{}, map[string]float64{}
	fields, half := by.Job.Spec.Data.ResolvedFields(), int64(0)
	if e.current == nil && len(e.recent) == 0 {
		half = sample.N / 2
	}
	missing := missingKeys(fields)
	all, err := mapFields(sample.Pieces, len(fields), func(f int, records *dataset.Batch, place int) (fieldValues, error) {
		if !by.Plan.Tells(by.Job.Spec.Embedding, f) || fields[f].ExpectsNewValues() {
			return fieldValues{}, nil
		}
		return e.valuesOf(f, records, place, missing[f], half)
	})
	if err != nil {
		return err
	}
	var keys [][]shard.Key
	for f, v := range all {
		keys = append(keys, v.keys)
		if v.compared {
			m.Unknown[fields[f].Name], m.independent[fields[f].Name] = v.unknown, v.independent
		}
	}
	m.values = slices.Concat(keys...)
	return nil
}

// fieldValues is what countUnknown finds in one field. The figures are there only if it has compared the values.
type fieldValues struct {
	keys                 []shard.Key
	compared             bool
	unknown, independent float64
}

// valuesOf measures a field, which is at a place of some records. The values of the first records count as known.
func (e *examination) valuesOf(field int, records *dataset.Batch, place int, missing shard.Key, first int64) (fieldValues, error) {
	early, late := numbering.Borrow(), numbering.Borrow()
	defer early.Return()
	defer late.Return()
	var times []float64 // of the late ones
	for r := range records.N {
		for _, k := range records.Values(r, place) {
			if int64(r) < first {
				early.Add(k)
			} else if k != missing {
				at := late.Add(k)
				if int(at) == len(times) {
					times = append(times, 0)
				}
				times[at] += float64(records.Weight(r))
			}
		}
	}
	keys := slices.Sorted(slices.Values(late.All))
	v := fieldValues{keys: slices.Concat(keys, early.All)}
	if len(keys) < 2 { // a number, or something like the date that is new in every file
		return v, nil
	}
	known := make([]bool, len(keys))
	if m := e.current; m != nil {
		var err error
		if known, err = network.Known(m.Plan, m.Artifact.Has, field, keys); err != nil {
			return v, err
		}
	}
	var all, unknown, squares float64
	for i, k := range keys {
		n := times[late.Find(k)]
		all, squares = all+n, squares+float64(n*n)
		if !known[i] && early.Find(k) < 0 && !e.recent.has(k) {
			unknown += n
		}
	}
	v.compared, v.unknown, v.independent = true, unknown/all, all*all/squares
	return v, nil
}

const (
	// fieldsAtOnce bounds the fields of a sample that are measured side by side, each with hash tables of its own.
	fieldsAtOnce = 16
	// copiedFields is how many fields are copied together before they are measured. In whole records, every value of a field
	// lies in another cache line, and a loop that also searches a hash table waits for each.
	copiedFields = 8
)

var copies = sync.Pool{New: func() any { return new(dataset.Batch) }}

// mapFields measures the first n fields of a sample side by side. measure finds the field at a place of the records that it gets.
func mapFields[T any](sample []*dataset.Batch, n int, measure func(field int, records *dataset.Batch, place int) (T, error)) ([]T, error) {
	groups, err := parallel.Map((n+copiedFields-1)/copiedFields, parallel.Cores(fieldsAtOnce), func(group int) (all []T, err error) {
		lo, hi := group*copiedFields, min((group+1)*copiedFields, n)
		narrow := copies.Get().(*dataset.Batch)
		defer copies.Put(narrow)
		copyFields(narrow, sample, lo, hi)
		all = make([]T, hi-lo)
		for f := lo; f < hi && err == nil; f++ {
			all[f-lo], err = measure(f, narrow, f-lo)
		}
		return all, err
	})
	return slices.Concat(groups...), err
}

// copyFields sets a batch to the weights and the fields [lo, hi) of all records of a sample.
func copyFields(to *dataset.Batch, sample []*dataset.Batch, lo, hi int) {
	*to = dataset.Batch{Fields: hi - lo, Samples: to.Samples[:0], Keys: to.Keys[:0], Weights: to.Weights[:0], Offsets: append(to.Offsets[:0], 0)}
	values := 0
	for _, b := range sample {
		to.N += b.N
		for r := range b.N {
			values += int(b.Offsets[r*b.Fields+hi] - b.Offsets[r*b.Fields+lo])
		}
	}
	to.Keys, to.Weights = slices.Grow(to.Keys, values), slices.Grow(to.Weights, values)
	to.Offsets = slices.Grow(to.Offsets, to.N*to.Fields)
	for _, b := range sample {
		to.Samples = append(to.Samples, b.Samples...)
		for r := range b.N {
			to.AppendFields(b, r, lo, hi)
		}
	}
}
