package model

import (
	"cmp"
	"fmt"
	"slices"
)

// The models for several tasks that a job treats specially.
const (
	// SharedBottom is the default for more than one output.
	SharedBottom = "shared_bottom"
	// ESMM has tasks that follow from each other: see Task.Given.
	ESMM = "esmm"
)

func taskDefaults(s *Spec) {
	if len(s.TaskHidden) == 0 {
		s.TaskHidden = []int{32}
	}
}

func mmoeDefaults(s *Spec) {
	taskDefaults(s)
	s.Experts = cmp.Or(s.Experts, 4)
}

func pleDefaults(s *Spec) {
	taskDefaults(s)
	s.Experts, s.TaskExperts, s.Levels = cmp.Or(s.Experts, 2), cmp.Or(s.TaskExperts, 1), cmp.Or(s.Levels, 2)
}

// tower computes the logits of a task.
func (w *wiring) tower(task Port, input string) {
	w.block("tower."+task.Name, "mlp", Block{Task: task.Name, Hidden: w.TaskHidden, Outputs: task.Size}, input)
}

func wireSharedBottom(w *wiring) {
	for _, task := range w.Tasks {
		w.tower(task, w.block("bottom", "mlp", w.layers(0), w.features()))
	}
}

// wireESMM shares only the embeddings.
func wireESMM(w *wiring) {
	for _, task := range w.Tasks {
		layers := w.layers(task.Size)
		layers.Task = task.Name
		w.block("tower."+task.Name, "mlp", layers, w.features())
	}
}

// wireExperts is PLE. MMoE is its special case with one level and only shared experts.
func wireExperts(w *wiring) {
	shared, levels := w.features(), max(1, w.Levels)
	own := slices.Repeat([]string{shared}, len(w.Tasks))
	for level := 1; level <= levels && len(w.Blocks) <= blocksMax; level++ {
		name := fmt.Sprint("level", level)
		common := w.experts(name, w.Experts, shared)
		var all []string
		for t, task := range w.Tasks {
			mine := w.experts(name+"."+task.Name, w.TaskExperts, own[t])
			own[t], all = w.mix(name+"."+task.Name, own[t], slices.Concat(mine, common)), append(all, mine...)
		}
		if level < levels {
			shared = w.mix(name, shared, slices.Concat(all, common))
		}
	}
	for t, task := range w.Tasks {
		w.tower(task, own[t])
	}
}

func (w *wiring) experts(prefix string, n int, input string) (names []string) {
	for e := range n {
		names = append(names, w.block(fmt.Sprint(prefix, ".expert", e+1), "mlp", w.layers(0), input))
	}
	return names
}

// mix weighs experts by a gate that reads the input.
func (w *wiring) mix(prefix, input string, experts []string) string {
	gate := w.block(prefix+".gate", "linear", Block{Outputs: len(experts), NoBias: true}, input)
	return w.block(prefix+".mix", "mixture", Block{}, append([]string{gate}, experts...)...)
}
