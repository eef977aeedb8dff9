package spelling

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// ParseTree reads a container as JSON, Python, NumPy, DuckDB, Spark or PostgreSQL print it. ok is false for any other text.
func ParseTree(text string) (n Node, ok bool) {
	text = strings.TrimSpace(text)
	if text == "" || text[0] != '[' && text[0] != '{' {
		return Node{}, false
	}
	return parseValue(text)
}

// parseValue reads a text that is one value.
func parseValue(text string) (n Node, ok bool) {
	p := parser{rest: text}
	if n, ok = p.value(",", 0); !ok || p.rest != "" {
		return Node{}, false
	}
	return n, true
}

// parseInside reads what stands between the brackets of a container. With flat, its items are scalars, whatever they look like.
func parseInside(text string, kind Kind, flat bool) (Node, bool) {
	p := parser{rest: text, flat: flat}
	return p.items(kind, "", 1)
}

const (
	// depthMax bounds how deep containers are nested.
	depthMax = 64
	// keyBytesMax bounds a name without quotes.
	keyBytesMax = 1 << 10
	blanks      = " \t\r\n"
)

type parser struct {
	rest string
	flat bool
}

// skipBlanks passes over blanks, and with commas over these too. strings.TrimLeft would build a set of them for every item.
func (p *parser) skipBlanks(commas bool) {
	for ; p.rest != ""; p.rest = p.rest[1:] {
		if b := p.rest[0]; b != ' ' && b != '\t' && b != '\r' && b != '\n' && (b != ',' || !commas) {
			return
		}
	}
}

// call matches how NumPy and Python begin a value that has a type of its own.
var call = regexp.MustCompile(`^(np\.\w+|array|tensor|Decimal)\(`)

// value reads the next one. A scalar without quotes goes up to one of ends, which is empty for a member.
func (p *parser) value(ends string, depth int) (n Node, ok bool) {
	p.skipBlanks(false)
	if p.rest == "" || depth > depthMax {
		return n, false
	}
	switch first := p.rest[0]; {
	case first == '"' || first == '\'':
		n.Kind = Word
		n.Text, p.rest, ok = cutQuoted(p.rest)
		return n, ok
	case p.flat:
	case first == '[' || first == '(' || first == '{':
		return p.container(depth + 1)
	case first > '9' && call.MatchString(p.rest):
		p.rest = p.rest[strings.IndexByte(p.rest, '('):]
		if n, ok = p.container(depth + 1); !ok || len(n.Items) == 0 {
			return n, false
		}
		return n.Items[0], true
	}
	if ends == "" {
		n.Text, p.rest = cutMember(p.rest)
	} else {
		n.Text, p.rest = cutAny(p.rest, ends)
	}
	n.Kind = Bare
	if p.flat {
		return n, true
	}
	n.Text = strings.TrimSpace(n.Text)
	if n.Text == "" || n.Text == "null" || n.Text == "NULL" || n.Text == "None" {
		n.Kind = Null
	}
	return n, true
}

// endsOf returns the characters that end a scalar of a list. A word without quotes may have spaces in it, as DuckDB prints it. NumPy has
// only spaces between its items, and quotes all but numbers.
func (p *parser) endsOf(closer string) string {
	inside, rest := cutAny(p.rest, ","+closer)
	if !strings.HasPrefix(rest, ",") && (strings.ContainsAny(inside, `'"`) || strings.Trim(inside, "0123456789.+-enaif \r\n") == "") {
		return blanks + "," + closer
	}
	return "," + closer
}

// cutMember cuts the value of a member off a text, if it has no quotes. A number also ends at a space, as in a:1 b:2.
func cutMember(text string) (value, rest string) {
	value, rest = cutAny(text, ",}"+blanks)
	if _, isNumber := ParseNumber(value, decimal.Declared); isNumber && startsValue(rest) {
		return value, rest
	}
	return cutAny(text, ",}")
}

// startsValue reports whether what follows a number is another number or a member, and not more of its words.
func startsValue(rest string) bool {
	next, _ := cutAny(strings.TrimLeft(rest, blanks), ",}"+blanks)
	_, isNumber := ParseNumber(next, decimal.Declared)
	member, _ := cutAny(rest[:min(len(rest), keyBytesMax)], ",}")
	return isNumber || strings.ContainsAny(member, `:=>"'`)
}

// container reads from an opening bracket to its closing one.
func (p *parser) container(depth int) (n Node, ok bool) {
	const closers = ")]}"
	at := strings.IndexByte("([{", p.rest[0])
	p.rest = p.rest[1:]
	if closers[at] == '}' {
		return p.items(Object, "}", depth)
	}
	return p.items(Array, closers[at:at+1], depth)
}

