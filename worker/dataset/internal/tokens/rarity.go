package tokens

import (
	"math"
	"strings"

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

// Terms returns the different words of a text with their weights, and then the pairs of common neighbors, such as "not good".
func (r *Rarity) Terms(text string) (terms []string, weights []float64) {
	places := map[string]int{}
	var order []int
	for word := range Of(text) {
		at, known := places[word]
		if !known {
			at = len(terms)
			places[word] = at
			terms = append(terms, word)
			weights = append(weights, 0)
		}
		weights[at]++
		order = append(order, at)
	}
	common := make([]bool, len(terms))
	for at, word := range terms {
		var rarity float64
		if rarity, common[at] = r.common[word]; !common[at] {
			rarity = r.rare
		}
		weights[at] = (1 + kernel.Ln(weights[at])) * rarity
	}
	paired := map[[2]int]bool{}
	for i := 1; i < len(order); i++ {
		if a, b := order[i-1], order[i]; common[a] && common[b] && !paired[[2]int{a, b}] {
			paired[[2]int{a, b}] = true
			terms = append(terms, terms[a]+" "+terms[b])
			weights = append(weights, pairShare*max(weights[a], weights[b]))
		}
	}
	var squares float64
	for _, w := range weights {
		squares += float64(w * w)
	}
	for at := range weights {
		weights[at] *= math.Sqrt(float64(min(len(common), sentenceWords)) / squares)
	}
	return terms, weights
}
