package dataset

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/coordinator/job"
)

// TestDatesTimesAndDecimals: as categories they are the text that a database writes into
// CSV, as numbers seconds or their value.
func TestDatesTimesAndDecimals(t *testing.T) {
	t.Parallel()
	us := func(u arrow.TimeUnit) arrow.DataType { return &arrow.TimestampType{Unit: u} }
	for _, c := range []struct {
		typ    arrow.DataType
		json   string
		text   []string
		number []float64
	}{
		{arrow.FixedWidthTypes.Date32, `["2026-12-20", "1969-12-31"]`, []string{"2026-12-20", "1969-12-31"}, []float64{1797724800, -86400}},
		{arrow.FixedWidthTypes.Date64, `["2026-12-20"]`, []string{"2026-12-20"}, []float64{1797724800}},
		{us(arrow.Second), `["2026-12-20 13:45:00"]`, []string{"2026-12-20 13:45:00"}, []float64{1797774300}},
		{us(arrow.Millisecond), `["2026-12-20 13:45:00.250", "1969-12-31 23:59:59.5"]`, []string{"2026-12-20 13:45:00.25", "1969-12-31 23:59:59.5"}, []float64{1797774300.25, -0.5}},
		{&arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "Asia/Tokyo"}, `["2026-12-20 13:45:00.000000001"]`, []string{"2026-12-20 13:45:00.000000001"}, []float64{1797774300}},
		{arrow.FixedWidthTypes.Time32s, `["00:00:07"]`, []string{"00:00:07"}, []float64{7}},
		{arrow.FixedWidthTypes.Time64us, `["13:45:00.5"]`, []string{"13:45:00.5"}, []float64{49500.5}},
		{arrow.FixedWidthTypes.Duration_ms, `["1500ms", "-250ms"]`, []string{"1.5", "-0.25"}, []float64{1.5, -0.25}},
		{&arrow.Decimal128Type{Precision: 10, Scale: 2}, `["12.50", "-0.05", "0.00"]`, []string{"12.50", "-0.05", "0.00"}, []float64{12.5, -0.05, 0}},
		{&arrow.Decimal256Type{Precision: 60, Scale: 1}, `["123456789012345678901234567890.5"]`, []string{"123456789012345678901234567890.5"}, []float64{123456789012345678901234567890.5}},
	} {
		a := jsonArray(t, c.typ, c.json)
		at := typedText(a)
		numbers := make([]float64, a.Len())
		if at == nil || !typedNumbers(numbers, a) {
			t.Errorf("%s has no text or no numbers", c.typ)
			continue
		}
		for i := range c.text {
			if got := string(at(nil, i)); got != c.text[i] || numbers[i] != c.number[i] {
				t.Errorf("%s: %s, %v, want %s, %v", c.typ, got, numbers[i], c.text[i], c.number[i])
			}
		}
	}
}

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
	if got := valueTexts(&field{valuesMax: 1}, rec.Column(2), 0); len(got) != 1 || got[0] != "2026-12-20 13:45:00" {
		t.Errorf("inspection shows %q", got)
	}
}