// items reads up to a closing bracket, or without one to the end of the text. Braces without names in them are a list.
func (p *parser) items(kind Kind, closer string, depth int) (n Node, ok bool) {
	n.Kind = kind
	var ends string
	if kind == Array {
		ends = p.endsOf(closer)
	}
	for {
		p.skipBlanks(true)
		if p.rest == "" || closer != "" && p.rest[0] == closer[0] {
			p.rest, ok = strings.CutPrefix(p.rest, closer)
			return n, ok
		}
		var name string
		if n.Kind == Object {
			if name, ok = p.name(); !ok && len(n.Items) > 0 {
				return n, false
			} else if !ok {
				n.Kind = Array
				ends = p.endsOf(closer)
			}
		}
		item, ok := p.value(ends, depth)
		if !ok {
			return n, false
		}
		if n.Items == nil { // append would copy a long list several times
			scalars, _ := cutAny(p.rest, "()[]{}")
			n.Items = make([]Node, 0, 1+strings.Count(scalars, ","))
		}
		item.Name = name
		n.Items = append(n.Items, item)
	}
}

// separators stand between the name of a member and its value. The longer ones come first.
var separators = []string{"->", "=>", "=", ":"}

// name reads that of a member with its separator, and nothing if no member follows.
func (p *parser) name() (name string, ok bool) {
	rest := p.rest
	if rest[0] == '"' || rest[0] == '\'' || rest[0] == 'n' && call.MatchString(rest) {
		key := parser{rest: rest}
		n, ok := key.value(",", depthMax-1)
		if !ok {
			return "", false
		}
		name = n.Text
		rest = strings.TrimLeft(key.rest, blanks)
	} else {
		name, rest = cutBareName(rest)
	}
	for _, separator := range separators {
		if after, ok := strings.CutPrefix(rest, separator); ok {
			p.rest = after
			return name, true
		}
	}
	return "", false
}

// cutBareName cuts a name without quotes off a text. It may have colons itself, so the first separator before a number counts, and
// without such a one the first of all.
func cutBareName(text string) (name, rest string) {
	first := -1
	for at := 0; at < min(len(text), keyBytesMax) && strings.IndexByte(",{[]}", text[at]) < 0; at++ {
		i := slices.IndexFunc(separators, func(separator string) bool { return strings.HasPrefix(text[at:], separator) })
		if i < 0 {
			continue
		}
		next, _ := cutAny(strings.TrimLeft(text[at+len(separators[i]):], blanks), ",}"+blanks)
		if _, isNumber := ParseNumber(withoutCalls(next), decimal.Declared); isNumber {
			first = at
			break
		}
		if first < 0 {
			first = at
		}
	}
	if first < 0 {
		return "", text
	}
	return strings.TrimSpace(text[:first]), text[first:]
}

// scalarCall matches how NumPy 2 prints a number inside a list or a dict.
var scalarCall = regexp.MustCompile(`np\.\w+\(([^()]*)\)`)

func withoutCalls(text string) string {
	if strings.Contains(text, "np.") {
		text = scalarCall.ReplaceAllString(text, "$1")
	}
	return strings.TrimSpace(text)
}

func cutAny(text, ends string) (before, from string) {
	if at := strings.IndexAny(text, ends); at >= 0 {
		return text[:at], text[at:]
	}
	return text, ""
}

// cutQuoted cuts a quoted item with backslash escapes off a text.
func cutQuoted(text string) (item, rest string, ok bool) {
	if end := strings.IndexByte(text[1:], text[0]) + 1; end > 0 && !strings.Contains(text[:end], `\`) && utf8.ValidString(text[:end]) {
		return text[1:end], text[end+1:], true
	}
	var b strings.Builder
	for rest = text[1:]; rest != ""; {
		if rest[0] == text[0] {
			return b.String(), rest[1:], true
		}
		r, _, tail, err := strconv.UnquoteChar(rest, text[0])
		if err != nil {
			r, tail = cutForeignEscape(rest)
		}
		b.WriteRune(r)
		rest = tail
	}
	return "", "", false
}

// surrogates matches how JSON escapes a character such as an emoji.
var surrogates = regexp.MustCompile(`^\\u([dD][89abAB][[:xdigit:]]{2})\\u([dD][c-fC-F][[:xdigit:]]{2})`)

// cutForeignEscape reads an escape that Go does not have, such as \/.
func cutForeignEscape(text string) (r rune, rest string) {
	if halves := surrogates.FindStringSubmatch(text); halves != nil {
		high, _ := strconv.ParseUint(halves[1], 16, 16) // the pattern has checked the digits
		low, _ := strconv.ParseUint(halves[2], 16, 16)
		return utf16.DecodeRune(rune(high), rune(low)), text[len(halves[0]):]
	}
	if text = strings.TrimPrefix(text, `\`); text == "" {
		return 0, ""
	}
	return rune(text[0]), text[1:]
}
