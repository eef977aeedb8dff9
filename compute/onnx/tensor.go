package onnx

import (
	"fmt"
	"io"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

// page is what the elements in a file beside the model begin at a multiple of, so that
// they can be mapped.
const page = 1 << 16

// Bytes is what the elements of all tensors take.
func (g *Graph) Bytes() (n int64) {
	for _, t := range g.Tensors {
		n += t.bytes()
	}
	return n
}

// Outside moves tensors of the given size or more to the named file beside the model.
// It reports whether there are any.
func (g *Graph) Outside(file string, bytes int64) (any bool) {
	at := int64(0)
	for _, t := range g.Tensors {
		if t.bytes() < bytes {
			continue
		}
		t.file, t.offset = file, at
		at += (t.bytes() + page - 1) / page * page
		any = true
	}
	return any
}

// WriteOutside writes the file of the tensors that Outside moved.
func (g *Graph) WriteOutside(w io.Writer) error {
	at := int64(0)
	for _, t := range g.Tensors {
		if t.file == "" {
			continue
		}
		if _, err := w.Write(make([]byte, t.offset-at)); err != nil {
			return err
		}
		if err := t.write(w); err != nil {
			return err
		}
		at = t.offset + t.bytes()
	}
	return nil
}

// inside is how many bytes the elements take in the model's own file.
func (t *Tensor) inside() int64 {
	if t.file != "" {
		return 0
	}
	return t.bytes()
}

// head encodes the tensor up to its elements, with the tag and length of the whole.
func (t *Tensor) head() message {
	const external = 1
	var m message
	for _, s := range t.Shape {
		m.number(1, s)
	}
	m.number(2, int(t.Type))
	m.text(8, string(t.Name))
	if t.file != "" {
		m.message(13, pair("location", t.file))
		m.message(13, pair("offset", strconv.FormatInt(t.offset, 10)))
		m.message(13, pair("length", strconv.FormatInt(t.bytes(), 10)))
		m.number(14, external)
	} else {
		m = protowire.AppendVarint(protowire.AppendTag(m, 9, protowire.BytesType), uint64(t.bytes()))
	}
	whole := protowire.AppendTag(nil, 5, protowire.BytesType)
	whole = protowire.AppendVarint(whole, uint64(int64(len(m))+t.inside()))
	return append(whole, m...)
}

// write writes the elements, of which there must be as many as the shape says.
func (t *Tensor) write(w io.Writer) error {
	c := &counter{to: w}
	if err := t.Write(c); err != nil {
		return err
	}
	if c.n != t.bytes() {
		return fmt.Errorf("tensor %s has %d bytes, its shape %v says %d", t.Name, c.n, t.Shape, t.bytes())
	}
	return nil
}

type counter struct {
	to io.Writer
	n  int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.n += int64(n)
	return n, err
}
