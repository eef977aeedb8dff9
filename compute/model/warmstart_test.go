package model

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Dense input b is always 0 in the earlier network, so removing it must change nothing, and neither must the new input d.
func TestMovedTensorsKeepTheLogits(t *testing.T) {
	specs := []Spec{{Name: "dcnv2", LowRank: 2, Experts: 2}, {Name: "dnn", Tower: Routed}, {Name: "dnn", Tower: Hourglass}, {Name: "finalmlp", GateHidden: []int{3}}}
	for _, d := range definitions {
		if !slices.Contains([]string{Custom, TwoTower}, d.name) && (Spec{Name: d.name}).WithDefaults().History == "" {
			specs = append(specs, Spec{Name: d.name})
		}
	}
	for _, s := range specs {
		draw := rand.New(rand.NewPCG(1, 1))
		numbers := func(n int) (x []float32) {
			for range n {
				x = append(x, 0.2*draw.Float32()-0.09)
			}
			return x
		}
		d, _ := find(s.Name)
		build := func(classes string, dense ...Port) (Model, Axes) {
			sig, tasks := Signature{Fields: []Port{{Name: "user"}, {Name: "item"}}, Dense: dense}, []Task(nil)
			if d.tasks {
				sig.Tasks, tasks = []Port{{Name: "size", Size: len(classes)}}, []Task{{Name: "size", Classes: strings.Split(classes, "")}}
			}
			m, err := Build(s.WithDefaults(), sig)
			if err != nil {
				t.Fatal(err)
			}
			return m, AxesOf(m, tasks)
		}
		old, was := build("SML", Port{Name: "a", Size: 2}, Port{Name: "b", Size: 1}, Port{Name: "c", Size: 1})
		now, is := build("LXYS", Port{Name: "c", Size: 1}, Port{Name: "d", Size: 2}, Port{Name: "a", Size: 2})
		var columns, before, after [][]float32
		for _, c := range old.Columns() {
			columns = append(columns, numbers(2*c.Width))
		}
		moves := is.Moves(was)
		for _, p := range old.Params() {
			w := numbers(p.Size())
			if s.Name == "dcn" && strings.HasPrefix(p.Name, "cross") && len(p.Shape) == 1 {
				clear(w) // this bias makes something of an input of 0
			}
			before = append(before, w)
			if m, moved := moves[p.Name]; moved {
				withSlots := m.Apply(slices.Concat(w, w))
				if w = m.Apply(w); !slices.Equal(withSlots, slices.Concat(w, w)) {
					t.Errorf("%s: the slots of %s do not follow their weights", s.Name, p.Name)
				}
			}
			after = append(after, w)
		}
		want := old.Forward(before, Input{N: 1, Columns: columns, Dense: []float32{1, -2, 0, 3}})
		got := now.Forward(after, Input{N: 1, Columns: columns, Dense: []float32{3, 7, 8, 1, -2}})
		if d.tasks {
			want = []float32{want[2], 0, 0, want[0]}
		}
		if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) <= 1e-5*(1+math.Abs(float64(b))) }) {
			t.Errorf("%s %s: the logits are %v, want %v", s.Name, s.Tower, got, want)
		}
	}
}
