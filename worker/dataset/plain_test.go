package dataset

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// jsonArray returns a column with the values of a JSON list.
func jsonArray(t testing.TB, typ arrow.DataType, values string) arrow.Array {
	t.Helper()
	a, _, err := array.FromJSON(memory.DefaultAllocator, typ, strings.NewReader(values))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// jsonRecord returns a record batch of the columns names, one JSON list each.
func jsonRecord(t testing.TB, names []string, types []arrow.DataType, values []string) arrow.Record {
	t.Helper()
	columns := make([]arrow.Array, len(names))
	fields := make([]arrow.Field, len(names))
	for i, typ := range types {
		columns[i] = jsonArray(t, typ, values[i])
		fields[i] = arrow.Field{Name: names[i], Type: typ, Nullable: true}
	}
	return array.NewRecord(arrow.NewSchema(fields, nil), columns, int64(columns[0].Len()))
}

// TestColumnOfTypeNull: a column of type null has no values, whatever the column
// before it holds, and as a label it is missing.
func TestColumnOfTypeNull(t *testing.T) {
	t.Parallel()
	f64, i8 := arrow.PrimitiveTypes.Float64, arrow.PrimitiveTypes.Int8
	rec := jsonRecord(t, []string{"label", "price", "ctr"}, []arrow.DataType{i8, f64, arrow.Null}, []string{`[0, 1, 1]`, `[2, 3, 4]`, `[null, null, null]`})
	numbers := []job.Field{{Name: "price", Type: "numeric"}, {Name: "ctr", Type: "numeric"}}
	for _, format := range []string{"arrow", "parquet"} {
		path := filepath.Join(t.TempDir(), "t")
		if format == "arrow" {
			writeArrow(t, path, false, []arrow.Record{rec})
		} else {
			writeParquet(t, path, []arrow.Record{rec})
		}
		s := open(t, job.Data{Format: format, Train: []string{path}, Fields: numbers})
		b := all(t, s, "train")
		missing := s.schema.Fields[1].Hash.Missing()
		for r := range b.N {
			if k, _ := cell(b, r, 1); k[0] != missing {
				t.Errorf("%s: row %d of a column of type null has a value", format, r)
			}
		}
		for _, d := range []job.Data{{Label: "ctr"}, {Weight: "ctr"}} {
			d.Format, d.Train, d.Fields = format, []string{path}, numbers[:1]
			if _, err := Open(t.Context(), d, quiet()); err == nil || !strings.Contains(err.Error(), "row 1") {
				t.Errorf("%s: label %q, weight %q of type null: error is %v", format, d.Label, d.Weight, err)
			}
		}
	}
}

// TestNullsInLists: a null struct of a list has no value, whatever is stored under it.
func TestNullsInLists(t *testing.T) {
	t.Parallel()
	pair := arrow.StructOf(arrow.Field{Name: "value", Type: arrow.BinaryTypes.String, Nullable: true}, arrow.Field{Name: "weight", Type: arrow.PrimitiveTypes.Float32, Nullable: true})
	full := jsonArray(t, pair, `[{"value": "a", "weight": 1}, {"value": "b", "weight": 1}, {"value": "c", "weight": 1}]`).Data()
	holes := array.NewData(pair, 3, []*memory.Buffer{memory.NewBufferBytes([]byte{0b101})}, full.Children(), 1, 0)
	lists := array.NewData(arrow.ListOf(pair), 2, []*memory.Buffer{nil, memory.NewBufferBytes(arrow.Int32Traits.CastToBytes([]int32{0, 2, 3}))}, []arrow.ArrayData{holes}, 0, 0)
	label := jsonArray(t, arrow.PrimitiveTypes.Int8, `[0, 1]`)
	sc := arrow.NewSchema([]arrow.Field{{Name: "label", Type: label.DataType()}, {Name: "f", Type: arrow.ListOf(pair), Nullable: true}}, nil)
	path := filepath.Join(t.TempDir(), "t")
	writeArrow(t, path, true, []arrow.Record{array.NewRecord(sc, []arrow.Array{label, array.MakeFromData(lists)}, 2)})
	b := all(t, open(t, job.Data{Format: "arrow", Train: []string{path}, Fields: fields("f")}), "train")
	if diff := cmp.Diff(keys("f", "a", "c"), b.Keys); diff != "" {
		t.Error(diff)
	}
}

// TestRunsAndViews: run-end encoded columns and views give the keys of their values, also
// from the middle of a record batch.
func TestRunsAndViews(t *testing.T) {
	t.Parallel()
	mem := memory.DefaultAllocator
	const rows = source.BlockRows + 100
	runs := array.NewRunEndEncodedBuilder(mem, arrow.PrimitiveTypes.Int32, arrow.BinaryTypes.String)
	texts := array.NewStringViewBuilder(mem)
	lists := array.NewListViewBuilder(mem, arrow.PrimitiveTypes.Int64)
	pairs := array.NewFixedSizeListBuilder(mem, 2, arrow.PrimitiveTypes.Int64)
	labels := array.NewInt8Builder(mem)
	word := func(run int) string { return strings.Repeat("long ", run%7) + strconv.Itoa(run) }
	for r := range rows {
		labels.Append(int8(r % 2))
		switch run := r / 10; {
		case run%5 == 0:
			runs.AppendNull()
		case r%10 == 0:
			runs.Append(1)
			runs.ValueBuilder().(*array.StringBuilder).Append(word(run))
		default:
			runs.ContinueRun(1)
		}
		if r%5 == 0 {
			texts.AppendNull()
			lists.AppendNull()
			pairs.AppendNull()
			continue
		}
		texts.Append(word(r))
		lists.AppendWithSize(true, 1)
		lists.ValueBuilder().(*array.Int64Builder).Append(int64(r))
		pairs.Append(true)
		pairs.ValueBuilder().(*array.Int64Builder).AppendValues([]int64{int64(r), 7}, nil)
	}
	names := []string{"runs", "texts", "lists", "pairs", "label"}
	var columns []arrow.Array
	var schema []arrow.Field
	for i, b := range []array.Builder{runs, texts, lists, pairs, labels} {
		columns = append(columns, b.NewArray())
		schema = append(schema, arrow.Field{Name: names[i], Type: columns[i].DataType(), Nullable: true})
	}
	path := filepath.Join(t.TempDir(), "t")
	writeArrow(t, path, false, []arrow.Record{array.NewRecord(arrow.NewSchema(schema, nil), columns, rows)})
	s := open(t, job.Data{Format: "arrow", Train: []string{path}, Fields: fields(names[:4]...), Rules: job.RulesNormal})
	b := all(t, s, "train")
	if b.N != rows || len(s.splits["train"].units) != 2 {
		t.Fatalf("%d rows in %d units", b.N, len(s.splits["train"].units))
	}
	for r := range rows {
		want := [][]string{{word(r / 10)}, {word(r)}, {strconv.Itoa(r)}, {strconv.Itoa(r), "7"}}
		for i, values := range want {
			wantKeys := keys(names[i], values...)
			if i == 0 && r/10%5 == 0 || i > 0 && r%5 == 0 {
				wantKeys = []shard.Key{s.schema.Fields[i].Hash.Missing()}
			}
			if got, _ := cell(b, r, i); !slices.Equal(got, wantKeys) {
				t.Fatalf("row %d: %s has other keys than %q", r, names[i], values)
			}
		}
	}
}
