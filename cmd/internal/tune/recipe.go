package tune

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

const seedPath = "spec.train.seed"

// Varied lists the settings that trials change, and that can be pinned.
func Varied() (paths []string) {
	for _, k := range knobs {
		paths = append(paths, k.path)
	}
	return append(paths, seedPath)
}

// pinnedPaths returns the settings that pins stand for. A pin is a path, with or without "spec.", or the beginning of some.
func pinnedPaths(pins []string) (paths []string, err error) {
	for _, pin := range pins {
		prefix := "spec." + strings.TrimPrefix(pin, "spec.") + "."
		found := slices.DeleteFunc(Varied(), func(path string) bool { return !strings.HasPrefix(path+".", prefix) })
		if len(found) == 0 {
			return nil, fmt.Errorf("--pin %s: tune varies only %s", pin, strings.Join(Varied(), ", "))
		}
		paths = append(paths, found...)
	}
	return paths, nil
}

// change is what a recipe does to one setting: it gives it a value, or multiplies it.
type change struct {
	value  string
	factor float64
}

// recipe has the changes of a trial by the names of their knobs.
type recipe map[string]change

// parseRecipe reads recipes of space.go and of earlier trials. Factors of one setting multiply, and of values the last counts.
func parseRecipe(text string) recipe {
	r := recipe{}
	for word := range strings.FieldsSeq(text) {
		if name, value, ok := strings.Cut(word, "="); ok {
			r[name] = change{value: value}
			continue
		}
		name, number, _ := strings.Cut(word, "*")
		factor, _ := strconv.ParseFloat(number, 64) // a test reads all of space.go
		if before := r[name].factor; before != 0 {
			factor *= before
		}
		r[name] = change{factor: factor}
	}
	return r
}

// String is the same for recipes with the same changes.
func (r recipe) String() string {
	var words []string
	for _, k := range knobs {
		if c, ok := r[k.name]; ok && c.value != "" {
			words = append(words, k.name+"="+c.value)
		} else if ok {
			words = append(words, k.name+"*"+short(c.factor))
		}
	}
	return strings.Join(words, " ")
}

