package parquet

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"unsafe"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	pq "github.com/apache/arrow/go/v17/parquet"
	"github.com/apache/arrow/go/v17/parquet/compress"
	"github.com/apache/arrow/go/v17/parquet/file"
	"github.com/apache/arrow/go/v17/parquet/schema"
)

// Writer writes each record batch as a row group. It knows only the types that fathom writes. Arrow's package pqarrow
// knows all, but needs Arrow's compute kernels, which take a tenth of the time of a first build.
type Writer struct {
	file *file.Writer
	to   *sink
}

// sink keeps the first error from the library, which would panic at some and ignore others.
type sink struct {
	to  io.Writer
	err error
}

func (s *sink) Write(p []byte) (int, error) {
	if s.err == nil {
		_, s.err = s.to.Write(p)
	}
	return len(p), nil
}

// NewWriter begins a file. The plain columns of lists get no dictionary, which is slow for many different values.
func NewWriter(to io.Writer, s *arrow.Schema, plain ...string) *Writer {
	settings := []pq.WriterProperty{pq.WithCompression(compress.Codecs.Snappy)}
	for _, f := range s.Fields() {
		if f.Type.ID() == arrow.FLOAT32 { // scores hardly repeat
			settings = append(settings, pq.WithDictionaryFor(f.Name, false))
		}
	}
	for _, name := range plain {
		path := name + ".list.element"
		settings = append(settings, pq.WithDictionaryFor(path, false), pq.WithStatsFor(path, false))
	}
	w := &Writer{to: &sink{to: to}}
	w.file = file.NewParquetWriter(w.to, groupNode("schema", pq.Repetitions.Required, s.Fields()...), file.WithWriterProps(pq.NewWriterProperties(settings...)))
	// Parquet itself has no durations and no names of time zones.
	var message bytes.Buffer
	w.to.err = errors.Join(w.to.err, ipc.NewWriter(&message, ipc.WithSchema(s)).Close(),
		w.file.AppendKeyValueMetadata("ARROW:schema", base64.StdEncoding.EncodeToString(message.Bytes())))
	return w
}

var (
	plainTypes = map[arrow.Type]pq.Type{arrow.BOOL: pq.Types.Boolean, arrow.FLOAT32: pq.Types.Float, arrow.FLOAT64: pq.Types.Double,
		arrow.BINARY: pq.Types.ByteArray, arrow.DURATION: pq.Types.Int64}
	timeUnits = map[arrow.TimeUnit]schema.TimeUnitType{arrow.Millisecond: schema.TimeUnitMillis, arrow.Microsecond: schema.TimeUnitMicros, arrow.Nanosecond: schema.TimeUnitNanos}
)

// writtenType returns how values are stored. length is that of fixed-length bytes.
func writtenType(t arrow.DataType) (logical schema.LogicalType, physical pq.Type, length int) {
	if plain, ok := plainTypes[t.ID()]; ok {
		return schema.NoLogicalType{}, plain, -1
	}
	if t.ID() == arrow.STRING {
		return schema.StringLogicalType{}, pq.Types.ByteArray, -1
	}
	bits := t.(arrow.FixedWidthDataType).BitWidth()
	switch t := t.(type) {
	case arrow.DecimalType:
		return schema.NewDecimalLogicalType(t.GetPrecision(), t.GetScale()), pq.Types.FixedLenByteArray, bits / 8
	case *arrow.Date32Type:
		logical = schema.DateLogicalType{}
	case *arrow.TimestampType:
		logical = schema.NewTimestampLogicalType(t.TimeZone != "", timeUnits[t.Unit])
	case arrow.TemporalWithUnit:
		logical = schema.NewTimeLogicalType(false, timeUnits[t.TimeUnit()])
	default:
		logical = schema.NewIntLogicalType(int8(bits), arrow.IsSignedInteger(t.ID()))
	}
	return logical, either(bits == 64, pq.Types.Int64, pq.Types.Int32), -1
}

func groupNode(name string, repetition pq.Repetition, fields ...arrow.Field) *schema.GroupNode {
	var nodes schema.FieldList
	for _, f := range fields {
		nodes = append(nodes, nodeOf(f))
	}
	return schema.MustGroup(schema.NewGroupNode(name, repetition, nodes, -1))
}

func nodeOf(f arrow.Field) schema.Node {
	repetition := pq.Repetitions.Required
	if f.Nullable {
		repetition = pq.Repetitions.Optional
	}
	switch t := f.Type.(type) {
	case *arrow.StructType:
		return groupNode(f.Name, repetition, t.Fields()...)
	case *arrow.MapType:
		pairs := schema.FieldList{groupNode("key_value", pq.Repetitions.Repeated, t.KeyField(), t.ItemField())}
		return schema.Must(schema.NewGroupNodeLogical(f.Name, repetition, pairs, schema.MapLogicalType{}, -1))
	case *arrow.ListType:
		element := t.ElemField()
		element.Name = "element"
		list := schema.FieldList{groupNode("list", pq.Repetitions.Repeated, element)}
		return schema.Must(schema.NewGroupNodeLogical(f.Name, repetition, list, schema.NewListLogicalType(), -1))
	}
	logical, physical, length := writtenType(f.Type)
	return schema.Must(schema.NewPrimitiveNodeLogical(f.Name, repetition, logical, physical, length, -1))
}

