package spelling

import (
	"regexp"
	"slices"
	"strings"
)

// ParseTree reads a container as JSON, Python, NumPy, DuckDB, Spark or PostgreSQL print it. ok is false for any other text.
func ParseTree(text string) (n Node, ok bool) {
	p := parser{rest: strings.TrimSpace(text)}
	if p.rest == "" || p.rest[0] != '[' && p.rest[0] != '{' {
		return Node{}, false
	}
	if n, ok = p.value(0); !ok || p.rest != "" {
		return Node{}, false
	}
	return n, true
}

const (
	// depthMax bounds how deep containers are nested.
	depthMax = 64
	blanks   = " \t\r\n"
	closers  = ")]}"
)

type parser struct{ rest string }

// call matches how NumPy and Python begin a value that has a type of its own.
var call = regexp.MustCompile(`^(np\.\w+|array|tensor|Decimal)\(`)

func (p *parser) value(depth int) (n Node, ok bool) {
	p.rest = strings.TrimLeft(p.rest, blanks)
	if p.rest == "" || depth > depthMax {
		return n, false
	}
	switch first := p.rest[0]; {
	case first == '"' || first == '\'':
		n.Kind = Word
		n.Text, p.rest, ok = cutQuoted(p.rest)
		return n, ok
	case first == '[' || first == '(' || first == '{':
		return p.container(depth + 1)
	case first > '9' && call.MatchString(p.rest):
		p.rest = p.rest[strings.IndexByte(p.rest, '('):]
		if n, ok = p.container(depth + 1); !ok || len(n.Items) == 0 {
			return n, false
		}
		return n.Items[0], true
	}
	return p.bare(), true
}

// bare reads a scalar without quotes. A word may have spaces in it, but NumPy has only spaces between its numbers.
func (p *parser) bare() Node {
	text, rest := cutAny(p.rest, ","+closers+blanks)
	if _, isNumber := ParseNumber(text); !isNumber || !startsValue(rest) {
		text, rest = cutAny(p.rest, ","+closers)
	}
	p.rest = rest
	text = strings.TrimSpace(text)
	if slices.Contains([]string{"null", "NULL", "None", ""}, text) {
		return Node{}
	}
	return Node{Kind: Bare, Text: text}
}

// startsValue reports whether what follows a number is another number or a member, and not more of its words.
func startsValue(rest string) bool {
	next, _ := cutAny(strings.TrimLeft(rest, blanks), ","+closers+blanks)
	_, isNumber := ParseNumber(next)
	member, _ := cutAny(rest[:min(len(rest), keyBytesMax)], ","+closers)
	return isNumber || strings.ContainsAny(member, `:=>"'`)
}

// container reads from an opening bracket to its closing one. Braces without names in them are a list.
func (p *parser) container(depth int) (n Node, ok bool) {
	closer := closers[strings.IndexByte("([{", p.rest[0])]
	p.rest = p.rest[1:]
	n.Kind = Array
	if closer == '}' {
		n.Kind = Object
	}
	for {
		p.rest = strings.TrimLeft(p.rest, ","+blanks)
		if p.rest == "" || strings.IndexByte(closers, p.rest[0]) >= 0 {
			p.rest, ok = strings.CutPrefix(p.rest, string(closer))
			return n, ok
		}
		var name string
		if n.Kind == Object {
			if name, ok = p.name(); !ok && len(n.Items) > 0 {
				return n, false
			} else if !ok {
				n.Kind = Array
			}
		}
		item, ok := p.value(depth)
		if !ok {
			return n, false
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
		key := parser{rest}
		n, ok := key.value(depthMax - 1)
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
		if _, isNumber := ParseNumber(withoutCalls(next)); isNumber {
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
