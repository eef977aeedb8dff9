package layer

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

// targetReference is the definition of TargetAttention in training. x has the tensors, and then k and q.
func targetReference(x [][]float64, spans Spans, d, h int) []float64 {
	k, q := x[8], x[9]
	n := len(q) / d
	events := spans.Rows()
	ofQuery := linearReference(q, x[0], x[1], n, d, h)
	hidden := linearReference(k, x[2], make([]float64, h), events, d, h)
	for i := range n {
		for e := int(spans[i]); e < int(spans[i+1]); e++ {
			for j := range h {
				hidden[e*h+j] += ofQuery[i*h+j]
				for c := range d {
					hidden[e*h+j] += x[3][j*d+c] * q[i*d+c] * k[e*d+c]
				}
			}
		}
	}
	normal := normReference(hidden, slices.Repeat([]float64{1}, h), make([]float64, h), events, h)
	u := make([]float64, n*d)
	for i := range n {
		total := 0.0
		for e := int(spans[i]); e < int(spans[i+1]); e++ {
			score := 0.0
			for j, alpha := range x[5] {
				score += x[4][j] * hidden[e*h+j] * (alpha + (1-alpha)/(1+math.Exp(-normal[e*h+j])))
			}
			total += math.Exp(score)
			for c := range d {
				u[i*d+c] += math.Exp(score) * k[e*d+c]
			}
		}
		for c := 0; c < d && total > 0; c++ {
			u[i*d+c] /= total
		}
	}
	return u
}

// targetInputs returns the tensors of a layer, and then k and q.
func targetInputs(l *TargetAttention, events, n int) (x [][]float32) {
	for i, p := range l.Params("t") {
		v := values(uint64(10+i), p.Size())
		for j := range v {
			v[j] *= 0.2
		}
		x = append(x, v)
	}
	x[7] = slices.Repeat([]float32{0.8}, l.Dice.Width) // the running variance
	return append(x, values(1, events*l.Width), values(2, n*l.Width))
}

func TestTargetAttentionInPiecesMatchesReference(t *testing.T) {
	spans := Spans{0}
	for _, events := range []int32{0, 3, piecePairs + 9, 0, 1, 50, piecePairs - 51, 7, piecePairs, 0, 0} {
		spans = append(spans, spans[len(spans)-1]+events)
	}
	n := len(spans) - 1
	for _, shape := range [][2]int{{3, 5}, {10, 16}} {
		d, h := shape[0], shape[1]
		t.Run(fmt.Sprint(d, h), func(t *testing.T) {
			l := &TargetAttention{Width: d, Dice: Dice{Width: h}}
			x := targetInputs(l, spans.Rows(), n)
			var x64 [][]float64
			var dx [][]float32
			for _, v := range x {
				x64 = append(x64, wide(v))
				dx = append(dx, values(9, len(v)))
			}
			u, du := values(9, n*d), values(3, n*d)
			everyPath(t, func() [][]float32 {
				l.Forward(x[:8], u, x[8], x[9], spans, true)
				l.Backward(x[:8], dx[:8], dx[8], dx[9], du, 1)
				return [][]float32{slices.Clone(u), slices.Concat(dx...)}
			})
			near(t, "u", u, targetReference(x64, spans, d, h))

			// A gradient is checked along one direction, because every element would take a pass of its own.
			for _, i := range []int{0, 1, 2, 3, 4, 5, 8, 9} {
				direction := values(4, len(x[i]))
				step := []float64{0}
				want := numeric(func() float64 {
					moved := slices.Clone(x64)
					moved[i] = wide(x[i])
					for j, v := range direction {
						moved[i][j] += step[0] * float64(v)
					}
					return dot(du, targetReference(moved, spans, d, h))
				}, step)[0]
				if got := dot(direction, wide(dx[i])); !(math.Abs(got-want) <= 1e-4*max(1, math.Abs(want))) {
					t.Errorf("input %d: slope %v, want %v", i, got, want)
				}
			}
		})
	}
}

func TestTargetAttentionScoresSharedEventsAsCopies(t *testing.T) {
	const d, h, n, events = 10, 16, 23, 37
	own := &TargetAttention{Width: d, Dice: Dice{Width: h}}
	x := targetInputs(own, events, n)
	var spans Spans
	for i := range int32(n + 1) {
		spans = append(spans, i*events)
	}
	copies := slices.Repeat(x[8], n)
	got, want := values(9, n*d), values(9, n*d)
	own.Forward(x[:8], want, copies, x[9], spans, false)

	scorer := &TargetAttention{Width: d, Dice: Dice{Width: h}}
	scorer.OnlyScores(x[:8], Weights{})
	scorer.Forward(x[:8], got, copies, x[9], spans, false)
	equalBits(t, "u of copies", got, want)
	scorer.Forward(x[:8], got, x[8], x[9], Spans{0, events}, false)
	equalBits(t, "u of shared events", got, want)
}
