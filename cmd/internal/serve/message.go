package serve

import (
	"errors"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// fields iterates over the fields of an encoded protobuf message. Inference requests are parsed in place, because the
// generated code allocates an object for every input. That is the largest cost after scoring, and takes many times
// the memory of the request.
type fields struct {
	rest []byte
	num  protowire.Number
	kind protowire.Type
	// all is the field including its tag. value is its payload, without any length prefix.
	all, value []byte
	rare       int // number of calls of generated
	err        error
}

// errWire is the error for malformed protobuf.
var errWire = errors.New("the request is not a ModelInferRequest of the Open Inference Protocol")

// next reads a field. It returns false at the end, and after an error.
func (f *fields) next() bool {
	if len(f.rest) == 0 || f.err != nil {
		return false
	}
	// Most are bytes with a tag and a length of one byte each.
	if b := f.rest; len(b) >= 2 && b[0] >= 8 && b[0] < 128 && b[0]&7 == byte(protowire.BytesType) && b[1] < 128 && len(b) >= 2+int(b[1]) {
		n := 2 + int(b[1])
		f.num, f.kind, f.all, f.value, f.rest = protowire.Number(b[0]>>3), protowire.BytesType, b[:n], b[2:n], b[n:]
		return true
	}
	num, kind, tag := protowire.ConsumeTag(f.rest)
	n := tag // negative if the tag is malformed
	if num > protowire.MaxValidNumber {
		n = -1
	} else if tag > 0 {
		n = protowire.ConsumeFieldValue(num, kind, f.rest[tag:])
	}
	if n < 0 {
		f.err = errWire
		return false
	}
	f.num, f.kind, f.all, f.value = num, kind, f.rest[:tag+n], f.rest[tag:tag+n]
	if kind == protowire.BytesType {
		f.value, _ = protowire.ConsumeBytes(f.value) // it was read before
	}
	f.rest = f.rest[tag+n:]
	return true
}

// bytes reports whether the field has number n and is length-delimited. With another wire type it is an unknown field.
func (f *fields) bytes(n protowire.Number) bool { return f.num == n && f.kind == protowire.BytesType }

// text returns the value of a string field, and checks that it is UTF-8.
func (f *fields) text() []byte {
	if !utf8.Valid(f.value) {
		f.err = errWire
	}
	return f.value
}

// dimensionsMax limits the rank of an input.
const dimensionsMax = 64

// dimensions appends the dimensions in this field, packed or not, to shape.
func (f *fields) dimensions(shape []int64) []int64 {
	for b := f.value; len(b) > 0 && f.err == nil; {
		x, n := protowire.ConsumeVarint(b)
		if n < 0 {
			f.err = errWire
		} else if shape, b = append(shape, int64(x)), b[n:]; len(shape) > dimensionsMax {
			f.err = errors.New("an input has more than " + strconv.Itoa(dimensionsMax) + " dimensions")
		}
	}
	return shape
}

// rareMax bounds the parameters and outputs of a message, and the parameters of an input.
const rareMax = 1024

// generated decodes the field with generated code, into a message of the enclosing type. It is for rarely used fields.
func (f *fields) generated(of pb.Message) {
	if f.rare++; f.rare > rareMax {
		f.err = errors.New("the request has more than " + strconv.Itoa(rareMax) + " parameters or outputs")
	} else if pb.Unmarshal(f.all, of) != nil {
		f.err = errWire
	}
}

// message is an encoded ModelInferRequest.
type message struct {
	data []byte
	share
	payload payload
	// Set by scan. name, version and id point into data.
	name, version, id []byte
	strict            *proto.InferParameter // nil: not given
	inputs, raws      int                   // how many there are
	outputs           []string              // those that are requested, each once
	// The input that is being read, and its elements.
	tensor tensor
	raw    raw
	listed listed
	added  inputs
}

// scan reads everything except the inputs.
func (m *message) scan() error {
	m.name, m.version, m.id, m.strict, m.inputs, m.raws, m.outputs = nil, nil, nil, nil, 0, 0, m.outputs[:0]
	f := fields{rest: m.data}
	for f.next() {
		switch {
		case f.bytes(1):
			m.name = f.text()
		case f.bytes(2):
			m.version = f.text()
		case f.bytes(3):
			m.id = f.text()
		case f.bytes(4):
			var one proto.ModelInferRequest
			f.generated(&one)
			if p, ok := one.Parameters["strict"]; ok {
				m.strict = p
			}
		case f.bytes(5):
			m.inputs++
		case f.bytes(6):
			var one proto.ModelInferRequest
			f.generated(&one)
			// Among more names than any model has outputs, one is wrong.
			if len(one.Outputs) > 0 && len(m.outputs) < 2*model.TasksMax && !slices.Contains(m.outputs, one.Outputs[0].GetName()) {
				m.outputs = append(m.outputs, one.Outputs[0].GetName())
			}
		case f.bytes(7):
			m.raws++
		}
	}
	return f.err
}

// addTo adds the inputs to a request.
func (m *message) addTo(q *engine.Request) error {
	if m.raws > 0 && m.raws != m.inputs {
		return errors.New("raw_input_contents has " + strconv.Itoa(m.raws) + " elements for " + strconv.Itoa(m.inputs) + " inputs")
	}
	if _, is := m.strict.GetParameterChoice().(*proto.InferParameter_BoolParam); m.strict != nil && !is {
		return errors.New("the parameter strict: want true or false")
	}
	return m.added.read(q, m.strict.GetBoolParam(), m.addInputs)
}

// addInputs is one pass over the inputs.
func (m *message) addInputs() error {
	// The n-th raw_input_contents belongs to the n-th input.
	inputs, raws := fields{rest: m.data}, fields{rest: m.data}
	for inputs.next() {
		if !inputs.bytes(5) {
			continue
		}
		if err := m.tensor.read(inputs.value); err != nil {
			return err
		}
		var of elements = &m.listed
		if m.raws > 0 {
			for raws.next() && !raws.bytes(7) {
			}
			m.raw = raw{datatype: m.tensor.datatype, data: raws.value}
			of = &m.raw
		} else {
			m.listed = listed{list: lists[string(m.tensor.datatype)], input: fields{rest: inputs.value}}
		}
		if err := m.added.add(&m.tensor, of); err != nil {
			return err
		}
	}
	return nil
}

// read parses the name, datatype and shape of an encoded input.
func (t *tensor) read(input []byte) error {
	t.name, t.datatype, t.shape = nil, nil, t.shape[:0]
	f := fields{rest: input}
	for f.next() {
		switch {
		case f.bytes(1):
			t.name = f.text()
		case f.bytes(2):
			t.datatype = f.text()
		case f.bytes(3) || f.num == 3 && f.kind == protowire.VarintType:
			t.shape = f.dimensions(t.shape)
		case f.bytes(4): // parameters, which mean nothing here
			f.generated(new(proto.ModelInferRequest_InferInputTensor))
		case f.bytes(5):
			checkContents(&f)
		}
	}
	return f.err
}
