package serve

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// reader reads the body of POST /v1/predict:
//
//	{"records": [{"user": 17, "page": "home"}, ...]}
//	{"context": {"user": 17}, "candidates": [{"page": "home"}, ...]}
//
// Clients of TensorFlow Serving call the records instances or examples, or send columns: see tfserving.go.
type reader struct {
	// json is the decoder of the body, or of a value that was set aside.
	json         *jsontext.Decoder
	whole, again source
	request      *engine.Request
	// ofContext says which columns the context has.
	ofContext []bool
	// excused says which columns even a strict request may lack.
	excused []bool
	// lacking has, by column, the first record that does not have it, or -1.
	lacking []int
	unread  request.UnreadNames
	// what and number name the record that is being read. The number is -1 if it is in no list.
	what   string
	number int
	strict bool
	// tensors: a list of one value is that value, as in a tensor of shape [records, 1]. columnar: the request had inputs.
	tensors, columnar bool
	id                []byte // as JSON; empty: none
	// explain asks for explanations, and background is the JSON of the records that they compare with.
	explain    bool
	background []byte
	// explained is the JSON of the explanations, once the request is scored.
	explained []byte
	// objection is the first thing that a strict request is refused for.
	objection error

	// meanings has those of the members of the record before, and member is the number of the next one: see members.go.
	meanings []meaning
	member   int
	path     []byte  // of the nested member that is being read
	asides   []aside // by column
	// The columns of this record that were read at once, and those that were set aside.
	direct, waiting []int
	// mangled: the name that was just read has an escape that is no character.
	mangled bool
	// reworded: what is being read has come from objectInOtherWords.
	reworded bool

	scratch []byte // strings that had escapes, or are in a list
	items   []request.Value
	weights []float64
}

// lenient leaves it to the reader to refuse repeated names and invalid UTF-8, which do not matter in unread columns.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

var errEncoding = errors.New("a text is not valid UTF-8")

// read adds the records of a body to a request.
func (d *reader) read(r *engine.Request, body *bytes.Buffer, tensors bool) error {
	if text := standardJSON(body.Bytes()); len(text) != body.Len() {
		body = bytes.NewBuffer(text)
	}
	d.tensors, d.columnar, d.id = tensors, false, d.id[:0]
	d.explain, d.background = false, nil
	d.json = &d.whole.json
	d.json.Reset(body, lenient...)
	columns := len(r.Columns())
	d.request, d.strict, d.objection = r, false, nil
	d.unread.Reset()
	d.lacking = d.lacking[:0]
	for range columns {
		d.lacking = append(d.lacking, -1)
	}
	d.ofContext = append(d.ofContext[:0], make([]bool, columns)...)
	d.excused = append(d.excused[:0], make([]bool, columns)...)
	d.meanings, d.waiting, d.asides = d.meanings[:0], d.waiting[:0], slices.Grow(d.asides[:0], columns)[:columns]
	for c := range d.asides {
		d.asides[c].distance = 0
	}
	if err := d.body(); err != nil {
		if errors.Is(err, io.EOF) {
			return errors.New("the request is empty, which is not valid JSON")
		}
		if _, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return fmt.Errorf("the request is not valid JSON: %w", err)
		}
		return err
	}
	if _, err := d.json.ReadToken(); !errors.Is(err, io.EOF) {
		return errors.New("the request is not valid JSON: something follows its end")
	}
	var foreign error
	if r.N > 0 && d.unread.Any() {
		foreign = foreignRequest(r)
	}
	for c := range columns { // before fill, after which every column of ids seems to be there
		d.excused[c] = d.excused[c] || r.Completes(c)
	}
	for c := range columns {
		if d.ofContext[c] || r.Count(c) == 0 && r.LooksUp(c) {
			continue
		}
		if err := d.fill(c, r.N); err != nil {
			return err
		}
	}
	if r.Strict = d.strict; !r.Strict {
		d.objection = foreign
	}
	return cmp.Or(d.checkColumns(), d.objection)
}

