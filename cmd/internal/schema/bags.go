package schema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A bag is a text or a list of tags. How much one of its values says differs far more between data sets than it does for ids:
// one of three tags may decide the label, or one of 300 words nudge it. No fixed pooling suits both, because it sets the L2 penalty
// that the values have in effect. So the sample chooses the pooling and the penalty, and the job gets a value_weight that yields it.
// A bag that interacts with nothing gets only first-order weights, because embeddings would memorize its rare values.

const (
	// bagBytes is about how much of a bag's text is read. Beyond it, only some records of the sample get their values.
	bagBytes = 8 << 20
	// mattersShare is the share of the constant's loss that a bag must gain to decide how the job is trained.
	mattersShare = 0.01
	// networkPrior is the default penalty of the first-order weights beside hidden layers.
	networkPrior = 10
	// pairedValues is how many of a record's values are crossed with as many of a bag. Its square is crossed with a single value.
	pairedValues = 4
	// embeddingPrice is the share of a bag's gain that an interaction must add. Embeddings of rare values lose more by memorizing.
	embeddingPrice = 0.03
)

// bag is a field with its best pooling and penalty.
type bag struct {
	lists
	field   int
	pooling string
	penalty float32
	// gain is by how much the field lowers the held-out loss of the other fields.
	gain float64
	// logits has what the field adds to each record in the model, or is nil if it adds nothing.
	logits []byFold
	// interacts says that the effects of its values depend on something else in the record.
	interacts bool
}

func (c *chooser) matters(b bag) bool { return b.gain > mattersShare*c.model.constant }

// isBag reports whether a field has plain values whose order means nothing.
func (f field) isBag() bool {
	if f.left || !f.several() || f.Column+f.Weights != "" {
		return false
	}
	if f.Type == typeText {
		return true
	}
	_, counts := f.events()
	return counts != nil && !historyName.MatchString(f.Name)
}

// fitBags adds the bags to the model of a binary label.
func (c *chooser) fitBags() (bags []bag) {
	for i, f := range c.fields {
		if !f.isBag() {
			continue
		}
		var tried [2]bag
		each(len(tried), func(k int) {
			pooling := []string{f.Pooling, "sum"}[k]
			tried[k] = bag{lists: c.s.pooled(f, pooling), field: i, pooling: pooling}
			tried[k].penalty, tried[k].gain = c.model.bestPenalty(tried[k].lists)
		})
		best := tried[0]
		if tried[1].gain > best.gain+c.gainMin {
			best = tried[1]
		}
		if best.gain > c.gainMin {
			best.logits = c.model.fitLists(best.lists, best.penalty)
			c.model.shift(best.logits)
			c.model.fitAll()
		}
		bags = append(bags, best)
	}
	return bags
}

// findInteractions marks the bags whose values act differently beside each other, beside those of another bag, or beside one of the
// strongest fields.
func (c *chooser) findInteractions(bags []bag, members []candidate) {
	if len(bags) == 0 {
		return
	}
	members = members[:min(len(members), pairedIDs)]
	for _, member := range members { // a cross would take up what the field still has to say alone
		if gain, penalty := c.model.gain(member.coded); gain > 0 {
			c.model.keep(member.coded, penalty)
		}
	}
	for i, b := range bags {
		long, short := b.first(pairedValues*pairedValues), b.first(pairedValues)
		gains := make([]float64, len(members)+len(bags))
		each(len(gains), func(k int) {
			if k < len(members) {
				gains[k] = c.model.listStep(long.with(members[k].asLists())).gain()
			} else {
				gains[k] = c.model.listStep(short.with(bags[k-len(members)].first(pairedValues))).gain()
			}
		})
		bags[i].interacts = slices.Max(gains) > c.gainMin+float64(embeddingPrice*b.gain)
	}
}

// weighBags writes what was found into the fields. In a network, a bag that matters little stays as it is.
func (c *chooser) weighBags(bags []bag) {
	prior := cmp.Or(c.linearPrior, networkPrior)
	for _, b := range bags {
		if !c.matters(b) && !c.shallow {
			continue
		}
		f := &c.fields[b.field]
		f.Pooling = b.pooling
		f.ValueWeight = float32(number(fmt.Sprintf("%.2g", math.Sqrt(float64(prior/b.penalty)))))
		f.firstOrder = !b.interacts && !c.shallow
	}
}

// writeFirstOrder takes the embeddings from such fields. Only small tables have them, and only large ones get a min_count.
func (d *Draft) writeFirstOrder(w *writer) {
	for i, f := range slices.DeleteFunc(slices.Clone(d.fields), func(f field) bool { return f.left || !f.firstOrder }) {
		if i == 0 {
			w.line(1, "embedding:")
			w.line(2, "fields:")
		}
		w.line(3, "- {name: "+quote(f.Name)+", method: none}  # no interaction of its values was found, so they get only first-order weights")
	}
}

// splitter returns what gives the values of a field in a cell, and their weights unless these are equal.
func (f field) splitter(pooling string) func(cell string) (values []string, weights []float64) {
	if pooling == job.PoolingTFIDF {
		return dataset.TFIDF(f.CommonWords)
	}
	var values []string
	return func(cell string) ([]string, []float64) {
		switch {
		case f.Type == typeText:
			values = slices.AppendSeq(values[:0], dataset.Words(cell))
			values = values[:min(len(values), job.WordsDefault)]
		case f.Separator != "":
			values = slices.AppendSeq(values[:0], strings.SplitSeq(cell, f.Separator))
			for i, value := range values {
				values[i] = strings.TrimSpace(value)
			}
		default:
			values, _ = dataset.ListItems(cell)
		}
		return values, nil
	}
}

// pooled codes the values of a field, with the weights that a pooling gives them.
func (s *sample) pooled(f field, pooling string) lists {
	const valueBytes = 4 // few values are shorter, and the slices would be copied dozens of times as they grow
	every := 1 + f.of.bytes/bagBytes
	room := f.of.bytes / every / valueBytes
	all := lists{starts: []int32{0}, codes: make([]int32, 0, room), weights: make([]float32, 0, room)}
	split := f.splitter(pooling)
	var known textCodes
	for i, r := range s.rows {
		if i/folds%every == 0 { // neighbors lie in different folds
			values, weights := split(f.of.distinct[f.of.codes[r]])
			for at, value := range values {
				weight := 1.0
				if weights != nil {
					weight = weights[at]
				} else if pooling != "sum" {
					weight /= float64(len(values))
				}
				code := known.codeOf(value)
				if code < 0 {
					code = known.add(strings.Clone(value)) // the splitter uses its memory again
				}
				all.codes = append(all.codes, code)
				all.weights = append(all.weights, float32(weight))
			}
		}
		all.starts = append(all.starts, int32(len(all.codes)))
	}
	all.values = len(known.distinct)
	return all
}
