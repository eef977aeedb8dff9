package dataset

import "github.com/fathom-train/fathom/worker/dataset/internal/block"

// Batch is N samples of Fields fields each. Its slices are reused by the next read into the same batch.
//
// Labels are 0 or 1, and NaN where a record has none, which only OpenScoring lets through. Samples and Groups are the
// weights and groups of the samples, or empty. Keys and Weights have one element per value: those of field f of sample
// i are at Offsets[i*Fields+f] up to Offsets[i*Fields+f+1], and every field has at least one. Targets has the labels of
// a job with tasks, and Dense the dense inputs, sample after sample.
type Batch = block.Batch
