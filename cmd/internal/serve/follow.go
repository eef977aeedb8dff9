package serve

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/coordinator/follower/caughtup"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
	"github.com/fathom-train/fathom/worker/trained"
)

const (
	// lookEvery is how often a store is checked for changes.
	lookEvery = 2 * time.Second
	// retryMost limits the pause before a model that failed to load is tried again. The pause doubles from lookEvery on.
	retryMost = 10 * time.Minute
)

// followed is the model of one name. It keeps the loaded versions in line with what its store asks for. A new version
// is loaded and checked while the old one answers.
type followed struct {
	name     string
	store    *store
	logs     bool     // whether there is a request log
	keep     []string // more columns for it
	catalog  []string
	text     engine.CatalogText
	cache    string // see Config.TableCache
	log      *slog.Logger
	metrics  *metrics
	observer *observer
	queue    queue
	// table has the catalog of a server without a retrieval model, in one of its models.
	table *itemTable
	// replacing is for engine.Model.Replacing.
	replacing func() dataset.Replacement
	// replaces says that the files of the catalog are newer versions of the model's side tables.
	replaces bool
	events   *intake.Intake // nil: it takes none
	// removed has the ascending keys of the users whom the store or any version has removed. taking guards it.
	removed []uint64
	// feedback is nil if it takes none.
	feedback *intake.Feedback
	// lastRead is the newest catalog that a version has loaded, or nil.
	lastRead atomic.Pointer[readCatalog]
	// catalogError is why the files of the catalog are not in service, or empty.
	catalogError atomic.Pointer[string]
	// pointed is the model that the store has last named as current.
	pointed atomic.Pointer[ref]
	// follower is where the store's follower stood when it last caught up, or nil.
	follower atomic.Pointer[caughtup.Status]
	// divertedAt is when the log last said that spares answer, or nil.
	divertedAt atomic.Pointer[time.Time]

	// taking is held while versions are loaded, which may take minutes.
	taking sync.Mutex
	// standing is replaced by whoever holds taking.
	standing atomic.Pointer[standing]
}

// open loads the first versions of a model.
func (s *Server) open(ctx context.Context, from Source) (*followed, error) {
	r, err := trained.Resolve(ctx, from.Location)
	if err != nil {
		return nil, err
	}
	f := &followed{name: from.Name, store: &store{location: r.Model, pointer: r.Pointer, versions: s.Versions}, logs: s.LogRequests != "", keep: s.LogKeep, catalog: s.Catalog, cache: s.TableCache, log: s.Log, metrics: s.metrics}
	f.text = engine.CatalogText{Decimal: s.Decimal, Encoding: s.Encoding}
	f.replacing = s.replacement
	f.queue.places = processors
	f.standing.Store(&standing{labels: map[string]*version{}, local: map[string]ref{}, refused: map[string]refusal{}})
	w, err := f.store.read(ctx, f.standing.Load())
	if err != nil {
		return nil, err
	}
	if err := f.apply(ctx, w, time.Now()); err != nil {
		return nil, errors.Join(err, f.close())
	}
	f.noteCatalog(nil)
	f.observer = s.metrics.observer(f.name, s.Log)
	return f, nil
}

// accept lets the requests to all versions have a column that the model may not read. Call it before the first request.
func (f *followed) accept(column string) {
	f.keep = append(slices.Clip(f.keep), column)
	for _, v := range f.standing.Load().loaded {
		v.model.Accept(f.keep)
	}
}

// follow checks the store until ctx ends.
func (f *followed) follow(ctx context.Context) {
	for ctxtime.Sleep(ctx, lookEvery) {
		f.look(ctx, time.Now())
	}
}

// look loads and unloads versions as the store now asks.
func (f *followed) look(ctx context.Context, now time.Time) {
	began, was := time.Now(), f.standing.Load()
	w, err := f.store.read(ctx, was) // without the lock: a slow store must not hold up a rollback
	now = now.Add(time.Since(began).Truncate(time.Second))
	f.taking.Lock()
	defer f.taking.Unlock()
	if ctx.Err() != nil || f.standing.Load() != was {
		return // after a rollback, what was read may be out of date
	}
	if err == nil {
		_ = f.apply(ctx, w, now) // it fails only without a current version, or when ctx ends
		return
	}
	u := &update{followed: f, next: was.clone(), now: now}
	u.refuse("", err)
	u.commit()
}

// update is one change of a standing. Its owner holds taking.
type update struct {
	*followed
	next *standing
	now  time.Time
	// asked has the locations that were wanted, and failed those that have failed just now.
	asked, failed []string
	// dropped are closed once no new request can reach them.
	dropped []*version
}

// apply loads what the store asks for, the current version first. Whatever cannot be loaded leaves its predecessor in
// service, unless that is withdrawn.
func (f *followed) apply(ctx context.Context, w *wanted, now time.Time) error {
	u := &update{followed: f, next: f.standing.Load().clone(), now: now}
	is := u.next
	f.pointed.Store(&w.current)
	v := u.obtain(ctx, w.current)
	if v == nil && (is.current == nil || w.withdrawn[is.current.at]) {
		v = u.fallBack(ctx, w.current)
	}
	if v == nil && is.current != nil && is.current.model.Damaged() != nil {
		v = u.obtain(ctx, is.current.ref)
	}
	if v == nil && is.current == nil {
		return cmp.Or(ctx.Err(), is.refused[is.inUse(w.current).at].why)
	}
	if v != nil && v != is.current {
		u.serve(v, is.current != nil && w.withdrawn[is.current.at])
		u.commit() // before the other versions, which may take long
	}
	if w.trouble != nil {
		u.refuse("", w.trouble)
	} else if _, was := u.next.refused[""]; was {
		f.log.Info("the model store can be read again", "model", f.name, "place", f.store.location)
	}
	recent := u.others(ctx, w)
	u.dropSpares(w.withdrawn)
	u.retain(recent)
	maps.DeleteFunc(u.next.refused, func(at string, _ refusal) bool { return !slices.Contains(u.asked, at) })
	u.commit()
	return ctx.Err()
}

