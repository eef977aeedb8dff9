package tokens

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Stored models depend on these weights.
func TestTermsHaveTheWeightsOfTheManual(t *testing.T) {
	var of Terms
	NewRarity("not good").Weigh(&of, "Not good, dreadful: not good.")
	terms, got := of.Texts, of.Weights
	not, good, rare := (1+math.Ln2)*math.Log(2), (1+math.Ln2)*math.Log(2.25), math.Log(2.5)
	length := math.Hypot(math.Hypot(not, good), math.Hypot(rare, 0.6*good))
	near := func(got, want float64) bool { return math.Abs(got-math.Sqrt(3)*want/length) < 1e-9 }
	if !slices.Equal(terms, []string{"not", "good", "dreadful", "not good"}) || !slices.EqualFunc(got, []float64{not, good, rare, 0.6 * good}, near) {
		t.Errorf("the terms %q have the weights %v", terms, got)
	}
}

// plainTerms is Rarity.Weigh as released models were trained with it.
func plainTerms(r *Rarity, text string) (terms []string, weights []float64) {
	words := slices.Collect(Of(text))
	times := map[string]float64{}
	for _, word := range words {
		if times[word] == 0 {
			terms = append(terms, word)
		}
		times[word]++
	}
	weight := func(word string) float64 { return (1 + kernel.Ln(times[word])) * cmp.Or(r.common[word], r.rare) }
	for _, word := range terms {
		weights = append(weights, weight(word))
	}
	paired := map[[2]string]bool{}
	for i := 1; i < len(words); i++ {
		if a, b := words[i-1], words[i]; r.common[a] > 0 && r.common[b] > 0 && !paired[[2]string{a, b}] {
			paired[[2]string{a, b}] = true
			terms = append(terms, a+" "+b)
			weights = append(weights, pairShare*max(weight(a), weight(b)))
		}
	}
	var squares float64
	for _, w := range weights {
		squares += float64(w * w)
	}
	for at := range weights {
		weights[at] *= math.Sqrt(float64(min(len(times), sentenceWords)) / squares)
	}
	return terms, weights
}

func FuzzWeighKeepsEveryBit(f *testing.F) {
	f.Add("a b a b c a a", "b a")
	f.Add("", strings.Repeat("a c 红色 b b1 b2 a b ", 40))
	f.Add(strings.Repeat("c b a ", 99), "")
	rarity := NewRarity("a b c 红 色")
	f.Fuzz(func(t *testing.T, first, second string) {
		var got Terms
		for _, text := range []string{first, second} {
			rarity.Weigh(&got, text)
			terms, weights := plainTerms(rarity, text)
			if !slices.Equal(got.Texts, terms) || !slices.Equal(got.Weights, weights) {
				t.Fatalf("%q has %q with %v, want %q with %v", text, got.Texts, got.Weights, terms, weights)
			}
		}
	})
}
