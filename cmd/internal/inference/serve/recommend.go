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

	"github.com/fathom-train/fathom/cmd/internal/inference/intake"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// recommendation is the answer to a request.
type recommendation struct {
	// ID is that of the request, or a new one if the list is logged.
	ID    string        `json:"id,omitempty"`
	Items []engine.Item `json:"items"`
	// Missing lists the user's columns that the context lacks, so that a misspelled one does not go unnoticed.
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
	// ranker is the hash of the model that has ranked the items, or empty.
	ranker string
	// arm is the user's part of the split, or empty.
	arm string
}

// recommend answers POST /v1/recommend.
func (s *Server) recommend(w http.ResponseWriter, r *http.Request) {
	l := &listing{Server: s, exchange: exchanges.Get().(*exchange)}
	err := l.exchange.read(w, r)
	if err == nil {
		err = l.find(r, w.Header())
	}
	l.exchange.close()
	if err != nil {
		fail(w, err)
		return
	}
	answer(w, &l.answer)
}

func (l *listing) find(r *http.Request, h http.Header) (err error) {
	var query engine.Query
	if l.recommendRequest, query, err = readRecommendRequest(l.exchange.body.Bytes()); err != nil {
		return err
	}
	logs := l.requests.draws()
	l.answer.ID = string(l.ID)
	if logs {
		l.answer.ID = cmp.Or(l.answer.ID, r.Header.Get(requestHeader), rand.Text())
	}
	f, err := l.retriever(r.URL.Query().Get("model"), r.URL.Query().Get("version"))
	if err != nil {
		return err
	}
	q := l.request
	defer q.Close()
	name(h, q.Model())
	switch {
	case !l.personal():
	case q.Model().Data.Events != nil:
		l.logUser, err = l.answer.readLogged(q, l.recommendRequest, f.events)
	case l.User != nil || len(l.recommendRequest.Events) > 0:
		err = engine.ErrNoEvents
	default:
		err = l.answer.readUser(l.exchange, q, l.Context, q)
	}
	if err != nil {
		return err
	}
	if l.Rank != nil {
		query.Ranker = func(_ int, hits []engine.Hit) ([]engine.Hit, error) {
			return l.rank(r.Context(), hits, query.Output, cmp.Or(l.answer.ID, r.Header.Get(requestHeader)))
		}
	}
	lists, err := q.Recommend(r.Context(), query)
	if err != nil {
		return err
	}
	l.answer.Items = q.Catalog().Named(lists[0])
	if l.personal() && q.Stranger(0) {
		l.answer.Warning = q.Model().StrangerWarning()
	}
	if logs {
		l.requests.addList(f.name, l.shown())
	}
	return nil
}

// rank implements engine.Query.Ranker.
func (l *listing) rank(ctx context.Context, hits []engine.Hit, output, id string) ([]engine.Hit, error) {
	ranked, err := l.begin(l.Rank.Model, l.Rank.Version)
	if err != nil {
		return nil, err
	}
	defer ranked.Close()
	identify(ranked, id)
	l.ranker = ranked.Model().Hash
	if err := cmp.Or(l.answer.readUser(l.exchange, ranked, l.Context, l.request), l.logUser.Describe(l.request.Model(), ranked)); err != nil {
		return nil, err
	}
	return ranked.Rank(ctx, l.request.Catalog(), hits, engine.Query{K: len(hits), Output: output})
}

// shown describes the answer for the log.
func (l *listing) shown() *shown {
	m := l.request.Model()
	s := &shown{
		columns: [2]string{"user", l.request.Catalog().Columns[0]},
		time:    l.request.Stages.Begun,
		request: l.answer.ID,
		version: m.Version,
		arm:     l.arm,
		model:   m.Hash,
		ranker:  l.ranker,
		items:   l.answer.Items,
		offset:  l.Offset,
	}
	if e := m.Data.Events; e != nil {
		s.columns[0] = e.User
	}
	if u := l.logUser; u != nil {
		s.user = u.ID
		s.history = slices.Clone(u.History()[max(0, len(u.History())-shownHistory):])
	}
	if context := string(l.Context); context != "{}" {
		s.context = context
	}
	return s
}

// retriever begins the request to a model with a catalog, whose name may be left out if there is only one.
func (l *listing) retriever(model, version string) (*followed, error) {
	if able := l.retrievers(); model == "" && len(able) == 1 {
		model = able[0]
	}
	f, err := l.model(model)
	if err != nil {
		return nil, err
	}
	if is := f.standing.Load(); version == "" && len(l.split) > 0 {
		user := dataset.IDsOf(is.current.model.Data).Key(cmp.Or(l.user(is.current.model), string(l.ID), rand.Text()))
		version = l.split.versionOf(user, is)
		l.arm = cmp.Or(version, currentVersion)
	}
	if l.request, err = f.request(version); err == nil && l.request.Catalog() == nil {
		defer l.request.Close()
		return nil, cmp.Or(l.request.Model().Retrieves(), errors.New("the server has no items to recommend: start it with --catalog FILE"))
	}
	return f, err
}

// readUser makes a context the only record of a request.
func (to *recommendation) readUser(x *exchange, q *engine.Request, context []byte, retriever *engine.Request) error {
	err := x.reader.read(q, bytes.NewBuffer(fmt.Appendf(nil, `{"candidates":[],"context":%s}`, context)), false)
	for _, column := range slices.DeleteFunc(q.Model().UserColumns(retriever.Catalog()), retriever.Model().Supplies) {
		if q.Count(q.Column([]byte(column))) == 0 && !slices.Contains(to.Missing, column) {
			to.Missing = append(to.Missing, column)
		}
	}
	q.N = 1
	return err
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
		at, err := dataset.EventTime(string(e.Time), &q.Model().Data)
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
