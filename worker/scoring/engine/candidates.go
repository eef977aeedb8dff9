package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// A candidate is one record: the user's columns, the catalog's columns, and the findings of the retrieval model. A ranker reads
// those of them that it was trained on, and a server logs all.

// findingColumns name the retrieval model's score, and then the blend.Named inputs.
var findingColumns = func() []string {
	all := []string{request.RetrievalPrefix + "score"}
	for _, in := range blend.Named {
		all = append(all, request.RetrievalPrefix+in.Name)
	}
	return all
}()

// FindingColumns names what the retrieval model knows of a candidate. Without an event log, that is only its score.
func (c *Catalog) FindingColumns() []string {
	if c.blender == nil {
		return findingColumns[:1]
	}
	return findingColumns
}

// Findings returns the values of the FindingColumns for the list that Recommend has returned for a request of one record. An item
// lacks the last ones if it was found by similarity, and all if it is only explored.
func (r *Request) Findings(list []Hit) [][]float32 {
	scores := map[int]float32{}
	for _, h := range r.retrieved {
		scores[h.Item] = h.Score
	}
	var blended map[int]*blend.Candidate
	if len(r.users) > 0 {
		blended = r.users[0].blended()
	}
	all := make([][]float32, len(list))
	for i, h := range list {
		if score, found := scores[h.Item]; found {
			all[i] = findingsOf(score, blended[h.Item])
		}
	}
	return all
}

// findingsOf takes nil for an item that the blend has not found.
func findingsOf(score float32, c *blend.Candidate) []float32 {
	if c == nil {
		return []float32{score}
	}
	found := append(make([]float32, 0, len(findingColumns)), score)
	for _, in := range blend.Named {
		found = append(found, c.Inputs[in.At])
	}
	return found
}

// blended returns the candidates of the user's list by their places. The user may be nil.
func (u *User) blended() map[int]*blend.Candidate {
	if u == nil {
		return nil
	}
	all := map[int]*blend.Candidate{}
	for _, search := range u.searches {
		listed := make(map[int]bool, len(search.hits))
		for _, h := range search.hits {
			listed[h.Item] = true
		}
		for i := range search.candidates {
			// Live counts may change between two searches, and the first that has listed an item has given it its score.
			if item := int(search.candidates[i].Place); listed[item] && all[item] == nil {
				all[item] = &search.candidates[i]
			}
		}
	}
	return all
}

// blendSearch has the best of some candidates.
type blendSearch struct {
	candidates []blend.Candidate
	hits       []Hit
}

// UserColumns lists those that the model reads, and that neither the catalog nor its model supplies. A key stands for the columns
// of its side table.
func (m *Model) UserColumns(c *Catalog) []string {
	columns := m.Data.TowerColumns(false)
	if m.Head.Retrieval != nil {
		return columns
	}
	var sent []string
	for _, name := range columns {
		if keys := m.Sources(name); len(keys) > 0 && !c.describes(name) {
			name = keys[len(keys)-1]
		}
		if !c.describes(name) && !slices.Contains(sent, name) {
			sent = append(sent, name)
		}
	}
	return sent
}

// describes reports whether each candidate has its own value of a column.
func (c *Catalog) describes(column string) bool {
	return c.Column(column) >= 0 || slices.Contains(c.FindingColumns(), column)
}

// EventsRead returns how many of a user's newest events the model reads as a ranker.
func (m *Model) EventsRead() (n int) {
	for _, member := range m.members.Members {
		for _, f := range member.Job.Spec.Data.Fields {
			switch encoder := member.Job.Spec.Model.History; {
			case f.Column != job.HistoryItems && f.Column != job.HistoryActions:
			case f.Sequence == "" || encoder == "" || encoder == "sim": // they pool or search the whole history
				return events.HistoryMax
			default:
				n = max(n, events.TowerEvents(member.Job))
			}
		}
	}
	return n
}

// Rank scores items for the user whose values the request has, and returns the best. The hits have the retrieval model's scores.
func (r *Request) Rank(ctx context.Context, c *Catalog, hits []Hit, q Query) ([]Hit, error) {
	outputs := r.model.Head.Columns()
	output := slices.Index(outputs, cmp.Or(q.Output, outputs[0]))
	if output < 0 {
		return nil, fault.Input(fmt.Errorf("model %s has no output %.80q, but %s", r.model.Name, q.Output, strings.Join(outputs, ", ")))
	}
	if err := r.addItems(c, hits); err != nil || len(hits) == 0 {
		return nil, err
	}
	scores, err := r.Score(ctx)
	if err != nil {
		return nil, err
	}
	for i := range hits {
		hits[i].Score = scores[i*len(outputs)+output]
	}
	sortHits(hits)
	return hits[:min(q.K, len(hits))], nil
}

// addItems makes items the candidates of the request.
func (r *Request) addItems(c *Catalog, hits []Hit) (err error) {
	if !slices.ContainsFunc(r.Columns(), c.describes) {
		return fault.Input(fmt.Errorf("model %s reads no column of the catalog, so it cannot tell the items apart", r.model.Name))
	}
	var findings [][]float32
	for to, name := range r.Columns() {
		from := c.Column(name)
		finding := slices.Index(c.FindingColumns(), name)
		switch {
		case from < 0 && finding < 0:
		case r.Count(to) > 0:
			return fault.Input(fmt.Errorf("column %q is given for the user, and the catalog has it too: remove it from one of them", name))
		case finding >= 0:
			if findings == nil {
				findings = r.ranked.findings(hits)
			}
			err = r.addFindings(to, findings, finding)
		default:
			for i := 0; i < len(hits) && err == nil; i++ {
				err = c.give(r.model, r.Values, to, hits[i].Item, from)
			}
		}
		if err != nil {
			return err
		}
	}
	r.N = len(hits)
	return nil
}

// findings returns those of the candidates of a user, who may be nil.
func (u *User) findings(hits []Hit) [][]float32 {
	blended := u.blended()
	all := make([][]float32, len(hits))
	for i, h := range hits {
		all[i] = findingsOf(h.Score, blended[h.Item])
	}
	return all
}

func (r *Request) addFindings(column int, findings [][]float32, k int) error {
	for _, found := range findings {
		var x request.Value
		if k < len(found) {
			x = request.Float(float64(found[k]), 32)
		}
		if err := r.Add(column, x); err != nil {
			return err
		}
	}
	return nil
}

// give adds a cell to a column of a ranker's request. Unless the ranker was trained on decimal commas, a number has a point, as in the log.
func (c *Catalog) give(ranker *Model, v *request.Values, to, item, column int) error {
	if text := c.WithPoint(item, column); ranker.Data.Decimal != "," && text != c.Cell(item, column) {
		return v.Add(to, request.Text([]byte(text)))
	}
	return c.Add(v, to, item, column)
}

// Lookup lets the records of a model have only the ids of their items.
func (c *Catalog) Lookup(of *Model) *request.Lookup {
	add := func(v *request.Values, to, item, column int) error { return c.give(of, v, to, item, column) }
	return &request.Lookup{Key: c.Columns[0], Columns: slices.Clone(c.Columns), Rows: c.places, Add: add}
}

// places returns the place of each of n ids, or -1.
func (c *Catalog) places(n int, id func(record int) string) []int {
	all := slices.Repeat([]int{-1}, n)
	for record := range all {
		if place, listed := c.Place(id(record)); listed {
			all[record] = place
		}
	}
	return all
}
