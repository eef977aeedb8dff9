package trainer_test

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/worker/trainer"
)

var plantedSeeds = flag.Int("planted", 0, "TestPlantedWidths: number of seeds, each some minutes")

// TestPlantedWidths compares the strategies on
// generated data: the rank correlation of planted and found widths within 35 % of the
// full-width weights. -run TestPlantedWidths/pep makes the lines of supernets of pep only.
func TestPlantedWidths(t *testing.T) {
	if *plantedSeeds == 0 {
		t.Skip("for people: -planted says how many seeds")
	}
	supernets := []struct{ spec, strategies string }{
		{"{}", "evolution guided random sensitivity ard mde"},
		{"{strategy: pep}", "pep"},
		{"{strategy: pep, pruning: {learning_rate: 0.1}}", "pep"},
		{"{strategy: pep, pruning: {per: dimension, learning_rate: 0.1}}", "pep"},
		{"{strategy: pep, pruning: {per: feature, learning_rate: 0.1}}", "pep"},
		{"{strategy: pep, pruning: {per: value, learning_rate: 0.1}}", "pep"},
		{"{strategy: dnis}", "dnis"},
		{"{strategy: dnis, gates: {kind: dimension}}", "dnis"},
		{"{strategy: autodim}", "autodim"},
		{"{strategy: ihas}", "ihas"},
	}
	for _, of := range supernets {
		t.Run(of.spec, func(t *testing.T) { plantedWidths(t, of.spec, strings.Fields(of.strategies)) })
	}
}

// plantedWidths prints the lines of the table for one supernet.
func plantedWidths(t *testing.T, supernet string, strategies []string) {
	found := map[string][]float64{}
	for seed := 1; seed <= *plantedSeeds; seed++ {
		cl := trained(t, fmt.Sprintf("spec.data.synthetic={train_rows: 100000, valid_rows: 20000, numeric: 0, categorical: 12, vocabulary: 500, teacher_dim: 8, seed: %d}", seed),
			fmt.Sprintf("spec.train.seed=%d", seed), "spec.train.batch_size=1024", "spec.train.epochs=4", "spec.train.embedding_init={kind: normal, scale: 0.01}",
			"spec.train.optimizer={name: adam, learning_rate: 0.003}", "spec.model={name: deepfm, embedding_dim: 8, hidden: [64, 32]}", "spec.search="+supernet)
		tr := cl.trainer(t)
		survey, err := tr.Survey(context.Background(), cl.steps(), 0)
		if err != nil {
			t.Fatal(err)
		}
		space, err := survey.Space(strings.Fields("c1 c2 c3 c4 c5 c6 c7 c8 c9 c10 c11 c12"), cl.job.Choices(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range strategies {
			s := searched(t, tr, cl.steps(), strategy.Config{Strategy: name, Seed: uint64(seed), Generations: 10, Budget: strategy.Budget{Fraction: 0.35}}, space)
			found[name] = append(found[name], *s.Report(survey).PlantedCorrelation)
		}
	}
	for _, name := range strategies {
		fmt.Printf("| %s of supernet `%s` | %.2f |\n", name, supernet, found[name])
	}
}

// searched runs a search over a supernet to its end.
func searched(t *testing.T, tr *trainer.Trainer, version uint64, c strategy.Config, space strategy.Space) *strategy.Search {
	t.Helper()
	s, err := strategy.New(c, space)
	if err != nil {
		t.Fatal(err)
	}
	for open := s.Ask(); len(open) > 0; open = s.Ask() {
		var scores []strategy.Score
		for len(scores) < len(open) {
			some := open[len(scores):min(len(open), len(scores)+64)]
			all, err := tr.EvaluateCandidates(context.Background(), "valid", version, 0, 20000, s.Request(some))
			if err != nil {
				t.Fatal(err)
			}
			for _, a := range all {
				r := eval.Merge([]*eval.Accumulator{a})
				scores = append(scores, strategy.Score{AUC: r.AUC, LogLoss: r.LogLoss})
			}
		}
		if err := s.Tell(scores); err != nil {
			t.Fatal(err)
		}
	}
	return s
}
