package arrowipc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"
)

// setSchema reads the schema.
func (f *File) setSchema(t table) error {
	if order, ok := t.field(0, 2); ok && order[0] != 0 {
		return errors.New("its numbers are in big-endian order, which is not supported")
	}
	// The library gets a copy in which types that it does not know have widths that it does.
	known, budget := t, len(t.buf)/4
	known.buf = slices.Clone(t.buf)
	if !saneFields(known, 1, 0, &budget) {
		return errMeta
	}
	meta := schemaMessage(known.buf, known.pos)
	head := binary.LittleEndian.AppendUint32([]byte{0xff, 0xff, 0xff, 0xff}, uint32(len(meta)))
	r, err := ipc.NewReader(bytes.NewReader(slices.Concat(head, meta, endOfStream)))
	if err != nil {
		return fmt.Errorf("its schema is damaged: %w", err)
	}
	f.Schema = r.Schema()
	pos, n, ok := t.vector(1, 4)
	if !ok || n != int64(f.Schema.NumFields()) {
		return errMeta
	}
	for i, field := range f.Schema.Fields() {
		at := pos + 4*int64(i)
		n, err := newNode(field, t.buf, at)
		if err != nil {
			return err
		}
		f.fields = append(f.fields, n)
	}
	f.Columns = flatten(f.fields)
	return nil
}

// LeafTypes returns the types that the leaves of a schema mean, depth first; nil if the message is not understood.
func LeafTypes(message []byte) (types []arrow.DataType) {
	f, err := Open(bytes.NewReader(message), int64(len(message)))
	if err != nil {
		return nil
	}
	var add func(nodes []node)
	add = func(nodes []node) {
		for _, n := range nodes {
			if n.typ.ID() == arrow.RUN_END_ENCODED {
				n.children = n.children[1:] // the ends of runs are no values
			}
			if add(n.children); len(n.children) == 0 {
				types = append(types, n.project(nil, false).result)
			}
		}
	}
	add(f.fields)
	return types
}

// node is a field of the schema with the fields below it.
type node struct {
	name string
	// typ is how the values are stored. meant is what they are converted to, or nil; extension says that the metadata of
	// the field ask for that.
	typ, meant arrow.DataType
	extension  bool
	// id is that of the dictionary, -1 for a field without one. The only child is then its values.
	id       int64
	children []node
	// result is the type that is read, nil for a field that is passed over: see project.
	result arrow.DataType
}

// newNode makes a node of a field that the library has read, and whose reference in the schema is at.
func newNode(f arrow.Field, buf []byte, at int64) (node, error) {
	n := node{name: f.Name, typ: f.Type, id: -1}
	field, ok := tableAt(buf, at+int64(binary.LittleEndian.Uint32(buf[at:])))
	if !ok {
		return n, errMeta
	}
	if ext, ok := n.typ.(arrow.ExtensionType); ok {
		n.typ = ext.StorageType()
	}
	if dict, ok := n.typ.(*arrow.DictionaryType); ok {
		encoding, ok := field.table(4)
		if !ok {
			return n, errMeta
		}
		n.id = encoding.number(0, 8)
		f.Type = dict.ValueType
		values, err := newNode(f, buf, at)
		n.children = []node{values}
		return n, err
	}
	n.findMeaning(f, field)
	nested, ok := n.typ.(arrow.NestedType)
	if !ok {
		return n, nil
	}
	pos, count, ok := field.vector(5, 4)
	if !ok || count != int64(len(nested.Fields())) {
		return n, errMeta
	}
	for i, f := range nested.Fields() {
		child, err := newNode(f, buf, pos+4*int64(i))
		if err != nil {
			return n, err
		}
		n.children = append(n.children, child)
	}
	return n, nil
}

