package serve

import (
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fathom-train/fathom/worker/dataset/request"
)

// lists are the numbers of the lists of InferTensorContents that have the elements of a datatype.
var lists = map[string]protowire.Number{"BOOL": 1, "INT8": 2, "INT16": 2, "INT32": 2, "INT64": 3, "UINT8": 4, "UINT16": 4, "UINT32": 4, "UINT64": 5,
	"FP32": 6, "FP64": 7, "BYTES": 8}

// elementKinds are how elements of the lists are written, by the numbers of the lists.
var elementKinds = [...]protowire.Type{1: protowire.VarintType, 2: protowire.VarintType, 3: protowire.VarintType, 4: protowire.VarintType, 5: protowire.VarintType,
	6: protowire.Fixed32Type, 7: protowire.Fixed64Type, 8: protowire.BytesType}

// checkContents finds faults in the lists of a tensor, which the field of has.
func checkContents(of *fields) {
	f := fields{rest: of.value}
	for f.next() {
		if f.num >= 8 || f.kind != protowire.BytesType {
			continue
		}
		for b := f.value; len(b) > 0; { // several elements
			n := protowire.ConsumeFieldValue(f.num, elementKinds[f.num], b)
			if n < 0 {
				f.err = errWire
				break
			}
			b = b[n:]
		}
	}
	if f.err != nil {
		of.err = f.err
	}
}

// listed are the elements of a tensor in the lists of its types, which checkContents has seen.
type listed struct {
	flat
	list     protowire.Number // that of the datatype; 0: it has none
	input    fields
	contents fields
	several  []byte // elements that lie one behind the other
}

func (e *listed) next() (request.Value, error) {
	for len(e.several) == 0 {
		switch c := &e.contents; {
		case c.next():
			if c.num == e.list && e.list == 8 && c.kind == protowire.BytesType {
				return request.Text(c.value), nil
			}
			if c.num == e.list && (c.kind == protowire.BytesType || c.kind == elementKinds[e.list]) {
				e.several = c.value
			}
		case e.input.next():
			if e.input.bytes(5) {
				e.contents = fields{rest: e.input.value}
			}
		default:
			return request.Value{}, errCount
		}
	}
	return e.element(), nil
}

// element takes the next one of several.
func (e *listed) element() request.Value {
	switch e.list {
	case 6:
		x, n := protowire.ConsumeFixed32(e.several)
		e.several = e.several[n:]
		return request.Float(float64(math.Float32frombits(x)), 32)
	case 7:
		x, n := protowire.ConsumeFixed64(e.several)
		e.several = e.several[n:]
		return request.Float(math.Float64frombits(x), 64)
	}
	x, n := protowire.ConsumeVarint(e.several)
	e.several = e.several[n:]
	switch e.list {
	case 1:
		return request.Bool(x != 0)
	case 2:
		return request.Int(int64(int32(x)))
	case 3:
		return request.Int(int64(x))
	case 4:
		return request.Int(int64(uint32(x)))
	}
	return request.Uint(x)
}

func (e *listed) end() error {
	if _, err := e.next(); err == nil {
		return errCount
	}
	return nil
}
