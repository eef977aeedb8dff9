package serve

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strconv"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// written iterates over the elements of a JSON tensor, which are in one flat list or in a list for each record.
type written struct {
	datatype string
	data     []byte
	json     *jsontext.Decoder
	lengths  []int // of the records' lists
	text     []byte
}

// fits compares the lists of the records with the shape, because flattening uneven ones would move values to other records.
func (e *written) fits(records, each int) error {
	e.json = jsontext.NewDecoder(bytes.NewBuffer(e.data))
	if each != ragged && bytes.Count(e.data, []byte("[")) <= 1 { // flat, so it is enough to count the elements
		return nil
	}
	loose := false // there are elements outside of those lists
	for d := jsontext.NewDecoder(bytes.NewBuffer(e.data)); len(e.lengths) <= records; {
		token, err := d.ReadToken()
		if err != nil { // the end, or what next reports
			break
		}
		switch kind, depth := token.Kind(), d.StackDepth(); {
		case kind == '{':
			return errObject
		case kind == '[' && depth == 2:
			e.lengths = append(e.lengths, 0)
		case kind == '[' || kind == ']':
		case depth < 2:
			loose = true
		default:
			e.lengths[len(e.lengths)-1]++
		}
	}
	if len(e.lengths) == 0 && (each != ragged || records == 0) {
		return nil
	}
	if loose || len(e.lengths) != records {
		return errors.New("the data do not have one list for each record")
	}
	for n, length := range e.lengths {
		if each != ragged && length != each {
			return fmt.Errorf("record %d has %d values: pad the lists with empty strings, or give the shape [%d, -1]", n, length, records)
		}
		if length > listMax {
			return fmt.Errorf("record %d: a list has at most %d values", n, listMax)
		}
	}
	return nil
}

var errObject = errors.New("an element of a tensor cannot be an object")

// skipBrackets goes on to the next element, in whichever list it is.
func (e *written) skipBrackets() (err error) {
	for err == nil && (e.json.PeekKind() == '[' || e.json.PeekKind() == ']') {
		_, err = e.json.ReadToken()
	}
	return err
}

func (e *written) next() (request.Value, error) {
	if err := e.skipBrackets(); err != nil {
		return request.Value{}, err
	}
	v, err := e.json.ReadValue()
	if err != nil {
		return request.Value{}, errCount
	}
	switch v.Kind() {
	case 'n':
		return request.Value{}, nil
	case 't', 'f':
		return request.Bool(v.Kind() == 't'), nil
	case '"':
		from := len(e.text)
		e.text, err = jsontext.AppendUnquote(e.text, v)
		return request.Text(e.text[from:]), err
	case '0':
		return e.number(string(v))
	}
	return request.Value{}, errObject
}

// number parses an element according to the tensor's datatype.
func (e *written) number(text string) (x request.Value, err error) {
	switch e.datatype {
	case "INT8", "INT16", "INT32", "INT64":
		var n int64
		n, err = strconv.ParseInt(text, 10, 64)
		x = request.Int(n)
	case "UINT8", "UINT16", "UINT32", "UINT64":
		var n uint64
		n, err = strconv.ParseUint(text, 10, 64)
		x = request.Uint(n)
	case "FP16", "BF16", "FP32":
		var n float64
		n, err = strconv.ParseFloat(text, 32)
		x = request.Float(n, 32)
	case "FP64", "BOOL":
		var n float64
		n, err = strconv.ParseFloat(text, 64)
		x = request.Float(n, 64)
	case "BYTES":
		return request.Text([]byte(text)), nil
	default:
		return x, fmt.Errorf("datatype %q is not one of the protocol", show.Clip(e.datatype, 40))
	}
	if err != nil {
		return x, fmt.Errorf("%s is no %s", show.Clip(text, 40), e.datatype)
	}
	return x, nil
}

func (e *written) end() error {
	err := e.skipBrackets()
	if err == nil && e.json.PeekKind() != jsontext.KindInvalid {
		return errCount
	}
	return err
}
