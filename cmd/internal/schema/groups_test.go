package schema

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// shown has requests of ten items with a position, a title whose words decide the label, and a note whose words do not.
func shown(label func(appeal float64, position int, r *rand.Rand) int) Tables {
	r := rand.New(rand.NewPCG(1, 2))
	return table(strings.Fields("request item position title note label"), 6000, func(i int) []string {
		var title, note string
		var appeal float64
		for range 6 {
			word := r.IntN(40)
			title += fmt.Sprintf("Word%c%c ", 'a'+word%20, 'a'+word/20)
			note += fmt.Sprintf("note%c%c ", 'a'+r.IntN(20), 'a'+r.IntN(2))
			appeal += float64(word%2) / 6
		}
		return []string{fmt.Sprint("r", i/10), fmt.Sprint("p", r.IntN(30)), fmt.Sprint(1 + i%10), title, note, fmt.Sprint(label(appeal, 1+i%10, r))}
	})
}

func TestJobsForGroups(t *testing.T) {
	clicks := shown(func(appeal float64, position int, r *rand.Rand) int {
		return int(indicator(r.Float64() < appeal*appeal*appeal/float64(position)))
	})
	likes := shown(func(appeal float64, _ int, r *rand.Rand) int { return int(indicator(r.Float64() < appeal)) })
	grades := shown(func(appeal float64, _ int, r *rand.Rand) int { return int(3*appeal + r.Float64()) })
	for _, c := range []struct {
		name        string
		tables      Tables
		group       string
		has, hasNot []string
	}{
		{"one click", clicks, "request", []string{"listwise: 4", `{name: position, scoring_value: "1"}`, "left out: request: whole groups are held out"}, nil},
		{"many clicks", likes, "request", []string{"{name: title, type: text, pooling: tfidf, common_words:", "left out: note: free text whose words do not help"}, []string{"listwise"}},
		{"grades", grades, "request", []string{"{name: label, type: regression}"}, []string{"listwise", "classes"}},
		{"no group", grades, "", []string{"multiclass"}, []string{"listwise", "scoring_value", "question"}},
		{"clicks without a group", clicks, "", []string{`{name: position, scoring_value: "1"}`}, []string{"question"}},
	} {
		d, err := New(c.tables, Options{Data: job.Data{Format: "csv", Train: []string{"shown.csv"}, Group: c.group}})
		if err != nil {
			t.Fatal(err)
		}
		text := string(d.YAML("shown"))
		if _, err := job.Parse("job.yaml", []byte(text), nil); err != nil {
			t.Error(err)
		}
		for want, parts := range map[bool][]string{true: c.has, false: c.hasNot} {
			for _, part := range parts {
				if strings.Contains(text, part) != want {
					t.Errorf("%s: the job should have %q: %v\n%s", c.name, part, want, text)
				}
			}
		}
	}
}

func TestAGroupThatRecursIsAFeature(t *testing.T) {
	d, err := New(table([]string{"time", "user", "page", "label"}, 3000, func(i int) []string {
		return []string{day(i / 100), fmt.Sprint("u", i*i%61), fmt.Sprint("p", i%7), flag(i*i%61%3 == 0 != (i%5 == 0))}
	}), Options{Data: job.Data{Format: "csv", Train: []string{"log.csv"}, Group: "user"}})
	if err != nil {
		t.Fatal(err)
	}
	if text := string(d.YAML("log")); !strings.Contains(text, "- {name: user}") {
		t.Error(text)
	}
}
