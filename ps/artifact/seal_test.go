package artifact

import (
	"math"
	"os"
	"reflect"
	"testing"
)

// oddManifest has values that encoders of JSON write in different ways.
type oddManifest struct {
	Format  int       `json:"format"`
	Texts   []string  `json:"texts"`
	Doubles []float64 `json:"doubles"`
	Singles []float32 `json:"singles"`
}

// Release 0.9 wrote the stored file with Go 1.26, from the values below and the text "caf\xe9", which is no UTF-8.
func TestManifestsWithOddNumbersAndTextKeepTheirChecksums(t *testing.T) {
	want := oddManifest{
		Format:  1,
		Texts:   []string{"<a>&b", "\u2028\u2029\x7f\b", "\ufffd", "e\u1add\u0301 \U0001FAE9"},
		Doubles: []float64{math.Copysign(0, -1), 5e-324, 1e-7, 1e-6, 1e20, 1e21, math.MaxFloat64},
		Singles: []float32{1e-45, 1e-7, 0.1, 16777216, math.MaxFloat32},
	}
	written, err := seal(want)
	if err != nil {
		t.Fatal(err)
	}
	if got := string(written[len("{\n  \"sha256\": \""):][:16]); got != "9545d250418f3d9f" {
		t.Errorf("the checksum begins with %s", got)
	}

	stored, err := os.ReadFile("testdata/odd-manifest.json")
	if err != nil {
		t.Fatal(err)
	}
	var got oddManifest
	if err := unseal("manifest.json", stored, 1, &got); err != nil {
		t.Fatal(err)
	}
	want.Texts = append(want.Texts, "caf\ufffd")
	if !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, want %+v", got, want)
	}
}
