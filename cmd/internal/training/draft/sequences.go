package draft

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset"
)

// Values cannot tell whether a list is ordered by time, so its name has to.
var (
	historyName = regexp.MustCompile(`(?i)hist|seq|recent|last|prev|past|seen|viewed|clicked|watched|bought`)
	ageName     = regexp.MustCompile(`(?i)(^|[^a-z])(ages?|ago|gaps?|seconds)($|[^a-z])`)
)

// events returns the length of a field's list in each record, and how often each value occurs. Both are nil for other fields.
func (f field) events() (lengths []int, counts map[string]int) {
	if f.left || !f.several() || f.Column != "" || f.Sequence != "" {
		return nil, nil
	}
	counts = map[string]int{}
	for _, t := range f.of.texts[:min(len(f.of.texts), 10*enough)] {
		items, _ := dataset.ListItems(t)
		if f.Separator != "" && t != "" {
			items = strings.Split(t, f.Separator)
		}
		if strings.Contains(t, "{") || strings.HasPrefix(t, "[[") { // values with weights
			return nil, nil
		}
		for _, v := range items {
			counts[strings.TrimSpace(v)]++
		}
		lengths = append(lengths, len(items))
	}
	return lengths, counts
}

// candidateOf returns the field whose values a list has, or "". Small numbers occur in many columns, so a name that matches wins.
func (d *Draft) candidateOf(list field, counts map[string]int) (name string) {
	best := 0.3
	for _, f := range d.fields {
		if f.left || f.of == nil || f.several() || f.Type != "" || f.Part != "" || f.Statistic != "" || f.Crossed() {
			continue
		}
		both := 0
		for v := range counts {
			both += min(f.of.counts[v], 1)
		}
		alike := float64(both) / float64(max(len(counts), len(f.of.counts)))
		if 10*both > len(counts) && strings.Contains(strings.ToLower(list.Name), strings.TrimSuffix(strings.ToLower(f.of.name), "_id")) {
			alike++
		}
		if alike > best {
			name, best = f.Name, alike
		}
	}
	return name
}

// findSequences makes a sequence of each history, and of the later lists that always have its length.
func (d *Draft) findSequences() {
	name := "history"
	for i, first := range d.fields {
		if !historyName.MatchString(first.Name) || ageName.MatchString(first.Name) {
			continue
		}
		lengths, counts := first.events()
		if counts == nil || d.candidateOf(first, counts) == "" {
			continue
		}
		for k := i; k < len(d.fields); k++ {
			f := &d.fields[k]
			own, counts := f.events()
			if !slices.Equal(own, lengths) || !historyName.MatchString(f.Name) {
				continue
			}
			f.Sequence, f.Forms, f.why = name, "", "events, taken to be oldest first"
			if ageName.MatchString(f.Name) && newColumn("", "", slices.Collect(maps.Keys(counts))).numeric() {
				f.Type = typeNumeric
			} else {
				f.Share = d.candidateOf(*f, counts)
			}
		}
		name = fmt.Sprint("history_", i)
	}
}

// historySetting continues the settings of the model.
func (d *Draft) historySetting() string {
	if slices.ContainsFunc(d.fields, func(f field) bool { return f.Sequence != "" }) {
		return ", history: din"
	}
	return ""
}
