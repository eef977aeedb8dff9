package parquet

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

// Files that no writer at hand makes are put together page by page.

// handColumn is a column of one row group.
type handColumn struct {
	schema []format.SchemaElement
	codec  format.CompressionCodec
	pack   func([]byte) []byte
	dict   []byte // a dictionary page, of dictN values
	dictN  int32
	pages  []handPage
	values int64 // of all pages
	// claimed is what headers say that a page unpacks to, or 0 for the truth.
	claimed int32
}

// handPage is a data page of version 1.
type handPage struct {
	encoding format.Encoding
	n        int32
	body     []byte
	badCRC   bool
}

func leafOf(name string, typ format.Type, rep format.FieldRepetitionType) format.SchemaElement {
	return format.SchemaElement{Name: name, Type: thrift.New(typ), RepetitionType: thrift.New(rep)}
}

func groupOf(name string, rep format.FieldRepetitionType, children int32) format.SchemaElement {
	return format.SchemaElement{Name: name, RepetitionType: thrift.New(rep), NumChildren: thrift.New(children)}
}

// handFile makes a file of one row group.
func handFile(t testing.TB, rows int64, columns ...handColumn) []byte {
	t.Helper()
	out := []byte(magic)
	marshal := func(v any) {
		b, err := thrift.Marshal(new(thrift.CompactProtocol), v)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, b...)
	}
	meta := format.FileMetaData{Version: 1, NumRows: rows, Schema: []format.SchemaElement{{Name: "schema", NumChildren: thrift.New(int32(len(columns)))}}}
	group := format.RowGroup{NumRows: rows}
	for _, c := range columns {
		meta.Schema = append(meta.Schema, c.schema...)
		at := int64(len(out))
		page := func(h format.PageHeader, body []byte, badCRC bool) {
			h.UncompressedPageSize = max(c.claimed, int32(len(body)))
			if c.pack != nil {
				body = c.pack(body)
			}
			h.CompressedPageSize = int32(len(body))
			h.CRC = int32(crc32.ChecksumIEEE(body))
			if badCRC {
				h.CRC ^= 1
			}
			marshal(&h)
			out = append(out, body...)
		}
		if c.dict != nil {
			page(format.PageHeader{Type: format.DictionaryPage, DictionaryPageHeader: thrift.New(format.DictionaryPageHeader{NumValues: c.dictN})}, c.dict, false)
		}
		for _, p := range c.pages {
			page(format.PageHeader{Type: format.DataPage, DataPageHeader: thrift.New(format.DataPageHeader{
				NumValues: p.n, Encoding: p.encoding, DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE})}, p.body, p.badCRC)
			c.values += int64(p.n)
		}
		leaf := c.schema[len(c.schema)-1]
		group.Columns = append(group.Columns, format.ColumnChunk{FileOffset: at, MetaData: format.ColumnMetaData{Type: leaf.Type.V, Codec: c.codec,
			PathInSchema: []string{leaf.Name}, NumValues: c.values, DataPageOffset: at, TotalCompressedSize: int64(len(out)) - at}})
	}
	meta.RowGroups = []format.RowGroup{group}
	footer := len(out)
	marshal(&meta)
	out = binary.LittleEndian.AppendUint32(out, uint32(len(out)-footer))
	return append(out, magic...)
}

// plain are values in the encoding PLAIN.
func plain[T int32 | int64 | float32 | float64](values ...T) []byte {
	var b bytes.Buffer
	binary.Write(&b, binary.LittleEndian, values)
	return b.Bytes()
}

func plainTexts(values ...string) (out []byte) {
	for _, v := range values {
		out = append(binary.LittleEndian.AppendUint32(out, uint32(len(v))), v...)
	}
	return out
}

// split is BYTE_STREAM_SPLIT of plain values.
func split(b []byte, width int) []byte {
	var out []byte
	for k := range width {
		for i := k; i < len(b); i += width {
			out = append(out, b[i])
		}
	}
	return out
}

// sized puts the length of b before it, as levels and runs of booleans have it.
func sized(b ...byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(b))), b...)
}

