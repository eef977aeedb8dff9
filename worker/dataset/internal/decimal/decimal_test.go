package decimal

import (
	"math"
	"strconv"
	"strings"
	"testing"
)

func TestDigitsReadAsStrconvReadsThem(t *testing.T) {
	texts := []string{"", "0", "007", "16777217", "999999999999999", "9007199254740993", "12a", "-5", "+5", "1.5", "1e3", " 1", "/", ":"}
	for _, bits := range []int{32, 64} {
		for _, text := range texts {
			got, err := Parse(text, bits)
			want, wantErr := strconv.ParseFloat(text, bits)
			if got != want || (err == nil) != (wantErr == nil) {
				t.Errorf("%q in %d bits is %v, %v; want %v, %v", text, bits, got, err, want, wantErr)
			}
		}
	}
}

func FuzzNumbersHaveTheBitsThatStrconvGivesThem(f *testing.F) {
	for _, text := range []string{"-0", "-0.0", ".5", "5.", ".", "-", "-.", "1.2.3", "--1", "0.1", "54.489", ".00000000000001", "9999999.9999999", "0.1234567890123456"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text, 64)
		want, wantErr := strconv.ParseFloat(text, 64)
		if !strings.ContainsAny(text, "_xX") && (math.Float64bits(got) != math.Float64bits(want) || (err == nil) != (wantErr == nil)) {
			t.Errorf("%q is %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
	})
}
