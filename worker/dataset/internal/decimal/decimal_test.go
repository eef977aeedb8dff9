package decimal

import (
	"strconv"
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