func must(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

func packLZ4(b []byte) []byte {
	out := make([]byte, lz4.CompressBlockBound(len(b)))
	n, err := lz4.CompressBlock(b, out, nil)
	if err != nil || n == 0 {
		panic("not compressed")
	}
	return out[:n]
}

// packHadoop is LZ4 in two of Hadoop's frames.
func packHadoop(b []byte) (out []byte) {
	for _, part := range [][]byte{b[:len(b)/2], b[len(b)/2:]} {
		packed := packLZ4(part)
		out = binary.BigEndian.AppendUint32(out, uint32(len(part)))
		out = binary.BigEndian.AppendUint32(out, uint32(len(packed)))
		out = append(out, packed...)
	}
	return out
}

func readHand(t testing.TB, b []byte, rows int) ([]string, error) {
	t.Helper()
	f, in := openBytes(t, b)
	if u := f.Columns[0].Unsupported; u != "" {
		t.Fatalf("%s is not supported", u)
	}
	columns, err := f.Reader([]int{0}, true).Read(in, 0, rows)
	if err != nil {
		return nil, err
	}
	return columnstest.Texts(columns)[0], nil
}

// TestEncodings: values in the encodings and codecs of other writers.
func TestEncodings(t *testing.T) {
	t.Parallel()
	const required = format.Required
	logical := func(e format.SchemaElement, l format.LogicalTypeValue, size int32) []format.SchemaElement {
		e.LogicalType.Value, e.TypeLength = l, thrift.New(size)
		return []format.SchemaElement{e}
	}
	one := func(typ format.Type) []format.SchemaElement {
		return []format.SchemaElement{leafOf("c", typ, required)}
	}
	fixed := leafOf("c", format.FixedLenByteArray, required)
	money := &format.DecimalType{Precision: 9, Scale: 2}
	same := strings.Repeat("0 ", 400)
	zeros := make([]byte, 1600)
	lengths := []uint32{0, 1, 3, 6}
	for name, c := range map[string]struct {
		column handColumn
		want   string
	}{
		"split doubles":   {handColumn{schema: one(format.Double), pages: []handPage{{format.ByteStreamSplit, 3, split(plain(1.5, -2, 1e300), 8), false}}}, "1.5 -2 1e+300"},
		"split floats":    {handColumn{schema: one(format.Float), pages: []handPage{{format.ByteStreamSplit, 2, split(plain[float32](0.25, 3), 4), false}}}, "0.25 3"},
		"split integers":  {handColumn{schema: one(format.Int64), pages: []handPage{{format.ByteStreamSplit, 2, split(plain[int64](1<<40, -1), 8), false}}}, "1099511627776 -1"},
		"delta integers":  {handColumn{schema: one(format.Int32), pages: []handPage{{format.DeltaBinaryPacked, 4, must(new(delta.BinaryPackedEncoding).EncodeInt32(nil, []int32{7, -5, math.MaxInt32, 0})), false}}}, "7 -5 2147483647 0"},
		"delta long":      {handColumn{schema: one(format.Int64), pages: []handPage{{format.DeltaBinaryPacked, 3, must(new(delta.BinaryPackedEncoding).EncodeInt64(nil, []int64{1 << 50, 3, 4})), false}}}, "1125899906842624 3 4"},
		"delta lengths":   {handColumn{schema: one(format.ByteArray), pages: []handPage{{format.DeltaLengthByteArray, 3, must(new(delta.LengthByteArrayEncoding).EncodeByteArray(nil, []byte("abbccc"), lengths)), false}}}, "YQ== YmI= Y2Nj"},
		"delta texts":     {handColumn{schema: logical(one(format.ByteArray)[0], &format.StringType{}, 0), pages: []handPage{{format.DeltaByteArray, 3, must(new(delta.ByteArrayEncoding).EncodeByteArray(nil, []byte("aababc"), lengths)), false}}}, "a ab abc"},
		"runs of bools":   {handColumn{schema: one(format.Boolean), pages: []handPage{{format.RLE, 6, sized(4<<1, 1, 1<<1|1, 0b10), false}}}, "true true true true false true"},
		"LZ4_RAW":         {handColumn{schema: one(format.Int32), codec: format.Lz4Raw, pack: packLZ4, pages: []handPage{{format.Plain, 400, zeros, false}}}, same},
		"LZ4 of Hadoop":   {handColumn{schema: one(format.Int32), codec: format.Lz4, pack: packHadoop, pages: []handPage{{format.Plain, 400, zeros, false}}}, same},
		"LZ4 bare":        {handColumn{schema: one(format.Int32), codec: format.Lz4, pack: packLZ4, pages: []handPage{{format.Plain, 400, zeros, false}}}, same},
		"dictionary ends": {handColumn{schema: one(format.Int32), dict: plain[int32](5, 6), dictN: 2, pages: []handPage{{oldDictionary, 3, []byte{1, 3 << 1, 1}, false}, {format.Plain, 1, plain[int32](9), false}, {format.RLEDictionary, 1, []byte{1, 1<<1 | 1, 0}, false}}}, "6 6 6 9 5"},
		"no bits":         {handColumn{schema: one(format.Int32), dict: plain[int32](5), dictN: 1, pages: []handPage{{format.RLEDictionary, 3, []byte{0}, false}}}, "5 5 5"},
		"uuid":            {handColumn{schema: logical(fixed, &format.UUIDType{}, 16), pages: []handPage{{format.Plain, 1, []byte("\x12\x34\x56\x78\x9a\xbc\xde\xf0\x12\x34\x56\x78\x9a\xbc\xde\xf0"), false}}}, "12345678-9abc-def0-1234-56789abcdef0"},
		"half":            {handColumn{schema: logical(fixed, &format.Float16Type{}, 2), pages: []handPage{{format.Plain, 2, []byte{0, 0x3c, 0, 0xc1}, false}}}, "1 -2.5"},
		"decimal int32":   {handColumn{schema: logical(one(format.Int32)[0], money, 0), pages: []handPage{{format.Plain, 2, plain[int32](1250, -5), false}}}, "12.5 -0.05"},
		"decimal int64":   {handColumn{schema: logical(one(format.Int64)[0], money, 0), pages: []handPage{{format.Plain, 1, plain[int64](-1250), false}}}, "-12.5"},
		"decimal bytes":   {handColumn{schema: logical(one(format.ByteArray)[0], money, 0), pages: []handPage{{format.Plain, 2, plainTexts("\x04\xe2", "\xfb"), false}}}, "12.5 -0.05"},
		"decimal fixed":   {handColumn{schema: logical(fixed, money, 3), pages: []handPage{{format.Plain, 2, []byte{0, 4, 0xe2, 0xff, 0xff, 0xfb}, false}}}, "12.5 -0.05"},
		"int96":           {handColumn{schema: one(format.Int96), pages: []handPage{{format.Plain, 1, append(plain[int64](13*3600*1e9+5e8), plain[int32](2440588+365)...), false}}}, "1971-01-01 13:00:00.5Z"},
		"null type":       {handColumn{schema: logical(leafOf("c", format.Int32, format.Optional), &format.NullType{}, 0), pages: []handPage{{format.Plain, 2, sized(2<<1, 0), false}}}, "- -"},
	} {
		rows := len(strings.Fields(c.want))
		if name == "int96" {
			rows = 1
		}
		b := handFile(t, int64(rows), c.column)
		got, err := readHand(t, b, rows)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if diff := cmp.Diff(strings.TrimSpace(c.want), strings.Join(got, " ")); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// TestListsOfOtherWriters: lists of two levels, bare repeated columns, and a list that
// goes on in the next page.
func TestListsOfOtherWriters(t *testing.T) {
	t.Parallel()
	list := groupOf("c", format.Optional, 1)
	list.ConvertedType = thrift.New(deprecated.List)
	repeated := leafOf("array", format.Int32, format.Repeated)
	// Rows [1 2], [], [3 4]; the last one goes on in the second page. Levels are bit-packed:
	// repetition 0 1 0 0 | 1, definition 2 2 1 2 | 2 (0 and 1 less without the outer group).
	reps, defs := sized(1<<1|1, 0b0010), sized(1<<1|1, 0b10_01_10_10, 0)
	bare := sized(1<<1|1, 0b1011)
	for name, c := range map[string]handColumn{
		"two levels": {schema: []format.SchemaElement{list, repeated}, pages: []handPage{
			{format.Plain, 4, slices.Concat(reps, defs, plain[int32](1, 2, 3)), false}, {format.Plain, 1, slices.Concat(sized(1<<1, 1), sized(1<<1, 2), plain[int32](4)), false}}},
		"repeated": {schema: []format.SchemaElement{repeated}, pages: []handPage{
			{format.Plain, 4, slices.Concat(reps, bare, plain[int32](1, 2, 3)), false}, {format.Plain, 1, slices.Concat(sized(1<<1, 1), sized(1<<1, 1), plain[int32](4)), false}}},
	} {
		b := handFile(t, 3, c)
		got, err := readHand(t, b, 3)
		if diff := cmp.Diff([]string{"[1 2]", "[]", "[3 4]"}, got); diff != "" || err != nil {
			t.Errorf("%s: %v: %s", name, err, diff)
		}
		f, in := openBytes(t, b)
		for row, want := range []string{"[1 2]", "[]", "[3 4]"} {
			columns, err := f.Reader([]int{0}, true).Read(in, int64(row), 1)
			if err != nil || columnstest.Text(columns[0], 0) != want {
				t.Errorf("%s: row %d is %v, %v, want %s", name, row, columns, err, want)
			}
		}
	}
}

// TestDamage: pages that say one thing and hold another end in one sentence.
func TestDamage(t *testing.T) {
	t.Parallel()
	integer := []format.SchemaElement{leafOf("c", format.Int32, format.Required)}
	for want, c := range map[string]handColumn{
		"the checksum":            {schema: integer, pages: []handPage{{format.Plain, 2, plain[int32](1, 2), true}}},
		"ends before its values":  {schema: integer, pages: []handPage{{format.Plain, 2, plain[int32](1), false}}},
		"value 3 of a dictionary": {schema: integer, dict: plain[int32](5), dictN: 1, pages: []handPage{{format.RLEDictionary, 2, []byte{2, 2 << 1, 3}, false}}},
		"there is none":           {schema: integer, pages: []handPage{{format.RLEDictionary, 2, []byte{1, 2 << 1, 0}, false}}},
		"ALP is not supported":    {schema: integer, pages: []handPage{{format.ALP, 2, plain[int32](1, 2), false}}},
		"3 values, the row group": {schema: integer, pages: []handPage{{format.Plain, 3, plain[int32](1, 2, 3), false}}},
		"codec LZO":               {schema: integer, codec: format.LZO, pages: []handPage{{format.Plain, 2, plain[int32](1, 2), false}}},
		"decompress SNAPPY":       {schema: integer, codec: format.Snappy, pages: []handPage{{format.Plain, 2, plain[int32](1, 2), false}}},
	} {
		_, err := readHand(t, handFile(t, 2, c), 2)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), `row group 0, column "c"`) {
			t.Errorf("want %q: error is %v", want, err)
		}
	}
}

// TestUnusedColumns: columns that cannot be read are named, and do no harm to others.
func TestUnusedColumns(t *testing.T) {
	t.Parallel()
	variant := groupOf("v", format.Optional, 2)
	variant.LogicalType.Value = &format.VariantType{}
	strange := leafOf("g", format.Int32, format.Required)
	strange.LogicalType.Value = &format.GeometryType{}
	rec := handColumn{pages: []handPage{{format.Plain, 1, plain[int32](4), false}}}
	first, last := rec, rec
	first.schema, last.schema = []format.SchemaElement{strange}, []format.SchemaElement{leafOf("c", format.Int32, format.Required)}
	f, in := openBytes(t, handFile(t, 1, first, last))
	if f.Columns[0].Unsupported == "" {
		t.Error("a geometry is read as a number")
	}
	columns, err := f.Reader([]int{1}, true).Read(in, 0, 1)
	if err != nil || columnstest.Text(columns[0], 0) != "4" {
		t.Errorf("the column beside it: %v, %v", columns, err)
	}
	nested, _, err := columnsOf([]format.SchemaElement{groupOf("schema", 0, 1), variant, leafOf("metadata", format.ByteArray, 0), leafOf("value", format.ByteArray, 0)}, nil)
	if err != nil || !strings.HasPrefix(nested[0].Unsupported, "struct<metadata: BYTE_ARRAY") {
		t.Errorf("a variant: %+v, %v", nested, err)
	}
}

// TestCompressedPagesMarkedAsPlain: pyarrow before 3.0 wrote pages of version 2 so.
func TestCompressedPagesMarkedAsPlain(t *testing.T) {
	t.Parallel()
	want := plain[int64](1, 2, 3, 4, 5)
	packed := packLZ4(want)
	h := pageHeader{Type: format.DataPageV2, UncompressedPageSize: int32(len(want)),
		DataPageHeaderV2: thrift.New(format.DataPageHeaderV2{NumValues: 5, IsCompressed: thrift.New(false)})}
	for _, body := range [][]byte{packed, want} {
		var p page
		if err := p.open(&leaf{kind: kindInt, width: 8}, &h, &chunk{codec: format.Lz4Raw}, body, &scratch{budget: arrowipc.NewBudget(0)}); err != nil || !bytes.Equal(p.data, want) {
			t.Errorf("a page of %d bytes: %v, %v", len(body), p.data, err)
		}
	}
}
