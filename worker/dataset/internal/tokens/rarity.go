package tokens

import (
	"math"
	"math/bits"
	"slices"
	"strings"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/compute/kernel"
)

const (
	// A text has the norm that its words have in a plain sum, but at most that of sentenceWords, for which the weight decay is made.
	// With a larger one, a small update overfits the few words of a title.
	sentenceWords = 36
	// pairShare is the weight of two neighbors, as a share of the heavier one's.
	pairShare = 0.6
)

// Rarity weighs words as TF-IDF does. By Zipf's law, a word's rank stands for its document frequency.
type Rarity struct {
	common map[string]float64
	rare   float64
}

// NewRarity takes the most frequent words in descending order, separated by spaces.
func NewRarity(commonWords string) *Rarity {
	weight := func(rank int) float64 { return kernel.Ln(2 + float64(float64(rank)/4)) }
	words := strings.Fields(commonWords)
	r := &Rarity{common: map[string]float64{}, rare: weight(len(words))}
	for rank, word := range words {
		r.common[word] = weight(rank)
	}
	return r
}

// Terms are the values of a text with their weights. The zero value is ready for Rarity.Weigh, which uses its memory again.
type Terms struct {
	Texts   []string
	Weights []float64

	// words has all words of the text, and order has the place of each. common marks the common ones among Texts.
	words  []string
	order  []int32
	common []bool
	// slots is a hash table of places plus 1. pairs has the bytes of the pairs.
	slots []int32
	pairs []byte
}

// Weigh sets t to the different words of a text, and then the pairs of common neighbors, such as "not good".
func (r *Rarity) Weigh(t *Terms, text string) {
	t.countWords(text)
	t.common = t.common[:0]
	for at, word := range t.Texts {
		rarity, common := r.common[word]
		if !common {
			rarity = r.rare
		}
		if times := t.Weights[at]; times > 1 {
			rarity *= 1 + kernel.Ln(times)
		}
		t.Weights[at] = rarity
		t.common = append(t.common, common)
	}
	t.addPairs()
	var squares float64
	for _, w := range t.Weights {
		squares += float64(w * w)
	}
	scale := math.Sqrt(float64(min(len(t.common), sentenceWords)) / squares)
	for at := range t.Weights {
		t.Weights[at] *= scale
	}
}

// countWords leaves the different words of a text, weighted by their occurrences.
func (t *Terms) countWords(text string) {
	t.words = slices.AppendSeq(t.words[:0], Of(text))
	t.Texts, t.Weights, t.order = t.Texts[:0], t.Weights[:0], t.order[:0]
	t.clearSlots()
	for _, word := range t.words {
		at := t.place(word)
		t.Weights[at]++
		t.order = append(t.order, at)
	}
}

func (t *Terms) addPairs() {
	t.clearSlots()
	t.pairs = t.pairs[:0]
	for i := 1; i < len(t.order); i++ {
		a, b := t.order[i-1], t.order[i]
		if !t.common[a] || !t.common[b] {
			continue
		}
		from := len(t.pairs)
		t.pairs = append(t.pairs, t.Texts[a]...)
		t.pairs = append(t.pairs, ' ')
		t.pairs = append(t.pairs, t.Texts[b]...)
		at := t.place(unsafe.String(&t.pairs[from], len(t.pairs)-from))
		t.Weights[at] = pairShare * max(t.Weights[a], t.Weights[b])
	}
}

// clearSlots leaves an empty table, of which the words of the text fill at most a quarter.
func (t *Terms) clearSlots() {
	n := 4 << bits.Len(uint(len(t.words)))
	t.slots = slices.Grow(t.slots[:0], n)[:n]
	clear(t.slots)
}

// place returns the place of a term. One that the table lacks is appended with the weight 0.
func (t *Terms) place(term string) int32 {
	for at := xxh3.HashString(term); ; at++ {
		slot := &t.slots[at&uint64(len(t.slots)-1)]
		if *slot == 0 {
			t.Texts = append(t.Texts, term)
			t.Weights = append(t.Weights, 0)
			*slot = int32(len(t.Texts))
			return *slot - 1
		}
		if t.Texts[*slot-1] == term {
			return *slot - 1
		}
	}
}
