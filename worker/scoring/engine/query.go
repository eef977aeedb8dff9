package engine

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

// ItemsMax limits the items that are found for a user.
const ItemsMax = 4096

// Limits of a query.
const exploreMax, boostsMax, limitsMax, likeMax = 100, 8, 8, 100

// Query says which items are wanted.
type Query struct {
	// K is the length of a page, and Offset how many items come before it.
	K, Offset int
	// Candidates is how many items a ranking model chooses from, and 0 without one. Output names its prediction; empty: the first.
	Candidates int
	Output     string
	// Ranker scores all of some candidates of a record. Without it, the lists have the Candidates, for Request.Rank.
	Ranker func(record int, hits []Hit) ([]Hit, error)
	// Like lists items, such as those of a cart. The result has the items of the same baskets, or else similar ones.
	Like []string
	// Exclude lists ids. Filter has, by column of the catalog, values of which an item needs one, and conditions such as
	// "< 20" or "!= red", all of which it must pass.
	Exclude []string
	Filter  map[string][]string
	// Seen says what becomes of the items of the history: exclude, allow or only. The default follows from the task's repeats.
	// With SeenActions instead, only the items with one of these actions are left out.
	Seen        string
	SeenActions []string
	// Boosts favor some items. Limit has, by column, how many items of a page may share a value.
	Boosts []Boost
	Limit  map[string]int
	// Explore is how many of the last places go to new items.
	Explore int
}

// Boost multiplies the odds of the items that pass a filter, or behind a ranker their scores.
type Boost struct {
	Filter map[string][]string
	By     float64
}

// DefaultCandidates is the default of Query.Candidates.
func DefaultCandidates(k int) int { return max(100, k) }

// rules are what a query says about all users.
type rules struct {
	Query
	catalog *Catalog
	// among has the items that pass the filter, and boosted those of each boost.
	among   nearest.Set
	boosted []nearest.Set
	limits  []limit
	// seen and unseen allow the items of the history, and the others.
	seen, unseen bool
}

type limit struct{ column, most int }

func (q *Query) check(m *Model, users bool) error {
	switch candidates := cmp.Or(q.Candidates, q.K); {
	case q.K < 1 || candidates < q.K || candidates > ItemsMax:
		return fmt.Errorf("k must be at least 1, the candidates at least k, and both at most %d", ItemsMax)
	case q.Offset < 0 || q.Offset > ItemsMax-q.K:
		return fmt.Errorf("offset must be at least 0, and with k at most %d", ItemsMax)
	case !users && (q.Candidates+q.Explore+len(q.SeenActions) != 0 || q.Seen != ""):
		return errors.New("similar items are for no user: leave out rank, seen and explore, or name a user")
	case !slices.Contains([]string{"", "exclude", "allow", "only"}, q.Seen) || q.Seen != "" && len(q.SeenActions) > 0:
		return fmt.Errorf("seen is %.40q: want exclude, allow, only, or a list of actions", q.Seen)
	case q.Explore < 0 || q.Explore > min(q.K, exploreMax):
		return fmt.Errorf("explore must be from 0 to k, and at most %d", exploreMax)
	case q.Explore > 0 && m.Data.Events == nil:
		return ErrNoEvents
	case len(q.Boosts) > boostsMax || len(q.Limit) > limitsMax || len(q.Like) > likeMax:
		return fmt.Errorf("a request has at most %d boosts, %d limits and %d items", boostsMax, limitsMax, likeMax)
	case slices.ContainsFunc(q.Boosts, func(b Boost) bool { return !(b.By >= 1e-6 && b.By <= 1e6) || len(b.Filter) == 0 }):
		return errors.New("a boost needs a filter, and a factor from 0.000001 to 1,000,000")
	}
	for _, action := range q.SeenActions {
		if actions := m.Actions(); !slices.Contains(actions, action) {
			return fmt.Errorf("seen is %.40q: want exclude, allow, only, or some of the model's actions, which are %.200s", action, cmp.Or(strings.Join(actions, ", "), "none"))
		}
	}
	return nil
}

func (r *Request) rulesOf(q Query) (_ *rules, err error) {
	if err := q.check(r.model, r.N > 0); err != nil {
		return nil, fault.Input(err)
	}
	if q.Candidates > 0 && q.Ranker == nil {
		q.K = q.Candidates
	}
	c := r.catalog
	w := &rules{Query: q, catalog: c, unseen: q.Seen != "only"}
	w.seen = q.Seen != "exclude" && (q.Seen != "" || len(q.SeenActions) > 0 || r.model.Data.Retrieval().Repeats)
	if w.among, err = c.matching(q.Filter); err != nil {
		return nil, err
	}
	for _, id := range slices.Concat(q.Exclude, q.Like) {
		c.having(0, id).removeFrom(w.among)
	}
	for _, b := range q.Boosts {
		boosted, err := c.matching(b.Filter)
		if err != nil {
			return nil, err
		}
		w.boosted = append(w.boosted, boosted)
	}
	for _, name := range slices.Sorted(maps.Keys(q.Limit)) {
		column, err := c.Find(name)
		if err != nil || q.Limit[name] < 1 {
			return nil, cmp.Or(err, fault.Input(fmt.Errorf("the limit of column %q must be at least 1", name)))
		}
		w.limits = append(w.limits, limit{column, q.Limit[name]})
	}
	return w, nil
}
