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

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// wish is the body of POST /v1/recommend.
type wish struct {
	Context json.RawMessage    `json:"context"`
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
			return errors.New("exclude and each column of a filter take a value or a list of values")
		case nil:
			v = ""
		}
		*s = append(*s, fmt.Sprint(v))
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
		return nil, engine.Query{}, fmt.Errorf(`want a request such as {"context": {...}, "k": 10}, perhaps with exclude, filter and rank: %.200v`, err)
	}
	q := engine.Query{K: w.K, Exclude: w.Exclude, Filter: map[string][]string{}}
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
	if err := to.readUser(x, user, w.Context, catalog); err != nil {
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
		if err := to.readUser(x, ranked, w.Context, catalog); err != nil {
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
func (to *recommendation) readUser(x *exchange, q *engine.Request, context []byte, c *engine.Catalog) error {
	err := x.reader.read(q, bytes.NewBuffer(fmt.Appendf(nil, `{"candidates":[],"context":%s}`, context)), false)
	for _, column := range q.Model().UserColumns(c) {
		if q.Count(q.Column([]byte(column))) == 0 && !slices.Contains(to.Missing, column) {
			to.Missing = append(to.Missing, column)
		}
	}
	q.N = 1
	return err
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
