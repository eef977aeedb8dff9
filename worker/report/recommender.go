package report

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Recommender compares the lists of a model with those of simple methods, on a sample of a log's newest events. The model
// has trained on these only afterwards.
type Recommender struct {
	K      int `json:"k"`
	Events int `json:"events"`
	// Methods begin with Served. If a budget exports a smaller model, FullModel follows, or comes first if only that was measured.
	Methods []Lists   `json:"methods"`
	Blend   []float32 `json:"blend"`
	Span    *LogSpan  `json:"span,omitempty"`
	// Carts is nil unless some of the events are in baskets.
	Carts *Carts `json:"carts,omitempty"`
	// Untimed says that the log has no time, so that the held-out events are a random share.
	Untimed bool `json:"untimed,omitempty"`
	// Last is what the finished model is checked against.
	Last LastStep `json:"last_step,omitzero"`
}

// Carts measures the lists that go with a cart. Each cart is a part of a held-out basket, and another item of that basket is sought.
type Carts struct {
	Events int        `json:"events"`
	Recall CartRecall `json:"recall"`
	// LiveRecall is that of a server with live events. It is nil for a model that takes none.
	LiveRecall *CartRecall `json:"live_recall,omitempty"`
}

// CartRecall has the recall of the model for a cart alone and with its user, and that of the most popular items.
type CartRecall struct {
	Alone      float64 `json:"alone"`
	WithUser   float64 `json:"with_user"`
	Popularity float64 `json:"popularity"`
}

// LogSpan is the time in which a log is dense, with the half-life of the best live counter. All are texts for people.
type LogSpan struct {
	From     string `json:"from"`
	To       string `json:"to"`
	HalfLife string `json:"half_life"`
}

// LastStep has the recall on the very newest events: of the served lists, and of the list for guests.
type LastStep struct {
	Events      int     `json:"events"`
	Recall      float64 `json:"recall"`
	GuestRecall float64 `json:"guest_recall"`
}

// Lists are the scores of one method.
type Lists struct {
	Method string  `json:"method"`
	Recall float64 `json:"recall"`
	NDCG   float64 `json:"ndcg"`
	// Coverage is the share of the catalog that is in any list. It is 0 for a budget's smaller model, which has only Recall and NDCG.
	Coverage float64 `json:"coverage"`
	// RecallOf has that of each kind of event that occurs.
	RecallOf map[string]float64 `json:"recall_of"`
	// RecallOfAction has that of the choices that include each action.
	RecallOfAction map[string]float64 `json:"recall_of_action,omitempty"`
}

// Some of the methods, and the kinds of events.
const (
	Served, ServedByID, TowersAlone, OwnHistory = "model", "model, bare id", "towers alone", "own history"
	Repeat, FirstTime, NewUser                  = "repeat", "first time", "new user"
	RecentPopularity                            = "recent popularity"
	// These two count the events of all users as they come.
	ServedLive, LivePopularity = "model, live", "live popularity"
)

// RecommenderOf returns nil unless the job has measured one.
func RecommenderOf(s *proto.JobStatus) (r *Recommender, err error) {
	if text := s.GetRecommender(); len(text) > 0 {
		if err = json.Unmarshal(text, &r); err != nil {
			return nil, fmt.Errorf("recommender of job %s from the coordinator: %w", s.GetJob(), err)
		}
	}
	return r, nil
}

