package dataset

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

// writeVisits writes 20,000 made-up rows in three groups, without some. The names of its columns have a prefix.
func writeVisits(t *testing.T, path, prefix string, without *roaring.Bitmap) {
	field := func(name, id string, typ arrow.DataType) arrow.Field {
		return arrow.Field{Name: prefix + name, Type: typ, Nullable: true, Metadata: arrow.MetadataFrom(map[string]string{"PARQUET:field_id": id})}
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{
		field("label", "1", arrow.PrimitiveTypes.Int64), field("user", "2", arrow.BinaryTypes.String)}, nil))
	var groups []arrow.Record
	for r := range 20_000 {
		if !without.ContainsInt(r) {
			b.Field(0).(*array.Int64Builder).Append(int64(r % 2))
			b.Field(1).(*array.StringBuilder).AppendValues([]string{fmt.Sprint(r % 997)}, []bool{r%5 > 0})
		}
		if r%7000 == 5999 {
			groups = append(groups, b.NewRecord())
		}
	}
	writeParquet(t, path, groups)
}

// TestDeletionVectorsEqualARewrite: a table with mapped columns is the same data as a file of its remaining rows.
func TestDeletionVectorsEqualARewrite(t *testing.T) {
	t.Parallel()
	for mode, prefix := range map[string]string{"name": "col-", "id": "other-"} {
		dir, plain := t.TempDir(), filepath.Join(t.TempDir(), "plain.parquet")
		if err := os.Mkdir(filepath.Join(dir, "_delta_log"), 0o755); err != nil {
			t.Fatal(err)
		}
		deleted := roaring.New()
		writeVisits(t, filepath.Join(dir, "a.parquet"), prefix, deleted)
		var columns []string
		for i, name := range []string{"label", "user", "day"} {
			columns = append(columns, fmt.Sprintf(`{"name": %q, "metadata": {"delta.columnMapping.id": %d, "delta.columnMapping.physicalName": "col-%s"}}`, name, i+1, name))
		}
		write(t, dir, "_delta_log/00000000000000000000.json", fmt.Sprintf(`{"protocol": {"minReaderVersion": 3}}
			{"metaData": {"schemaString": %q, "partitionColumns": ["day"], "configuration": {"delta.columnMapping.mode": %q}}}`, `{"fields": [`+strings.Join(columns, ",")+`]}`, mode))
		const name = "deletion_vector_00000000-0000-0000-0000-000000000001.bin"
		commit := func(storage, path string) {
			bitmap, err := deleted.ToBytes()
			if err != nil {
				t.Fatal(err)
			}
			data := append([]byte{0xd1, 0xd3, 0x39, 0x64, 1, 15: 0}, bitmap...)
			file := append(binary.BigEndian.AppendUint32([]byte{1}, uint32(len(data))), data...)
			write(t, dir, name, string(binary.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(data))))
			vector, _ := json.Marshal(map[string]any{"storageType": storage, "pathOrInlineDv": path, "offset": 1, "sizeInBytes": len(data), "cardinality": deleted.GetCardinality()})
			write(t, dir, "_delta_log/00000000000000000001.json", fmt.Sprintf(`{"add": {"path": "a.parquet", "partitionValues": {"col-day": "7"}, "deletionVector": %s}}`, vector))
		}
		d, rewritten, keys := dataOf(dir, "user"), dataOf(plain, "user"), map[string]bool{}
		d.Test, rewritten.Test, d.ShuffleWindowRows, rewritten.ShuffleWindowRows = nil, nil, 1024, 1024
		for i, where := range [][2]string{{"u", "00000000000000000001"}, {"p", "file:" + dir + "/" + name}} {
			for r := i; r < 20_000; r += 3 + r%11 {
				deleted.AddInt(r)
			}
			deleted.AddRange(5900, 6100+7000*uint64(i))
			commit(where[0], where[1])
			writeVisits(t, plain, "", deleted)
			round, _, err := indexShared(t, d, 2)
			if err != nil {
				t.Fatal(err)
			}
			var shared index
			if err := decodeGob(round.Index, &shared); err != nil {
				t.Fatal(err)
			}
			if want := open(t, rewritten).Digest(); open(t, d).Digest() != want || shared.Report.Digest != want {
				t.Errorf("%s %s: other data than the rewritten file", mode, where)
			}
			keys[newPass(t, d).Key()] = true
		}
		if len(keys) != 2 {
			t.Error("a new deletion vector would use the cached index")
		}
		if days := kept(t, dataOf(dir+"/*"), "day")["day"]; len(days) != 20_000-int(deleted.GetCardinality()) || days[0] != "7" {
			t.Errorf("%d rows of day %q", len(days), days[0])
		}
		deleted.Add(20_000)
		for path, want := range map[string]string{dir + "/" + name: "does not fit", dir + "/lost": "is missing", dir + "/a.parquet": "checksum", "other://store/x": "another store"} {
			commit("p", path)
			if _, err := Open(t.Context(), d, quiet()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %s", path, err, want)
			}
		}
	}
}