// object calls member with the name of every member of an object, whose value it reads.
func (d *reader) object(what string, member func(name []byte) error) error {
	if kind := d.json.PeekKind(); kind != '{' {
		if kind == jsontext.KindInvalid {
			_, err := d.json.ReadToken()
			return err
		}
		return fmt.Errorf("%s: want an object, such as {\"user\": 17}, got %s", what, kind)
	}
	return d.until('}', func() error {
		v, err := d.json.ReadValue()
		if err != nil {
			return err
		}
		name, err := d.unescape(v)
		d.mangled = err != nil
		return member(name)
	})
}

// until reads the list or object that comes next, up to its closing bracket. next reads one element or member.
func (d *reader) until(closing jsontext.Kind, next func() error) error {
	_, err := d.json.ReadToken()
	for err == nil && d.json.PeekKind() != closing {
		err = next()
	}
	if err == nil {
		_, err = d.json.ReadToken()
	}
	return err
}

func (d *reader) unquote(v jsontext.Value) ([]byte, error) {
	text, err := d.unescape(v)
	if err != nil || !utf8.Valid(text) {
		return nil, errEncoding
	}
	return text, nil
}

// unescape returns the text of a string, with U+FFFD in it if there is an error.
func (d *reader) unescape(v jsontext.Value) ([]byte, error) {
	if bytes.IndexByte(v, '\\') < 0 {
		return v[1 : len(v)-1], nil
	}
	var err error
	from := len(d.scratch)
	d.scratch, err = jsontext.AppendUnquote(d.scratch, v)
	return d.scratch[from:], err
}

func (d *reader) body() error {
	var listed, context bool // what there was
	err := d.object("the request", func(name []byte) error {
		switch string(name) {
		case "records", "candidates", "instances", "examples", "inputs":
			if listed {
				return errors.New("the request has several lists of records: give records, or a context with candidates")
			}
			if listed = true; string(name) == "inputs" {
				return d.columns()
			}
			return d.records(string(name))
		case "context":
			if context {
				return errors.New("the request has two contexts")
			}
			context = true
			return d.record("context", 0, true)
		case "id":
			return d.identify()
		case "signature_name": // of TensorFlow Serving, whose models have several outputs
			return d.json.SkipValue()
		case "strict":
			return d.flag("strict", &d.strict)
		case "explain":
			return d.flag("explain", &d.explain)
		case "background":
			v, err := d.json.ReadValue()
			d.background = bytes.Clone(v)
			return err
		}
		return fmt.Errorf("the request has no member %q: want records, or context and candidates", show.Clip(string(name), 40))
	})
	if err == nil && !listed {
		err = errors.New(`the request has no records: send {"records": [{...}]}, or {"context": {...}, "candidates": [{...}]}`)
	}
	return err
}

// flag reads a member that is true or false.
func (d *reader) flag(name string, to *bool) error {
	v, err := d.json.ReadToken()
	if err == nil && v.Kind() != 't' && v.Kind() != 'f' {
		return fmt.Errorf("%s: want true or false", name)
	}
	*to = err == nil && v.Bool()
	return err
}

// identify reads the id of the request, which takes precedence over that in the header.
func (d *reader) identify() error {
	v, err := d.json.ReadValue()
	if err != nil || v.Kind() == 'n' {
		return err
	}
	if v.Kind() != '"' && v.Kind() != '0' {
		return errors.New("id: want a string or a number")
	}
	text := v
	if d.id = append(d.id[:0], v...); v.Kind() == '"' {
		text, err = d.unquote(v)
	}
	if sent := d.request.Sent(); sent != nil && len(text) > 0 {
		sent.Request = string(text)
	}
	return err
}

// records reads a list of records, or a single one.
func (d *reader) records(what string) error {
	if d.json.PeekKind() == '{' {
		d.request.N = 1
		return d.record(what, 0, false)
	}
	if d.json.PeekKind() != '[' {
		return fmt.Errorf("%s: want a list of objects", what)
	}
	return d.until(']', func() error {
		if d.request.N == RecordsMax {
			return fmt.Errorf("%s: there are more than %d: send fewer at a time", what, RecordsMax)
		}
		d.request.N++
		return d.record(what, d.request.N-1, false)
	})
}

