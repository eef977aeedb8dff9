package predict

import "testing"

func TestFormulasThatCallSomethingAreAlwaysEscaped(t *testing.T) {
	for _, c := range []struct {
		values         []string
		always, onWish string // the prefixes without and with Escape
	}{
		{[]string{"a=b", "f(x)", "-5", "+1.5e3", "-", ""}, "", ""},
		{[]string{"=1+1", "-2+3", "\t=A1", "+A1", "@ann", "-Xy3"}, "", "'"},
		{[]string{`=HYPERLINK("x"&B2)`, "@SUM(A1)", " +app|topic", "-Sheet2!A1", "\r=NOW()"}, "'", "'"},
	} {
		for _, v := range c.values {
			if got := (Formulas{}).cell(v); got != c.always+v {
				t.Errorf("%q is written as %q", v, got)
			}
			if got := (Formulas{Escape: true}).cell(v); got != c.onWish+v {
				t.Errorf("with Escape, %q is written as %q", v, got)
			}
		}
	}
}
