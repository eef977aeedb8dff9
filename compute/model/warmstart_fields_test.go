package model

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// grownSpecs lists every named model, and the options that give it other tensors.
func grownSpecs() []Spec {
	specs := []Spec{
		{Name: "dcnv2", LowRank: 2, Experts: 2}, {Name: "dcnv2", CrossStructure: Stacked}, {Name: "dnn", Tower: Routed, Hidden: []int{16}},
		{Name: "dnn", Tower: Hourglass, TowerWidth: 8}, {Name: "dnn", BatchNorm: true}, {Name: "dlrm", Interaction: Cat},
		{Name: "finalmlp", GateHidden: []int{3}}, {Name: "fwfm", LinearType: KeyVector}, {Name: "fwfm", LinearType: FieldVector},
		{Name: "ple", Levels: 2}, {Name: TwoTower}, {Name: TwoTower, TowerHidden: []int{8}},
	}
	for _, d := range definitions {
		specs = append(specs, Spec{Name: d.name})
	}
	for i, s := range specs {
		if s.EmbeddingDim = 4; len(s.Hidden) == 0 && len(s.WithDefaults().Hidden) > 0 {
			s.Hidden = []int{16, 8}
		}
		if s.Name == "lr" {
			s.EmbeddingDim = 0
		}
		specs[i] = s.WithDefaults()
	}
	return specs
}

func grownModel(t *testing.T, s Spec, fields ...Port) Model {
	t.Helper()
	sig := Signature{Fields: fields, Dense: []Port{{Name: "age", Size: 1}}}
	if d, _ := find(s.Name); s.Name == TwoTower {
		sig.Tasks = []Port{{Name: "next", Size: 1, Item: true}}
	} else if d.tasks {
		sig.Tasks = []Port{{Name: "click", Size: 1}, {Name: "buy", Size: 1}}
	}
	m, err := Build(s, sig)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// The records are laid out by hand here, so the trial is checked too.
func TestNewFieldKeepsTheLogitsAndLearns(t *testing.T) {
	const samples = 3
	user, item, city := Port{Name: "user"}, Port{Name: "item", Item: true}, Port{Name: "city"}
	for _, s := range grownSpecs() {
		for place := range 3 {
			if s.Name == "ffm" && place < 2 { // a job appends its new fields
				continue
			}
			draw := rand.New(rand.NewPCG(1, 1))
			numbers := func(n int, least float32) (x []float32) {
				for range n {
					x = append(x, least+0.5*draw.Float32())
				}
				return x
			}
			old, now := grownModel(t, s, user, item), grownModel(t, s, slices.Insert([]Port{user, item}, place, city)...)
			was, is := AxesOf(old, nil), AxesOf(now, nil, "city")
			x := Input{N: samples, Dense: []float32{1, -1, 2}, Share: 1}
			y := x
			for c, column := range old.Columns() {
				var before, after []float32
				width := now.Columns()[c].Width
				for range samples {
					var vectors [][]float32
					for range 2 {
						vectors = append(vectors, numbers(width, -0.25))
						before = append(before, vectors[len(vectors)-1][:column.Width]...)
					}
					after = append(after, slices.Concat(slices.Insert(vectors, place, make([]float32, width))...)...)
				}
				x.Columns, y.Columns = append(x.Columns, before), append(y.Columns, after)
			}
			var before, after [][]float32
			moves := is.Moves(was)
			for _, p := range old.Params() {
				w := numbers(p.Size(), -0.2)
				if p.Kind == Running {
					w = numbers(p.Size(), 0.5)
				}
				before = append(before, w)
				if m, moved := moves[p.Name]; moved {
					w = m.Apply(w)
				}
				after = append(after, w)
			}
			want, got := old.Forward(before, x), now.Forward(after, y)
			same := slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-5 })
			softmax := s.Name == "afm" || s.Name == "autoint" || s.Name == "autoint_plus"
			if trial := is.Try(was); same == softmax || trial != (Trial{Shifts: softmax}) {
				t.Errorf("%+v, field %d: the logits were %v and are %v; the trial says %+v", s, place, want, got, trial)
			}
			y.Train = true
			dx := zerosLike(y.Columns)
			now.Backward(after, numbers(len(now.Forward(after, y)), 0.5), zerosLike(after), dx)
			c := max(0, slices.IndexFunc(now.Columns(), func(c Column) bool { return c.Name == Embedding }))
			if !slices.ContainsFunc(row(dx[c], place, now.Columns()[c].Width), func(g float32) bool { return g != 0 }) {
				t.Errorf("%+v, field %d: the new field gets no gradient", s, place)
			}
		}
	}
}

