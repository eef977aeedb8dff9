package correction

import (
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/shard"
)

// keysPerLabel is how many keys a label may have on average before a Learner keeps fewer labels, which bounds its memory.
const keysPerLabel = 4

// Learner has the correction of one version of a model. After Settle, that is a pure function of the labels that it was given.
// Shifts and Summary may be called at any time, and the other methods by one goroutine at a time.
type Learner struct {
	Fields
	// Most is how many labels it keeps: those of the last files.
	Most   int
	labels []*Label
	ids    map[uint64]struct{}
	// last is the greatest label by compare. exact says that Settle would change nothing.
	last  *Label
	exact bool

	mu    sync.RWMutex
	state *state
}

// NewLearner returns one without labels, which will keep at most so many.
func NewLearner(fields Fields, labels int) *Learner {
	most := min(labels, labels*keysPerLabel/fields.Width())
	return &Learner{Fields: fields, Most: most, ids: map[uint64]struct{}{}, exact: true, state: build(nil)}
}

// Has reports whether a label with an id is in use.
func (c *Learner) Has(id uint64) bool {
	_, has := c.ids[id]
	return has
}

// Held returns how many labels it has, duplicates included.
func (c *Learner) Held() int { return len(c.labels) }

// Hold takes labels that count only after Settle. Those of one file must come in their order.
func (c *Learner) Hold(labels []*Label) {
	c.labels = append(c.labels, labels...)
	c.exact = c.exact && len(labels) == 0
}

// Add is Hold, but the labels count at once. Unless they come after all others and no fit is due, Settle will still change the
// scores a little.
func (c *Learner) Add(labels []*Label) {
	c.labels = append(c.labels, labels...)
	fresh := c.withNewIDs(labels)
	before := c.state.Labels
	for some := range slices.Chunk(fresh, 64) { // requests wait meanwhile
		c.mu.Lock()
		for _, l := range some {
			if c.state.screen.add(l) {
				c.state.add(l)
			} else {
				c.exact = false // the damage may have begun earlier
			}
		}
		c.mu.Unlock()
	}
	inOrder := len(fresh) == 0 || c.last == nil || compare(c.last, fresh[0]) < 0
	c.exact = c.exact && inOrder && len(fresh) == len(labels) && len(c.labels) <= c.Most && fitPoint(before) == fitPoint(c.state.Labels)
	if len(fresh) > 0 {
		c.last = fresh[len(fresh)-1]
	}
}

// withNewIDs notes the ids of some labels, and returns the labels whose ids are new, in the order of compare.
func (c *Learner) withNewIDs(labels []*Label) (fresh []*Label) {
	for _, l := range labels {
		if !c.Has(l.ID) {
			c.ids[l.ID] = struct{}{}
			fresh = append(fresh, l)
		}
	}
	slices.SortFunc(fresh, compare)
	return fresh
}

// Settled reports whether Settle would change nothing.
func (c *Learner) Settled() bool { return c.exact }

// Settle builds the correction anew. That takes time in proportion to the labels, during which the old one answers.
func (c *Learner) Settle() {
	if c.exact {
		return
	}
	slices.SortStableFunc(c.labels, func(a, b *Label) int { return strings.Compare(a.File, b.File) })
	c.labels = slices.Delete(c.labels, 0, max(0, len(c.labels)-c.Most))
	clear(c.ids)
	sorted := c.withNewIDs(c.labels)
	c.last, c.exact = sorted[len(sorted)-1], true
	next := build(sorted)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = next
}

// Shifts appends the shift of the logit of each record, given the records' keys and their times in microseconds.
func (c *Learner) Shifts(dst []float32, keys []shard.Key, times []int64) []float32 {
	dst = append(dst, make([]float32, len(times))...)
	c.mu.RLock()
	defer c.mu.RUnlock()
	c.state.shifts(dst[len(dst)-len(times):], keys, times)
	return dst
}

// Summary describes the correction.
func (c *Learner) Summary() Summary {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.state.Summary
}
