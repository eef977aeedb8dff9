package spelling

import "testing"

func TestPlainAmount(t *testing.T) {
	for text, want := range map[string]string{
		"$12.50": "12.50", "$1,234,567.8": "1234567.8", "-$5": "-5", "$-5": "-5", "($5)": "-5", "5\u00a0$": "5", "1,234": "1234",
		"€5": "", "$1,23": "", "$": "", "$5$": "", "-$-5": "", "R$5": "",
	} {
		if got, ok := PlainAmount(text, "$"); ok != (want != "") || ok && got != want {
			t.Errorf("%q: got %q and %v, want %q", text, got, ok, want)
		}
	}
}
