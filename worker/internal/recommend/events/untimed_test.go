package events

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestALogNeedsNoTime(t *testing.T) {
	log := func(time func(line int) int) (lines []string) {
		for i := range 1200 {
			lines = append(lines, fmt.Sprintf("u%d,i%d,%d,view", i/20, (i/20*7+i%20)%90, time(i)))
		}
		return lines
	}
	noTime := []string{`spec.data.events.time=""`}
	counted := log(func(line int) int { return line })
	want, f := records(t, nil, noTime, counted)
	if share := float64(f.Update.Choices) / float64(len(want)); len(want) != len(counted) || share < 0.09 || share > 0.11 || len(f.Notices) > 0 {
		t.Errorf("%d records, of which %.2f are held out, and the notices %q", len(want), share, f.Notices)
	}
	for _, item := range itemsOf(must(f.Counts(t.Context(), CountsFile))) {
		if item.Recent != item.Total || item.Latest != item.Total {
			t.Fatalf("the counts of an item fade: %+v", item.Popularity)
		}
	}
	reversed := slices.Clone(counted)
	slices.Reverse(reversed)
	for why, lines := range map[string][]string{"sorted by user": reversed, "one value": log(func(int) int { return 5 })} {
		got, other := records(t, nil, nil, lines[:500], lines[500:])
		if !slices.Equal(got, want) || len(other.Notices) != 1 || !strings.Contains(other.Notices[0], why) {
			t.Errorf("%s: the records are those without a time: %t; the notices are %q", why, slices.Equal(got, want), other.Notices)
		}
	}
	if _, _, err := build(t, f, nil, []string{"u1,i1,2000,view"}); err == nil || !strings.Contains(err.Error(), "has no time") {
		t.Errorf("an update of such a model: %v", err)
	}
	if _, err := job.Parse("job.yaml", []byte(jobText), append(noTime, "spec.from.model=/earlier")); err == nil || !strings.Contains(err.Error(), "has no time") {
		t.Errorf("an update without a time: %v", err)
	}
}

// The first model decides whether the column is a time. Here only the update has enough users to make it look like line numbers.
func TestAnUpdateKeepsTheTimeOfItsModel(t *testing.T) {
	var lines, want []string
	for user := range 12 {
		for i, item := range []string{"a", "b", "c"} {
			lines = append(lines, fmt.Sprintf("u%d,%s,%d,view", user, item, 3*user+i))
		}
		if user >= 9 {
			want = append(want, "a [] []", "b [a] [view]", "c [a,b] [view,view]")
		}
	}
	if _, whole := records(t, nil, nil, lines); !strings.Contains(fmt.Sprint(whole.Notices), "sorted by user") {
		t.Fatalf("a first model of all lines has the notices %q", whole.Notices)
	}
	_, earlier := records(t, nil, nil, lines[:3*9])
	got, f := records(t, earlier, nil, lines[3*9:])
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || len(f.Notices) > 0 {
		t.Errorf("the notices are %q, and the records %q", f.Notices, got)
	}
	if !must(f.Counts(t.Context(), CountsFile)).Span.Timed() {
		t.Error("the updated model has no time")
	}
}
