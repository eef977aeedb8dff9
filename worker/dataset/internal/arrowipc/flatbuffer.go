package arrowipc

import "encoding/binary"

// Files of Arrow describe themselves in flatbuffers, which are read here without trust:
// whatever is not all there is said to be absent.

// table is a flatbuffer table at pos of buf; vt and its size are the vtable.
type table struct {
	buf     []byte
	pos     int64
	vt, len int64
}

func rootTable(b []byte) (table, bool) {
	if len(b) < 8 {
		return table{}, false
	}
	return tableAt(b, int64(binary.LittleEndian.Uint32(b)))
}

func tableAt(b []byte, pos int64) (table, bool) {
	if pos < 0 || pos+4 > int64(len(b)) {
		return table{}, false
	}
	vt := pos - int64(int32(binary.LittleEndian.Uint32(b[pos:])))
	if vt < 0 || vt+4 > int64(len(b)) {
		return table{}, false
	}
	return table{buf: b, pos: pos, vt: vt, len: int64(binary.LittleEndian.Uint16(b[vt:]))}, true
}

// field returns the bytes of a scalar field, false when it is absent.
func (t table) field(i, width int64) ([]byte, bool) {
	at := t.vt + 4 + 2*i
	if 4+2*i >= t.len || at+2 > int64(len(t.buf)) {
		return nil, false
	}
	off := int64(binary.LittleEndian.Uint16(t.buf[at:]))
	if off == 0 || t.pos+off+width > int64(len(t.buf)) {
		return nil, false
	}
	return t.buf[t.pos+off:][:width], true
}

// number returns an integer field, which is 0 when it is absent. Only one of 8 bytes can be negative.
func (t table) number(i, width int64) int64 {
	var word [8]byte
	b, _ := t.field(i, width)
	copy(word[:], b)
	return int64(binary.LittleEndian.Uint64(word[:]))
}

// table returns a field that is a table.
func (t table) table(i int64) (table, bool) {
	ref, ok := t.field(i, 4)
	if !ok {
		return table{}, false
	}
	off := int64(binary.LittleEndian.Uint16(t.buf[t.vt+4+2*i:]))
	return tableAt(t.buf, t.pos+off+int64(binary.LittleEndian.Uint32(ref)))
}

// vector returns where the elements of a vector field begin and how many there
// are, none when the field is absent. It is not ok when they are not all there.
func (t table) vector(i, width int64) (pos, n int64, ok bool) {
	ref, ok := t.field(i, 4)
	if !ok {
		return 0, 0, true
	}
	off := int64(binary.LittleEndian.Uint16(t.buf[t.vt+4+2*i:]))
	pos = t.pos + off + int64(binary.LittleEndian.Uint32(ref))
	if pos+4 > int64(len(t.buf)) {
		return 0, 0, false
	}
	n = int64(binary.LittleEndian.Uint32(t.buf[pos:]))
	return pos + 4, n, pos+4+n*width <= int64(len(t.buf))
}
