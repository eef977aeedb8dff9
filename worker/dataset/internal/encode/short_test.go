package encode

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Only binary columns become dictionaries, so the same texts as strings say what is right.
func TestRepeatedTextsAreEncodedLikeOthers(t *testing.T) {
	numbers := []string{"", "7", "7.0", "-1", "12345678", "123456789", "123456780"}
	words := append([]string{" ", "7\x00", " 7", "NULL", "x", "2026-01-02", "é"}, numbers...)
	checkShort(t, numbers, 3)
	checkShort(t, words, 1)
	checkShort(t, append(words, "1e20", "1e300"), 0)
}

// checkShort encodes texts as a category and as two kinds of number. Of these, the first few have nothing to report.
func checkShort(t *testing.T, odd []string, usual int) {
	r, texts := rand.New(rand.NewPCG(1, 1)), array.NewStringBuilder(memory.DefaultAllocator)
	for range 4 * shortRowsMin {
		texts.AppendValues([]string{odd[r.IntN(len(odd))], fmt.Sprint(r.IntN(3000))}, nil)
	}
	all := texts.NewArray()
	binary := array.NewBinaryData(array.NewData(arrow.BinaryTypes.Binary, all.Len(), all.Data().Buffers(), nil, 0, 0))
	fields := []job.Field{{Name: "a"}, {Name: "b", Type: "numeric", Transform: "bucket"}, {Name: "c", Type: "numeric", Transform: "none"}}
	for rules := range job.RulesDefault + 1 {
		s, err := schema.New(job.Data{Rules: rules, Missing: []string{"-1", "NULL"}}, fields)
		if err != nil {
			t.Fatal(err)
		}
		got, want := New(s), New(s)
		for i := range s.Fields {
			for e, column := range map[*Encoder]arrow.Array{got: binary, want: all} {
				if err := e.EncodeField(i, &s.Fields[i], array.NewSlice(column, 3, int64(all.Len()))); err != nil {
					t.Fatal(err)
				}
			}
			if i < usual && len(got.Cols[i].codes) == 0 {
				t.Errorf("rules %d: field %s has not become a dictionary", rules, fields[i].Name)
			}
			if !reflect.DeepEqual(got.Cols[i].Keys, want.Cols[i].Keys) || !reflect.DeepEqual(got.Cols[i].Weights, want.Cols[i].Weights) {
				t.Errorf("rules %d: field %s differs", rules, fields[i].Name)
			}
		}
		count := func(e *Encoder) map[string]int {
			n := map[string]int{}
			for _, f := range e.Faults {
				n[fmt.Sprint(f)]++
			}
			return n
		}
		if usual < len(fields) && len(want.Faults) == 0 || !reflect.DeepEqual(count(got), count(want)) || !slices.Equal(got.Events, want.Events) {
			t.Errorf("rules %d: %d faults and %d events, want %d and %d", rules, len(got.Faults), len(got.Events), len(want.Faults), len(want.Events))
		}
	}
}