// slot is a value of an array with its repetition and definition levels. at is negative where something around it is null or empty.
type slot struct {
	at                     int32
	repetition, definition int16
}

// Write adds a row group.
func (w *Writer) Write(rec arrow.Record) error {
	group, rows := w.file.AppendRowGroup(), make([]slot, rec.NumRows())
	for i := range rows {
		rows[i].at = int32(i)
	}
	for i, column := range rec.Columns() {
		if err := writeArray(group, column, rec.Schema().Field(i).Nullable, rows); err != nil {
			return err
		}
	}
	return errors.Join(group.Close(), w.to.err)
}

// writeArray writes the leaves below an array, which lead through one list at most.
func writeArray(group file.SerialRowGroupWriter, a arrow.Array, nullable bool, outer []slot) error {
	list, _ := a.(array.ListLike)
	n := len(outer)
	if list != nil {
		n += list.ListValues().Len()
	}
	slots := make([]slot, 0, n)
	for _, s := range outer {
		if nullable && s.at >= 0 && a.IsValid(int(s.at)) {
			s.definition++
		} else if nullable {
			s.at = -1
		}
		if list == nil || s.at < 0 {
			slots = append(slots, s)
			continue
		}
		lo, hi := list.ValueOffsets(int(s.at))
		if lo == hi {
			slots = append(slots, slot{at: -1, definition: s.definition})
		}
		for at := lo; at < hi; at++ {
			slots = append(slots, slot{int32(at), int16(min(at-lo, 1)), s.definition + 1})
		}
	}
	switch a := a.(type) {
	case *array.Map:
		return writeArray(group, a.ListValues(), false, slots)
	case *array.List:
		return writeArray(group, a.ListValues(), a.DataType().(*arrow.ListType).ElemField().Nullable, slots)
	case *array.Struct:
		for i, f := range a.DataType().(*arrow.StructType).Fields() {
			if err := writeArray(group, a.Field(i), f.Nullable, slots); err != nil {
				return err
			}
		}
		return nil
	case *array.Int8:
		return writeLeaf(group, slots, func(i int) int32 { return int32(a.Value(i)) })
	case *array.Uint8:
		return writeLeaf(group, slots, func(i int) int32 { return int32(a.Value(i)) })
	case *array.Int16:
		return writeLeaf(group, slots, func(i int) int32 { return int32(a.Value(i)) })
	case *array.Uint16:
		return writeLeaf(group, slots, func(i int) int32 { return int32(a.Value(i)) })
	case *array.Boolean:
		return writeLeaf(group, slots, a.Value)
	case *array.Binary:
		return writeLeaf(group, slots, func(i int) pq.ByteArray { return a.Value(i) })
	case *array.String:
		return writeLeaf(group, slots, func(i int) pq.ByteArray { v := a.Value(i); return unsafe.Slice(unsafe.StringData(v), len(v)) })
	case *array.Float32:
		return writeLeaf(group, slots, a.Value)
	case *array.Float64:
		return writeLeaf(group, slots, a.Value)
	}
	// All other types are integers of some width.
	width := a.DataType().(arrow.FixedWidthDataType).Bytes()
	raw := func(i int) []byte { return a.Data().Buffers()[1].Bytes()[(a.Data().Offset()+i)*width:][:width] }
	switch width {
	case 4:
		return writeLeaf(group, slots, func(i int) int32 { return int32(binary.LittleEndian.Uint32(raw(i))) })
	case 8:
		return writeLeaf(group, slots, func(i int) int64 { return int64(binary.LittleEndian.Uint64(raw(i))) })
	}
	return writeLeaf(group, slots, func(i int) pq.FixedLenByteArray {
		decimal := slices.Clone(raw(i))
		slices.Reverse(decimal)
		return decimal
	})
}

func writeLeaf[T any](group file.SerialRowGroupWriter, slots []slot, value func(int) T) error {
	values, definitions, repetitions := make([]T, 0, len(slots)), make([]int16, len(slots)), make([]int16, len(slots))
	for i, s := range slots {
		if definitions[i], repetitions[i] = s.definition, s.repetition; s.at >= 0 {
			values = append(values, value(int(s.at)))
		}
	}
	column, err := group.NextColumn() // the group closes it
	if err == nil {
		_, err = column.(interface {
			WriteBatch(values []T, definitions, repetitions []int16) (int64, error)
		}).WriteBatch(values, definitions, repetitions)
	}
	return err
}

// Close ends the file, but not what it was written to.
func (w *Writer) Close() error {
	err := w.file.Close()
	return errors.Join(err, w.to.err)
}
