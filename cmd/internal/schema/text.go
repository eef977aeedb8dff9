package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// wordsLooked is how many words of a text are looked at.
const wordsLooked = 64

// prose reports whether the texts have several words each, which recur in others.
func (c *column) prose() bool {
	first := c.distinct[:min(len(c.distinct), 10*enough)]
	different, words, lettered := map[string]bool{}, 0, 0
	for _, t := range first {
		for _, word := range appendFirstWords(nil, t) {
			different[word] = true
			words++
			if !strings.ContainsFunc(word, unicode.IsDigit) {
				lettered++
			}
		}
	}
	return 10*lettered > words && 2*words >= 5*len(first) && 3*len(different) < 2*words
}

// punctuated reports whether splitting at spaces would give many spellings of a word.
func (c *column) punctuated() bool {
	sentences := count(c.distinct, func(t string) bool {
		return strings.ContainsAny(t, ",!?") || strings.HasSuffix(t, ".") || strings.Contains(t, " ") && capitalized(t)
	})
	return 5*sentences > len(c.distinct)
}

func capitalized(text string) bool {
	letters := []rune(text)
	return len(letters) > 1 && unicode.IsUpper(letters[0]) && unicode.IsLower(letters[1])
}

// appendFirstWords appends to an empty slice.
func appendFirstWords(words []string, text string) []string {
	for word := range dataset.Words(text) {
		words = append(words, word)
		if len(words) == wordsLooked {
			break
		}
	}
	return words
}

func (f field) asText() field {
	f.Type, f.why = typeText, "text, which is split into words"
	f.Pooling = job.PoolingTFIDF
	f.CommonWords = f.of.commonWords()
	return f
}

// The job lists up to commonMax words. Each is in at least commonTexts of about countedTexts, and has at most wordBytes.
const commonMax, commonTexts, countedTexts, wordBytes = 1000, 5, 10_000, 40

// commonWords returns the words that most texts have, in descending order.
func (c *column) commonWords() string {
	type tally struct{ texts, last int }
	met := map[string]*tally{}
	for code := 0; code < len(c.distinct); code += 1 + len(c.distinct)/countedTexts {
		for word := range dataset.Words(c.distinct[code]) {
			of := met[word]
			if of == nil {
				of = &tally{last: -1}
				met[word] = of
			}
			if of.last != code {
				*of = tally{of.texts + 1, code}
			}
		}
	}
	maps.DeleteFunc(met, func(word string, of *tally) bool {
		return of.texts < commonTexts || len(word) > wordBytes || strings.ContainsFunc(word, unicode.IsSpace)
	})
	words := slices.SortedFunc(maps.Keys(met), func(a, b string) int { return cmp.Or(met[b].texts-met[a].texts, strings.Compare(a, b)) })
	return strings.Join(words[:min(len(words), commonMax)], " ")
}

// titleBytes is the mean length up to which the text of an item is a title.
const titleBytes = 80

// asTitle adds up the words only of a short text, because those of a description would drown the item's id.
func (f field) asTitle() field {
	f.Pooling, f.CommonWords = "sum", ""
	if f.of.bytes > titleBytes*f.of.present {
		f.Pooling = ""
	}
	return f
}

// settleTexts leaves out the free texts whose words add nothing to the other fields.
func (c *chooser) settleTexts() {
	for i, f := range c.fields {
		if !f.left && f.free && c.used() > 1 && c.model.listStep(c.s.lists(f)).gain() <= c.gainMin {
			c.fields[i] = f.leave("free text whose words do not help; --type %s=text keeps it", quote(f.Name))
		}
	}
}

// lists codes the values of a field with a separator, or the words of a text.
func (s *sample) lists(f field) lists {
	all := lists{starts: []int32{0}}
	var known textCodes
	var words []string
	coded := mapped(f.of, s.rows, func(text string) []int32 {
		words = appendFirstValues(words[:0], text, f.Separator)
		codes := make([]int32, len(words))
		for i, word := range words {
			codes[i] = known.add(word)
		}
		return codes
	})
	for r, codes := range coded {
		all.starts = append(all.starts, all.starts[r]+int32(len(codes)))
	}
	all.codes = slices.Concat(coded...)
	all.values = len(known.distinct)
	return all
}

// explained returns the share of the held-out labels' variation that a step from a constant prediction explains, at its best length.
func (m *additive) explained(step newtonStep) float64 {
	mass := 0.0
	for _, o := range m.outputs {
		for i, w := range o.target.Weights {
			if m.fold[i] < folds {
				mass += float64(w)
			}
		}
	}
	return step.slope * step.slope / step.bend / mass
}
