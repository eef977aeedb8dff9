package model

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
)

// Trial is what a warm start does to the scores of made-up records. Whether blocks ignore a new input depends on how they
// are connected, so trying it out covers every network.
type Trial struct {
	// Shifts says that the first scores differ from the earlier model's, and Restarts that they depend on random weights.
	Shifts, Restarts bool
	// Stuck says that a silent field gets no gradient while its rows are zero.
	Stuck bool
}

const (
	trialSamples = 4
	// trialTolerance lies above the effect of summing in another order.
	trialTolerance = 1e-4
)

// Try continues an earlier network with made-up weights, and compares the logits that both networks have.
func (a Axes) Try(earlier Axes) (t Trial) {
	if reflect.DeepEqual(a.net.sig, earlier.net.sig) && reflect.DeepEqual(a.net.described, earlier.net.described) {
		return t
	}
	trained := map[string][]float32{}
	var old [][]float32
	for _, p := range earlier.net.params {
		trained[p.Name] = madeUp(p, "earlier")
		old = append(old, trained[p.Name])
	}
	moves := a.Moves(earlier)
	continued := func(draw string) (all [][]float32) {
		for _, p := range a.net.params {
			w := trained[p.Name]
			if m, moved := moves[p.Name]; moved {
				w = m.Apply(w)
			} else if len(w) != p.Size() {
				w = make([]float32, p.Size())
				p.Init.Fill(w, nameStream(draw+p.Name))
			}
			all = append(all, w)
		}
		return all
	}
	weights := continued("first")
	want, got, again := earlier.logits(old), a.logits(weights), a.logits(continued("second"))
	shared := false
	for name := range want {
		if got[name] != nil {
			shared = true
			t.Shifts = t.Shifts || !sameLogits(got[name], want[name])
			t.Restarts = t.Restarts || !sameLogits(got[name], again[name])
		}
	}
	t.Restarts = t.Restarts || !shared && !reflect.DeepEqual(got, again)
	t.Stuck = len(a.silent) > 0 && a.stuck(weights)
	return t
}

func sameLogits(x, y []float32) bool {
	return slices.EqualFunc(x, y, func(a, b float32) bool { return max(a-b, b-a) <= float32(trialTolerance*max(1, a, -a)) })
}

// madeUp returns weights like those after training: none is zero, and variances are positive.
func madeUp(p Param, draw string) []float32 {
	w, stream := make([]float32, p.Size()), nameStream(draw+p.Name)
	p.Init.Fill(w, stream)
	for i := 0; i < len(w) && (p.Init.Kind == "" || p.Init.Kind == random.Constant); i++ {
		w[i] += float32(0.2 * random.Unit(random.Word(stream, uint64(i))))
	}
	return w
}

// logits scores the made-up records. The result is by task and class, and a single task has no name.
func (a Axes) logits(weights [][]float32) map[string][]float32 {
	tasks, width := a.net.sig.Tasks, a.net.out.width()
	var names axis
	for k, t := range tasks {
		if len(tasks) == 1 {
			t.Name, t.Size = "", width
		}
		if k < len(a.tasks) && len(a.tasks[k].Classes) > 0 {
			names = append(names, products(axis{t.Name}, a.tasks[k].Classes)...)
		} else {
			names = append(names, vectorAxis(t.Name, t.Size)...)
		}
	}
	all := map[string][]float32{}
	for i, logit := range a.net.Forward(weights, a.records()) {
		all[names[i%width]] = append(all[names[i%width]], logit)
	}
	return all
}

// fieldsOf returns the places of the fields that a column or a history has, and how many rows a sample has.
func (a Axes) fieldsOf(source *value) (fields []int, rows int) {
	if h := source.history; h != nil {
		return h.Fields, h.Last
	}
	return places(0, source.fields), 1
}

// records makes up the inputs. Each number depends on names and not on places, so that two networks get the same records.
func (a Axes) records() Input {
	x, sig := Input{N: trialSamples, Unrounded: true, Share: 1}, a.net.sig
	numbers := func(to []float32, port string, n int, name ...any) []float32 {
		to = append(to, make([]float32, n)...)
		if !slices.Contains(a.silent, port) {
			random.Init{Kind: random.Uniform, Scale: 0.5}.Fill(to[len(to)-n:], nameStream(fmt.Sprintln(port, name)))
		}
		return to
	}
	for sample := range x.N {
		for _, in := range sig.Dense {
			x.Dense = numbers(x.Dense, in.Name, in.Size, sample)
		}
	}
	for _, source := range a.net.sources {
		if source.given {
			continue
		}
		var column []float32
		fields, rows := a.fieldsOf(source)
		match, spans := "", Spans{0}
		if h := source.history; h != nil && h.Match >= 0 {
			match = sig.Fields[h.Match].Name
		}
		for sample := range x.N {
			for event := range rows {
				for _, f := range fields {
					column = numbers(column, sig.Fields[f].Name, source.dim, source.column, match, sample, event)
				}
			}
			spans = append(spans, int32((sample+1)*rows))
		}
		if x.Columns = append(x.Columns, column); source.history != nil {
			x.Events = append(x.Events, spans)
		}
	}
	return x
}

// stuck reports whether the network reads the embeddings of a silent field, and gives them no gradient.
func (a Axes) stuck(weights [][]float32) bool {
	x := a.records()
	x.Train = true
	dLogits := madeUp(Param{Shape: []int{len(a.net.Forward(weights, x))}}, "gradient")
	dx := zerosLike(x.Columns)
	a.net.Backward(weights, dLogits, zerosLike(weights), dx)
	learns := map[string]bool{}
	for c, gradient := range dx {
		source := a.net.sources[c]
		if source.column == Linear {
			continue
		}
		fields, _ := a.fieldsOf(source)
		for i, g := range gradient {
			name := a.net.sig.Fields[fields[i/source.dim%len(fields)]].Name
			learns[name] = learns[name] || g != 0
		}
	}
	return slices.ContainsFunc(a.net.blocks, func(b placed) bool {
		return b.Type != weightsBlock.name && slices.ContainsFunc(b.fields, func(name string) bool { return slices.Contains(a.silent, name) && !learns[name] })
	})
}

func zerosLike(all [][]float32) (zeros [][]float32) {
	for _, x := range all {
		zeros = append(zeros, make([]float32, len(x)))
	}
	return zeros
}
