package spelling

import (
	"strconv"
	"strings"
)

// Items splits a list that was written as one text: [a, b] by DuckDB, ['a', 'b'] by Python, ['a' 'b'] by NumPy, {a,b} by PostgreSQL, or JSON.
// ok is false if the text is no such list.
func Items(text string) (items []string, ok bool) {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "{") {
		return bracedItems(text)
	}
	if len(text) < 2 || text[0] != '[' || text[len(text)-1] != ']' {
		return nil, false
	}
	rest, ends := text[1:len(text)-1], ","
	// NumPy separates by white space, and quotes all but numbers and None. DuckDB does not quote texts with spaces.
	if strings.ContainsAny(rest, `'"`) && !strings.Contains(rest, ",") || strings.Trim(rest, "0123456789.+-enaif \r\n") == "" {
		ends = " \r\n"
	}
	for {
		if rest = strings.TrimLeft(rest, ", \r\n"); rest == "" {
			return items, true
		}
		var item string
		if rest[0] == '\'' || rest[0] == '"' {
			if item, rest, ok = cutQuoted(rest); !ok {
				return nil, false
			}
		} else if end := strings.IndexAny(rest, ends); end >= 0 {
			item, rest = rest[:end], rest[end:]
		} else {
			item, rest = rest, ""
		}
		if item == "..." { // NumPy has left the middle out
			return nil, false
		}
		items = append(items, item)
	}
}

func bracedItems(text string) (items []string, ok bool) {
	n, ok := ParseTree(text)
	for _, item := range n.Items {
		ok = ok && n.Kind == Array && !item.Nested()
		items = append(items, item.Text)
	}
	if !ok {
		return nil, false
	}
	return items, true
}

// cutQuoted cuts a quoted item with backslash escapes off a text.
func cutQuoted(text string) (item, rest string, ok bool) {
	var b strings.Builder
	for rest = text[1:]; rest != ""; {
		if rest[0] == text[0] {
			return b.String(), rest[1:], true
		}
		r, _, tail, err := strconv.UnquoteChar(rest, text[0])
		if err != nil { // an escape that Go does not have, such as \/
			rest = strings.TrimPrefix(rest, `\`)
			if rest == "" {
				break
			}
			r, tail = rune(rest[0]), rest[1:]
		}
		b.WriteRune(r)
		rest = tail
	}
	return "", "", false
}
