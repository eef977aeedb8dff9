package strategy

import (
	"cmp"
	"slices"
)

// ScoreRequest is what is to be scored: candidates, on a share of the validation rows.
type ScoreRequest struct {
	Candidates []Candidate `json:"candidates"`
	Share      float64     `json:"share"`
	// Above has for every candidate and table the importance that a row must be above
	// to be seen; empty: all that the pruning thresholds leave are.
	Above [][]float32 `json:"above,omitempty"`
	// Dims has for every candidate and table the dimensions that are seen, ascending;
	// empty: the first ones, as many as the width.
	Dims [][][]int `json:"dims,omitempty"`
	// Precisions has for every candidate and table the format that the weights are rounded
	// to; empty: they are seen as they are.
	Precisions [][]string `json:"precisions,omitempty"`
	// Clusters are those of the samples, each of which sees the dimensions of its own;
	// empty: all see the same.
	Clusters []Cluster `json:"clusters,omitempty"`
}

// screenKeep is one over the share of the candidates that pass a screening.
const screenKeep = 4

// promising returns the quarter of the trials that did best on the part they were
// scored on, among those that keep a limit.
func promising(trials []Trial, limit int64) []Trial {
	able := slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return t.size() > limit })
	slices.SortFunc(able, func(a, b Trial) int {
		return cmp.Or(cmp.Compare(b.screenMerit(), a.screenMerit()), compare(a, b))
	})
	return able[:min(len(able), (len(trials)+screenKeep-1)/screenKeep)]
}

// partFront is the Pareto front of size and the score on the part.
func partFront(trials []Trial, limit int64) []Trial {
	return front(slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return t.size() > limit }), Trial.screenMerit)
}
