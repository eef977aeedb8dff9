package serve

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// recommendRequest is the body of POST /v1/recommend.
type recommendRequest struct {
	ID      id              `json:"id"`
	Context json.RawMessage `json:"context"`
	User    *id             `json:"user"`
	Events  []event         `json:"events"`
	Item    *scalars        `json:"item"`
	Seen    scalars         `json:"seen"`
	Explore int             `json:"explore"`
	K       int             `json:"k"`
	Offset  int             `json:"offset"`
	Exclude scalars         `json:"exclude"`
	Filter  filter          `json:"filter"`
	Boost   []boost         `json:"boost"`
	Limit   map[string]int  `json:"limit"`
	Rank    *struct {
		Model      string `json:"model"`
		Version    string `json:"version"`
		Output     string `json:"output"`
		Candidates int    `json:"candidates"`
	} `json:"rank"`
}

// requestBytesMax limits a request or a batch of events, whose lists take many times as much memory. idBytesMax limits the id of a request.
const requestBytesMax, idBytesMax = 1 << 20, 256

type filter map[string]scalars

func (f filter) texts() map[string][]string {
	all := map[string][]string{}
	for column, values := range f {
		all[column] = values
	}
	return all
}

type boost struct {
	Filter filter  `json:"filter"`
	By     float64 `json:"by"`
}

// ParseBoost reads an element of a request's member boost.
func ParseBoost(text string) (engine.Boost, error) {
	var b boost
	err := decodeSmall([]byte(text), &b, `{"filter": {"brand": "acme"}, "by": 2}`)
	return engine.Boost{Filter: b.Filter.texts(), By: b.By}, err
}

// SetSeen gives a query either one of the words exclude, allow and only, or actions.
func SetSeen(q *engine.Query, values []string) {
	if len(values) == 1 && slices.Contains([]string{"", "exclude", "allow", "only"}, values[0]) {
		q.Seen = values[0]
	} else {
		q.SeenActions = values
	}
}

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
			return errors.New("exclude, item, seen, a history and each column of a filter take a value or a list of values")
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
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(x))
	}
	var s scalars
	err := s.UnmarshalJSON(text)
	*x = id(strings.Join(s, ""))
	return err
}

func (x id) trimmed() string { return strings.TrimSpace(string(x)) }

// event is an item's id, or an object that may also have the action and the time.
type event struct{ Item, Action, Time id }

func (e *event) UnmarshalJSON(text []byte) (err error) {
	if d := json.NewDecoder(bytes.NewReader(text)); text[0] == '{' {
		d.DisallowUnknownFields()
		err = d.Decode((*struct{ Item, Action, Time id })(e))
	} else {
		err = e.Item.UnmarshalJSON(text)
	}
	if err == nil && e.Item == "" {
		return errors.New("an event needs an item")
	}
	return err
}

// decodeSmall reads a body that is like an example.
func decodeSmall(body []byte, to any, example string) error {
	if len(body) > requestBytesMax {
		return failure{http.StatusRequestEntityTooLarge, fmt.Errorf("the request has more than %d bytes: send shorter lists", requestBytesMax)}
	}
	d := json.NewDecoder(bytes.NewReader(standardJSON(body)))
	d.DisallowUnknownFields()
	err := d.Decode(to)
	if _, end := d.Token(); err == nil && end != io.EOF {
		err = errors.New("something follows its end")
	}
	if err != nil {
		return fmt.Errorf("want a request such as %s: %.200v", example, err)
	}
	return nil
}

func readRecommendRequest(body []byte) (w *recommendRequest, q engine.Query, err error) {
	w = &recommendRequest{Context: []byte("{}"), K: 10}
	if err := decodeSmall(body, w, `{"user": "u17"} or {"context": {...}, "k": 10}, perhaps with exclude, filter and rank`); err != nil {
		return nil, q, err
	}
	q = engine.Query{K: w.K, Offset: w.Offset, Exclude: w.Exclude, Explore: w.Explore, Filter: w.Filter.texts(), Limit: w.Limit}
	SetSeen(&q, w.Seen)
	for _, b := range w.Boost {
		q.Boosts = append(q.Boosts, engine.Boost{Filter: b.Filter.texts(), By: b.By})
	}
	if w.Rank != nil {
		q.Candidates, q.Output = cmp.Or(w.Rank.Candidates, engine.DefaultCandidates(w.K)), w.Rank.Output
	}
	if w.Item != nil {
		q.Like = *w.Item
	}
	if len(w.ID) > idBytesMax {
		err = fmt.Errorf("the id has more than %d bytes", idBytesMax)
	}
	return w, q, err
}

// personal reports whether the request is for a user, which one for similar items need not be.
func (w *recommendRequest) personal() bool {
	return w.Item == nil || len(*w.Item) == 0 || w.User != nil || len(w.Events) > 0 || string(w.Context) != "{}"
}

// user returns the id, which the context may have in a column.
func (w *recommendRequest) user(column string) string {
	if w.User != nil {
		return string(*w.User)
	}
	return w.member(column)
}

// member returns an id in the context, or "".
func (w *recommendRequest) member(column string) string {
	var columns map[string]json.RawMessage
	var found id
	if json.Unmarshal(w.Context, &columns) == nil {
		_ = json.Unmarshal(columns[column], &found) // reading the context reports what is wrong
	}
	return string(found)
}
