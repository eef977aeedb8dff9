package source

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"encoding/json/jsontext"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// jsonDialect is JSON Lines: every line is an object, and a column is the path of a member, such as device.os.
type jsonDialect struct {
	syn syntax
	// members are those of the first lines, and names their paths. A file that is read keeps only some names, for messages.
	members *member
	names   []string
	// paths has the columns that are read, and the objects on the way to them.
	paths map[string]jsonPath
	// read describes the columns of the record batch.
	read     []jsonRead
	verbatim bool
}

// jsonPath is a member that is read, or that has members which are.
type jsonPath struct {
	col    int // of the record batch, -1 for none
	inside bool
}

// jsonRead is how a column is read.
type jsonRead struct {
	name      string
	single    bool // it cannot be a list
	separator string
	// whole says that the encoder takes its JSON apart.
	whole bool
	// fixed is the path of a member if the column has objects that always have the same members.
	fixed string
	seen  atomic.Bool // in any line decoded
	// needed says that a line without the column is a bad record.
	needed bool
	// joined says that a side table has the column too, so that no line needs it.
	joined bool
}

func (j *jsonDialect) syntax() *syntax { return &j.syn }
func (j *jsonDialect) decoder() lineDecoder {
	return &jsonDecoder{d: j, found: make([]found, len(j.read)), columns: make([]jsonColumn, len(j.read))}
}
func (j *jsonDialect) columns() []string { return j.names }

// JSON Lines have no header. Their columns are the members of the first linesListed lines. To read known columns, fewer
// lines are enough: they only tell the letter case of the names.
const linesListed, linesMatched = 10_000, 100

// batchCells bounds a record batch, in which a member that a line lacks takes memory too.
const batchCells = 4 << 20

// openJSON opens a file of JSON Lines.
func openJSON(f File, _ job.Data, s *schema.Schema) (Source, error) {
	t, j := newJSONFile(f, &member{})
	if s == nil {
		return t, j.list(t, linesListed)
	}
	if err := j.list(t, linesMatched); err != nil {
		return nil, err
	}
	names := j.columns()
	spelled := schema.SpellingIn(names)
	t.batchRows = batchCells / (1 + len(s.Columns))
	j.paths, j.read, j.verbatim = map[string]jsonPath{}, make([]jsonRead, 1+len(s.Columns)), s.Verbatim
	for c, name := range append([]string{s.Label}, s.Columns...) {
		j.read[c].name = name
		name = spelled(name)
		p, known := j.paths[name]
		if known && p.col >= 0 {
			return nil, f.Bad("column %q is read under two names, as %q too", j.read[p.col].name, j.read[c].name)
		}
		j.paths[name] = jsonPath{c, p.inside}
		for i := range name {
			if name[i] == '.' {
				if p, known = j.paths[name[:i]]; !known {
					p.col = -1
				}
				j.paths[name[:i]] = jsonPath{p.col, true}
			}
		}
		if s.Verbatim { // no field takes the values apart, and there may be many thousands of columns
			continue
		}
		j.read[c].whole = s.Unpacks(j.read[c].name)
		if !j.read[c].whole {
			j.read[c].fixed = j.members.fixed(name)
		}
		j.read[c].single, j.read[c].separator = s.Reads(j.read[c].name)
	}
	j.members, j.names = nil, slices.Clone(names[:min(len(names), mapMembers)])
	return t, nil
}

// newJSONFile returns a file whose members are added to those that are known when it is listed.
func newJSONFile(f File, known *member) (*textFile, *jsonDialect) {
	j := &jsonDialect{syn: syntax{delim: ' ', normal: true}, members: known}
	return &textFile{File: f, dialect: j, line: 1}, j
}

// list finds where the records begin, and the members of the first ones.
func (j *jsonDialect) list(t *textFile, lines int) error {
	in, err := t.Open()
	if err != nil {
		return err
	}
	defer in.Close()
	if t.start, err = textStart(in, &t.File); err != nil {
		return err
	}
	var first error
	good := false
	var p jsonParser
	for w := t.walk(in, t.start, 1); lines > 0; lines-- {
		record, err := w.nextRecord()
		if err != nil {
			return err
		}
		if record == nil {
			break
		}
		if !j.syn.takes(record) {
			return notUTF8(t.Path, w.line-1)
		}
		if err = p.begin(j.syn.trim(record)); err == nil {
			err = p.end(j.members.add(&p, false))
		}
		if err != nil && first == nil {
			first = &fault.InputError{File: t.Path, Line: w.line - 1, Msg: jsonFault(err)}
		}
		good = good || err == nil
	}
	j.names = j.members.paths(false)
	if first == nil || !good {
		return first
	}
	_, err = Sniff(t.File, false) // unless it is one array, decoding reports the bad records
	return err
}

// JSONDepthMax bounds how deep objects and lists are nested in a line.
const JSONDepthMax = 64

