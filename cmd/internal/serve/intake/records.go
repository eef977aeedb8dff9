package intake

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/shard"
)

// The members of a labelled record that are no columns of the model. docs/formats/feedback.md describes them.
const (
	idMember = "fathom_id"
	// TimeMember has the time of a record whose model has no time column.
	TimeMember = "fathom_time"
	// The server adds these.
	atMember, seenMember, requestedMember = "fathom_at_us", "fathom_seen_us", "fathom_requested"
)

// recordBytesMax bounds a labelled record.
const recordBytesMax = 1 << 20

var idHasher = shard.NewHasher(idMember)

// record is a labelled record, from a client or from a file.
type record struct {
	// text is the JSON object on one line, without the members that the server adds and without its closing brace.
	text []byte
	id   uint64
	// label and time are empty if the record lacks them. timed says that it has the member of the time, which may be null.
	label, time string
	timed       bool
	// These are those of correction.Label.
	at, seen, requested int64
}

// appendLine appends the record as a file has it.
func (r *record) appendLine(b []byte) []byte {
	b = append(b, r.text...)
	b = strconv.AppendInt(append(b, `,"`+atMember+`":`...), r.at, 10)
	b = strconv.AppendInt(append(b, `,"`+seenMember+`":`...), r.seen, 10)
	b = strconv.AppendInt(append(b, `,"`+requestedMember+`":`...), r.requested, 10)
	return append(b, "}\n"...)
}

// bodyOf returns a request for the scores of some records.
func bodyOf(records []record) []byte {
	b := []byte(`{"records":[`)
	for i := range records {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(b, records[i].text...), '}')
	}
	return append(b, "]}"...)
}

// scanner reads labelled records. It leaves the columns of the model to the reader of requests. It is for one goroutine.
type scanner struct {
	// label and time are the names of these columns.
	label, time string
	json        jsontext.Decoder
	// texts has those of the records so far.
	texts []byte
}

func (s *scanner) begin(text []byte) {
	s.json.Reset(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true)) // the check is slow, and the reader of requests makes it too
}

var errShape = errors.New(`want {"records": [{"fathom_id": "r81-3", ...}]}, where each record has the columns of a request and its label`)

// request reads the body of POST /v1/feedback. durable is true unless the client says otherwise.
func (s *scanner) request(body []byte) (records []record, durable bool, err error) {
	s.begin(body)
	s.texts = make([]byte, 0, len(body))
	if !s.next('{') {
		return nil, false, errShape
	}
	for durable = true; err == nil && s.json.PeekKind() == '"'; {
		name, _ := s.json.ReadToken() // after an error, the object does not end either
		switch member, kind := name.String(), s.json.PeekKind(); {
		case member == "records" && kind == '[' && records == nil:
			records, err = s.list()
		case member == "durable" && (kind == 't' || kind == 'f'):
			durable = s.next('t')
		default:
			err = errShape
		}
	}
	if err == nil && (records == nil || !s.next('}') || !s.ends()) {
		err = errShape
	}
	return records, durable, err
}

// list reads one of records.
func (s *scanner) list() ([]record, error) {
	records := []record{}
	_, err := s.json.ReadToken()
	for err == nil && s.json.PeekKind() != ']' {
		if len(records) == BatchMax {
			return nil, ErrTooMany
		}
		r, err := s.record()
		if err != nil {
			return nil, fmt.Errorf("records[%d]: %w", len(records), err)
		}
		records = append(records, r)
	}
	if err == nil {
		_, err = s.json.ReadToken()
	}
	return records, err
}

// line reads one of a file.
func (s *scanner) line(text []byte) (record, error) {
	s.begin(text)
	r, err := s.record()
	if err == nil && (!s.ends() || r.at == 0) {
		err = errors.New("the line is not one record with the member " + atMember)
	}
	return r, err
}

func (s *scanner) next(kind jsontext.Kind) bool {
	token, err := s.json.ReadToken()
	return err == nil && token.Kind() == kind
}

