package serve

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// wish is the body of POST /v1/recommend.
type wish struct {
	Context json.RawMessage    `json:"context"`
	User    *id                `json:"user"`
	Events  []event            `json:"events"`
	Item    *id                `json:"item"`
	Seen    string             `json:"seen"`
	Explore int                `json:"explore"`
	K       int                `json:"k"`
	Exclude scalars            `json:"exclude"`
	Filter  map[string]scalars `json:"filter"`
	Rank    *struct {
		Model      string `json:"model"`
		Version    string `json:"version"`
		Output     string `json:"output"`
		Candidates int    `json:"candidates"`
	} `json:"rank"`
}

// wishBytesMax limits a wish, whose lists take many times as much memory.
const wishBytesMax = 1 << 20

// scalars is a value or a list of values, as texts.
type scalars []string

func (s *scalars) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		text = fmt.Appendf(nil, "[%s]", text)
	}
	var values []any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err := d.Decode(&values)
	for _, v := range values {
		switch v.(type) {
		case []any, map[string]any:
			return errors.New("exclude, a history and each column of a filter take a value or a list of values")
		case nil:
			v = ""
		}
		*s = append(*s, fmt.Sprint(v))
	}
	return err
}

// id is a text or a number.
type id string

func (x *id) UnmarshalJSON(text []byte) error {
	if text[0] == '[' || text[0] == '{' {
		return errors.New("an id is a text or a number")
	}
	var s scalars
	err := s.UnmarshalJSON(text)
	*x = id(strings.Join(s, ""))
	return err
}

// event is an item's id, or an object that also has the action.
type event struct{ Item, Action id }

func (e *event) UnmarshalJSON(text []byte) (err error) {
	if d := json.NewDecoder(bytes.NewReader(text)); text[0] == '{' {
		d.DisallowUnknownFields()
		err = d.Decode((*struct{ Item, Action id })(e))
	} else {
		err = e.Item.UnmarshalJSON(text)
	}
	if err == nil && e.Item == "" {
		return errors.New("an event needs an item")
	}
	return err
}

func readWish(body []byte) (*wish, engine.Query, error) {
	if len(body) > wishBytesMax {
		return nil, engine.Query{}, failure{http.StatusRequestEntityTooLarge, fmt.Errorf("the request has more than %d bytes: send shorter lists", wishBytesMax)}
	}
	w, d := &wish{Context: []byte("{}"), K: 10}, json.NewDecoder(bytes.NewReader(standardJSON(body)))
	d.DisallowUnknownFields()
	err := d.Decode(w)
	if _, end := d.Token(); err == nil && end != io.EOF {
		err = errors.New("something follows its end")
	}
	if err != nil {
		return nil, engine.Query{}, fmt.Errorf(`want a request such as {"user": "u17"} or {"context": {...}, "k": 10}, perhaps with exclude, filter and rank: %.200v`, err)
	}
	q := engine.Query{K: w.K, Exclude: w.Exclude, Seen: w.Seen, Explore: w.Explore, Filter: map[string][]string{}}
	for column, values := range w.Filter {
		q.Filter[column] = values
	}
	if w.Rank != nil {
		q.Candidates, q.Output = cmp.Or(w.Rank.Candidates, engine.DefaultCandidates(w.K)), w.Rank.Output
	}
	return w, q, nil
}

// recommendation is the answer to a wish.
type recommendation struct {
	Items []engine.Item `json:"items"`
	// Missing lists the user's columns that the context lacks, so that a misspelled one does not go unnoticed.
	Missing []string `json:"missing,omitempty"`
	// Known and Unknown are those of an engine.User.
	Known   *bool    `json:"known_user,omitempty"`
	Unknown []string `json:"unknown_items,omitempty"`
}

// recommend answers POST /v1/recommend.
func (s *Server) recommend(w http.ResponseWriter, r *http.Request) {
	x, found := exchanges.Get().(*exchange), new(recommendation)
	err := x.read(w, r)
	if err == nil {
		err = s.find(found, x, r, w.Header())
	}
	if x.close(); err != nil {
		fail(w, err)
		return
	}
	answer(w, found)
}

func (s *Server) find(to *recommendation, x *exchange, r *http.Request, h http.Header) error {
	w, query, err := readWish(x.body.Bytes())
	if err != nil {
		return err
	}
	user, err := s.retriever(r.URL.Query().Get("model"), r.URL.Query().Get("version"))
	if err != nil {
		return err
	}
	defer user.Close()
	name(h, user.Model())
	catalog := user.Model().Catalog
	var logged *engine.User
	switch personal := w.User != nil || len(w.Events) > 0; {
	case w.Item != nil && (personal || string(w.Context) != "{}"):
		err = errors.New("item asks for similar items, which are for no user: leave out user, events and context")
	case w.Item != nil:
		hits, err := user.Model().Similar(r.Context(), string(*w.Item), query)
		to.Items = catalog.Named(hits)
		return err
	case user.Model().Data.Events != nil:
		logged, err = to.readLogged(user, w)
	case personal:
		err = engine.ErrNoEvents
	default:
		err = to.readUser(x, user, w.Context, user.Model())
	}
	if err != nil {
		return err
	}
	hits, err := user.Recommend(r.Context(), query)
	if err != nil {
		return err
	}
	if w.Rank != nil {
		ranked, err := s.begin(w.Rank.Model, w.Rank.Version)
		if err != nil {
			return err
		}
		defer ranked.Close()
		identify(ranked, r.Header.Get(requestHeader))
		if err := cmp.Or(to.readUser(x, ranked, w.Context, user.Model()), logged.Describe(user.Model(), ranked)); err != nil {
			return err
		}
		if hits[0], err = ranked.Rank(r.Context(), catalog, hits[0], query); err != nil {
			return err
		}
	}
	to.Items = catalog.Named(hits[0])
	return nil
}

// retriever begins a request to a model with a catalog, whose name may be left out if there is only one.
func (s *Server) retriever(model, version string) (*engine.Request, error) {
	if able := s.retrievers(); model == "" && len(able) == 1 {
		model = able[0]
	}
	m, err := s.model(model)
	if err != nil {
		return nil, err
	}
	q, err := m.request(version)
	if err == nil && q.Model().Catalog == nil {
		defer q.Close()
		return nil, cmp.Or(q.Model().Retrieves(), errors.New("the server has no items to recommend: start it with --catalog FILE"))
	}
	return q, err
}

// readUser makes a context the only record of a request.
func (to *recommendation) readUser(x *exchange, q *engine.Request, context []byte, retriever *engine.Model) error {
	err := x.reader.read(q, bytes.NewBuffer(fmt.Appendf(nil, `{"candidates":[],"context":%s}`, context)), false)
	for _, column := range slices.DeleteFunc(q.Model().UserColumns(retriever.Catalog), retriever.Supplies) {
		if q.Count(q.Column([]byte(column))) == 0 && !slices.Contains(to.Missing, column) {
			to.Missing = append(to.Missing, column)
		}
	}
	q.N = 1
	return err
}

// readLogged is readUser for the model of an event log. It leaves in the context what only a ranker reads.
func (to *recommendation) readLogged(q *engine.Request, w *wish) (*engine.User, error) {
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
		u.Add(string(e.Item), string(e.Action))
	}
	if u.ID == "" && !u.Whole && len(u.Items) == 0 {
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
		if s.models[name].standing.Load().current.model.Catalog != nil {
			able = append(able, name)
		}
	}
	return able
}