// jsonParser reads the tokens of one line.
type jsonParser struct {
	jsontext.Decoder
	in   bytes.Buffer
	line []byte
	// listed counts the members that were found in all lines.
	listed int
}

// notFinite matches strings, and outside of them what Python writes for floats that JSON has no words for.
var notFinite = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)

// begin starts to read a line.
func (p *jsonParser) begin(line []byte) error {
	if bytes.Contains(line, []byte("NaN")) || bytes.Contains(line, []byte("Infinity")) {
		line = notFinite.ReplaceAllFunc(line, func(v []byte) []byte {
			switch v[0] {
			case '"':
				return v
			case 'N':
				return []byte("null")
			}
			return []byte(`"` + strings.TrimSuffix(string(v), "Infinity") + `inf"`)
		})
	}
	if p.read(line); p.PeekKind() != '{' {
		return errors.New("the line is not a JSON object: it begins with " + fault.Clip(string(line)))
	}
	return nil
}

// read starts to read any JSON value.
func (p *jsonParser) read(v []byte) {
	p.line, p.in = v, *bytes.NewBuffer(v)
	p.Reset(&p.in, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// end returns the error of reading the line's object, or else checks that nothing follows it.
func (p *jsonParser) end(err error) error {
	if rest := bytes.TrimSpace(p.line[p.InputOffset():]); err == nil && len(rest) > 0 {
		return errors.New("the object is followed by " + fault.Clip(string(rest)) + ": write one object per line")
	}
	return err
}

var errDeep = fmt.Errorf("objects and lists are nested more than %d deep", JSONDepthMax)

// each calls f for every element of the list, or every member of the object, that comes next. f must read its value.
// The name is valid until then.
func (p *jsonParser) each(f func(name []byte) error) error {
	open, err := p.ReadToken()
	if err != nil {
		return err
	}
	if p.StackDepth() > JSONDepthMax {
		return errDeep
	}
	for object := open.Kind() == '{'; p.PeekKind() != '}' && p.PeekKind() != ']'; {
		var name []byte
		if object {
			if name, err = p.ReadValue(); err != nil {
				return err
			}
			name = unquoted(name)
		}
		if err := f(name); err != nil {
			return err
		}
	}
	_, err = p.ReadToken()
	return err
}

// nested reports whether an object or a list comes next.
func (p *jsonParser) nested() bool { return p.PeekKind() == '{' || p.PeekKind() == '[' }

// skip reads past the next value.
func (p *jsonParser) skip([]byte) error {
	if p.nested() {
		return p.each(p.skip)
	}
	_, err := p.ReadValue()
	return err
}

// unquoted returns the text of a valid JSON string.
func unquoted(v []byte) []byte {
	if bytes.IndexByte(v, '\\') < 0 {
		return v[1 : len(v)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, v) // half a surrogate pair becomes U+FFFD
	return text
}

// jsonFault words what is wrong with a line.
func jsonFault(err error) string {
	var syntax *jsontext.SyntacticError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return "the line ends inside its JSON object: write each object on one line"
	case errors.As(err, &syntax):
		return "the line is not valid JSON: " + syntax.Err.Error()
	}
	return err.Error()
}

// member is what some lines have at one path.
type member struct {
	path     string
	children []*member // in the order in which they first occur
	byName   map[string]*member
	// objects counts the objects here, and entries their members.
	objects, entries int
	// other says that some value is neither a number nor null.
	other bool
	// listed says that some value is a list.
	listed bool
}

const (
	// membersMax bounds the members that are listed of one object.
	membersMax = 10_000
	// An object that has had more than mapMembers different members is probably keyed by ids, and has ever new paths.
	mapMembers = 200
	// Once a file has listedMany paths, no more are listed within such objects. From listedMax on, only top-level ones are.
	listedMany, listedMax = 20_000, 100_000
)

// add takes in the value that comes next. Lists are looked through. keyed says that an object around it is keyed by ids.
func (m *member) add(p *jsonParser, keyed bool) error {
	kind := p.PeekKind()
	m.other = m.other || kind != '0' && kind != 'n'
	if !p.nested() {
		return p.skip(nil)
	}
	if kind == '[' {
		m.listed = true
		return p.each(func([]byte) error { return m.add(p, keyed) })
	}
	if m.objects++; m.byName == nil {
		m.byName = map[string]*member{}
	}
	return p.each(func(name []byte) error {
		m.entries++
		keyed := keyed || len(m.children) > mapMembers
		child := m.byName[string(name)]
		if child == nil {
			full := p.StackDepth() > 1 && (p.listed >= listedMax || keyed && p.listed >= listedMany)
			if full || len(m.children) == membersMax || len(m.path)+len(name) > 1<<10 {
				return p.skip(nil)
			}
			p.listed++
			if child = (&member{path: string(name)}); m.path != "" {
				child.path = m.path + "." + child.path
			}
			m.children, m.byName[string(name)] = append(m.children, child), child
		}
		return child.add(p, keyed)
	})
}

// isMap reports whether the names in an object are values, as in {"Drama": 0.7}: each record has a few of many.
func (m *member) isMap() bool {
	n := len(m.children)
	return spelling.AreKeys(n, m.entries, m.objects) && (n > mapMembers || !slices.ContainsFunc(m.children, func(c *member) bool { return c.other }))
}

// isPairs reports whether the values are lists of structs that are one column, as in a Parquet file.
func (m *member) isPairs() bool {
	element := spelling.Node{Kind: spelling.Object}
	for _, c := range m.children {
		example := spelling.Node{Kind: spelling.Bare, Name: strings.TrimPrefix(c.path, m.path+"."), Text: "1"}
		if c.objects > 0 || c.listed {
			example.Kind = spelling.Array
		} else if c.other {
			example.Kind = spelling.Word
		}
		element.Items = append(element.Items, example)
	}
	return m.listed && m.entries == 2*m.objects && element.IsPair()
}

// fixed returns the path of the first member of the objects at a path, if there are several and all have the same members.
func (m *member) fixed(path string) string {
	for _, c := range m.children {
		if c.path == path && c.objects > 1 && len(c.children) > 0 && c.entries == c.objects*len(c.children) && !c.listed {
			return c.children[0].path
		}
		if strings.HasPrefix(path, c.path+".") {
			return c.fixed(path)
		}
	}
	return ""
}

// paths returns the paths below m, each once. With leaves, objects are left out in favor of their members, except maps and pairs.
func (m *member) paths(leaves bool) (all []string) {
	seen := map[string]bool{"": true}
	var add func(*member)
	add = func(m *member) {
		for _, c := range m.children {
			leaf := len(c.children) == 0 || leaves && (c.isMap() || c.isPairs())
			if (leaf || !leaves) && !seen[c.path] {
				all, seen[c.path] = append(all, c.path), true
			}
			if !leaf {
				add(c)
			}
		}
	}
	add(m)
	return all
}

// jsonOf returns the dialect of a source of JSON Lines, else nil.
func jsonOf(src Source) *jsonDialect {
	if t, ok := stored(src).(*textFile); ok {
		j, _ := t.dialect.(*jsonDialect)
		return j
	}
	return nil
}

// Absent describes each column that no decoded line of JSON has. Records may leave members out, so opening a file
// cannot tell.
func Absent(sources []Source, s *schema.Schema) (faults []string) {
	if len(sources) == 0 || jsonOf(sources[0]) == nil {
		return nil
	}
	names := append([]string{s.Label}, s.Columns...)
	for c, seen := range Seen(sources, s) {
		if !seen {
			faults = append(faults, jsonOf(sources[0]).lacks(names[c]))
		}
	}
	return faults
}

// Demand makes a line of JSON a bad record if it lacks a column for which needed is true. Call it before any is decoded.
func Demand(sources []Source, needed func(column string) bool) {
	for _, src := range sources {
		if j := jsonOf(src); j != nil {
			for i := range j.read {
				j.read[i].needed = needed(j.read[i].name) && !j.read[i].joined
			}
		}
	}
}

// letLack notes that a side table has a column.
func (j *jsonDialect) letLack(column string) {
	for i := range j.read {
		if read := &j.read[i]; read.name == column {
			read.joined = true
			read.seen.Store(true)
		}
	}
}

// Unmatched returns, for a decoded file of JSON Lines, the columns that no line has unless they are demanded, and the
// members of its first lines that are not read.
func Unmatched(src Source) (absent, unread []string) {
	j := jsonOf(src)
	if j == nil {
		return nil, nil
	}
	for i := range j.read {
		if read := &j.read[i]; !read.needed && !read.seen.Load() {
			absent = append(absent, read.name)
		}
	}
	for _, name := range j.names {
		if _, read := j.paths[name]; !read {
			unread = append(unread, name)
		}
	}
	return absent, unread
}

// has reports whether a decoded line has a column.
func (j *jsonDialect) has(name string) bool {
	for i := range j.read {
		if j.read[i].name == name {
			return j.read[i].seen.Load()
		}
	}
	return true // it is a column of the folders
}

// lacks says that no line has a column.
func (j *jsonDialect) lacks(name string) string {
	return fault.Unknown("line has the member", name, j.columns())
}

// Structs describes the columns of JSON that are read as values with weights, but look like structs.
func Structs(sources []Source) (doubts []string) {
	if len(sources) == 0 || jsonOf(sources[0]) == nil {
		return nil
	}
	for i := range jsonOf(sources[0]).read {
		if r := &jsonOf(sources[0]).read[i]; r.fixed != "" {
			doubts = append(doubts, fmt.Sprintf("the objects of column %q always have the same members, which are read as values with weights: to read one member, name it, as in %q", r.name, r.fixed))
		}
	}
	return doubts
}