// record reads record n of a list, or the context.
func (d *reader) record(what string, n int, context bool) error {
	d.scratch = d.scratch[:0]
	if d.what, d.number = what, n; context {
		d.number = -1
	} else if d.json.PeekKind() != '{' {
		what = fmt.Sprintf("%s[%d]", what, n)
	}
	return d.members(what, func(c int) error {
		switch {
		case context && d.request.Count(c) > 0 || d.ofContext[c]:
			return d.at(fmt.Errorf("column %q is in the context and in a candidate, or twice", d.request.Columns()[c]))
		case d.request.Count(c) > n:
			return d.at(fmt.Errorf("column %q is there twice", d.request.Columns()[c]))
		}
		d.ofContext[c] = context
		err := d.fill(c, n)
		if err == nil {
			err = d.value(c)
		}
		if err == nil {
			return nil
		}
		if _, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return err
		}
		return d.at(err)
	})
}

// at adds the record that is being read to an error.
func (d *reader) at(err error) error {
	if d.number < 0 {
		return fmt.Errorf("%s: %w", d.what, err)
	}
	return fmt.Errorf("%s[%d]: %w", d.what, d.number, err)
}

// fill adds missing values to a column, until it has those of n records.
func (d *reader) fill(c, n int) error {
	has := d.request.Count(c)
	if has >= n {
		return nil
	}
	if d.lacking[c] < 0 {
		d.lacking[c] = has
	}
	if d.objection == nil && !d.excused[c] && d.request.Kind(c) != request.ExtraColumn && !d.request.Completes(c) {
		d.objection = fmt.Errorf("record %d has no column %q", has, d.request.Columns()[c])
	}
	for d.request.Count(c) < n {
		if err := d.request.Add(c, request.Value{}); err != nil {
			return err
		}
	}
	return nil
}

// value reads the value of a column, which may be a list, or an object of values with weights.
func (d *reader) value(c int) error {
	kind := d.json.PeekKind()
	// What is only logged may be any JSON, and is logged as that.
	verbatim := (kind == '[' && !d.tensors || kind == '{') && d.request.Kind(c) == request.ExtraColumn
	switch {
	case kind == '[' && !verbatim:
		return d.list(c)
	case kind == '{' && !verbatim:
		return d.weighted(c)
	}
	v, err := d.json.ReadValue()
	if err != nil {
		return err
	}
	if verbatim {
		return d.request.Add(c, request.Text(bytes.ToValidUTF8(v, []byte("\ufffd"))))
	}
	x, err := d.scalar(v)
	if err != nil {
		return err
	}
	return d.request.Add(c, x)
}

// scalar is a value that is neither list nor object. A number is read as a text file that has the
// same characters.
func (d *reader) scalar(v jsontext.Value) (request.Value, error) {
	switch v.Kind() {
	case 'n':
		return request.Value{}, nil
	case 't', 'f':
		return request.Bool(v.Kind() == 't'), nil
	case '"':
		s, err := d.unquote(v)
		return request.Text(s), err
	case '0':
		if e := exponent(v); e > 0 && v[e+1] >= '0' && v[e+1] <= '9' && bytes.IndexByte(v, '.') < 0 {
			// In a file 1e5 may be a code. Here it is a number, which programs write as 1e+5.
			from := len(d.scratch)
			d.scratch = append(append(append(d.scratch, v[:e+1]...), '+'), v[e+1:]...)
			return request.Text(d.scratch[from:]), nil
		}
		return request.Text(v), nil
	}
	return request.Value{}, errNested
}

var errNested = errors.New("lists and objects have only texts, numbers, true, false and null in them")

// exponent is where that of a number begins; 0: it has none.
func exponent(number []byte) int {
	for i, b := range number {
		if b|0x20 == 'e' {
			return i
		}
	}
	return 0
}
