// Package probe scores a sample of labelled records with an exported model many times over, each time with some of
// the model's weights or of the records' values changed. Diagnosis and quantization both measure in this way.
package probe

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained"
)

// Model is a trained model with the rows that have been read of it.
type Model struct {
	Artifact *artifact.Artifact
	Job      *job.Job
	Plan     *embedding.Plan
	Rows     *Rows
	Dense    [][]float32
}

// Open prepares a model and the job in it.
func Open(a *artifact.Artifact, j *job.Job) (*Model, error) {
	parallel.SetThreads(runtime.GOMAXPROCS(0))
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	return &Model{Artifact: a, Job: j, Plan: plan, Rows: NewRows(a, len(a.Manifest.Tables)), Dense: trained.Member{Artifact: a}.AllDense()}, nil
}

// With calls do with the single model that a location stands for.
func With(ctx context.Context, location string, do func(*Model) error) error {
	a, j, err := trained.OpenSingle(ctx, location)
	if err != nil {
		return err
	}
	m, err := Open(a, j)
	if err == nil {
		err = do(m)
	}
	return errors.Join(err, a.Close())
}

// Importances measures permutation importance: for each of n features it scores the records in which that one is shuffled, and
// returns what judge makes of the score. rows are the model's, and atOnce features are measured at a time.
func Importances[T any](ctx context.Context, m *Model, rows network.Weights, n, atOnce int, shuffled func(int) []*dataset.Batch, judge func(int, *Score) T) ([]T, error) {
	all, scorers := make([]T, n), make([]*network.Scorer, max(1, atOnce))
	return all, parallel.InOrder(ctx, n, atOnce, func(ctx context.Context, thread, i int, _ *struct{}) (err error) {
		if scorers[thread] == nil {
			if scorers[thread], err = network.NewScorer(m.Job, rows, m.Dense, model.Weights{}); err != nil {
				return err
			}
		}
		after, err := scoreBy(ctx, scorers[thread], m.Job, shuffled(i))
		if err == nil {
			all[i] = judge(i, after)
		}
		return err
	})
}

// Input returns what the model sees of samples: for every column, [n, fields*width].
func Input(ctx context.Context, plan *embedding.Plan, from network.Weights, s embedding.Samples) ([][]float32, error) {
	seen, _, tables, err := Occurrences(ctx, plan, from, s)
	if err != nil {
		return nil, err
	}
	return Columns(plan, seen, tables), nil
}

// Occurrences returns samples as the model looks them up, with statistics in the place of values. By table, it also returns the
// key of every occurrence and a copy of the row that it reads.
func Occurrences(ctx context.Context, plan *embedding.Plan, from network.Weights, s embedding.Samples) (seen embedding.Samples, keys [][]shard.Key, tables []embedding.TableRows, err error) {
	seen, err = plan.Resolve(s, func(table int, keys []shard.Key, values []float32) error {
		return from.Pull(ctx, 0, []client.Rows{{Table: uint16(table), Width: embedding.CounterWidth, Keys: keys, Values: values}}, nil)
	})
	if err != nil {
		return seen, nil, nil, err
	}
	keys, tables = plan.Keys(nil, seen), make([]embedding.TableRows, len(plan.Tables))
	return seen, keys, tables, ReadOccurrences(ctx, plan, from, seen, keys, tables)
}

// ReadOccurrences sets the rows of Occurrences, in the memory that the tables have.
func ReadOccurrences(ctx context.Context, plan *embedding.Plan, from network.Weights, seen embedding.Samples, keys [][]shard.Key, tables []embedding.TableRows) error {
	for t, of := range plan.Tables {
		rows := &tables[t]
		if err := PullEach(ctx, from, t, of.Width, keys[t], rows); err != nil {
			return err
		}
		if len(of.Common) == 0 {
			continue
		}
		plan.ReadCommon(t, seen, *rows, nil)
		for o, at := range rows.Index { // each occurrence needs a gradient of its own
			copy(rows.Values[o*of.Width:][:of.Width], rows.Values[int(at)*of.Width:])
			rows.Index[o] = int32(o)
		}
	}
	return nil
}

// PullEach reads a row of a table for each key, repeated or not, in the memory that rows has.
func PullEach(ctx context.Context, from network.Weights, table, width int, keys []shard.Key, rows *embedding.TableRows) error {
	rows.Values, rows.Index = network.Grow(rows.Values, len(keys)*width), network.Grow(rows.Index, len(keys))
	for o := range rows.Index {
		rows.Index[o] = int32(o)
	}
	return from.Pull(ctx, 0, []client.Rows{{Table: uint16(table), Width: width, Keys: keys, Values: rows.Values}}, nil)
}

// Columns puts the rows of Occurrences together.
func Columns(plan *embedding.Plan, seen embedding.Samples, tables []embedding.TableRows) [][]float32 {
	columns := plan.Room(nil, seen)
	plan.Gather(columns, seen, tables)
	return columns
}

// Value is a value with the number of times it is read.
type Value struct {
	Key   shard.Key
	Times int
}

// MostRead is how many values of a field say which dimensions it uses.
const MostRead = 20_000

// Reads returns the values of a field that are read most.
func (r *Records) Reads(field int) []Value {
	times := map[shard.Key]int{}
	for _, p := range r.Pieces {
		for i := range p.N {
			at := i*p.Fields + field
			for _, k := range p.Keys[p.Offsets[at]:p.Offsets[at+1]] {
				times[k]++
			}
		}
	}
	all := make([]Value, 0, len(times))
	for k, n := range times {
		all = append(all, Value{k, n})
	}
	slices.SortFunc(all, func(a, b Value) int { return cmp.Or(cmp.Compare(b.Times, a.Times), cmp.Compare(a.Key, b.Key)) })
	return all[:min(MostRead, len(all))]
}

// Vectors returns those of values of a field, as the model sees them in a column.
func (m *Model) Vectors(ctx context.Context, field, column int, of []Value) (all []float32, err error) {
	alone := m.Plan.Only(field)
	for some := range slices.Chunk(of, PieceRows) {
		s := embedding.Samples{N: len(some), Offsets: []int32{0}}
		for i, r := range some {
			s.Keys, s.Weights, s.Offsets = append(s.Keys, r.Key), append(s.Weights, 1), append(s.Offsets, int32(i+1))
		}
		columns, err := Input(ctx, alone, m.Rows, s)
		if err != nil {
			return nil, err
		}
		all = append(all, columns[column]...)
	}
	return all, nil
}
