package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// tagged is a record with a user, two small categories, and the numbers of its words or tags.
type tagged struct {
	user, site, slot int
	values           []int
}

func effectOf(a, b int) float64 { return math.Sin(float64(a*a*31 + b*b*17 + a*b*7 + a)) }

// sum adds up the effects of the values, which differ between contexts.
func (r tagged) sum(context int) (z float64) {
	for _, v := range r.values {
		z += effectOf(v+1, context)
	}
	return z
}

// negated adds up the effects of the words, of which the most frequent one reverses that of its successor.
func negated(r tagged) (z float64) {
	for i, v := range r.values {
		if i > 0 && r.values[i-1] == 0 {
			z -= 2 * effectOf(v+1, 0)
		} else {
			z += effectOf(v+1, 0)
		}
	}
	return z
}

// taggedTable has from 1 to most values in each record, of 400 with a long tail.
func taggedTable(column, separator string, most int, logit func(tagged) float64) Tables {
	r := rand.New(rand.NewPCG(7, 8))
	zipf := rand.NewZipf(r, 1.1, 1, 399)
	return table([]string{"y", "user", "site", "slot", column}, 8000, func(int) []string {
		record := tagged{user: r.IntN(300), site: r.IntN(4), slot: r.IntN(4)}
		var words []string
		for range 1 + r.IntN(most) {
			v := int(zipf.Uint64())
			record.values = append(record.values, v)
			words = append(words, fmt.Sprintf("w%c%c", 'a'+v%20, 'a'+v/20))
		}
		label := flag(r.Float64() < 1/(1+math.Exp(-logit(record)-effectOf(0, record.user))))
		return []string{label, fmt.Sprint("u", record.user), fmt.Sprint("s", record.site), fmt.Sprint("p", record.slot), strings.Join(words, separator)}
	})
}

func TestBagsGetEmbeddingsOnlyIfTheyInteract(t *testing.T) {
	t.Parallel()
	additive := func(r tagged) float64 { return r.sum(0) }
	for name, c := range map[string]struct {
		tables  Tables
		options Options
		want    []string
	}{
		"tags add up": {taggedTable("tags", "|", 8, additive), Options{},
			[]string{"name: lr}", `separator: "\|", pooling: sum, value_weight:`, "linear_prior:", "!method: none", "!statistic", "!metric: auc"}},
		"their mean counts": {taggedTable("tags", "|", 8, func(r tagged) float64 { return 3 * r.sum(0) / float64(len(r.values)) }), Options{},
			[]string{"name: lr}", `separator: "\|", value_weight:`}},
		"words add up": {taggedTable("body", " ", 30, func(r tagged) float64 { return r.sum(0) / 2 }), Options{Types: map[string]string{"body": typeText}},
			[]string{"name: lr}", "type: text, pooling: sum, value_weight:", "!common_words"}},
		"a word turns the next one round": {taggedTable("body", " ", 12, negated), Options{Types: map[string]string{"body": typeText}},
			[]string{`type: text, pooling: tfidf, value_weight: [0-9.]+, common_words: "waa wba`}},
		"other fields interact": {taggedTable("tags", "|", 8, func(r tagged) float64 { return r.sum(0) + 2*effectOf(r.site+1, r.slot+1) }), Options{},
			[]string{"name: deepfm}", "value_weight:", "{name: tags, method: none}"}},
		"each site has its tastes": {taggedTable("tags", "|", 8, func(r tagged) float64 { return r.sum(0) + r.sum(1+r.site) }), Options{},
			[]string{"name: deepfm}", "!method: none"}},
		"two tags matter together": {taggedTable("tags", "|", 4, func(r tagged) float64 {
			return r.sum(0) + 4*indicator(slices.Contains(r.values, 0) != slices.Contains(r.values, 1)) - 2
		}), Options{}, []string{"name: deepfm}", "!method: none"}},
		"tags say nothing":  {taggedTable("tags", "|", 8, func(tagged) float64 { return 0 }), Options{}, []string{"name: deepfm}", "!value_weight", "!method: none"}},
		"a follower's days": {taggedTable("tags", "|", 8, additive), Options{Follows: true}, []string{"name: deepfm}", "!value_weight"}},
		"a history":         {taggedTable("last_seen", "|", 8, additive), Options{}, []string{"name: deepfm}", "!value_weight"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, jobFor(t, c.tables, c.options), c.want...)
		})
	}
}

func TestTheValueWeightFollowsTheSizeOfTheEffects(t *testing.T) {
	t.Parallel()
	for _, size := range []float64{0.25, 1} {
		d, err := New(taggedTable("tags", "|", 12, func(r tagged) float64 { return size * r.sum(0) }), Options{Label: "y"})
		if err != nil {
			t.Fatal(err)
		}
		tags := d.fields[slices.IndexFunc(d.fields, field.several)]
		believed, truth := float64(tags.ValueWeight)/math.Sqrt(float64(d.linearPrior)), size/math.Sqrt2
		if tags.Pooling != "sum" || believed < truth/1.7 || believed > 1.7*truth {
			t.Errorf("with the pooling %q, the effects are believed to have the deviation %.2f, and have %.2f", tags.Pooling, believed, truth)
		}
	}
}
