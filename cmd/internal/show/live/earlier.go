package live

import (
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/show/runs"
	"github.com/fathom-train/fathom/worker/report"
)

// earlierMax is how many earlier runs, and groups of them, have a link.
const earlierMax = 12

// addEarlier adds the earlier runs that are wanted, and links to others: to those of a job, of its seeds or of a day
// together, and to each of the last ones, which adds it or takes it away.
func (p *Page) addEarlier(page *report.Page, jobs, wanted []string) error {
	if p.Runs == "" {
		return nil
	}
	ids, err := runs.IDs(p.Runs)
	if err != nil {
		return err
	}
	var shown []string
	for _, word := range wanted {
		found := runs.Find(ids, word)
		if len(found) == 0 {
			return fmt.Errorf("there is no run %q", word)
		}
		shown = append(shown, found...)
	}
	slices.Sort(shown)
	shown = slices.Compact(shown)
	shown = shown[max(0, len(shown)-runs.TogetherMax):]
	for _, id := range shown {
		k, err := runs.Open(p.Runs, id)
		if err != nil {
			return err
		}
		k.Name = runs.JobOf(id) + ", " + runs.EndOf(id).Format("2 Jan 15:04:05")
		page.Runs = append(page.Runs, k.Run)
	}
	link := func(ids ...string) string { return "?" + url.Values{"job": jobs, "run": ids}.Encode() }
	add := func(name string, links []report.JobLink) {
		if len(links) > 0 {
			page.Live.Earlier = append(page.Live.Earlier, report.Links{Name: name, Links: links[:min(len(links), earlierMax)]})
		}
	}
	together := func(of func(id string) string) (links []report.JobLink) {
		for _, word := range several(ids, of) {
			links = append(links, report.JobLink{Name: word, Link: link(word), Shown: slices.Equal(wanted, []string{word})})
		}
		return links
	}
	add("all of one job", together(runs.JobOf))
	add("all seeds of one job", together(runs.Seeds))
	add("all of one day", together(func(id string) string { return runs.EndOf(id).Format(time.DateOnly) }))
	var single []report.JobLink
	for _, id := range ids[:min(len(ids), earlierMax)] {
		others := slices.DeleteFunc(slices.Clone(shown), func(w string) bool { return w == id })
		here := len(others) < len(shown)
		if !here {
			others = append(others, id)
		}
		single = append(single, report.JobLink{Name: runs.JobOf(id), Phase: runs.EndOf(id).Format("2 Jan 15:04"), Link: link(others...), Shown: here})
	}
	add("one by one", single)
	return nil
}

// several are the words that more than one run has, in the order of the runs.
func several(ids []string, of func(id string) string) (words []string) {
	times := map[string]int{}
	for _, id := range ids {
		word := of(id)
		if times[word]++; word != "" && times[word] == 2 {
			words = append(words, word)
		}
	}
	return words
}
