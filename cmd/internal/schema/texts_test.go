package schema

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAColumnCountsItsTextsAsAMapDoes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var texts, distinct []string
	counts := map[string]int{}
	for range 20_000 {
		text := fmt.Sprint([]string{"v", "\x00", "value"}[r.IntN(3)], r.IntN(1+r.IntN(9000)))
		if r.IntN(10) == 0 {
			text = ""
		}
		texts = append(texts, text)
		if counts[text]++; counts[text] == 1 {
			distinct = append(distinct, text)
		}
	}
	present := len(texts) - counts[""]
	delete(counts, "")

	c := newColumn("c", "", texts)
	if !slices.Equal(c.textsOf(nil), texts) || !slices.Equal(c.distinct, distinct) {
		t.Error("the column has other texts, or numbers them in another order")
	}
	if !maps.Equal(maps.Collect(c.counts), counts) || c.different != len(counts) || c.present != present {
		t.Errorf("%d values in %d records, want %d in %d with the counts of a map", c.different, c.present, len(counts), present)
	}
	for record, text := range append(texts, "other") {
		if got := c.occurrences(text); got != counts[text] {
			t.Fatalf("%q occurs %d times, want %d", text, got, counts[text])
		}
		if record < len(texts) && c.has(record) != (text != "") {
			t.Fatalf("record %d has %q, but has reports %v", record, text, c.has(record))
		}
	}
}
