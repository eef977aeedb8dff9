package schema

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

// events returns a field's list in the first records, and how often each value occurs. Both are nil for other fields.
func (f field) events() (lists [][]string, counts map[string]int) {
	if f.left || !f.several() || f.Type == typeText || f.Column+f.Weights != "" || f.Sequence != "" {
		return nil, nil
	}
	counts = map[string]int{}
	for _, t := range f.of.textsOf(upTo(min(len(f.of.codes), 10*enough))) {
		items, _ := dataset.ListItems(t)
		if f.Separator != "" && t != "" {
			items = strings.Split(t, f.Separator)
		}
		if strings.Contains(t, "{") || strings.HasPrefix(t, "[[") { // values with weights
			return nil, nil
		}
		for i, v := range items {
			items[i] = dataset.NormalText(v)
			counts[items[i]]++
		}
		lists = append(lists, items)
	}
	return lists, counts
}

// padding returns the value with which a field's lists are filled up to one length, or "". It repeats at one end of many
// lists, and at the other end of hardly any, unlike a popular item.
func (f field) padding() (pad string) {
	lists, _ := f.events()
	lists = slices.DeleteFunc(lists, func(l []string) bool { return len(l) == 0 })
	heads, tails := map[string]int{}, map[string]int{}
	for _, l := range lists {
		n := len(l)
		if n != len(lists[0]) || n < 3 {
			return ""
		}
		if l[0] != l[n-1] {
			heads[l[0]] += int(indicator(l[0] == l[1]))
			tails[l[n-1]] += int(indicator(l[n-1] == l[n-2]))
		}
	}
	most := max(often, len(lists)/50)
	for _, l := range lists {
		for _, v := range []string{l[0], l[len(l)-1]} {
			if n := max(heads[v], tails[v]); n > most && n > often*min(heads[v], tails[v]) {
				pad, most = v, n
			}
		}
	}
	if slices.Contains(missing, pad) {
		return ""
	}
	return pad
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
			both += min(f.of.occurrences(v), 1)
		}
		alike := float64(both) / float64(max(len(counts), f.of.different))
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
		lists, counts := first.events()
		if counts == nil || d.candidateOf(first, counts) == "" {
			continue
		}
		pad := first.padding()
		if d.fields[i].Padding = pad; pad != "" {
			d.tell("%s is padded with %.24q, so the job skips these events; if that is a real id, remove the field's padding", quote(first.Name), pad)
		}
		for k := i; k < len(d.fields); k++ {
			f := &d.fields[k]
			own, counts := f.events()
			if !slices.EqualFunc(own, lists, func(a, b []string) bool { return len(a) == len(b) }) || !historyName.MatchString(f.Name) {
				continue
			}
			if k > i && pad != "" && !paddedAlike(lists, own, pad) {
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
	for _, f := range d.fields {
		if pad := f.padding(); pad != "" {
			d.warn("%s seems to be padded with %.24q, which dilutes its other values; remove the padding, as lists may differ in length", quote(f.Name), pad)
		}
	}
}

// paddedAlike reports whether other lists have one filler wherever some have padding. Unrelated histories are often padded to the same length.
func paddedAlike(padded, others [][]string, pad string) bool {
	fillers := map[string]bool{}
	for r, l := range padded {
		for k, v := range l {
			if v == pad {
				fillers[others[r][k]] = true
			}
		}
	}
	return len(fillers) == 1
}

// historySetting continues the settings of the model.
func (d *Draft) historySetting() string {
	if slices.ContainsFunc(d.fields, func(f field) bool { return f.Sequence != "" }) {
		return ", history: din"
	}
	return ""
}
