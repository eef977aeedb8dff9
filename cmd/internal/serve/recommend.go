package serve

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// recommendation is the answer to a request.
type recommendation struct {
	// ID is that of the request, or a new one if the list is logged.
	ID    string        `json:"id,omitempty"`
	Items []engine.Item `json:"items"`
	// Missing lists the user's columns that the context lacks, and may lack because training records did.
	Missing []string `json:"missing,omitempty"`
	// Known and Unknown are those of an engine.User.
	Known   *bool    `json:"known_user,omitempty"`
	Unknown []string `json:"unknown_items,omitempty"`
	Warning string   `json:"warning,omitempty"`
}

// listing is a request that is being answered.
type listing struct {
	*Server
	*recommendRequest
	exchange *exchange
	answer   recommendation
	// request is to the retrieval model, and logUser its user if that model is of an event log.
	request *engine.Request
	logUser *engine.User
	// ranker is the model that has ranked the items, or nil. nested has what it has read within the objects of the context.
	ranker *engine.Model
	nested map[string]string
	// arm is the user's part of the split, or empty.
	arm string
	// logs says that the list is logged, with the requests to its ranker.
	logs bool
}

// recommend answers POST /v1/recommend.
func (s *Server) recommend(w http.ResponseWriter, r *http.Request) (any, error) {
	l := &listing{Server: s, exchange: exchanges.Get().(*exchange)}
	defer l.exchange.close()
	if err := l.exchange.read(w, r); err != nil {
		return nil, err
	}
	return &l.answer, l.find(r, w.Header())
}

func (l *listing) find(r *http.Request, h http.Header) (err error) {
	f, err := l.retriever(r.URL.Query().Get("model"))
	if err != nil {
		return err
	}
	version := r.URL.Query().Get("version")
	t, err := f.enter(r.Context(), version)
	if err != nil {
		return err
	}
	defer t.leave()
	var query engine.Query
	if l.recommendRequest, query, err = readRecommendRequest(l.exchange.body); err != nil {
		return err
	}
	l.answer.ID = string(l.ID)
	id := cmp.Or(l.answer.ID, r.Header.Get(requestHeader))
	if l.logs = l.requests.draws(id); l.logs {
		l.answer.ID = cmp.Or(id, rand.Text())
	}
	q, err := f.begin(l.versionOf(f, version), version != "", func(q *engine.Request) error { return l.readRetrieval(q, f.events) })
	if err != nil {
		return err
	}
	defer q.Close()
	l.request = q
	t.note(q)
	name(h, q.Model())
	if l.Rank != nil {
		query.Ranker = func(_ int, hits []engine.Hit) ([]engine.Hit, error) { return l.rank(r.Context(), hits, query.Output) }
	}
	lists, err := q.Recommend(r.Context(), query)
	if err != nil {
		return err
	}
	l.answer.Items = q.Catalog().Named(lists[0])
	if l.personal() && q.Stranger(0) {
		l.answer.Warning = q.Model().StrangerWarning()
	}
	if l.logs {
		l.requests.addList(f.name, l.shown(lists[0]))
	}
	return nil
}

// rank implements engine.Query.Ranker.
func (l *listing) rank(ctx context.Context, hits []engine.Hit, output string) ([]engine.Hit, error) {
	f, err := l.model(l.Rank.Model)
	if err != nil {
		return nil, err
	}
	ranked, err := f.begin(l.versionOf(f, l.Rank.Version), l.Rank.Version != "", l.readRanked)
	if err != nil {
		return nil, err
	}
	defer ranked.Close()
	l.ranker = ranked.Model()
	hits, err = ranked.Rank(ctx, l.request.Catalog(), hits, engine.Query{K: len(hits), Output: output})
	if l.logs && len(hits) > 0 {
		l.keepNested(ranked)
		l.requests.add(f.name, ranked)
	}
	return hits, err
}

// retriever returns a model, whose name may be left out if only one has a catalog.
func (l *listing) retriever(name string) (*followed, error) {
	if able := l.retrievers(); name == "" && len(able) == 1 {
		name = able[0]
	}
	return l.model(name)
}