func (r *Recommender) rows() [][]string {
	kinds := []string{Repeat, FirstTime, NewUser}
	rows := [][]string{append([]string{"", fmt.Sprint("recall@", r.K), "ndcg", "coverage"}, kinds...)}
	for _, m := range r.Methods {
		row := []string{m.Method, fmt.Sprintf("%.4f", m.Recall), fmt.Sprintf("%.4f", m.NDCG), fmt.Sprintf("%.1f%%", 100*m.Coverage), "-", "-", "-"}
		if m.Coverage == 0 {
			row[3] = "-"
		}
		for i, kind := range kinds {
			if recall, occurs := m.RecallOf[kind]; occurs {
				row[4+i] = fmt.Sprintf("%.4f", recall)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func (c *Carts) rows(k int) [][]string {
	row := func(name string, r CartRecall) []string {
		return []string{name, fmt.Sprintf("%.4f", r.Alone), fmt.Sprintf("%.4f", r.WithUser), fmt.Sprintf("%.4f", r.Popularity)}
	}
	rows := [][]string{{fmt.Sprint("recall@", k), "model", "with the user", "popularity"}, row("cart", c.Recall)}
	if c.LiveRecall != nil {
		rows = append(rows, row("cart, live", *c.LiveRecall))
	}
	return rows
}

// tables returns that of the users' lists, and perhaps that of the carts.
func (r *Recommender) tables() [][][]string {
	if r.Carts == nil {
		return [][][]string{r.rows()}
	}
	return [][][]string{r.rows(), r.Carts.rows(r.K)}
}

// actionsShown bounds the actions in the notes.
const actionsShown = 8

func (r *Recommender) notes() (notes []string) {
	if r.Events == 0 {
		notes = []string{"the update has no new positive interaction to measure on"}
	} else if r.Untimed {
		notes = []string{
			fmt.Sprintf("the log has no time, so these scores were measured on %s random events, before the model trained on them", show.Grouped(r.Events)),
			"repeat, first time and new user are recalls"}
	} else {
		notes = []string{
			fmt.Sprintf("these scores are from before the model trained on the newest events, and were measured on %s of them", show.Grouped(r.Events)),
			"repeat, first time and new user are recalls, and a bare id lacks the events since its counts were taken"}
	}
	if r.Events > 0 && slices.ContainsFunc(r.Methods, func(m Lists) bool { return m.Method == ServedLive }) {
		notes = append(notes, "live lists are those of serve --events, without an update during the newest events")
	}
	if slices.ContainsFunc(r.Methods, func(m Lists) bool { return m.Method == FullModel }) {
		notes = append(notes, "the budget exports a smaller model, and the scores of bare ids, live lists, towers and carts are those of the full one")
	}
	if c := r.Carts; c != nil {
		notes = append(notes, fmt.Sprintf("each of %s carts is a part of a basket, and its list should have another item of it", show.Grouped(c.Events)))
	}
	var actions []string
	recalls := r.Methods[0].RecallOfAction
	for _, action := range slices.Sorted(maps.Keys(recalls)) {
		actions = append(actions, fmt.Sprintf("%.20q %.4f", action, recalls[action]))
	}
	if len(actions) > 1 {
		notes = append(notes, "the model's recall by action is "+strings.Join(actions[:min(len(actions), actionsShown)], ", "))
	}
	if s := r.Span; s != nil {
		notes = append(notes, fmt.Sprintf("the log spans %s to %s, and live popularity is best with a half-life of %s", s.From, s.To, s.HalfLife))
	}
	return notes
}

func (r *Recommender) lines() (lines []string) {
	for _, rows := range r.tables() {
		if r.Events > 0 {
			lines = append(lines, show.Columns("l"+strings.Repeat("r", len(rows[0])-1), rows)...)
			lines = append(lines, "")
		}
	}
	return append(lines, show.Wrap(strings.Join(r.notes(), "; "), 80)...)
}

// liveGain is the factor of the recall from which a model should not be served without live events.
const liveGain = 1.5

// Warnings name the simple methods that win.
func (r *Recommender) Warnings() (all []string) {
	var own Lists
	for i, m := range r.Methods {
		if m.Method == ServedLive && m.Recall > liveGain*own.Recall && recallIsAbove(m.Recall, own.Recall, float64(r.Events)) {
			all = append(all, fmt.Sprintf("the items' popularity changes quickly, so the recall is %.4f with live events and %.4f without: serve the model with --events", m.Recall, own.Recall))
		}
		if i == 0 || m.Method == ServedLive { // its baselines follow it
			own = m
		}
		if recallIsAbove(m.Recall, own.Recall, float64(r.Events)) && m.Method != ServedByID && m.Method != TowersAlone {
			advice := "the log may be too small, or its histories may say little"
			if m.Method == OwnHistory && own.RecallOf[Repeat] == 0 {
				advice = "users repeat items, so give the task repeats: true"
			}
			all = append(all, fmt.Sprintf("the baseline %q has a higher recall than the model, %.4f against %.4f: %s", m.Method, m.Recall, own.Recall, advice))
		}
	}
	return all
}
