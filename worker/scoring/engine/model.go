// Package engine keeps an exported model in memory and scores requests with it. The scores are bit-identical to those
// of fathom predict, whatever else is scored at the same time.
//
//	m, err := engine.Open(ctx, "run/artifact")
//	r := m.Request()
//	defer r.Close()
//	err = r.Add(column, dataset.Text(value)) // value by value
//	r.N = 1
//	scores, err := r.Score(ctx)
package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Model is an exported model that scores requests, several at a time. It is never changed.
type Model struct {
	// Hash, Step and Name identify the model: the hash of its trained state, its training step, and the name of its job.
	Hash string
	Step uint64
	Name string
	// Head names the predictions.
	Head *model.Head
	// Data says how it reads records, and Catalog is nil until LoadCatalog.
	Data    job.Data
	Catalog *Catalog
	// Version is how its server names it. The engine does not use it.
	Version string
	// Done, if set, is called when a request is closed that was read completely, whether it got scores or not.
	Done func(*Request)

	artifact *export.Artifact
	tables   *tables
	others   []*Model // of an ensemble: its members behind the first, of which only the tables are used
	fields   []field
	values   *dataset.Values // the pattern of those of requests
	census   census
	requests sync.Pool
	scorers  chan *scorer
	waiting  atomic.Int64
	small    together
	// users is a reference count: one for the opener, and one for each open request.
	users atomic.Int64
}

// Open loads and checks the model at a location, which export.Locate resolves.
func Open(ctx context.Context, location string) (*Model, error) {
	location, err := export.Locate(ctx, location)
	if errors.Is(err, export.ErrNone) {
		return nil, fault.Input(err)
	}
	if err != nil {
		return nil, err
	}
	all, err := artifact.OpenModels(ctx, location)
	if err != nil {
		return nil, err
	}
	return newModels(ctx, location, all)
}

// Next loads the model at a location by applying its delta to this model. See export.OpenNext.
func (m *Model) Next(ctx context.Context, location string) (*Model, error) {
	if next, err := export.ReadManifest(location); err == nil && !next.Incremental() || errors.Is(err, export.ErrEnsemble) {
		return nil, export.ErrNoChanges // a whole model on this machine needs no copy
	}
	a, j, err := artifact.OpenNext(ctx, location, m.artifact)
	if err != nil {
		return nil, err
	}
	return newModel(ctx, location, a, j, m.tables)
}

func newModel(ctx context.Context, location string, a *export.Artifact, j *job.Job, before *tables) (*Model, error) {
	m := &Model{Hash: a.Manifest.StateHash, Step: a.Manifest.Step, Name: a.Manifest.Name, Head: j.Head(), Data: j.Spec.Data, artifact: a}
	m.users.Store(1)
	if err := m.load(ctx, j, before); err != nil {
		return nil, errors.Join(fmt.Errorf("model %s: %w", location, err), m.Close())
	}
	return m, nil
}

// processors is the number of scorers of a model. It is read at start, because package scheduling may raise GOMAXPROCS later.
var processors = runtime.GOMAXPROCS(0)

// load reads the tables and creates the scorers.
func (m *Model) load(ctx context.Context, j *job.Job, before *tables) (err error) {
	if err := checkRoom(m.artifact.Manifest); err != nil {
		return err
	}
	if m.tables, err = load(ctx, m.artifact, before); err != nil {
		return err
	}
	if m.fields, err = fieldsOf(j, m.artifact.Manifest); err != nil {
		return err
	}
	m.census.fields, m.census.sums = make([]FieldCounts, len(m.fields)), make([]float64, m.Head.Width)
	dense := make([][]float32, len(m.artifact.Manifest.Tensors))
	for i := range dense {
		dense[i] = m.artifact.Dense(i)
	}
	packed := model.Weights{}
	m.scorers = make(chan *scorer, processors)
	for range cap(m.scorers) {
		s, err := trainer.NewScorer(j, m.tables, dense, packed)
		if err != nil {
			return err
		}
		m.scorers <- &scorer{first: s}
	}
	values, err := dataset.NewValues(j.Spec.Data)
	if err != nil {
		return err
	}
	var lists []string
	for _, f := range m.fields {
		if f.several {
			lists = append(lists, f.column)
		}
	}
	m.values = values.WithLists(lists)
	for _, f := range m.artifact.Manifest.Fields {
		if !f.Several {
			values.Single(f.Name)
		}
	}
	// Requests share one schema to stay small: under overload thousands of them wait, and the garbage collector scans them all.
	m.requests.New = func() any { return &Request{Values: m.values.Another(), model: m, scored: make(chan error, 1)} }
	return nil
}

// Accept lets requests have columns that the model does not read, so that they can be logged. Call it before the first request.
func (m *Model) Accept(columns []string) { m.values = m.values.WithExtra(columns) }

// Close releases a reference. The model is freed when its last request is done.
func (m *Model) Close() error {
	if m.users.Add(-1) > 0 {
		return nil
	}
	if m.tables != nil {
		m.tables.close()
	}
	err := m.artifact.Close()
	for _, other := range m.others {
		err = errors.Join(err, other.Close())
	}
	return err
}

// take adds a reference, unless the model is already freed.
func (m *Model) take() bool {
	for {
		n := m.users.Load()
		if n == 0 {
			return false
		}
		if m.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Request begins a request, or returns nil if the model is already freed.
func (m *Model) Request() *Request {
	if !m.take() {
		return nil
	}
	r := m.requests.Get().(*Request)
	r.Reset()
	return r
}

// Current holds the model in service, which can be replaced while requests run.
type Current struct{ model atomic.Pointer[Model] }

// Set makes m the model of all requests to come, and closes the one before when its last
// request is done.
func (c *Current) Set(m *Model) error {
	if before := c.model.Swap(m); before != nil {
		return before.Close()
	}
	return nil
}

// Request begins a request, which keeps its model loaded until it is closed. It returns nil if there is no model.
func (c *Current) Request() *Request {
	for {
		m := c.model.Load()
		if m == nil {
			return nil
		}
		if r := m.Request(); r != nil {
			return r
		}
	}
}
