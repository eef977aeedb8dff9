package serve

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// shownSuffix ends the name of the folder with a model's lists.
	shownSuffix = ".shown"
	// shownHistory is how many of the user's newest events a row has, unless its ranker reads more.
	shownHistory = 50
)

// shown is an answered list, for the request log. Each item has all that a ranker could read of it.
type shown struct {
	layout
	time time.Time
	// request is the id that the caller has given, or the server.
	request      string
	version, arm string
	// model and ranker are hashes.
	model, ranker string
	// context is JSON, and members has its values as texts.
	context, user    string
	members          map[string]string
	history, actions []string
	items            []shownItem
	offset           int
}

// layout names the columns that follow from the models and the catalog.
type layout struct {
	userColumn string
	// catalog begins with the column of the ids. read has the columns that the models take from the context.
	catalog, read []string
	// findings are what the retrieval model knows of an item.
	findings []string
}

func (l layout) equal(other layout) bool {
	return l.userColumn == other.userColumn && slices.Equal(l.catalog, other.catalog) && slices.Equal(l.read, other.read) &&
		slices.Equal(l.findings, other.findings)
}

type shownItem struct {
	score    float32
	cells    []string
	findings []float32
}

// shown describes the answer for the log.
func (l *listing) shown(hits []engine.Hit) *shown {
	m := l.request.Model()
	c := l.request.Catalog()
	s := &shown{
		userColumn: l.split.column, catalog: c.Columns, findings: c.FindingColumns(),
		time:    l.request.Stages.Begun,
		request: l.answer.ID,
		version: m.Version,
		arm:     l.arm,
		model:   m.Hash,
		offset:  l.Offset,
	}
	if e := m.Data.Events; e != nil {
		s.userColumn = e.User
	}
	s.readContext(l.Context, m)
	s.read = m.UserColumns(c)
	events := shownHistory
	if l.ranker != nil {
		s.ranker = l.ranker.Hash
		s.read = append(s.read, l.ranker.UserColumns(c)...)
		events = max(events, l.ranker.EventsRead())
	}
	maps.Copy(s.members, l.nested)
	if u := l.logUser; u != nil {
		s.user = u.ID
		s.history = u.History()
	}
	if u := l.logUser; u != nil && m.Data.Events.Action != "" {
		s.actions = u.HistoryActions()
	}
	s.history = slices.Clone(s.history[max(0, len(s.history)-events):])
	s.actions = slices.Clone(s.actions[max(0, len(s.actions)-events):])
	for i, found := range l.request.Findings(hits) {
		item := shownItem{score: hits[i].Score, findings: found}
		for column := range c.Columns {
			item.cells = append(item.cells, c.WithPoint(hits[i].Item, column))
		}
		s.items = append(s.items, item)
	}
	return s
}

// readContext takes apart a context that a model has read.
func (s *shown) readContext(context json.RawMessage, m *engine.Model) {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(context, &members) // the model has refused what is no object
	if len(members) > 0 {
		s.context = string(context)
	}
	s.members = map[string]string{}
	for name, value := range members {
		s.members[name] = textOf(value)
	}
	s.user = s.members[s.userColumn]
	s.history = eventsOf(members[job.HistoryItems], separatorOf(m, job.HistoryItems))
	s.actions = eventsOf(members[job.HistoryActions], separatorOf(m, job.HistoryActions))
}

// textOf returns a JSON value as a file would have it.
func textOf(value json.RawMessage) string {
	var text string // stays empty for null
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(bytes.TrimSpace(value))
}

// eventsOf returns those of a list, or of a text with a separator. Other values stay only in the logged JSON.
func eventsOf(value json.RawMessage, separator string) []string {
	var events scalars
	if textOf(value) == "" || events.UnmarshalJSON(value) != nil {
		return nil
	}
	if value[0] == '"' && separator != "" {
		return strings.Split(events[0], separator)
	}
	return events
}

func separatorOf(m *engine.Model, column string) string {
	for _, f := range m.Data.Fields {
		if f.Column == column {
			return f.Separator
		}
	}
	return ""
}

// keepNested notes the values that a logged ranker has found within the objects of the context, such as device.os.
func (l *listing) keepNested(ranked *engine.Request) {
	l.nested = map[string]string{}
	for _, name := range ranked.Model().UserColumns(l.request.Catalog()) {
		if strings.Contains(name, ".") {
			l.nested[name] = ranked.Sent().Text(ranked.Column([]byte(name)), 0)
		}
	}
}

// bytes is about the size of its rows.
func (s *shown) bytes() int64 {
	shared := 64 + 2*len(s.context)
	for _, text := range slices.Concat([]string{s.request, s.version, s.model, s.ranker, s.user}, s.history, s.actions) {
		shared += len(text) + 8
	}
	n := shared * len(s.items)
	for _, item := range s.items {
		n += 4 * len(item.findings)
		for _, text := range item.cells {
			n += len(text) + 8
		}
	}
	return int64(n)
}

// membersMax bounds the columns that the lists of a server get from contexts, besides those that a model reads.
const membersMax = 64

// members has the names that contexts have had. Files have a column for each, so that optional ones do not need files of their own.
type members []string

// add takes those of a list, as far as there is room.
func (all *members) add(s *shown) {
	for _, name := range slices.Sorted(maps.Keys(s.members)) {
		if len(*all) < membersMax && len(name) <= pathBytesMax && !slices.Contains(*all, name) {
			*all = append(*all, name)
		}
	}
}

// reserved reports whether the log has a name for itself.
func reserved(name string) bool {
	return name == "" || strings.HasPrefix(strings.ToLower(name), request.AnsweredPrefix)
}
