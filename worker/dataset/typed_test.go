package dataset

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// TestTypedColumnsAreTheirCSV: a table has the same keys from Parquet and Arrow as from
// the CSV of the same table.
func TestTypedColumnsAreTheirCSV(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	types := []arrow.DataType{arrow.PrimitiveTypes.Int8, arrow.FixedWidthTypes.Date32, &arrow.TimestampType{Unit: arrow.Microsecond}, &arrow.Decimal128Type{Precision: 9, Scale: 2}}
	names := []string{"label", "day", "at", "price"}
	rec := jsonRecord(t, names, types, []string{`[0, 1, 1]`, `["2026-12-20", null, "2026-12-21"]`, `["2026-12-20 13:45:00", "2026-12-20 13:45:00.5", null]`, `["12.50", "3.00", null]`})
	write(t, dir, "t.csv", "label,day,at,price\n0,2026-12-20,2026-12-20 13:45:00,12.50\n1,,2026-12-20 13:45:00.5,3.00\n1,2026-12-21,,\n")
	writeParquet(t, filepath.Join(dir, "t.parquet"), []arrow.Record{rec})
	writeArrow(t, filepath.Join(dir, "t.arrow"), false, []arrow.Record{rec})
	typed := append(fields("day", "at", "price"), job.Field{Name: "cost", Column: "price", Type: "numeric"})
	want := ""
	for _, name := range []string{"t.csv", "t.parquet", "t.arrow"} {
		s := open(t, job.Data{Root: dir, Format: strings.TrimPrefix(filepath.Ext(name), "."), Train: []string{name}, Fields: typed, Rules: job.RulesNormal})
		if want == "" {
			want = s.Digest()
		}
		if s.Digest() != want {
			t.Errorf("%s has another digest than t.csv", name)
		}
	}
	if got := encode.ValueTexts(&schema.Field{ValuesMax: 1}, rec.Column(2), 0); len(got) != 1 || got[0] != "2026-12-20 13:45:00" {
		t.Errorf("inspection shows %q", got)
	}
}

// TestListsInTextAreThoseOfTraining: a field that was trained on a list column takes the lists that programs write into CSV.
func TestListsInTextAreThoseOfTraining(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lists := jsonRecord(t, []string{"label", "tags"}, []arrow.DataType{arrow.PrimitiveTypes.Int8, arrow.ListOf(arrow.BinaryTypes.String)},
		[]string{`[1, 0, 1, 0, 1]`, `[["a", "b c"], ["a", "b c"], ["c"], [], null]`})
	writeParquet(t, filepath.Join(dir, "train.parquet"), []arrow.Record{lists})
	d := job.Data{Root: dir, Format: "parquet", Rules: job.RulesDefault, Train: []string{"train.parquet"}, Fields: fields("tags")}
	typed := open(t, d)
	trained := typed.FieldValues()[0]
	d = d.WithForms(map[string]string{"tags": trained.Forms})
	d.Format = "csv"
	text, err := openText(t, "label,tags\n1,\"[a, b c]\"\n0,['a' 'b c']\n1,c\n0,[]\n1,\n", d)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(all(t, text, "train"), all(t, typed, "train")) {
		t.Errorf("the text has %+v, the lists have %+v", all(t, text, "train"), all(t, typed, "train"))
	}
	if next := text.FieldValues()[0]; next.Forms != trained.Forms || !next.Several {
		t.Errorf("after a day of text the field is %+v, before it was %+v", next, trained)
	}
}
