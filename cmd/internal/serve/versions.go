package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/scoring/engine"
	"github.com/fathom-train/fathom/worker/trained"
)

// ref identifies an artifact: its location, and its name in its store, which is empty if there is no store.
type ref struct{ at, name string }

// version is a loaded model.
type version struct {
	ref
	engine.Current
	// model is for its description and counters. Scoring goes through Current, which keeps the tables loaded.
	model     *engine.Model
	published time.Time
	usage     usage
	// catalogFiles are those that were last read for it, and catalogError is why they are not in service.
	catalogFiles []discovery.Arrived
	catalogError error
}

// id is how requests and metrics name the version: by its name in the store, else by its training step.
func (v *version) id() string {
	if v.name == "" || strings.Contains(v.name, "/") {
		return strconv.FormatUint(v.model.Step, 10)
	}
	return trained.VersionOf(v.name)
}

// number is id for TensorFlow Serving, whose versions are integers.
func (v *version) number() string {
	if numbered(v.name) {
		return v.id()
	}
	return strconv.FormatUint(v.model.Step, 10)
}

func numbered(name string) bool {
	_, err := strconv.ParseUint(name, 10, 64)
	return err == nil
}

// standing is what is served under the name of a model. It is replaced as a whole, never changed.
type standing struct {
	// current answers requests that name no version.
	current *version
	loaded  []*version
	labels  map[string]*version
	// spares answer the requests that lack a column which the current version needs, the newest first.
	spares []*spare
	// history has the earlier current versions, the latest last.
	history []ref
	// left is the version that was rolled back in favor of the current one, if any.
	left string
	// revived warns if the current version has users whom the one before had removed.
	revived string
	// local has the rollbacks that no store has recorded: the replacement of each location.
	local map[string]ref
	// refused has the wanted artifacts that cannot be loaded, by location. The key "" stands for the store itself.
	refused map[string]refusal
}

// refusal is why something cannot be read, and when it is tried again.
type refusal struct {
	why   error
	retry time.Time
	pause time.Duration
}

// historyMax limits how far a rollback can go without the help of a store.
const historyMax = 50

func (s *standing) clone() *standing {
	return &standing{s.current, slices.Clone(s.loaded), maps.Clone(s.labels), slices.Clone(s.spares), slices.Clone(s.history), s.left, s.revived, maps.Clone(s.local), maps.Clone(s.refused)}
}

// at returns the loaded version at a location, or nil. One with a damaged table cache does not count, so it is loaded again.
func (s *standing) at(location string) *version {
	if i := slices.IndexFunc(s.loaded, func(v *version) bool { return v.at == location && v.model.Damaged() == nil }); i >= 0 {
		return s.loaded[i]
	}
	return nil
}

// inUse follows the rollbacks of this process.
func (s *standing) inUse(r ref) ref {
	for range len(s.local) {
		if instead, ok := s.local[r.at]; ok {
			r = instead
		}
	}
	return r
}

// all returns the loaded versions, the current one first.
func (s *standing) all() []*version {
	return append([]*version{s.current}, slices.DeleteFunc(slices.Clone(s.loaded), func(v *version) bool { return v == s.current })...)
}

// find returns the version with a label, number, name or hash. The empty text means the current one.
func (s *standing) find(text string) (*version, error) {
	if text == "" {
		return s.current, nil
	}
	if v := s.labels[text]; v != nil {
		return v, nil
	}
	id := trained.VersionOf(text)
	for _, v := range s.all() {
		if text == v.model.Hash || id == v.id() || id == v.number() {
			return v, nil
		}
	}
	if text == "1" && s.current.name == "" { // Triton's clients expect this of a model that has only one version
		return s.current, nil
	}
	return nil, fmt.Errorf("no version %.80q in service, but %s; fathom store label and fathom serve --versions load others", text, strings.Join(s.names(), ", "))
}

// names lists the ids of the loaded versions, and then their labels.
func (s *standing) names() (names []string) {
	for _, v := range s.all() {
		names = append(names, v.id())
	}
	return append(names, slices.Sorted(maps.Keys(s.labels))...)
}

