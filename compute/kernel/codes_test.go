package kernel

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestDotCodes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, path := range Paths() {
		restore, err := SetPath(path)
		if err != nil {
			t.Fatal(err)
		}
		for width := 4; width < 160; width += 4 {
			n := CodeBlock * (1 + width%3)
			got, want, codes, q := make([]int32, n), make([]int32, n), make([]uint8, n*width), make([]int8, width)
			for d := range q {
				q[d] = int8(r.IntN(2*QueryCodeMax+1) - QueryCodeMax)
				for i := range n {
					c := uint8(r.Int())
					codes[i/16*16*width+d/4*64+i%16*4+d%4], want[i] = c, want[i]+int32(c)*int32(q[d])
				}
			}
			if most := DotCodes(got, codes, q); !slices.Equal(got, want) || most != slices.Max(want) {
				t.Errorf("%s, width %d: %v with the largest %d, want %v", path, width, got, most, want)
			}
		}
		restore()
	}
}
