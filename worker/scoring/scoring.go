// Package scoring scores records with a trained fathom model inside a Go program. Its results are bit-identical to
// those of fathom predict and fathom recommend.
//
// The build tag nocloud leaves out the clients of S3, Google Cloud Storage and Azure, and s3only the last two.
package scoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Model is a model or an ensemble in memory. It is safe for concurrent use. Up to GOMAXPROCS calls compute at once, and
// the others wait for as long as their contexts allow.
type Model struct {
	current engine.Current
	outputs []string
}

// Options are the optional settings of Open.
type Options struct {
	// Catalog names the files, globs, folders or URLs with the items that a two-tower model recommends.
	Catalog []string
}

// Open loads a model and verifies its checksums. The location is the path or URL of an artifact, of a model store,
// of STORE/LABEL, or of the working directory of a run, a tuning or a follower. The options may be nil.
func Open(ctx context.Context, location string, options *Options) (*Model, error) {
	e, err := engine.Open(ctx, location)
	if err != nil {
		return nil, err
	}
	if err = ctx.Err(); err == nil && options != nil && len(options.Catalog) > 0 {
		err = e.LoadCatalog(ctx, "", options.Catalog, engine.CatalogText{})
	}
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	e.Patient = true
	m := &Model{outputs: e.Head.Columns()}
	return m, m.current.Set(e)
}

// Close frees the model once the calls that have begun are done. It does not wait for them. Later calls fail with an
// error that wraps fs.ErrClosed, and closing again does nothing.
func (m *Model) Close() error { return m.current.Set(nil) }

// Outputs names the predictions of a record, as the columns of fathom predict do.
func (m *Model) Outputs() []string { return slices.Clone(m.outputs) }

// begin returns a request, which keeps the model in memory until it is closed.
func (m *Model) begin(ctx context.Context) (*engine.Request, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if r := m.current.Request(); r != nil {
		return r, nil
	}
	return nil, fmt.Errorf("the model is not open: %w", fs.ErrClosed)
}

// batchRecords is how many records are scored at a time. In between, other calls get their turn and the context is checked.
const batchRecords = 256

// Predict returns, for each record, one prediction for each of the Outputs. A model without tasks has one, the
// probability of label 1. If any record cannot be scored, there are no predictions.
func (m *Model) Predict(ctx context.Context, records []Record) ([][]float32, error) {
	r, err := m.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close() // read only
	all := make([][]float32, 0, len(records))
	for batch := range slices.Chunk(records, batchRecords) {
		r.Reset()
		for i, record := range batch {
			if err := addRecord(r, r.Columns(), record); err != nil {
				return nil, fmt.Errorf("record %d: %w", len(all)+i, err)
			}
		}
		scores, err := r.Score(ctx)
		if err != nil && len(all) > 0 {
			err = fmt.Errorf("in records[%d:]: %w", len(all), err)
		}
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return nil, err
		}
		all = slices.AppendSeq(all, slices.Chunk(slices.Clone(scores), len(m.outputs)))
	}
	return all, nil
}

// Query says which items are wanted. Its zero value asks for the best ten.
type Query struct {
	// K is the number of items.
	K int
	// Exclude lists the ids of items to leave out.
	Exclude []string
	// Filter has, by column of the catalog, the values of which an item needs one.
	Filter map[string][]string
	// Ranker, if set, scores the best candidates and decides their order. It takes the item's columns from the catalog.
	Ranker *Model
	// Candidates is how many items the Ranker scores. The default is 100, or K if that is more.
	Candidates int
	// RankBy is the output of the Ranker that decides. The default is its first.
	RankBy string
}

// Item is a recommended item. Its ID is written as in the catalog.
type Item struct {
	ID    string
	Score float32
}

// Recommend returns the best items of the catalog for a user, the best first. It needs a two-tower model that was opened with
// a catalog. Items of the user's history are left out, unless the model's task allows repeats.
func (m *Model) Recommend(ctx context.Context, user Record, q Query) ([]Item, error) {
	r, err := m.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close() // read only
	catalog := r.Model().Catalog
	if catalog == nil {
		return nil, cmp.Or(r.Model().Retrieves(), errors.New("the model has no items to recommend: open it with Options.Catalog"))
	}
	query := engine.Query{K: cmp.Or(q.K, 10), Exclude: q.Exclude, Filter: q.Filter, Output: q.RankBy}
	var ranker *engine.Request
	if q.Ranker != nil {
		if ranker, err = q.Ranker.begin(ctx); err != nil {
			return nil, err
		}
		defer ranker.Close() // read only
		query.Candidates = cmp.Or(q.Candidates, engine.DefaultCandidates(query.K))
		err = addRecord(ranker, ranker.Model().UserColumns(catalog), user)
	} else if q.Candidates != 0 || q.RankBy != "" {
		return nil, errors.New("a query with Candidates or RankBy needs a Ranker")
	}
	if err = cmp.Or(addRecord(r, r.Model().UserColumns(catalog), user), err); err != nil {
		return nil, fmt.Errorf("the user: %w", err)
	}
	hits, err := r.Recommend(ctx, query)
	if err == nil && ranker != nil {
		hits[0], err = ranker.Rank(ctx, catalog, hits[0], query)
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	items := make([]Item, len(hits[0]))
	for i, item := range catalog.Named(hits[0]) {
		items[i] = Item{item.Item, item.Score}
	}
	return items, nil
}
