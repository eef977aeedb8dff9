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
		for width := 2; width < 80; width += 2 {
			n := CodeBlock * (1 + width%3)
			got, want, codes, q := make([]int32, n), make([]int32, n), make([]int8, n*width), make([]int16, width)
			for d := range q {
				q[d] = int16(r.Int())
				for i := range n {
					c := int8(r.Int())
					codes[i/16*16*width+d/2*32+i%16*2+d%2], want[i] = c, want[i]+int32(c)*int32(q[d])
				}
			}
			if most := DotCodes(got, codes, q); !slices.Equal(got, want) || most != slices.Max(want) {
				t.Errorf("%s, width %d: %v with the largest %d, want %v", path, width, got, most, want)
			}
		}
		restore()
	}
}
