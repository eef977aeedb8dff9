package layer

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
)

// The last input is like the length of a history beside embeddings.
func TestALargeInputLeavesTheOthersTheirPrecision(t *testing.T) {
	const n, in, out = 130, 41, 20
	x, w, b := make([]float32, n*in), make([]float32, out*in), make([]float32, out)
	random.Init{Kind: random.Normal, Scale: 0.02}.Fill(x, 1)
	random.Init{Kind: random.Normal, Scale: 1}.Fill(w, 2)
	random.Init{Kind: random.Normal, Scale: 0.1}.Fill(b, 3)
	for sample := range n {
		x[sample*in+in-1] = 3
	}
	for o := range out {
		w[o*in+in-1] = float32(o%2) / 10
	}
	exact, rounded := Linear{In: in, Out: out}, Linear{In: in, Out: out}
	rounded.UseInt8(&Int8{On: true})
	want, got := make([]float32, n*out), make([]float32, n*out)
	exact.Forward(want, x, w, b, n)
	rounded.Forward(got, x, w, b, n)
	for i := range want {
		if math.Abs(float64(got[i]-want[i])) > 0.025 { // the small inputs add about 0.13
			t.Fatalf("output %d is %v, want about %v", i, got[i], want[i])
		}
	}
}
