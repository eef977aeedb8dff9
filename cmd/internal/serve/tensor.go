package serve

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// tensor is an input of the Open Inference Protocol: the values of one column. The first dimension
// is the record. Several values in one record are a list.
type tensor struct {
	name, datatype []byte
	shape          []int64
}

// sizes has the bytes of one element, by datatype.
var sizes = map[string]int{"BOOL": 1, "UINT8": 1, "UINT16": 2, "UINT32": 4, "UINT64": 8, "INT8": 1, "INT16": 2, "INT32": 4, "INT64": 8,
	"FP16": 2, "BF16": 2, "FP32": 4, "FP64": 8}

// errCount says that a tensor has more or fewer elements than its shape.
var errCount = errors.New("it has not as many elements as its shape and datatype say")

func (t *tensor) fault(err error) error {
	return fmt.Errorf("input %q: %w", show.Clip(string(t.name), 40), err)
}

// ragged is the second dimension of a JSON tensor whose records have lists of different lengths.
const ragged = -1

// size returns the records of a tensor and the values of each, which may be ragged.
func (t *tensor) size() (records, each int, err error) {
	records, each = 1, 1
	for i, n := range t.shape {
		switch {
		case n == ragged && i == 1 && len(t.shape) == 2:
			each = ragged
		case n < 0 || n > RecordsMax:
			return 0, 0, t.fault(fmt.Errorf("shape %v: want at most %d records, and at most that many values in each", t.shape, RecordsMax))
		case i == 0:
			records = int(n)
		case n != 1 && each != 1:
			return 0, 0, t.fault(fmt.Errorf("shape %v: want [records], or [records, values] for lists", t.shape))
		default:
			each *= int(n)
		}
	}
	return records, each, nil
}

// elements iterates over the elements of a tensor.
type elements interface {
	// fits fails if the way that they are written contradicts the size of the tensor.
	fits(records, each int) error
	next() (request.Value, error)
	// end fails if elements are left over.
	end() error
}

// inputs adds the tensors of a request. Those with exactly the name of a column come first. One whose name is spelled
// differently counts only if the column has no such tensor.
type inputs struct {
	request *engine.Request
	// exact is set in the first pass over the tensors, and inexact if there is need for a second one.
	exact, inexact bool
	given          []bool // by column: it was read in the first pass
	added          int
	unread         error // names the first tensor that the model does not read
	unreadNames    request.UnreadNames
}

// read calls pass, which calls add with each tensor, and then checks the request.
func (in *inputs) read(r *engine.Request, strict bool, pass func() error) error {
	in.unreadNames.Reset()
	*in = inputs{request: r, exact: true, unreadNames: in.unreadNames, given: append(in.given[:0], make([]bool, len(r.Columns()))...)}
	r.N, r.Strict = 1, strict
	err := pass()
	if in.exact = false; err == nil && in.inexact {
		err = pass()
	}
	switch {
	case err != nil:
		return err
	case in.unread != nil && (strict || in.added == 0):
		return in.unread
	case in.added == 0:
		return errors.New("the request has no inputs: send one for every column")
	}
	for c, name := range r.Columns() {
		given := r.Count(c) > 0 || r.Completes(c)
		if !given && r.N > 0 {
			if err := checkAbsent(r, c, &in.unreadNames); err != nil {
				return fmt.Errorf("the inputs have %w (in a tensor, NaN and the empty string stand for null)", err)
			}
		}
		if strict && r.N > 0 && !given && r.Kind(c) != request.ExtraColumn {
			return fmt.Errorf("there is no input for column %q", name)
		}
	}
	return nil
}

// add adds a tensor if the model reads it, and if this is its pass.
func (in *inputs) add(t *tensor, of elements) error {
	c := in.request.Column(t.name)
	exact := c >= 0 && in.request.Columns()[c] == string(t.name)
	switch {
	case c < 0 || !exact && in.given[c]:
		if c < 0 && in.exact {
			in.unreadNames.Add(t.name)
		}
		if in.unread == nil {
			in.unread = t.fault(errors.New("the model reads no such column"))
		}
		return nil
	case exact != in.exact:
		in.inexact = true
		return nil
	}
	in.given[c] = exact
	in.added++
	return t.add(in.request, c, of)
}