// notFound completes an error of find.
func (f *followed) notFound(err error) error {
	return failure{http.StatusNotFound, fmt.Errorf("model %s has %w", f.name, err)}
}

// selected returns a model with one of its versions, or with all that are loaded if text is empty.
func (s *Server) selected(model, text string) (*followed, []*version, error) {
	f, err := s.model(model)
	if err != nil {
		return nil, nil, err
	}
	is := f.standing.Load()
	if text == "" {
		return f, is.all(), nil
	}
	v, err := is.find(text)
	if err != nil {
		return nil, nil, f.notFound(err)
	}
	return f, []*version{v}, nil
}

// request begins a request to a version, as find understands it.
func (f *followed) request(text string) (*engine.Request, error) {
	for {
		is := f.standing.Load()
		v, err := is.find(text)
		if err != nil {
			return nil, f.notFound(err)
		}
		if q := v.Request(); q != nil {
			return q, nil
		}
		if is == f.standing.Load() { // else the version was unloaded just now, and another one has its place
			return nil, failure{http.StatusServiceUnavailable, errStops}
		}
	}
}

// load opens an artifact, and checks that it gives scores. It reads only the changes since the
// version before, if they are there.
func (f *followed) load(ctx context.Context, r ref, before *version) (*version, error) {
	began, read := time.Now(), "changes"
	var m *engine.Model
	err := artifact.ErrNoChanges
	loader := engine.Loader{Listed: len(f.catalog) > 0, Cache: f.cache, Log: f.log}
	if before != nil {
		loader.Before = before.model
	}
	if before != nil && artifact.CompareModels(r.at, before.name, r.name) < 0 {
		m, err = loader.Next(ctx, r.at)
	}
	if err != nil {
		if !errors.Is(err, artifact.ErrNoChanges) && ctx.Err() == nil {
			f.log.Warn("the whole model is copied, because the changes beside it cannot be applied", "model", f.name, "hash", before.model.Hash, "from", r.at, "error", err)
		}
		read = "all"
		if m, err = loader.Open(ctx, r.at); err != nil {
			return nil, err
		}
	}
	v := &version{ref: r, model: m}
	m.Replacing = f.replacing
	m.Accept(f.keep)
	m.Accept(m.Data.FixedColumns())                     // a strict request may have them, and the next training needs them in the log
	for i := 0; i < len(m.Data.Logged) && f.logs; i++ { // tomorrow's job trains the full model
		m.Accept([]string{m.Data.Logged[i].Name})
	}
	if err = m.Try(ctx); err == nil && (len(f.catalog) > 0 && m.Head.Retrieval != nil || f.replaces) {
		err = f.firstCatalog(ctx, v)
	}
	if err == nil && m.Data.Events != nil {
		err = f.noteRemovals(ctx, m)
	}
	if err == nil && f.events != nil {
		err = f.events.Prepare(ctx, m, before.model)
	}
	if err == nil && f.feedback != nil {
		err = f.feedback.Prepare(ctx, m)
	}
	if err == nil && before != nil {
		m.IndexLike(before.model)
	}
	if warning := m.CurrentCatalog().Warning(); warning != "" {
		f.log.Warn(warning, "model", f.name)
	}
	if err == nil {
		v.published, err = artifact.PublishedAt(ctx, r.at)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", r.at, err), m.Close())
	}
	if f.name == "" { // In a store, job names end with the model's number: clicks-000012. Clients ask for clicks.
		_, number := checkpoint.Split(r.at, 1)
		f.name = strings.TrimSuffix(m.Name, "-"+number)
	}
	m.Version, m.Done = v.id(), func(q *engine.Request) {
		v.usage.add(q)
		f.observer.done(q)
	}
	if before != nil {
		f.metrics.changes.WithLabelValues(f.name).Inc()
		f.log.Info("a model is loaded", "model", f.name, "version", v.id(), "hash", m.Hash, "from", r.at, "read", read, "took", time.Since(began).Round(time.Millisecond))
	}
	return v, v.Set(m)
}

// close unloads all versions.
func (f *followed) close() (err error) {
	for _, v := range f.standing.Load().loaded {
		err = errors.Join(err, v.Set(nil))
	}
	return err
}
