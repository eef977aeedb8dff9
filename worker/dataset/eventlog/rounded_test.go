package eventlog

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/proto/job"
)

// checkRounded wants either no error or the one about a rounded id.
func checkRounded(t *testing.T, what string, err error, want bool) {
	t.Helper()
	if (err != nil) != want || want && !strings.Contains(err.Error(), "too large to hold all its digits") {
		t.Errorf("%s: got %v, want a refusal: %v", what, err, want)
	}
}

func logOf(format string) job.Data {
	return job.Data{Format: format, Rules: job.RulesDefault, Missing: []string{"1e+20"}, Events: &job.Events{User: "id", Item: "item"}}
}

// readLog reads all events of a file with the given content.
func readLog(t *testing.T, format string, content []byte) error {
	d := logOf(format)
	d.Train = []string{filepath.Join(t.TempDir(), "log")}
	if err := os.WriteFile(d.Train[0], content, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := ReadEvents(t.Context(), d, job.Share{}, func(Event) error { return nil })
	return err
}

func TestATextOfARoundedIDIsRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"1.3000000000000003e+18": true, "1.3E18": true, "1e+18": true, "9007199254740994.0": true, "-9007199254740994.00": true,
		"9007199254740991.0": false, "1300000000000000001": false, "+1300000000000000001": false, "1300000000000000001.25": false, " 12345678901234e5": false,
	} {
		checkRounded(t, "a log with "+text, readLog(t, "csv", []byte("item,id\n0,7\n1,"+text+"\n")), want)
		w := EventWriter{d: logOf("csv")}
		checkRounded(t, "an event with "+text, w.Check(SentEvent{User: "u", Item: text}), want)
	}
}

func TestAColumnOfRoundedIDsIsRefused(t *testing.T) {
	t.Parallel()
	float32s, float64s := arrow.PrimitiveTypes.Float32, arrow.PrimitiveTypes.Float64
	for _, c := range []struct {
		typ     arrow.DataType
		id      string
		refused bool
	}{
		{float64s, `1.3e18`, true},
		{float32s, `16777216`, true},
		{&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: float64s}, `1.3e18`, true},
		{float64s, `9007199254740991`, false},
		{float64s, `1e20`, false}, // which marks a missing value
		{&arrow.Decimal128Type{Precision: 38, Scale: 9}, `"1300000000000000001"`, false},
	} {
		columns := arrow.NewSchema([]arrow.Field{{Name: "item", Type: float32s}, {Name: "id", Type: c.typ}}, nil)
		record, _, err := array.RecordFromJSON(memory.DefaultAllocator, columns, strings.NewReader(`[{"item": 1, "id": `+c.id+`}]`))
		if err != nil {
			t.Fatal(err)
		}
		var file bytes.Buffer
		w := ipc.NewWriter(&file, ipc.WithSchema(columns))
		if err := errors.Join(w.Write(record), w.Close()); err != nil {
			t.Fatal(err)
		}
		checkRounded(t, "a log with "+c.id, readLog(t, "arrow", file.Bytes()), c.refused)
	}
}