// others loads the labelled and the recent versions, and returns the recent ones.
func (u *update) others(ctx context.Context, w *wanted) (recent []*version) {
	labels := map[string]*version{}
	for _, label := range slices.Sorted(maps.Keys(w.labels)) {
		if v := u.obtain(ctx, w.labels[label]); v != nil {
			labels[label] = v
		} else if old := u.next.labels[label]; old != nil && !w.withdrawn[old.at] {
			labels[label] = old
		}
	}
	u.next.labels = labels
	for _, r := range w.recent {
		recent = append(recent, u.obtain(ctx, r))
	}
	return recent
}

// obtain returns the version for an artifact, and loads it if necessary. It returns nil if that fails.
func (u *update) obtain(ctx context.Context, r ref) *version {
	r = u.next.inUse(r)
	u.asked = append(u.asked, r.at)
	if v := u.next.at(r.at); v != nil {
		return v
	}
	if u.now.Before(u.next.refused[r.at].retry) || ctx.Err() != nil {
		return nil
	}
	v, err := u.load(ctx, r, u.next.current)
	if errors.Is(err, engine.ErrDamaged) { // that attempt has removed the files
		v, err = u.load(ctx, r, u.next.current)
	}
	if err != nil {
		if ctx.Err() == nil {
			u.refuse(r.at, err)
		}
		return nil
	}
	delete(u.next.refused, r.at)
	if i := slices.IndexFunc(u.next.loaded, func(old *version) bool { return old.at == v.at }); i >= 0 {
		u.dropped, u.next.loaded[i] = append(u.dropped, u.next.loaded[i]), v // its table cache was damaged
	} else {
		u.next.loaded = append(u.next.loaded, v)
	}
	return v
}

// fallBack returns the latest version before a damaged one that can be loaded, or nil.
func (u *update) fallBack(ctx context.Context, damaged ref) *version {
	earlier, err := u.store.earlier(ctx, damaged)
	if err != nil {
		u.log.Error("the store cannot be searched for an earlier model", "place", u.store.location, "error", err)
	}
	for _, r := range earlier {
		if v := u.obtain(ctx, r); v != nil {
			return v
		}
	}
	return nil
}

// refuse notes that an artifact, or with "" the store, cannot be read.
func (u *update) refuse(at string, why error) {
	was := u.next.refused[at]
	u.asked = append(u.asked, at)
	if u.now.Before(was.retry) {
		return
	}
	pause := max(lookEvery, min(2*was.pause, retryMost))
	u.next.refused[at] = refusal{why, u.now.Add(pause), pause}
	u.failed = append(u.failed, at)
}

// serve makes a version the current one.
func (u *update) serve(v *version, rollback bool) {
	is := u.next
	if old := is.current; old != nil && old.at != v.at {
		u.log.Info("another model answers", "model", u.name, "version", v.id(), "hash", v.model.Hash, "step", v.model.Step, "before", old.model.Hash, "from", v.at)
		is.history = append(is.history[max(0, len(is.history)+1-historyMax):], old.ref)
		if is.revived = v.model.Revived(old.model); is.revived != "" {
			u.log.Warn(is.revived, "model", u.name, "version", v.id())
		}
		if is.left = ""; rollback {
			is.left = old.at
		} else if needsMore(v, old) {
			u.addSpare(old)
		}
	}
	is.current = v
}

// retain drops all versions but the current one, the labelled ones, the spares and the given ones.
func (u *update) retain(also []*version) {
	used := append(slices.AppendSeq(also, maps.Values(u.next.labels)), u.next.current)
	for _, s := range u.next.spares {
		used = append(used, s.version)
	}
	for _, v := range u.next.loaded {
		if !slices.Contains(used, v) {
			u.dropped = append(u.dropped, v)
		}
	}
	u.next.loaded = slices.DeleteFunc(u.next.loaded, func(v *version) bool { return !slices.Contains(used, v) })
}

// commit puts the changes so far into service.
func (u *update) commit() {
	is := u.next
	for _, v := range is.loaded {
		v.model.Remove(u.removed)
	}
	changed := !slices.Equal(u.standing.Swap(is).loaded, is.loaded)
	u.next = is.clone()
	for _, v := range u.dropped {
		if err := v.Set(nil); err != nil {
			u.log.Error("an unloaded model could not be closed", "model", u.name, "error", err)
		}
	}
	u.dropped = nil // before settleHeap, which is to free them
	if changed && u.events != nil {
		u.events.Prune()
	}
	if changed && u.feedback != nil {
		u.feedback.Prune()
	}
	if changed && is.current.model.CurrentCatalog() != nil {
		settleHeap()
	}
	for _, at := range u.failed {
		what := "a model cannot be loaded, so another version stays in service"
		if at == "" {
			what = "the model store cannot be read, so the loaded versions stay in service"
		}
		u.log.Error(what, "model", u.name, "hash", is.current.model.Hash, "error", is.refused[at].why, "retry", is.refused[at].retry.Format(time.TimeOnly))
	}
	u.failed = nil
	u.metrics.step.WithLabelValues(u.name).Set(float64(is.current.model.Step))
	u.metrics.stale.WithLabelValues(u.name).Set(float64(min(len(is.refused), 1)))
}
