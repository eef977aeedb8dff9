package spelling

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// Entry is a name with a number, which is NaN for a null.
type Entry struct {
	Key    string
	Number float64
}

var (
	// scalarCall matches how NumPy 2 prints a number inside a list or a dict, and vectorCall how it, PyTorch and Spark print an array.
	scalarCall = regexp.MustCompile(`np\.\w+\(([^()]*)\)`)
	vectorCall = regexp.MustCompile(`^[A-Za-z][\w.]*\(\s*\[([^\]]*)\][^\[]*\)$|^(?:c|WrappedArray|ArraySeq)\((.*)\)$`)
	// sparseVector matches those of Spark, as (4,[0,2],[0.5,1.5]).
	sparseVector = regexp.MustCompile(`^\((\d{1,4}), ?\[([\d, ]*)\], ?\[([^\]]*)\]\)$`)
	// decimalComma matches a comma between digits.
	decimalComma = regexp.MustCompile(`\d,\d`)
)

func withoutCalls(text string) string {
	if strings.Contains(text, "np.") {
		text = scalarCall.ReplaceAllString(text, "$1")
	}
	return strings.TrimSpace(text)
}

// MixesSeparators reports whether a vector or a map seems to have decimal commas, which would be taken for separators.
func MixesSeparators(text string) bool {
	return strings.ContainsAny(text, ";| ") && !strings.ContainsAny(text, ".(") && decimalComma.MatchString(text)
}

// VectorItems splits a vector as programs print it, such as [0.5, 1], {0.5,1}, array([0.5, 1. ]) or 0.5|1.
func VectorItems(text string) []string {
	text = withoutCalls(text)
	if strings.HasSuffix(text, ")") {
		if parts := sparseVector.FindStringSubmatch(text); parts != nil {
			return denseItems(parts)
		}
		text = vectorCall.ReplaceAllString(text, "$1$2")
	}
	return strings.FieldsFunc(text, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`[](){},;|"`, r) })
}

// denseItems writes out a match of sparseVector. A broken one stays a single item, which is no number.
func denseItems(parts []string) []string {
	size, _ := strconv.Atoi(parts[1]) // it has up to four digits
	items := slices.Repeat([]string{"0"}, size)
	places, numbers := VectorItems(parts[2]), VectorItems(parts[3])
	if len(places) != len(numbers) {
		return parts[:1]
	}
	for i, place := range places {
		at, err := strconv.Atoi(place)
		if err != nil || at >= size {
			return parts[:1]
		}
		items[at] = numbers[i]
	}
	return items
}

// ParseNumber reads a number of a map or a vector. A null is NaN.
func ParseNumber(text string) (_ float64, ok bool) {
	text = strings.Trim(text, `" `)
	if x, err := decimal.Declared(text, 64); err == nil {
		return x, true
	}
	return math.NaN(), slices.Contains([]string{"null", "none", "na", "<na>"}, strings.ToLower(text))
}

// Entries splits a map as programs print it: JSON, Python's dicts and lists of pairs, {a=1, b=2}, {a -> 1}, "a"=>"1", a:1|b:2 or a:1 b:2.
// A tag that stands alone, or between bars or semicolons, has the number 1.
// pair names the key and the number in a list of structs, and may be nil.
func Entries(text string, pair ...string) (all []Entry, ok bool) {
	text = strings.TrimSpace(text)
	if text != "" && (text[0] == '[' || text[0] == '{') {
		return entriesOf(text, pair)
	}
	text = withoutCalls(text)
	switch {
	case text == "":
		return nil, true
	case strings.Contains(text, "|") || !strings.ContainsAny(text, ":=;,"):
		return tags(text, "|")
	case strings.Contains(text, ";"):
		return tags(text, ";")
	}
	all, ok = entriesOf("{"+text+"}", nil)
	return all, ok && !MixesSeparators(text)
}

func entriesOf(text string, pair []string) (all []Entry, ok bool) {
	n, _ := ParseTree(text)
	if n, ok = n.AsObject(pair); !ok {
		return nil, false
	}
	for _, member := range n.Items {
		e := Entry{Key: member.Name}
		if e.Number, ok = member.Number(); !ok {
			return nil, false
		}
		all = append(all, e)
	}
	return all, true
}

// AreKeys reports whether the names of some objects are the keys of a map, as in {"Drama": 0.7}: each has a few of many.
func AreKeys(names, entries, objects int) bool { return names > 5 && 3*entries <= names*objects }

func tags(text, separator string) (all []Entry, ok bool) {
	for tag := range strings.SplitSeq(text, separator) {
		e := Entry{strings.TrimSpace(tag), 1}
		if at := strings.LastIndexAny(tag, ":="); at >= 0 {
			e.Key = strings.TrimSpace(tag[:at])
			if e.Number, ok = ParseNumber(tag[at+1:]); !ok {
				return nil, false
			}
		}
		if e.Key != "" {
			all = append(all, e)
		}
	}
	return all, true
}

// keyBytesMax bounds a name without quotes.
const keyBytesMax = 1 << 10

func cutAny(text, ends string) (before, from string) {
	if at := strings.IndexAny(text, ends); at >= 0 {
		return text[:at], text[at:]
	}
	return text, ""
}