// readRetrieval gives the request to a model with a catalog its user.
func (l *listing) readRetrieval(q *engine.Request, live *intake.Intake) (err error) {
	switch {
	case q.Catalog() == nil:
		err = cmp.Or(q.Model().Retrieves(), errors.New("the server has no items to recommend: start it with --catalog FILE"))
	case !l.personal():
	case q.Model().Data.Events != nil:
		l.logUser, err = l.answer.readLogged(q, l.recommendRequest, live)
	case l.User != nil || len(l.recommendRequest.Events) > 0:
		err = engine.ErrNoEvents
	default:
		err = l.answer.readUser(l.exchange, q, l.Context, q)
	}
	return err
}

// readRanked gives the request to a ranker its user.
func (l *listing) readRanked(ranked *engine.Request) error {
	if l.logs {
		ranked.Keep()
		ranked.Sent().Request = l.answer.ID
		ranked.Sent().Arm = l.arm
	}
	if err := l.answer.readUser(l.exchange, ranked, l.Context, l.request); err != nil {
		return err
	}
	return l.logUser.Describe(l.request.Model(), ranked)
}

// versionOf returns the version of a model that the request has named, or else that of the user's arm.
func (l *listing) versionOf(f *followed, named string) string {
	if named != "" || l.split.model != f {
		return named
	}
	if l.arm == "" {
		user := cmp.Or(l.member(l.SplitBy), l.user(l.split.column), string(l.ID), rand.Text())
		l.arm = cmp.Or(l.split.versionOf(user), currentVersion)
	}
	if l.arm == currentVersion {
		return ""
	}
	return l.arm
}

// readUser makes a context the only record of a request.
func (to *recommendation) readUser(x *exchange, q *engine.Request, context []byte, retriever *engine.Request) error {
	if err := x.reader.read(q, bytes.NewBuffer(fmt.Appendf(nil, `{"candidates":[],"context":%s}`, context)), false); err != nil {
		return err
	}
	missing := to.Missing
	for _, column := range slices.DeleteFunc(q.Model().UserColumns(retriever.Catalog()), retriever.Model().Supplies) {
		c := q.Column([]byte(column))
		if q.Count(c) > 0 {
			continue
		}
		if err := checkAbsent(q, c, &x.reader.unread); err != nil && !x.reader.excused[c] {
			return fmt.Errorf("the context for model %s has %w", q.Model().Name, err)
		}
		if !slices.Contains(missing, column) {
			missing = append(missing, column)
		}
	}
	q.N, to.Missing = 1, missing
	return nil
}

// readLogged is readUser for the model of an event log. It leaves in the context what only a ranker reads.
func (to *recommendation) readLogged(q *engine.Request, w *recommendRequest, live *intake.Intake) (*engine.User, error) {
	var columns map[string]json.RawMessage
	if json.Unmarshal(w.Context, &columns) != nil {
		return nil, errors.New("context must be an object with the user's columns")
	}
	u, err := q.Model().UserOf(func(name string) ([]string, bool, error) {
		var values scalars
		if text := columns[name]; text == nil || string(text) == "null" {
			return nil, false, nil
		}
		err := values.UnmarshalJSON(columns[name])
		return values, true, err
	})
	if err != nil {
		return nil, err
	}
	if w.User != nil {
		u.ID = string(*w.User)
	}
	for _, e := range w.Events {
		if e.Time == "" {
			u.Add(string(e.Item), e.Action.trimmed())
			continue
		}
		at, err := eventlog.EventTime(string(e.Time), &q.Model().Data)
		if err != nil {
			return nil, fmt.Errorf("events: %w", err)
		}
		u.Timed = append(u.Timed, engine.Event{Item: string(e.Item), Action: e.Action.trimmed(), Time: at})
	}
	u.Live = live.Of(u.ID)
	if u.ID == "" && !u.Whole && len(w.Events) == 0 {
		to.Missing = []string{"user"}
	}
	if err := q.AddUser(u); err != nil {
		return nil, err
	}
	to.Known, to.Unknown = &u.Known, u.Unknown
	w.User = new(id(u.ID)) // the split of a ranker needs it
	maps.DeleteFunc(columns, func(name string, _ json.RawMessage) bool { return q.Model().Supplies(name) })
	w.Context, err = json.Marshal(columns)
	return u, err
}

// retrievers names the models that have a catalog.
func (s *Server) retrievers() []string {
	var able []string
	for _, name := range slices.Sorted(maps.Keys(s.models)) {
		if s.models[name].standing.Load().current.model.CurrentCatalog() != nil {
			able = append(able, name)
		}
	}
	return able
}
