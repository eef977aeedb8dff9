package onnx

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

// The versions of the format and of the operators that a file names.
const (
	irVersion = 8
	// Opset is that of the standard operators.
	Opset = 17
	// OpsetBits is that of graphs that use BitwiseXor.
	OpsetBits = 18
	// opsetML is that of ai.onnx.ml, which has LabelEncoder.
	opsetML = 2
)

// FileMax is how many bytes an ONNX file may have: protobuf's limit.
const FileMax = math.MaxInt32

// ErrTooLarge says that a graph does not fit one file.
var ErrTooLarge = errors.New("an ONNX file ends at 2 GiB")

// messages are encoded by their numbers in onnx.proto.
type message []byte

func (m *message) number(field protowire.Number, v int) {
	*m = protowire.AppendVarint(protowire.AppendTag(*m, field, protowire.VarintType), uint64(v))
}

func (m *message) text(field protowire.Number, v string) {
	*m = protowire.AppendString(protowire.AppendTag(*m, field, protowire.BytesType), v)
}

func (m *message) message(field protowire.Number, v message) { m.text(field, string(v)) }

// Opset is the version of the standard operators that the graph needs.
func (g *Graph) Opset() int {
	if slices.ContainsFunc(g.Nodes, func(n Node) bool { return n.Op == "BitwiseXor" }) {
		return OpsetBits
	}
	return Opset
}

// Write writes the graph as an ONNX file. Facts are what it tells of itself.
func (g *Graph) Write(w io.Writer, facts map[string]string) error {
	var nodes, ports message
	for _, n := range g.Nodes {
		nodes.message(1, n.encode())
	}
	nodes.text(2, "fathom")
	for _, p := range g.Inputs {
		ports.message(11, p.encode())
	}
	for _, p := range g.Outputs {
		ports.message(12, p.encode())
	}
	heads := make([]message, len(g.Tensors))
	size := int64(len(nodes) + len(ports))
	for i, t := range g.Tensors {
		heads[i] = t.head()
		size += int64(len(heads[i])) + t.inside()
	}
	head := g.head(facts)
	if size+int64(len(head)) > FileMax-64 {
		return fmt.Errorf("%w: this one would have %d bytes", ErrTooLarge, size)
	}
	head = protowire.AppendVarint(protowire.AppendTag(head, 7, protowire.BytesType), uint64(size))
	if _, err := w.Write(append(head, nodes...)); err != nil {
		return err
	}
	for i, t := range g.Tensors {
		if _, err := w.Write(heads[i]); err != nil {
			return err
		}
		if t.file != "" {
			continue
		}
		if err := t.write(w); err != nil {
			return err
		}
	}
	_, err := w.Write(ports)
	return err
}

// Check wants every value to have a name of its own: inputs have those that users gave them.
func (g *Graph) Check() error {
	seen := map[Value]bool{}
	var twice []Value
	add := func(v Value) {
		if seen[v] {
			twice = append(twice, v)
		}
		seen[v] = true
	}
	for _, p := range g.Inputs {
		add(p.Name)
	}
	for _, t := range g.Tensors {
		add(t.Name)
	}
	for _, n := range g.Nodes {
		add(n.Out)
	}
	if len(twice) > 0 {
		return fmt.Errorf("two values of the graph have the same name: %q", twice)
	}
	return nil
}

// head is the model without its graph.
func (g *Graph) head(facts map[string]string) message {
	var m message
	m.number(1, irVersion)
	m.text(2, "fathom")
	for _, o := range []struct {
		domain  string
		version int
	}{{"", g.Opset()}, {domainML, opsetML}} {
		var set message
		set.text(1, o.domain)
		set.number(2, o.version)
		m.message(8, set)
	}
	for _, k := range slices.Sorted(maps.Keys(facts)) {
		m.message(14, pair(k, facts[k]))
	}
	return m
}

func pair(key, value string) (m message) {
	m.text(1, key)
	m.text(2, value)
	return m
}

// domainML is that of the operators for classic models.
const domainML = "ai.onnx.ml"

func (n Node) encode() (m message) {
	for _, in := range n.In {
		m.text(1, string(in))
	}
	m.text(2, string(n.Out))
	m.text(3, string(n.Out))
	m.text(4, n.Op)
	for _, name := range slices.Sorted(maps.Keys(n.Attrs)) {
		m.message(5, attribute(name, n.Attrs[name]))
	}
	if n.Op == "LabelEncoder" {
		m.text(7, domainML)
	}
	return m
}

func attribute(name string, value any) (m message) {
	const ofFloat, ofInt, ofText, ofInts, ofTexts = 1, 2, 3, 7, 8
	m.text(1, name)
	switch v := value.(type) {
	case int:
		m.number(3, v)
		m.number(20, ofInt)
	case float32:
		m = protowire.AppendFixed32(protowire.AppendTag(m, 2, protowire.Fixed32Type), math.Float32bits(v))
		m.number(20, ofFloat)
	case string:
		m.text(4, v)
		m.number(20, ofText)
	case []int:
		for _, i := range v {
			m.number(8, i)
		}
		m.number(20, ofInts)
	case []int64:
		for _, i := range v {
			m.number(8, int(i))
		}
		m.number(20, ofInts)
	case []string:
		for _, s := range v {
			m.text(9, s)
		}
		m.number(20, ofTexts)
	default:
		panic(fmt.Sprintf("compute/onnx: BUG: attribute %s is %T", name, value))
	}
	return m
}

func (p Port) encode() (m message) {
	var shape, tensor, of message
	for _, d := range p.Dims {
		var dim message
		if n, err := strconv.Atoi(d); err == nil {
			dim.number(1, n)
		} else {
			dim.text(2, d)
		}
		shape.message(1, dim)
	}
	tensor.number(1, int(p.Type))
	tensor.message(2, shape)
	of.message(1, tensor)
	m.text(1, string(p.Name))
	m.message(2, of)
	return m
}
