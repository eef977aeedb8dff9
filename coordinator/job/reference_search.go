package job

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/coordinator/search"
)

var searchRules = map[string]rule{
	"spec.search":                       means("Finds how wide the embedding of every field needs to be: trains a supernet, searches on the validation split, and retrains the winner. docs/search.md explains it.").byDefault("none: the model is trained as it is"),
	"spec.search.strategy":              means(search.About()).of(search.Strategies()...),
	"spec.search.budget":                means("Bound of the embedding weights of the result: one of bytes, params and fraction, or none."),
	"spec.search.budget.bytes":          means("Memory of the embedding weights.").in(0, 1<<50).byDefault("no bound"),
	"spec.search.budget.params":         means("Number of the embedding weights.").in(0, 1<<48).byDefault("no bound"),
	"spec.search.budget.fraction":       means("Their share of the supernet's, all rows at full width; with precisions of its bytes, in float32.").in(0, 1).byDefault("no bound"),
	"spec.search.pareto":                means("Search for the whole front of size and AUC. The smallest candidate within the tolerance of the best is trained."),
	"spec.search.tolerance":             means("How much validation AUC may be given up for a smaller candidate. Above 0, the winner is trimmed: fields are narrowed as long as the AUC stays within it.").in(0, 0.5),
	"spec.search.widths":                means("Widths that may be chosen, ascending; the last one is the embedding_dim. With 0 among them a field may lose its embedding; its first-order weights stay, in models that have them.").byDefault("1, 2, ... up to the embedding_dim"),
	"spec.search.rows":                  means("Shares of a field's rows that may be kept, ascending; the last one is 1. The search chooses one for every field, beside its width. Rows with the largest norm times n p (1-p) stay, for a value with n samples and a share p of label 1; the others keep only their first-order weight (not " + list(learnsGates, "and") + ").").byDefault("none: all rows are kept, or those above the thresholds of pruning"),
	"spec.search.precisions":            means("Formats that the embeddings of a field may be stored in: some of " + strings.Join(embedding.Precisions(), ", ") + ". The search chooses one for every field (" + list(choosesPrecisions, "and") + "), trains the winner with weights rounded so, and spends the whole budget, which is in bytes.").byDefault("none: all fields have spec.embedding.precision"),
	"spec.search.oov":                   means("Dropped rows read as a vector that is learned for their field, instead of zero. It counts as one more row."),
	"spec.search.generations":           means("Generations of evolution, guided and random.").in(1, 10000),
	"spec.search.population":            means("Candidates of a generation. The store of the coordinators has room for some 22,000 in all.").in(1, 1000),
	"spec.search.archive":               means("Best candidates that parents are drawn from.").in(1, 1000),
	"spec.search.mutation":              means("Probability that a mutation redraws the width of a field.").in(1e-6, 1),
	"spec.search.seed_sensitivity":      means("Begin evolution with the candidates of sensitivity."),
	"spec.search.screen":                means("Share of the validation rows that every candidate is scored on first. Those that do best there, a quarter of a generation, are scored on all rows; only they can win. 1 scores all candidates on all rows.").in(0.001, 1),
	"spec.search.seed_relevance":        means("Begin evolution with the candidates of ard."),
	"spec.search.epochs":                means("Passes over the training split for the supernet. If these are more than spec.train.epochs, its decay_steps are stretched alike.").in(1, 10000).byDefault("spec.train.epochs"),
	"spec.search.sampling":              means("When a field of the supernet gets another random width: with every sample, every batch, or never (none). all: every step trains every width, the same for all fields, in a pass each (Matryoshka).").byDefault("sample; of "+list(func(s search.Definition) bool { return s.Learns != search.WidthsOnly }, "and")+" none; likewise of "+list(continues, "and")+", without pareto and tolerance").of(string(supernet.EveryWidth), string(supernet.PerSample), string(supernet.PerBatch), string(supernet.FullWidth)),
	"spec.search.full_width":            means("Probability that a sample keeps the full width of all fields.").in(0, 1),
	"spec.search.full_width_last":       means("Value that full_width reaches, linearly, at the end of the supernet's training. Only with a full_width above 0.").in(0, 1),
	"spec.search.progressive":           means("Share of the supernet's steps over which narrower widths join in, one after the other. 0: all are trained from the start.").in(0, 1),
	"spec.search.distillation":          means("Weight of the cross entropy with the probabilities of the full width, which teaches the other widths (with sampling all).").in(0, 100),
	"spec.search.gates":                 means("Gates: soft ones, which " + list(func(s search.Definition) bool { return s.Learns == search.HeldGates }, "and") + " learn on the validation split, or those of single samples (" + list(func(s search.Definition) bool { return s.Learns == search.SampleGates }, "and") + ").").byDefault("those of the strategy"),
	"spec.search.gates.kind":            means("What dnis has a gate for. prefix: every field, its width. dimension: every dimension of every field; the winner then keeps any dimensions, those whose gate times root mean square is largest.").of("", GatePrefix, GateDimension).byDefault("prefix"),
	"spec.search.gates.learning_rate":   means("Learning rate of the gates, whose gradients are divided by their mean size; of ihas that of Adam for the network.").in(0, 1e6).byDefault(gateDefaults(func(g search.Gates) float32 { return g.LearningRate }) + ", 0.01 by dimension; of prefixes what lets the penalty alone close half of a gate in the steps after the warm-up"),
	"spec.search.gates.penalty":         means("What an open dimension costs, in units of the mean gradient (dnis), or the weight of the regulariser (ihas).").in(0, 1e6).byDefault(gateDefaults(func(g search.Gates) float32 { return g.Penalty }) + ", else 0"),
	"spec.search.gates.clusters":        means("How many groups of samples have dimensions of their own (ihas).").in(0, ClustersMax).byDefault(gateDefaults(func(g search.Gates) int { return g.Clusters })),
	"spec.search.gates.hidden":          means("Width of the hidden layer of the network that gives the gates of a sample (ihas).").in(0, SelectorHiddenMax).byDefault(gateDefaults(func(g search.Gates) int { return g.Hidden })),
	"spec.search.gates.warmup":          means("Share of the supernet's steps before the gates move.").in(0, 1).byDefault("0.3"),
	"spec.search.pruning":               means("Learn thresholds; rows whose norm is below theirs, or of which they leave nothing, are dropped.").byDefault("none: all rows are kept"),
	"spec.search.pruning.kind":          means("hard: a row whose norm is not above the threshold reads as zero (OptEmbed). soft: every weight is made smaller by the threshold, sigmoid(s), and a row of which nothing is left is dropped (PEP).").of(Hard, Soft).byDefault("hard; of strategy " + list(func(s search.Definition) bool { return s.Learns == search.SoftThresholds }, "and") + " soft"),
	"spec.search.pruning.learning_rate": means("Learning rate of the thresholds: of plain descent (hard), or of s by Adam (soft; it grows by about this much per step, from -15).").in(0, 1e6).byDefault("0.0001; of soft ones 0.01"),
	"spec.search.pruning.weight":        means("Weight of the regulariser, the sum of exp(-threshold) (hard), or weight decay of s (soft).").in(0, 1e6).byDefault("0.0001; of soft ones 0.00001"),
	"spec.search.pruning.norm":          means("Norm of a row (hard).").of(string(supernet.L1), string(supernet.L2), string(supernet.LInf)).byDefault("l1; of soft thresholds linf, the largest weight"),
	"spec.search.pruning.per":           means("What has a threshold of its own. field: every field. feature: every row; a hard one is the sum of a part that all rows of its field share, which only the regulariser moves, and of one that only the loss moves. dimension: every dimension of every field (soft). value: every weight of every row (soft). With the last two the winner keeps any dimensions, and those of which nothing is left are cut off.").of(PerField, PerDimension, PerFeature, PerValue).byDefault(PerField),
	"spec.search.keep_supernet":         means("Keep a checkpoint of the trained supernet, which the result names. `fathom run --restore` searches with it for other budgets or by other strategies. Needs spec.checkpoint.dir, which fathom run sets."),
	"spec.search.retrain_from":          means("Initial weights of the winner: the initial ones of the supernet (init), its trained ones (supernet), or new ones (fresh).").byDefault("init; of "+list(continues, "and")+" supernet, without pareto and tolerance").of(FromInit, FromSupernet, FromFresh),
}

// learnsGates describes the strategies that learn gates of any kind.
func learnsGates(s search.Definition) bool { return s.GateDefaults != nil }

func continues(s search.Definition) bool { return s.Continues }

// choosesPrecisions tells of the strategies that choose formats, too.
func choosesPrecisions(s search.Definition) bool { return s.Precisions }

// list names the strategies of which something is true: "dnis, autodim and ihas".
func list(is func(search.Definition) bool, and string) string {
	names := search.With(is)
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " " + and + " " + names[last]
}

// gateDefaults reports what a setting of gates is that was left out: "0.02 of autodim, 0.001 of ihas".
func gateDefaults[T comparable](of func(search.Gates) T) string {
	var all []string
	for _, name := range search.With(learnsGates) {
		var g search.Gates
		search.Find(name).GateDefaults(&g)
		if v, zero := of(g), *new(T); v != zero {
			all = append(all, fmt.Sprintf("%v of %s", v, name))
		}
	}
	return strings.Join(all, ", ")
}
