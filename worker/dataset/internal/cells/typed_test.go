package cells

import (
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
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
		a, _, err := array.FromJSON(memory.DefaultAllocator, c.typ, strings.NewReader(c.json))
		if err != nil {
			t.Fatal(err)
		}
		at := TypedText(a)
		numbers := make([]float64, a.Len())
		if at == nil || !TypedNumbers(numbers, a) {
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

func TestLeastDuration(t *testing.T) {
	t.Parallel()
	if got := string(appendDuration(nil, -1<<63, 1000)); got != "-9223372036854775.808" {
		t.Error(got)
	}
}

func TestShownKeepsBytesThatAreNoText(t *testing.T) {
	t.Parallel()
	if got := string(appendEscaped(nil, []byte("é\xff\x80a"))); got != `é\xFF\x80a` {
		t.Error(got)
	}
}

func TestContainersAreShownAsTheirJSON(t *testing.T) {
	t.Parallel()
	member := arrow.StructOf(arrow.Field{Name: `a"b`, Type: arrow.BinaryTypes.String, Nullable: true}, arrow.Field{Name: "x", Type: arrow.PrimitiveTypes.Float32, Nullable: true})
	for typ, rows := range map[arrow.DataType][]string{
		arrow.ListOf(arrow.PrimitiveTypes.Int64):               {`[1,null,-3]`, `[]`, `null`, `[7]`},
		arrow.ListOf(arrow.ListOf(arrow.PrimitiveTypes.Uint8)): {`[[1],[],null,[2,3]]`},
		arrow.ListOf(arrow.FixedWidthTypes.Date32):             {`["2026-09-22",null]`},
		arrow.ListOf(member):                                   {`[{"a\"b":"<é\n","x":0.25},null]`, `[{"a\"b":null,"x":null}]`},
	} {
		a, _, err := array.FromJSON(memory.DefaultAllocator, typ, strings.NewReader("["+strings.Join(rows, ",")+"]"))
		if err != nil {
			t.Fatal(err)
		}
		together := make([]string, len(rows))
		ShowRows(together, 1, a, []int{0, 1, 2, 3}[:len(rows)])
		for r, want := range rows {
			if want == "null" {
				want = ""
			}
			if got := Shown(a, r); got != want || together[r] != want {
				t.Errorf("%s: %s alone and %s with the other rows, want %s", typ, got, together[r], want)
			}
		}
	}
}
