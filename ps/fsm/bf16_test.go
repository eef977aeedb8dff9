package fsm

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/wire"
)

// packedSize is odd, and its words fill more than a chunk.
const packedSize = 140_001

// packedSchema has one tensor, which is minus the sum of its gradients.
var packedSchema = Schema{Job: "packed", Run: run, Lanes: 3,
	Dense: []DenseTensor{{Name: "w", Size: packedSize, BF16: true, Optimizer: optim.Config{Name: optim.SGD, LearningRate: 1}}}}

func packedPush(lane, more uint16, gradient func(i int) float32) [][]byte {
	g := make([]float32, packedSize)
	for i := range g {
		g[i] = gradient(i)
	}
	b := wire.NewPush(wire.PushID{Factor: 1, Run: run, Phase: 1, Step: 1, Lane: lane, More: more})
	b.DenseBF16(0, kernel.PackBF16(g, g))
	return b.Chunks()
}

// Every sum in the tree of lanes is rounded: by a worker, by the leader, or when the step is applied.
func TestPackedGradientsAreAddedAlikeEverywhere(t *testing.T) {
	t.Parallel()
	lane := func(l int) func(int) float32 {
		return func(i int) float32 { return gemm.RoundBF16(float32(math.Sin(float64(3*i + l)))) }
	}
	two := func(i int) float32 { return gemm.RoundBF16(lane(0)(i) + lane(1)(i)) }
	first, second := packedPush(0, 0, lane(0)), packedPush(1, 0, lane(1))
	sum, err := addPushes(first, second)
	if err != nil || !slices.EqualFunc(sum, packedPush(0, 1, two), bytes.Equal) {
		t.Fatalf("the leader's sum is not that of a worker: %v", err)
	}
	for _, cmds := range [][][]byte{sum, slices.Concat(first, second)} {
		st := configured(t, packedSchema)
		for _, cmd := range slices.Concat(cmds, packedPush(2, 0, lane(2))) {
			st = reopened(t, st)
			if r := st.Apply(1, cmd); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		got := make([]float32, packedSize)
		if err := st.Lookup(1, &wire.PullRequest{Run: run, Dense: []uint16{0}, BF16: true}, got[:kernel.BF16Words(packedSize)]); err != nil {
			t.Fatal(err)
		}
		st.Close()
		kernel.UnpackBF16(got)
		for i, w := range got {
			if want := -gemm.RoundBF16(two(i) + lane(2)(i)); w != want {
				t.Fatalf("weight %d is %v, want %v", i, w, want)
			}
		}
	}
}

func TestPackedGradientsAreChecked(t *testing.T) {
	t.Parallel()
	st := configured(t, packedSchema)
	defer st.Close()
	inLowerHalf := packedPush(0, 0, func(i int) float32 { return 1 / float32(i-70_005) })
	if r := st.Apply(1, inLowerHalf[0]); !errors.Is(r.Err, ErrNotFinite) || !strings.Contains(r.Err.Error(), "element 70005") {
		t.Errorf("an infinite gradient: %v", r.Err)
	}
	unpacked := wire.NewPush(wire.PushID{Factor: 1, Run: run, Phase: 1, Step: 1, Lane: 1})
	unpacked.Dense(0, make([]float32, kernel.BF16Words(packedSize)))
	if r := st.Apply(1, unpacked.Chunks()[0]); r.Status != Invalid {
		t.Errorf("gradients in float32: %v", r.Status)
	}
	if _, err := addPushes(inLowerHalf, unpacked.Chunks()); !errors.Is(err, ErrMismatch) {
		t.Errorf("the sum of two formats: %v", err)
	}
}
