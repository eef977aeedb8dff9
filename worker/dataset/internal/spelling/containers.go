package spelling

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// A field knows whether its cells are lists, vectors or maps. The functions here give such a cell to the parser, also where its
// writer has left the brackets out.

// ParseList reads a list of scalars. Brackets within square ones are letters, as in [Heat (1995), [REC]].
func ParseList(text string) (n Node, ok bool) {
	text = strings.TrimSpace(text)
	if len(text) >= 2 && text[0] == '[' && text[len(text)-1] == ']' {
		n, ok = parseInside(text[1:len(text)-1], Array, true)
	} else {
		n, ok = ParseTree(text)
	}
	broken := func(item Node) bool { return item.Nested() || item.Text == "..." } // NumPy leaves the middle of long arrays out
	if !ok || n.Kind != Array && len(n.Items) > 0 || slices.ContainsFunc(n.Items, broken) {
		return Node{}, false
	}
	n.Kind = Array
	return n, true
}

var (
	// constructor matches how programs name the type of a vector, as in DenseVector([0.5, 1]) or c(0.5, 1).
	constructor = regexp.MustCompile(`^(?:[A-Za-z][\w.]*(\(\s*\[)|(?:c|WrappedArray|ArraySeq)\()`)
	// sparseVector matches the start of one of Spark's, as (4,[0,2],[0.5,1.5]).
	sparseVector = regexp.MustCompile(`^\(\d{1,4}, ?\[`)
	// anySparseVector matches the start of one of any size, also as Python prints it: SparseVector(4, {0: 0.5, 2: 1.5}).
	anySparseVector = regexp.MustCompile(`^(SparseVector)?\(\d+, ?[\[{]`)
	// decimalComma matches a comma between digits.
	decimalComma = regexp.MustCompile(`\d,\d`)
)

// ParseVector reads a vector such as [0.5, 1], {0.5,1}, array([0.5, 1. ]) or 0.5|1 as a list of scalars. A broken one is a list of its
// whole text, which is no number.
func ParseVector(text string) Node {
	text = withoutCalls(text)
	if strings.Count(text, `"`) == 2 && text[0] == '"' && text[len(text)-1] == '"' { // the whole vector is in quotes
		text = strings.TrimSpace(text[1 : len(text)-1])
	}
	var named []string
	if strings.HasSuffix(text, ")") {
		named = constructor.FindStringSubmatch(text)
	}
	n, ok := Node{}, false
	if named == nil {
		n, ok = parseInside(text, Array, false)
	} else if n, ok = parseValue(text[strings.IndexByte(text, '('):]); ok && named[1] != "" {
		n = n.Items[0] // a type or a device may follow
	}
	if ok && len(n.Items) == 1 && len(n.Items[0].Items) == 3 && sparseVector.MatchString(text) {
		n, ok = n.Items[0].writtenOut()
	}
	if !ok {
		return Node{Kind: Array, Items: []Node{{Kind: Word, Text: text}}}
	}
	return n.flattened()
}

// writtenOut returns the vector that a size, some places and their numbers stand for.
func (n Node) writtenOut() (Node, bool) {
	size, _ := strconv.Atoi(n.Items[0].Text) // it has up to four digits
	places, numbers := n.Items[1].flattened().Items, n.Items[2].flattened().Items
	items := slices.Repeat([]Node{{Kind: Bare, Text: "0"}}, size)
	for i, place := range places {
		at, err := strconv.Atoi(place.Text)
		if err != nil || at < 0 || at >= size || i >= len(numbers) {
			return Node{}, false
		}
		items[at] = numbers[i]
	}
	return Node{Kind: Array, Items: items}, len(places) == len(numbers)
}

// IsSparseMap reports whether a text is a sparse vector that ParseVector does not write out, so that only ParseMap can read it.
func IsSparseMap(text string) bool {
	text = strings.TrimSpace(text)
	return anySparseVector.MatchString(text) && !sparseVector.MatchString(text)
}