func TestTrialOfOtherChanges(t *testing.T) {
	user, item, kind := Port{Name: "user"}, Port{Name: "item"}, Port{Name: "kind"}
	seen, kinds := Port{Name: "seen", Sequence: "h", Share: "item"}, Port{Name: "kinds", Sequence: "h", Share: "kind"}
	plain, history, both := []Port{user, item, kind}, []Port{user, item, kind, seen}, []Port{user, item, kind, seen, kinds}
	small := func(name, encoder string) Spec {
		s := Spec{Name: name, EmbeddingDim: 4, History: encoder}
		if name != "fm" {
			s.Hidden = []int{16}
		}
		return s
	}
	custom := func(blocks ...Block) Spec {
		return Spec{Name: Custom, EmbeddingDim: 4, Blocks: append(blocks, Block{Name: "out", Type: "linear", Inputs: []string{"x"}})}
	}
	all := Block{Name: "e", Type: "embedding"}
	normed := custom(all, Block{Name: "x", Type: "layer_norm", Inputs: []string{"e"}})
	squared := custom(all, Block{Name: "x", Type: "multiply", Inputs: []string{"e", "e"}})
	for name, c := range map[string]struct {
		was, is  Spec
		old, now []Port
		silent   []string
		want     Trial
	}{
		"shared rows in an MLP":    {small("dcnv2", ""), small("dcnv2", ""), plain, history, nil, Trial{}},
		"shared rows in an FM":     {small("deepfm", ""), small("deepfm", ""), plain, history, nil, Trial{Shifts: true}},
		"a first history, pooled":  {small("deepfm", ""), small("deepfm", "pool"), plain, history, nil, Trial{}},
		"a first history with DIN": {small("deepfm", ""), small("deepfm", "din"), plain, history, nil, Trial{}},
		"a first history with BST": {small("fm", ""), small("fm", "bst"), plain, history, nil, Trial{}},
		"a history with own rows":  {small("dnn", ""), small("dnn", "pool"), plain, []Port{user, item, kind, {Name: "own", Sequence: "h"}}, []string{"own"}, Trial{}},
		"wider events for DIN":     {small("dnn", "din"), small("dnn", "din"), history, both, nil, Trial{}},
		"wider events for BST":     {small("dnn", "bst"), small("dnn", "bst"), history, both, nil, Trial{Shifts: true, Restarts: true}},
		"a field less":             {small("dnn", ""), small("dnn", ""), plain, plain[1:], nil, Trial{Shifts: true}},
		"other hidden sizes":       {small("dnn", ""), Spec{Name: "dnn", EmbeddingDim: 4, Hidden: []int{8}}, plain, plain, nil, Trial{Shifts: true, Restarts: true}},
		"a layer norm over fields": {normed, normed, plain[:2], plain, []string{"kind"}, Trial{Shifts: true}},
		"zero times zero":          {squared, squared, plain[:2], plain, []string{"kind"}, Trial{Stuck: true}},
	} {
		was, is := grownModelWithoutDense(t, c.was, c.old), grownModelWithoutDense(t, c.is, c.now)
		if got := AxesOf(is, nil, c.silent...).Try(AxesOf(was, nil)); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func grownModelWithoutDense(t *testing.T, s Spec, fields []Port) Model {
	t.Helper()
	m, err := Build(s.WithDefaults(), Signature{Fields: fields})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// grownNorm returns how the gains of a layer normalization move when it gets a field between its two.
func grownNorm(t *testing.T) Move {
	s := Spec{Name: Custom, EmbeddingDim: 1, Blocks: []Block{
		{Name: "e", Type: "embedding"}, {Name: "norm", Type: "layer_norm", Inputs: []string{"e"}}, {Name: "out", Type: "linear", Inputs: []string{"norm"}}}}
	was := grownModelWithoutDense(t, s, []Port{{Name: "user"}, {Name: "item"}})
	is := grownModelWithoutDense(t, s, []Port{{Name: "user"}, {Name: "city"}, {Name: "item"}})
	return AxesOf(is, nil).Moves(AxesOf(was, nil))["norm.weight"]
}

// With a gain of 0 before weights of 0, the new field would never get a gradient.
func TestANewGainStartsAtOne(t *testing.T) {
	if got, want := grownNorm(t).Apply([]float32{2, 3}), []float32{2, 1, 3}; !slices.Equal(got, want) {
		t.Errorf("the gains are %v, want %v", got, want)
	}
}

func TestEachSlotOfTheOptimizerMovesWithItsWeights(t *testing.T) {
	if got, want := grownNorm(t).Apply([]float32{2, 3, 4, 5, 6, 7})[3:], []float32{4, 0, 5, 6, 0, 7}; !slices.Equal(got, want) {
		t.Errorf("the slots are %v, want %v", got, want)
	}
}
