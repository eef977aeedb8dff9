package dataset

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// checkRounded wants either no error or the one about a rounded id.
func checkRounded(t *testing.T, what string, err error, want bool) {
	t.Helper()
	if (err != nil) != want || want && !strings.Contains(err.Error(), "too large to hold all its digits") {
		t.Errorf("%s: got %v, want a refusal: %v", what, err, want)
	}
}

func TestATextOfARoundedIDIsRefusedInFilesAndRequests(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"1.3000000000000003e+18": true, "1.3E18": true, "1e+18": true, "9007199254740994.0": true, "-9007199254740994.00": true,
		"9007199254740991.0": false, "1300000000000000001": false, "+1300000000000000001": false, "1300000000000000001.25": false, " 12345678901234e5": false,
	} {
		for _, f := range []job.Field{{Name: "id"}, {Name: "id", Separator: "|"}} {
			d := newest("csv", f)
			_, err := openText(t, "label,id\n0,7\n1,"+text+"\n", d)
			checkRounded(t, "a file with "+text, err, want)
			v, err := request.NewValues(d)
			if err != nil {
				t.Fatal(err)
			}
			checkRounded(t, "a request with "+text, v.Add(0, request.Text([]byte(text))), want)
		}
	}
}

func TestAColumnOfRoundedIDsIsRefused(t *testing.T) {
	t.Parallel()
	float32s, float64s := arrow.PrimitiveTypes.Float32, arrow.PrimitiveTypes.Float64
	for _, c := range []struct {
		typ     arrow.DataType
		values  string
		refused bool
	}{
		{float64s, `[7, 1.3e18]`, true},
		{float32s, `[7, 16777216]`, true},
		{arrow.ListOf(float64s), `[[7], [7, 1.3e18]]`, true},
		{&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: float64s}, `[7, 1.3e18]`, true},
		{float64s, `[16777216, 9007199254740991]`, false},
		{float64s, `[7, 1e20]`, false}, // which marks a missing value
		{&arrow.Decimal128Type{Precision: 38, Scale: 9}, `["7", "1300000000000000001"]`, false},
	} {
		d := newest("arrow", job.Field{Name: "id"})
		d.Root, d.Train, d.Missing = t.TempDir(), []string{"t"}, []string{"1e+20"}
		record := jsonRecord(t, []string{"label", "id"}, []arrow.DataType{float32s, c.typ}, []string{`[0, 1]`, c.values})
		writeArrow(t, filepath.Join(d.Root, "t"), true, []arrow.Record{record})
		s, err := Open(t.Context(), d, quiet())
		if err == nil {
			err = s.Close()
		}
		checkRounded(t, c.values, err, c.refused)
	}
}

func TestATensorOfRoundedIDsIsRefusedAndOneOfAmountsIsNot(t *testing.T) {
	t.Parallel()
	v, err := request.NewValues(newest("csv", job.Field{Name: "id"}, job.Field{Name: "amount", Type: "numeric", Transform: "log"}))
	if err != nil {
		t.Fatal(err)
	}
	checkRounded(t, "an amount", v.Add(v.Column([]byte("amount")), request.Float(1<<24, 32)), false)
	checkRounded(t, "an exact id", v.Add(v.Column([]byte("id")), request.Float(1<<24, 64)), false)
	checkRounded(t, "a rounded id", v.Add(v.Column([]byte("id")), request.Float(1<<24, 32)), true)
}
