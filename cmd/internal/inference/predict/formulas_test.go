package predict

import (
	"strings"
	"testing"
)

func TestFormulasAreEscapedOrToldOf(t *testing.T) {
	values := []string{"a=b", "-5", "+1.5e3", "-", "", "=1+1", "@SUM(A1)", "-2+3", "\t=A1", "+A1"}
	escaped := Predictions{Formulas: Formulas{Escape: true}}
	if got, want := string(appendCSV(nil, escaped.Formulas.cells(values))), "a=b,-5,+1.5e3,-,,'=1+1,'@SUM(A1),'-2+3,'\t=A1,'+A1"; got != want || escaped.Formulas.Warning() != "" {
		t.Errorf("%q, want %q and no warning", got, want)
	}
	var plain Predictions
	if got := string(appendCSV(nil, plain.Formulas.cells(values))); strings.Contains(got, "'") || !strings.Contains(plain.Formulas.Warning(), `5 of the values as formulas, such as "=1+1"`) {
		t.Errorf("%q: %s", got, plain.Formulas.Warning())
	}
}
