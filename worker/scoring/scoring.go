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
	"log/slog"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Model is a model or an ensemble. It is safe for concurrent use. Up to GOMAXPROCS calls compute at once, and
// the others wait for as long as their contexts allow.
type Model struct {
	current engine.Current
	outputs []string
	// catalog is that of the Options.
	catalog   []string
	reloading sync.Mutex
}

// Options are the optional settings of Open.
type Options struct {
	// Catalog names the files, globs, folders or URLs with the items that a two-tower model recommends. The model of an
	// event log has its own, which this replaces. For a model with side tables, each element is a newer version of one of those.
	Catalog []string
	// ForceCatalog accepts files that look broken beside the rows in service, such as a table that has lost most of its rows.
	ForceCatalog bool
	// TableCache is a directory on a local disk. If it is set, the embedding tables are mapped from files there, so they need not
	// fit into memory. Open builds the missing files, and reports that to slog's default logger. Processes may share the directory.
	TableCache string
}

// ErrCacheDamaged is wrapped by the errors of a model whose Options.TableCache is damaged. Open the model again to repair it.
var ErrCacheDamaged = engine.ErrDamaged

// Open loads a model and verifies its checksums. The location is the path or URL of an artifact, of a model store,
// of STORE/LABEL, or of the working directory of a run, a tuning or a follower. The options may be nil.
func Open(ctx context.Context, location string, options *Options) (*Model, error) {
	options = cmp.Or(options, new(Options))
	e, err := engine.Loader{Cache: options.TableCache, Log: slog.Default()}.Open(ctx, location)
	if err != nil {
		return nil, err
	}
	check := dataset.Replacement{Forced: options.ForceCatalog}
	e.Replacing = func() dataset.Replacement { return check }
	if err = ctx.Err(); err == nil && len(options.Catalog) > 0 {
		err = replaceTables(ctx, e, options.Catalog)
	}
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	e.Patient = true
	m := &Model{outputs: e.Head.Columns(), catalog: slices.Clone(options.Catalog)}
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
//
// For the model of an event log, a record needs only the log's columns of the user and the item. The columns of a side table
// come from the row of the record's key, unless the record has a value in them.
func (m *Model) Predict(ctx context.Context, records []Record) ([][]float32, error) {
	r, err := m.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close() // read only
	all := make([][]float32, 0, len(records))
	for batch := range slices.Chunk(records, batchRecords) {
		r.Reset()
		err := r.Read(nil, func() error {
			for i, record := range batch {
				if err := addRecord(r, r.Columns(), record); err != nil {
					return fmt.Errorf("record %d: %w", len(all)+i, err)
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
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
	// K is the number of items, and Offset how many come before them, on earlier pages of that length.
	K, Offset int
	// Exclude lists the ids of items to leave out.
	Exclude []string
	// Filter has, by column of the catalog, values of which an item needs one, and conditions such as "< 20" or "!= red", all
	// of which it must pass.
	Filter map[string][]string
	// Boosts favor some items. Limit has, by column of the catalog, how many items may share a value.
	Boosts []Boost
	Limit  map[string]int
	// Like lists items, such as those of a cart. The result has the items of the same baskets, or else similar ones.
	Like []string
	// Ranker, if set, scores the best candidates and decides their order. It takes the item's columns from the catalog.
	Ranker *Model
	// Candidates is how many items the Ranker scores. The default is 100, or K if that is more.
	Candidates int
	// RankBy is the output of the Ranker that decides. The default is its first.
	RankBy string
	// Seen says what becomes of the items of the user's history: "exclude", "allow" or "only".
	// With SeenActions instead, only the items with one of these actions are left out.
	Seen        string
	SeenActions []string
	// Events are added to the user's history, and Explore is how many of the last places go to new items. Both need the
	// model of an event log.
	Events  []Event
	Explore int
}

// Boost multiplies the odds of the items that pass a filter, or behind a ranker their scores.
type Boost struct {
	Filter map[string][]string
	By     float64
}

// Item is a recommended item. Its ID is written as in the catalog.
type Item struct {
	ID    string
	Score float32
}

// Recommend returns the best items of the catalog for a user, the best first. It needs a two-tower model that was opened with
// a catalog. Items of the user's history are left out, unless the model's task allows repeats.
//
// For the model of an event log, the user has the id in the log's user column, or hist_item instead of the stored history.
func (m *Model) Recommend(ctx context.Context, user Record, q Query) ([]Item, error) {
	return m.items(ctx, q, func(r *engine.Request, query engine.Query) ([]engine.Hit, error) {
		u, err := addUser(r, user, q.Events)
		if err != nil {
			return nil, fmt.Errorf("the user: %w", err)
		}
		if q.Ranker != nil {
			query.Ranker = func(_ int, hits []engine.Hit) ([]engine.Hit, error) { return q.rank(ctx, r, user, u, hits) }
		}
		return firstList(r.Recommend(ctx, query))
	})
}

func firstList(lists [][]engine.Hit, err error) ([]engine.Hit, error) {
	if err != nil {
		return nil, err
	}
	return lists[0], nil
}

// rank scores some candidates of a request.
func (q Query) rank(ctx context.Context, r *engine.Request, user Record, u *engine.User, hits []engine.Hit) ([]engine.Hit, error) {
	ranker, err := q.Ranker.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer ranker.Close() // read only
	columns := slices.DeleteFunc(ranker.Model().UserColumns(r.Catalog()), r.Model().Supplies)
	if err := cmp.Or(addRecord(ranker, columns, user), u.Describe(r.Model(), ranker)); err != nil {
		return nil, fmt.Errorf("the user: %w", err)
	}
	return ranker.Rank(ctx, r.Catalog(), hits, engine.Query{K: len(hits), Output: q.RankBy})
}

// Similar returns the items that are most like one, together with those of q.Like. The catalog need not list them any more.
// The query has nothing about a user.
func (m *Model) Similar(ctx context.Context, item string, q Query) ([]Item, error) {
	return m.items(ctx, q, func(r *engine.Request, query engine.Query) ([]engine.Hit, error) {
		query.Like = append([]string{item}, q.Like...)
		return firstList(r.Recommend(ctx, query))
	})
}

// ReloadCatalog reads the files of Options.Catalog again, while other calls go on. After an error, the old items stay.
func (m *Model) ReloadCatalog(ctx context.Context) error {
	if len(m.catalog) == 0 {
		return errors.New("the model was opened without Options.Catalog")
	}
	r, err := m.begin(ctx)
	if err != nil {
		return err
	}
	defer r.Close() // read only
	m.reloading.Lock()
	defer m.reloading.Unlock()
	return replaceTables(ctx, r.Model(), m.catalog)
}

// replaceTables gives a model the files of Options.Catalog.
func replaceTables(ctx context.Context, m *engine.Model, files []string) error {
	if len(m.Data.SideTables) == 0 {
		return m.ReplaceCatalog(ctx, files, engine.CatalogText{})
	}
	unused, err := m.ReplaceSideTables(ctx, files)
	if len(unused) > 0 {
		return dataset.NoSideTable(unused[0])
	}
	return err
}

// items returns those that find chooses from the catalog.
func (m *Model) items(ctx context.Context, q Query, find func(*engine.Request, engine.Query) ([]engine.Hit, error)) ([]Item, error) {
	r, err := m.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close() // read only
	catalog := r.Catalog()
	if catalog == nil {
		return nil, cmp.Or(r.Model().Retrieves(), errors.New("the model has no items to recommend: open it with Options.Catalog"))
	}
	query := engine.Query{K: cmp.Or(q.K, 10), Exclude: q.Exclude, Filter: q.Filter, Output: q.RankBy, Seen: q.Seen, Explore: q.Explore,
		Offset: q.Offset, Limit: q.Limit, Like: q.Like, SeenActions: q.SeenActions}
	for _, b := range q.Boosts {
		query.Boosts = append(query.Boosts, engine.Boost(b))
	}
	if q.Ranker != nil {
		query.Candidates = cmp.Or(q.Candidates, engine.DefaultCandidates(query.K))
	} else if q.Candidates != 0 || q.RankBy != "" {
		return nil, errors.New("a query with Candidates or RankBy needs a Ranker")
	}
	hits, err := find(r, query)
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	items := make([]Item, len(hits))
	for i, item := range catalog.Named(hits) {
		items[i] = Item{item.Item, item.Score}
	}
	return items, nil
}
