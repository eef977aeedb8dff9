// Package engine keeps an exported model in memory or in mapped files, and scores requests with it. The scores are bit-identical to those
// of fathom predict, whatever else is scored at the same time.
// It is shared by fathom serve and package scoring, which is the one for other programs to use.
package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained"
)

// Model is an exported model that scores requests, several at a time. It is never changed.
type Model struct {
	// Hash, Step and Name identify the model: the hash of its trained state, its training step, and the name of its job.
	Hash string
	Step uint64
	Name string
	// Head names the predictions.
	Head *model.Head
	// Data says how it reads records, and Catalog is nil until LoadCatalog, unless the artifact has its own.
	Data    job.Data
	Catalog *Catalog
	// Version is how its server names it. The engine does not use it.
	Version string
	// Patient lets any number of requests wait for a scorer until their contexts end, so that none gets ErrBusy.
	Patient bool
	// Replacing returns the check of a table that is to replace one in service. If it is nil, the check has its defaults.
	Replacing func() dataset.Replacement
	// Done, if set, is called when a request is closed that was read completely, whether it got scores or not.
	Done func(*Request)

	members  *trained.Models
	artifact *artifact.Artifact // of the first member, by which requests are read and counted
	tables   []*tables          // by member
	cache    *cache
	fields   []field
	values   *request.Values // the pattern of those of requests
	census   census
	requests sync.Pool
	scorers  chan *network.Scorer
	waiting  atomic.Int64
	small    together
	correct  func(*Request) // nil: scores stay as they are
	// log and own are those of the model of an event log.
	log eventLog
	own *dataset.Catalog
	// replaced is the catalog since ReplaceCatalog.
	replaced atomic.Pointer[Catalog]
	// sideTables are the side tables in service. carried keeps those of the artifact in memory, because its files may be deleted.
	carried    dataset.SideTables
	sideTables atomic.Pointer[[]*request.Lookup]
	// inService has the rows of sideTables. Only ReplaceSideTables uses it.
	inService dataset.SideTables
	// sources has what Sources returns.
	sources map[string][]string
	// users is a reference count: one for the opener, and one for each open request.
	users atomic.Int64
}

// Open loads and checks the model that a location stands for (see trained.Resolve).
func Open(ctx context.Context, location string) (*Model, error) { return Loader{}.Open(ctx, location) }

// newModel loads a single model or an ensemble, and takes over its artifacts and its cache.
func (l Loader) newModel(ctx context.Context, location string, all *trained.Models, before *tables, c *cache) (*Model, error) {
	a, j := all.Members[0].Artifact, all.Members[0].Job
	m := &Model{Hash: all.Hash, Step: a.Manifest.Step, Name: all.Name, Head: j.Head(), Data: j.Spec.Data, members: all, artifact: a, cache: c}
	m.users.Store(1)
	m.sources = map[string][]string{}
	err := m.load(ctx, before)
	if err == nil {
		err = m.prepareRequests(j)
	}
	if err == nil {
		err = m.loadSideTables(ctx)
	}
	if err == nil && m.Data.Events != nil {
		err = m.loadEvents(ctx, j, l)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("model %s: %w", location, err), m.Close())
	}
	return m, nil
}

// processors is the number of scorers of a model. It is read at start, because package scheduling may raise GOMAXPROCS later.
var processors = runtime.GOMAXPROCS(0)

// load reads the tables and creates the scorers.
func (m *Model) load(ctx context.Context, before *tables) error {
	scorers := make([]*network.Scorer, processors)
	for _, member := range m.members.Members {
		if err := checkRoom(member.Manifest); err != nil && m.cache == nil {
			return err
		}
		t, err := load(ctx, member.Artifact, before, m.cache)
		if err != nil {
			return err
		}
		m.tables = append(m.tables, t)
		packed := model.Weights{}
		for i := range scorers {
			s, err := member.Scorer(t, packed)
			if err != nil {
				return err
			}
			scorers[i] = scorers[i].Join(s)
		}
	}
	m.scorers = make(chan *network.Scorer, len(scorers))
	for _, s := range scorers {
		m.scorers <- s
	}
	return nil
}

// prepareRequests sets up how requests are read and counted.
func (m *Model) prepareRequests(j *job.Job) (err error) {
	if m.fields, err = fieldsOf(j, m.artifact.Manifest); err != nil {
		return err
	}
	m.census.fields, m.census.sums = make([]FieldCounts, len(m.fields)), make([]float64, m.Head.Width)
	m.census.checks = dataset.NumberChecks(j.Spec.Data, m.artifact.Manifest.MissingShares())
	m.census.recent = make([][recentRecords]float32, len(m.census.checks))
	values, err := request.NewValues(j.Spec.Data)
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
	if m.Data.Events != nil {
		m.acceptIDs()
	}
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
func (m *Model) Accept(columns []string) {
	m.values = m.values.WithExtra(columns)
	m.requests = sync.Pool{New: m.requests.New} // Try has left some with the columns before
}

// Close releases a reference. The model is freed when its last request is done.
func (m *Model) Close() error {
	if m.users.Add(-1) > 0 {
		return nil
	}
	for _, t := range m.tables {
		t.close()
	}
	return errors.Join(m.members.Close(), m.log.close(), m.cache.close())
}

// take adds a reference, unless the model is already freed.
func (m *Model) take() bool {
	for n := m.users.Load(); n != 0; n = m.users.Load() {
		if m.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

// Request begins a request, or returns nil if the model is already freed.
func (m *Model) Request() *Request {
	if !m.take() {
		return nil
	}
	r := m.requests.Get().(*Request)
	r.catalog, r.sideTables = m.CurrentCatalog(), *m.sideTables.Load()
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