// sparseMap reads a sparse vector as a map from its positions to their numbers.
func sparseMap(text string) (_ Node, ok bool) {
	n, ok := parseValue(strings.TrimPrefix(text, "SparseVector"))
	if ok && len(n.Items) == 2 && n.Items[1].Kind == Object {
		return n.Items[1], true
	}
	if !ok || len(n.Items) != 3 {
		return Node{}, false
	}
	places, numbers := n.Items[1].flattened().Items, n.Items[2].flattened().Items
	if len(places) != len(numbers) {
		return Node{}, false
	}
	for i, place := range places {
		numbers[i].Name = place.Text
	}
	return Node{Kind: Object, Items: numbers}, true
}

// flattened returns the numbers of a vector as one list. It may be a matrix, and have blanks, bars or semicolons between its numbers.
func (n Node) flattened() Node {
	for len(n.Items) == 1 && n.Items[0].Kind == Array {
		n = n.Items[0]
	}
	isSeveral := func(item Node) bool { return item.Kind != Bare || strings.ContainsFunc(item.Text, separatesNumbers) }
	if !slices.ContainsFunc(n.Items, isSeveral) {
		return n
	}
	flat := Node{Kind: Array}
	for _, item := range n.Items {
		if item.Kind == Array {
			flat.Items = append(flat.Items, item.flattened().Items...)
			continue
		}
		for text := range strings.FieldsFuncSeq(cmp.Or(item.Text, item.Cell()), separatesNumbers) {
			flat.Items = append(flat.Items, Node{Kind: Bare, Text: text})
		}
	}
	return flat
}

func separatesNumbers(r rune) bool { return r <= ' ' || r == ';' || r == '|' || r == '"' }

// MixesSeparators reports whether a vector or a map seems to have decimal commas, which would be taken for separators.
func MixesSeparators(text string) bool {
	return strings.ContainsAny(text, ";| ") && !strings.ContainsAny(text, ".(") && decimalComma.MatchString(text)
}

// ParseNumber reads a number of a map or a vector. A null is NaN.
func ParseNumber(text string, parse decimal.Parser) (_ float64, ok bool) {
	text = strings.Trim(text, `" `)
	if x, err := parse(text, 64); err == nil {
		return x, true
	}
	return math.NaN(), slices.Contains([]string{"null", "none", "na", "<na>"}, strings.ToLower(text))
}

// ParseMap reads a map as an object: JSON, Python's dicts and lists of pairs, {a=1, b=2}, {a -> 1}, "a"=>"1", a:1|b:2, a:1 b:2 or
// a sparse vector. A tag that stands alone, or between bars or semicolons, has the number 1. pair names the key and the number in a list of structs,
// and may be nil.
func ParseMap(text string, pair []string) (n Node, ok bool) {
	text = strings.TrimSpace(text)
	if text != "" && (text[0] == '[' || text[0] == '{') {
		n, _ = ParseTree(text)
		return n.AsObject(pair)
	}
	text = withoutCalls(text)
	switch {
	case anySparseVector.MatchString(text):
		return sparseMap(text)
	case strings.Contains(text, "|") || !strings.ContainsAny(text, ":=;,"):
		return tags(text, "|"), true
	case strings.Contains(text, ";"):
		return tags(text, ";"), true
	}
	n, ok = parseInside(text, Object, false)
	return n, ok && n.Kind == Object && !MixesSeparators(text)
}

func tags(text, separator string) Node {
	n := Node{Kind: Object}
	for tag := range strings.SplitSeq(text, separator) {
		member := Node{Kind: Bare, Name: strings.TrimSpace(tag), Text: "1"}
		if at := strings.LastIndexAny(tag, ":="); at >= 0 {
			member.Name = strings.TrimSpace(tag[:at])
			member.Text = tag[at+1:]
		}
		if _, isNumber := member.Number(decimal.Declared); member.Name != "" || !isNumber {
			n.Items = append(n.Items, member)
		}
	}
	return n
}