func (s *scanner) ends() bool {
	_, err := s.json.ReadToken()
	return errors.Is(err, io.EOF)
}

// record reads the next object.
func (s *scanner) record() (r record, err error) {
	from := len(s.texts)
	before := byte('{')
	err = members(&s.json, func(name, value jsontext.Value) error {
		own, err := s.note(&r, textOf(name), value)
		if !own {
			s.texts = append(append(append(append(s.texts, before), name...), ':'), value...)
			before = ','
		}
		return err
	})
	r.text = s.texts[from:len(s.texts):len(s.texts)]
	if bytes.ContainsAny(r.text, "\r\n") { // JSON has them only between its tokens
		r.text = bytes.ReplaceAll(bytes.ReplaceAll(r.text, []byte("\n"), nil), []byte("\r"), nil)
	}
	switch {
	case err != nil:
		return r, err
	case len(r.text) > recordBytesMax:
		return r, fmt.Errorf("it has more than %d bytes: leave out the columns that no model reads", recordBytesMax)
	case r.id == 0:
		return r, fmt.Errorf("it needs %q, a text or a number that no other record has, so that a retry counts once", idMember)
	case r.label == "":
		return r, fmt.Errorf("it needs its label, in the column %q", s.label)
	}
	return r, nil
}

// members calls use for each member of the next object.
func members(from *jsontext.Decoder, use func(name, value jsontext.Value) error) error {
	if token, err := from.ReadToken(); err != nil || token.Kind() != '{' {
		return cmp.Or(err, errors.New("want an object"))
	}
	var own [64]byte
	for from.PeekKind() != '}' {
		name, err := from.ReadValue()
		if err != nil {
			return err
		}
		name = append(own[:0], name...) // the next read makes it invalid
		value, err := from.ReadValue()
		if err == nil {
			err = use(name, value)
		}
		if err != nil {
			return err
		}
	}
	_, err := from.ReadToken()
	return err
}

// note takes what a member says about its record. own reports whether it is one that the server adds.
func (s *scanner) note(r *record, name []byte, value jsontext.Value) (own bool, err error) {
	switch string(name) {
	case atMember:
		return true, readCount(&r.at, value)
	case seenMember:
		return true, readCount(&r.seen, value)
	case requestedMember:
		return true, readCount(&r.requested, value)
	case idMember:
		if text := textOf(value); len(text) > 0 {
			r.id = uint64(idHasher.Bytes(text))
		}
	case s.label:
		if r.label != "" {
			return false, fmt.Errorf("column %q is there twice", s.label)
		}
		r.label = string(textOf(value))
	case s.time:
		r.time, r.timed = string(textOf(value)), true
	default:
		if value.Kind() != '{' {
			break
		}
		if path := string(name) + "."; strings.HasPrefix(s.label, path) || strings.HasPrefix(s.time, path) {
			err = members(jsontext.NewDecoder(bytes.NewReader(value)), func(name, value jsontext.Value) error {
				_, err := s.note(r, append([]byte(path), textOf(name)...), value)
				return err
			})
		}
	}
	return false, err
}

// textOf returns a value as a text file would have it. Null, a list and an object are empty.
func textOf(v jsontext.Value) []byte {
	switch v.Kind() {
	case 'n', '[', '{':
		return nil
	case '"':
		if bytes.IndexByte(v, '\\') < 0 {
			return v[1 : len(v)-1]
		}
		text, _ := jsontext.AppendUnquote(nil, v) // the decoder has checked it
		return text
	}
	return v
}

// countMax bounds the numbers that the server adds. As a time it is in the year 2112.
const countMax = 1 << 52

func readCount(to *int64, v jsontext.Value) (err error) {
	if *to, err = strconv.ParseInt(string(v), 10, 64); err != nil || *to < 0 || *to > countMax {
		return fmt.Errorf("%.40s is no number that a server writes: leave out the members %s, %s and %s", v, atMember, seenMember, requestedMember)
	}
	return nil
}