// findMeaning notes what values are converted to.
func (n *node) findMeaning(f arrow.Field, field table) {
	if width, _ := oddWidth(field); width != nil {
		switch n.meant = n.typ; n.typ.ID() {
		case arrow.INT64:
			n.meant = int128
		case arrow.UINT64:
			n.meant = Uint128
		}
		n.typ = &arrow.FixedSizeBinaryType{ByteWidth: int(width[0]) / 8}
		return
	}
	switch name, _ := f.Metadata.GetValue(ipc.ExtensionTypeKeyName); n.typ.ID() {
	case arrow.INTERVAL_MONTHS, arrow.INTERVAL_DAY_TIME, arrow.INTERVAL_MONTH_DAY_NANO:
		n.meant = arrow.FixedWidthTypes.Duration_ns
	case arrow.FIXED_SIZE_BINARY:
		if name == "arrow.uuid" && n.typ.(*arrow.FixedSizeBinaryType).ByteWidth == 16 {
			n.meant, n.extension = arrow.BinaryTypes.String, true
		}
	case arrow.INT8:
		if name == "arrow.bool8" {
			n.meant, n.extension = arrow.FixedWidthTypes.Boolean, true
		}
	}
}

// oddWidth returns the bytes that give the bit width of a 128-bit integer or of a 32-bit or 64-bit decimal, and a width
// that the library knows. It returns nil for other fields.
func oddWidth(field table) (width []byte, known uint32) {
	const typeInt, typeDecimal = 2, 7 // Schema.fbs, union Type
	kind, ok := field.field(2, 1)
	typ, ok2 := field.table(3)
	if !ok || !ok2 {
		return nil, 0
	}
	if b, ok := typ.field(0, 4); ok && kind[0] == typeInt && binary.LittleEndian.Uint32(b) == 128 {
		return b, 64
	}
	if b, ok := typ.field(2, 4); ok && kind[0] == typeDecimal && slices.Contains([]uint32{32, 64}, binary.LittleEndian.Uint32(b)) {
		return b, 128
	}
	return nil, 0
}

// schemaMessage makes a message of the schema in a footer or message: references of flatbuffers are
// relative, so the table of the message may stand before what it refers to.
func schemaMessage(footer []byte, schema int64) []byte {
	head := make([]byte, 32, 32+len(footer))
	put := binary.LittleEndian
	put.PutUint32(head[0:], 16)  // the root table
	put.PutUint16(head[4:], 10)  // its vtable: size, size of the table, fields 0 to 2
	put.PutUint16(head[6:], 12)  //
	put.PutUint16(head[8:], 4)   // version
	put.PutUint16(head[10:], 6)  // type of the header
	put.PutUint16(head[12:], 8)  // header
	put.PutUint32(head[16:], 12) // from the table back to its vtable
	put.PutUint16(head[20:], 4)  // version 5
	head[22] = kindSchema
	put.PutUint32(head[24:], uint32(32+schema-24))
	return append(head, footer...)
}

// depthMax bounds the nesting of a schema.
const depthMax = 100

// saneFields checks the counts of a vector of schema fields, their metadata and their children, which the Arrow library allocates by
// without a check of its own, and replaces odd widths. budget bounds the fields, which may refer to the same children.
func saneFields(t table, i int64, depth int, budget *int) bool {
	pos, n, ok := t.vector(i, 4)
	_, pairs, sane := t.vector(i+1, 4) // in a schema as in a field, the metadata follow the fields
	if *budget -= int(n + pairs); !ok || !sane || depth > depthMax || *budget < 0 {
		return false
	}
	for k := range n {
		at := pos + 4*k
		child, ok := tableAt(t.buf, at+int64(binary.LittleEndian.Uint32(t.buf[at:])))
		if !ok || !saneUnion(child) || !saneFields(child, 5, depth+1, budget) {
			return false
		}
		if width, known := oddWidth(child); width != nil {
			binary.LittleEndian.PutUint32(width, known)
		}
	}
	return true
}

// saneUnion checks the count of the type ids, if a field is a union.
func saneUnion(field table) bool {
	const typeUnion = 14 // Schema.fbs, union Type
	typ, ok := field.table(3)
	if !ok || field.number(2, 1) != typeUnion {
		return true
	}
	_, ids, ok := typ.vector(1, 4)
	return ok && ids <= int64(arrow.MaxUnionTypeCode)+1
}
