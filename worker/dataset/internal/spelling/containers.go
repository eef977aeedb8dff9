package spelling

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
	if x, err := strconv.ParseFloat(text, 64); err == nil {
		return x, true
	}
	return math.NaN(), slices.Contains([]string{"null", "none", "na", "<na>"}, strings.ToLower(text))
}

// Entries splits a map as programs print it: JSON, Python's dicts and lists of pairs, {a=1, b=2}, {a -> 1}, "a"=>"1", a:1|b:2 or a:1 b:2.
// A tag that stands alone, or between bars or semicolons, has the number 1.
func Entries(text string) (all []Entry, ok bool) {
	text = withoutCalls(text)
	switch {
	case text == "":
		return nil, true
	case text[0] == '[':
		return pairs(text[1:])
	case text[0] == '{':
		inner, closed := strings.CutSuffix(text[1:], "}")
		all, ok = members(inner, ", \r\n")
		return all, ok && closed
	case strings.Contains(text, "|") || !strings.ContainsAny(text, ":=;,"):
		return tags(text, "|")
	case strings.Contains(text, ";"):
		return tags(text, ";")
	}
	all, ok = members(text, ", \t\r\n")
	return all, ok && !MixesSeparators(text)
}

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

// members reads names with numbers, each of which ends at one of some characters.
func members(rest, ends string) (all []Entry, ok bool) {
	for {
		if rest = strings.TrimLeft(rest, ends); rest == "" {
			return all, true
		}
		var e Entry
		from := 0
		if rest[0] == '\'' || rest[0] == '"' {
			if e.Key, rest, ok = cutQuoted(rest); !ok {
				return nil, false
			}
		}
		for found := false; !found; { // a name may have colons itself
			at := strings.IndexAny(rest[from:], ":=>,{[")
			if at < 0 || strings.IndexByte(",{[", rest[from+at]) >= 0 || from+at > keyBytesMax {
				return nil, false
			}
			name := rest[:from+at]
			from += at + 1
			number, tail := cutAny(strings.TrimLeft(rest[from:], "> "), ends)
			if e.Number, found = ParseNumber(number); found {
				rest = tail
				e.Key += strings.TrimSpace(strings.TrimSuffix(name, " -"))
			}
		}
		all = append(all, e)
	}
}

// keyBytesMax bounds a name without quotes.
const keyBytesMax = 1 << 10

func cutAny(text, ends string) (before, from string) {
	if at := strings.IndexAny(text, ends); at >= 0 {
		return text[:at], text[at:]
	}
	return text, ""
}

// pairs reads what follows the bracket of [('a', 1)], [["a", 1]] or [{"key": "a", "value": 1}].
func pairs(rest string) (all []Entry, ok bool) {
	for {
		rest = strings.TrimLeft(rest, ", \r\n")
		if rest == "" || !strings.Contains("([{", rest[:1]) {
			return all, rest == "]"
		}
		named := rest[0] == '{'
		var parts []string
		if parts, rest, ok = cutParts(rest[1:]); named && len(parts) == 4 {
			parts = []string{parts[1], parts[3]}
		}
		if !ok || len(parts) != 2 {
			return nil, false
		}
		e := Entry{Key: parts[0]}
		if e.Number, ok = ParseNumber(parts[1]); !ok {
			return nil, false
		}
		all = append(all, e)
	}
}

// cutParts cuts the names and values up to the next closing bracket off a text.
func cutParts(rest string) (parts []string, _ string, ok bool) {
	for {
		var part string
		switch rest = strings.TrimLeft(rest, ",: \r\n"); {
		case rest == "":
			return nil, "", false
		case strings.Contains(")]}", rest[:1]):
			return parts, rest[1:], true
		case rest[0] == '\'' || rest[0] == '"':
			if part, rest, ok = cutQuoted(rest); !ok {
				return nil, "", false
			}
		default:
			part, rest = cutAny(rest, ",:)]}")
		}
		parts = append(parts, part)
	}
}