// short keeps two digits, so that the job that is written looks like one that a person wrote.
func short(x float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', 2, 64), 64) // it was just written
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// Counts describes the training split, from which the defaults of a job follow.
type Counts struct {
	Rows        int64              `json:"rows"`
	Merged      int64              `json:"merged,omitempty"`
	Positives   float64            `json:"positives"`
	Parts       int                `json:"parts"`
	Values      map[string]int64   `json:"values,omitempty"`
	Rare        map[string][]int64 `json:"rare,omitempty"`
	Occurrences map[string][]int64 `json:"occurrences,omitempty"`
	// Splits have the shares of positives, which the publishing gate needs.
	Splits []*proto.SplitInfo `json:"splits,omitempty"`
}

// resolve returns the changed job with the values that a coordinator would give it.
func (s *State) resolve(sets []string) (*job.Job, error) {
	j, err := job.Parse(BestJobFile, []byte(s.Job), sets)
	if err != nil {
		return nil, err
	}
	return j.Resolve(job.Facts{Records: s.Counts.Rows, Merged: s.Counts.Merged, Positives: s.Counts.Positives, Parts: s.Counts.Parts, Values: s.Counts.Values, Rare: s.Counts.Rare,
		Occurrences: s.Counts.Occurrences}), nil
}

// write returns the sets that make a recipe's job. It deletes the changes from the recipe that are pinned, have no
// effect, go too far, or do not fit the model.
func (s *State) write(r recipe) (sets []string, err error) {
	for _, k := range knobs {
		c, ok := r[k.name]
		if !ok {
			continue
		}
		before, err := s.resolve(sets)
		if err != nil {
			return nil, err
		}
		was, value := before.Setting(k.path), c.value
		if value == "" {
			value = k.times(was, c.factor)
		}
		if slices.Contains(s.Pinned, k.path) || value == strings.Trim(was, `"`) {
			delete(r, k.name)
			continue
		}
		next := append(slices.Clone(sets), k.path+"="+value)
		if k.name == "model" {
			next = append(next, s.optionsNotOf(value)...)
		}
		if k.alone {
			next = s.holdOthers(before, next, k.path)
		}
		if _, err := s.resolve(next); err == nil {
			sets = next
		} else if k.name == "model" {
			return nil, err
		} else {
			delete(r, k.name)
		}
	}
	return sets, nil
}

// times multiplies a number or a list of them, given as JSON.
func (k knob) times(value string, factor float64) string {
	most := float64(factorMax)
	if k.whole {
		most = factorMaxWhole
	}
	var numbers []float64
	if factor > most || factor < 1/most || factor == 1 || json.Unmarshal([]byte("["+strings.Trim(value, "[]")+"]"), &numbers) != nil {
		return value
	}
	var texts []string
	for _, n := range numbers {
		if k.whole && n > 0 {
			texts = append(texts, strconv.Itoa(int(max(1, math.Round(n*factor)))))
		} else {
			texts = append(texts, short(n*factor))
		}
	}
	if strings.HasPrefix(value, "[") {
		return "[" + strings.Join(texts, ",") + "]"
	}
	return strings.Join(texts, "")
}

// optionsNotOf returns the sets that remove the job's options of its own model. Those stay that nearly all models have,
// if the named one has them.
func (s *State) optionsNotOf(name string) (sets []string) {
	_, given, _ := job.ParseGiven(BestJobFile, []byte(s.Job), nil) // write has parsed it
	other, kept := model.Spec{Name: name}.WithDefaults(), []string{"name"}
	if other.EmbeddingDim > 0 {
		kept = append(kept, "embedding_dim")
	}
	if len(other.Hidden) > 0 {
		kept = append(kept, "hidden", "dropout", "batch_norm")
	}
	for path := range given {
		if option, ok := strings.CutPrefix(path, "spec.model."); ok && !strings.Contains(option, "[") && !slices.Contains(kept, option) {
			sets = append(sets, path+"=null")
		}
	}
	slices.Sort(sets)
	return sets
}

// holdOthers adds the fewest sets with which the job differs from the one before only in the setting at a path.
func (s *State) holdOthers(before *job.Job, sets []string, path string) []string {
	lost := func(sets []string) (again []string, valid bool) {
		now, err := s.resolve(sets)
		if err != nil {
			return nil, false
		}
		for _, d := range job.Differences(before, now) {
			if d.Path != path && d.Before != "" {
				again = append(again, d.Path+"="+d.Before)
			}
		}
		return again, true
	}
	needed := len(sets)
	for range len(knobs) { // a setting that is written out may turn off further defaults
		again, _ := lost(sets)
		if len(again) == 0 {
			break
		}
		sets = append(sets, again...)
	}
	for i := len(sets) - 1; i >= needed; i-- {
		fewer := slices.Delete(slices.Clone(sets), i, i+1)
		if again, valid := lost(fewer); valid && len(again) == 0 {
			sets = fewer
		}
	}
	return sets
}

// propose returns the next trial, or nil if nothing is left to try. It depends only on the trials so far.
func (s *State) propose() *Trial {
	t := &Trial{Number: len(s.Trials) + 1}
	seeded := func() *Trial {
		if t.Number > 1 && !slices.Contains(s.Pinned, seedPath) {
			t.Sets = append(t.Sets, seedPath+"="+strconv.FormatUint(s.Seed+uint64(t.Number-1), 10))
		}
		return t
	}
	tried := map[string]bool{}
	for _, earlier := range s.Trials {
		tried[earlier.Recipe] = true
	}
	for i, text := range s.candidates() {
		r := parseRecipe(text)
		if name := r["model"].value; s.Models[name] != "" {
			r["model"] = change{value: s.Models[name]}
		} else if s.Models != nil && !slices.Contains(slices.Collect(maps.Values(s.Models)), name) {
			delete(r, "model")
		}
		if tried[r.String()] {
			continue
		}
		sets, err := s.write(r)
		t.Recipe, t.Sets, t.Baseline = r.String(), sets, i < len(baselines)
		if err != nil && t.Baseline { // it is listed with the reason
			t.Outcome, t.Error = Failed, err.Error()
			return t
		}
		if err == nil && !tried[t.Recipe] {
			return seeded()
		}
	}
	best := s.ranked()
	if len(best) == 0 || slices.Contains(s.Pinned, seedPath) {
		return nil
	}
	t.Recipe, t.Baseline = best[0].Recipe, false
	t.Sets = slices.DeleteFunc(slices.Clone(best[0].Sets), func(set string) bool { return strings.HasPrefix(set, seedPath+"=") })
	return seeded()
}

// candidates lists recipes in the order in which they are wanted. Successive trials begin with another parent and move.
func (s *State) candidates() []string {
	all := slices.Concat(baselines, openings)
	best := s.ranked()
	best = best[:min(len(best), parents)]
	turn := max(0, len(s.Trials)-len(all))
	for i := range best {
		for k := range moves {
			all = append(all, best[(turn+i)%len(best)].Recipe+" "+moves[(turn+k)%len(moves)])
		}
	}
	return all
}
