package gate

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
)

const (
	// fieldsAtOnce bounds the fields of a sample that are measured side by side, each with hash tables of its own.
	fieldsAtOnce = 16
	// In records of more than wideFields, every value of a field lies on another page of memory. Such records are copied,
	// copiedFields at a time, before they are measured.
	wideFields, copiedFields = 64, 8
)

var copies = sync.Pool{New: func() any { return new(dataset.Batch) }}

// mapFields measures the first n fields of a sample side by side. measure finds the field at a place of the records that it gets.
func mapFields[T any](sample []*dataset.Batch, n int, measure func(field int, records []*dataset.Batch, place int) (T, error)) ([]T, error) {
	threads := parallel.Cores(fieldsAtOnce)
	if n <= wideFields {
		return parallel.Map(n, threads, func(f int) (T, error) { return measure(f, sample, f) })
	}
	groups, err := parallel.Map((n+copiedFields-1)/copiedFields, threads, func(group int) (all []T, err error) {
		lo, hi := group*copiedFields, min((group+1)*copiedFields, n)
		narrow := copies.Get().(*dataset.Batch)
		defer copies.Put(narrow)
		copyFields(narrow, sample, lo, hi)
		all = make([]T, hi-lo)
		for f := lo; f < hi && err == nil; f++ {
			all[f-lo], err = measure(f, []*dataset.Batch{narrow}, f-lo)
		}
		return all, err
	})
	return slices.Concat(groups...), err
}

// copyFields sets a batch to the weights and the fields [lo, hi) of all records of a sample.
func copyFields(to *dataset.Batch, sample []*dataset.Batch, lo, hi int) {
	*to = dataset.Batch{Fields: hi - lo, Samples: to.Samples[:0], Keys: to.Keys[:0], Weights: to.Weights[:0], Offsets: append(to.Offsets[:0], 0)}
	for _, b := range sample {
		to.N += b.N
		to.Samples = append(to.Samples, b.Samples...)
		for r := range b.N {
			to.AppendFields(b, r, lo, hi)
		}
	}
}