// add adds a tensor to a request as column c.
func (t *tensor) add(r *engine.Request, c int, of elements) error {
	if r.Count(c) > 0 {
		return t.fault(errors.New("it is there twice"))
	}
	records, each, err := t.size()
	if err != nil {
		return err
	}
	switch {
	case r.N == 1:
		r.N = records
	case records != 1 && records != r.N:
		return t.fault(fmt.Errorf("it has %d records, others have %d", records, r.N))
	}
	if x, ok := of.(*raw); ok && string(x.datatype) == "INT64" && each == 1 && len(x.data) == 8*records {
		return r.AddInts(c, x.data)
	}
	if err := of.fits(records, each); err != nil {
		return t.fault(fmt.Errorf("shape %v: %w", t.shape, err))
	}
	var items []request.Value
	for n := range records {
		items = items[:0]
		values := each
		if each == ragged {
			values = of.(*written).lengths[n] // no other elements fit
		}
		for range values {
			x, err := of.next()
			if err != nil {
				return t.fault(err)
			}
			if each != 1 {
				items = append(items, x)
			} else if err := r.AddElement(c, x); err != nil {
				return fmt.Errorf("record %d: %w", n, err)
			}
		}
		switch {
		case each == 1:
		case values == 0:
			err = r.Add(c, request.Value{})
		default:
			err = r.AddList(c, items, nil)
		}
		if err != nil {
			return fmt.Errorf("record %d: %w", n, err)
		}
	}
	if err := of.end(); err != nil {
		return t.fault(err)
	}
	return nil
}

// flat is embedded in elements that lie one behind the other, without marks between the records.
type flat struct{}

func (flat) fits(_, each int) error {
	if each == ragged {
		return errors.New("lists of different lengths need nested JSON data: pad them with empty strings instead")
	}
	return nil
}

// raw iterates over the elements of a binary tensor, which are little-endian.
type raw struct {
	flat
	datatype []byte
	data     []byte
}

func (e *raw) next() (request.Value, error) {
	if string(e.datatype) == "BYTES" {
		if len(e.data) < 4 {
			return request.Value{}, errCount
		}
		n := int64(binary.LittleEndian.Uint32(e.data))
		if e.data = e.data[4:]; n > int64(len(e.data)) {
			return request.Value{}, errCount
		}
		text := e.data[:n]
		e.data = e.data[n:]
		return request.Text(text), nil
	}
	size, ok := sizes[string(e.datatype)]
	if !ok {
		return request.Value{}, fmt.Errorf("datatype %q is not one of the protocol", show.Clip(string(e.datatype), 40))
	}
	if len(e.data) < size {
		return request.Value{}, errCount
	}
	x := element(e.datatype, e.data)
	e.data = e.data[size:]
	return x, nil
}

func (e *raw) end() error {
	if len(e.data) > 0 {
		return errCount
	}
	return nil
}

// element decodes the first element of b.
func element(datatype, b []byte) request.Value {
	le := binary.LittleEndian
	switch string(datatype) {
	case "BOOL":
		return request.Bool(b[0] != 0)
	case "UINT8":
		return request.Int(int64(b[0]))
	case "UINT16":
		return request.Int(int64(le.Uint16(b)))
	case "UINT32":
		return request.Int(int64(le.Uint32(b)))
	case "UINT64":
		return request.Uint(le.Uint64(b))
	case "INT8":
		return request.Int(int64(int8(b[0])))
	case "INT16":
		return request.Int(int64(int16(le.Uint16(b))))
	case "INT32":
		return request.Int(int64(int32(le.Uint32(b))))
	case "INT64":
		return request.Int(int64(le.Uint64(b)))
	case "FP16":
		var x [1]float32
		embedding.Decode(embedding.F16, x[:], b[:2])
		return request.Float(float64(x[0]), 32)
	case "BF16":
		return request.Float(float64(math.Float32frombits(uint32(le.Uint16(b))<<16)), 32)
	case "FP32":
		return request.Float(float64(math.Float32frombits(le.Uint32(b))), 32)
	}
	return request.Float(math.Float64frombits(le.Uint64(b)), 64)
}

// appendRaw appends float32 values in the binary form.
func appendRaw(dst []byte, values []float32) []byte {
	for _, v := range values {
		dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(v))
	}
	return dst
}
