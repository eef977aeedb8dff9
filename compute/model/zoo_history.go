package model

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// TwoTower is the model of a retrieval task.
const TwoTower = "two_tower"

var twoTowerDefinition = definition{name: TwoTower, wire: wireTwoTower, embedding: true, tasks: true, options: dropout | towerHidden}

// HistoryEncoders lists the values of Spec.History.
func HistoryEncoders() []string { return []string{"pool", "din", "bst", "sim", "sasrec"} }

// simRecent is how many of the newest events SIM attends to whatever their category.
const simRecent = 20

// checkHistory refuses a Spec.History that the model or its fields do not allow.
func (s Spec) checkHistory(sig Signature) error {
	sequences := sequencesOf(sig.Fields)
	switch compares := s.History != "pool" && s.History != "sasrec"; {
	case s.History == "" && (s.HistoryLength == 0 || s.Name == TwoTower):
	case !slices.Contains(HistoryEncoders(), s.History):
		return fmt.Errorf("history: %q is none of %s", s.History, strings.Join(HistoryEncoders(), ", "))
	case s.Name == Custom || s.Name == "lr" || s.Name == "ffm":
		return fmt.Errorf("history: model %s does not have this option; remove it", s.Name)
	case len(sequences) == 0 || !slices.ContainsFunc(sig.Fields, func(p Port) bool { return p.Sequence == "" }):
		return errors.New("history: it needs fields with and without the setting sequence")
	case compares && s.Name == TwoTower:
		return fmt.Errorf("history: %s looks at the candidate, which a user's tower cannot; use pool or sasrec", s.History)
	case compares && slices.ContainsFunc(sequences, func(q sequence) bool { return len(q.candidate) == 0 }):
		return fmt.Errorf("history: %s compares events with the candidate, so each sequence needs a field that shares its rows, as with share: item", s.History)
	}
	return nil
}

// sequence is the fields that lie side by side, and the fields of the candidate whose rows the first ones share.
type sequence struct {
	name              string
	fields, candidate []string
}

func sequencesOf(ports []Port) (all []sequence) {
	for _, p := range ports {
		if p.Sequence == "" {
			continue
		}
		i := slices.IndexFunc(all, func(q sequence) bool { return q.name == p.Sequence })
		if i < 0 {
			i, all = len(all), append(all, sequence{name: p.Sequence})
		}
		if q := &all[i]; hasCandidate(ports, p) {
			q.fields, q.candidate = slices.Insert(q.fields, len(q.candidate), p.Name), append(q.candidate, p.Share)
		} else {
			q.fields = append(q.fields, p.Name)
		}
	}
	return all
}

// histories encodes every sequence as Spec.History says.
func (w *wiring) histories() (results []string) {
	for _, q := range sequencesOf(w.Fields) {
		add := func(name, kind string, b Block, inputs ...string) string {
			return w.block(q.name+"."+name, kind, b, inputs...)
		}
		events := func() string { return add("events", "history", Block{Fields: q.fields, Last: w.HistoryLength}) }
		candidate := func() string { return add("candidate", "embedding", Block{Fields: q.candidate}) }
		switch w.History {
		case "pool":
			results = append(results, add("pool", "pool", Block{}, add("dropout", "dropout", Block{Dropout: w.Dropout}, add("sum", "sum_vectors", Block{}, events()))))
		case "sasrec":
			results = append(results, add("encoder", "causal_encoder", Block{Dropout: w.Dropout}, add("sum", "sum_vectors", Block{}, events())))
		case "din":
			results = append(results, add("attention", "target_attention", Block{}, events(), candidate()))
		case "bst":
			heads := 2 - len(q.fields)*w.EmbeddingDim%2
			results = append(results, add("transformer", "transformer", Block{Heads: heads, Dropout: w.Dropout}, events(), candidate()))
		case "sim":
			recent := add("events", "history", Block{Fields: q.fields, Last: simRecent})
			similar := add("similar", "history", Block{Fields: q.fields, Last: w.HistoryLength, Match: q.fields[len(q.candidate)-1]})
			results = append(results, add("attention", "target_attention", Block{}, recent, candidate()), add("search", "target_attention", Block{}, similar, candidate()))
		}
	}
	return results
}

func wireTwoTower(w *wiring) {
	w.History = cmp.Or(w.History, "pool")
	// The bias is all that is known of a new user without a history.
	user := w.side("user", false, append(w.histories(), w.block("user.start", "bias", Block{Outputs: w.EmbeddingDim})))
	w.plain("towers", user, w.side("item", true, nil))
}

// side is one tower: the sum of its vectors, or an MLP over them.
func (w *wiring) side(name string, item bool, vectors []string) string {
	own := func(p Port) bool { return p.Item == item && p.Sequence == "" }
	if fields := namesOf(w.Fields, own); len(fields) > 0 {
		vectors = append(vectors, w.block(name+".fields", "embedding", Block{Fields: fields}))
	}
	if inputs := namesOf(w.Dense, own); len(inputs) > 0 {
		vectors = append(vectors, w.block(name+".fc", "linear", Block{Outputs: w.EmbeddingDim}, w.block(name+".dense", "dense", Block{Fields: inputs})))
	}
	if len(w.TowerHidden) > 0 {
		return w.block(name, "mlp", Block{Hidden: w.TowerHidden, Outputs: w.EmbeddingDim}, vectors...)
	}
	return w.block(name, "sum_vectors", Block{}, vectors...)
}
