package job

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

var searchRules = map[string]rule{
	"spec.search":                       means("Embedding dimension search: finds how many dimensions each field needs. It trains a supernet (one model that works at many dimensions), compares candidates on the validation split, and retrains the best one. See [search](search-methods.md).").byDefault("none: no search"),
	"spec.search.strategy":              means("How candidates are found." + strategy.About()).of(strategy.Strategies()...),
	"spec.search.budget":                means("The size limit for the embedding weights of the final model. Set at most one of `bytes`, `params` and `fraction`."),
	"spec.search.budget.bytes":          means("The limit in bytes.").in(0, 1<<50).byDefault("no limit"),
	"spec.search.budget.params":         means("The limit as a number of weights.").in(0, 1<<48).byDefault("no limit"),
	"spec.search.budget.fraction":       means("The limit as a fraction of the full model, which has all rows at the full dimension. It counts weights; with `precisions` it counts bytes, relative to float32.").in(0, 1).byDefault("no limit"),
	"spec.search.pareto":                means("Searches for the whole Pareto front of size against AUC. The smallest candidate whose AUC is within `tolerance` of the best is retrained."),
	"spec.search.tolerance":             means("The validation AUC that may be given up for a smaller model. If it is above 0, the fields of the best candidate are narrowed for as long as the loss of AUC stays within it. Ratings, classes and retrieval go by `spec.train.monitor.metric` instead. For a loss or an error, the tolerance is a share of it.").in(0, 0.5),
	"spec.search.widths":                means("The embedding dimensions to choose from, in ascending order and ending with `embedding_dim`. Include 0 to let a field lose its embedding; it keeps its linear weights, in models that have them.").byDefault("1, 2, ... up to `embedding_dim`"),
	"spec.search.rows":                  means("Row pruning: the fractions of a field's rows to choose from, in ascending order and ending with 1. The search picks one per field. Rows are ranked by their norm times n p (1 - p), where n is the number of records with the value and p their rate of positives. A pruned value keeps only its linear weight. Not available with " + list(learnsGates, "and") + ".").byDefault("none: rows are dropped only by `pruning`"),
	"spec.search.precisions":            means("Mixed-precision search: the number formats to choose from, out of " + strings.Join(embedding.Precisions(), ", ") + ". The search picks one per field, uses up the whole budget in bytes, and retrains with quantized weights. Available with " + list(choosesPrecisions, "and") + ".").byDefault("none: all fields use `spec.embedding.precision`"),
	"spec.search.oov":                   means("Learns one out-of-vocabulary row per field, which pruned values use instead of zeros. It counts toward the budget."),
	"spec.search.generations":           means("The number of generations (`evolution`, `guided`, `random`).").in(1, 10000),
	"spec.search.population":            means("The number of candidates per generation. The coordinator can store about 22,000 candidates per search.").in(1, 1000),
	"spec.search.archive":               means("The number of best candidates from which parents are drawn.").in(1, 1000),
	"spec.search.mutation":              means("The probability that a mutation redraws the dimension of a field.").in(1e-6, 1),
	"spec.search.seed_sensitivity":      means("Starts the evolution from the candidates of the strategy `sensitivity`."),
	"spec.search.screen":                means("The fraction of the validation split on which all candidates are evaluated first. The best quarter of each generation is then evaluated on the whole split, and only those candidates can win. 1 turns this screening off.").in(0.001, 1),
	"spec.search.seed_relevance":        means("Starts the evolution from the candidates of the strategy `ard`."),
	"spec.search.epochs":                means("The number of epochs for the supernet. If it exceeds `spec.train.epochs`, the supernet's `decay_steps` grow in proportion.").in(1, 10000).byDefault("`spec.train.epochs`"),
	"spec.search.sampling":              means("How often the supernet draws a new random dimension for each field: for every record (`sample`), for every `batch`, or never (`none`). With `all`, every step makes one pass per dimension, with the same dimension for all fields (Matryoshka training).").byDefault("`sample`; `none` for "+list(func(s strategy.Definition) bool { return s.Learns != strategy.WidthsOnly }, "and")+", and for "+list(continues, "and")+" without `pareto` or `tolerance`").of(string(supernet.EveryWidth), string(supernet.PerSample), string(supernet.PerBatch), string(supernet.FullWidth)),
	"spec.search.full_width":            means("The probability that a record trains the supernet with all fields at the full dimension.").in(0, 1),
	"spec.search.full_width_last":       means("Changes `full_width` linearly, so that it reaches this value at the end of the supernet's training. Requires `full_width` above 0.").in(0, 1),
	"spec.search.progressive":           means("Progressive shrinking: the fraction of the supernet's steps during which smaller dimensions are phased in one by one. With 0, all are trained from the start.").in(0, 1),
	"spec.search.distillation":          means("The weight of a distillation loss, in which the predictions at the full dimension teach the smaller dimensions. Requires `sampling: all`.").in(0, 100),
	"spec.search.gates":                 means("Experimental. Gates are learned factors that switch embedding dimensions on or off. The strategies " + list(func(s strategy.Definition) bool { return s.Learns == strategy.HeldGates }, "and") + " learn them on the validation split, and " + list(func(s strategy.Definition) bool { return s.Learns == strategy.SampleGates }, "and") + " computes them per record.").byDefault("depends on the strategy"),
	"spec.search.gates.kind":            means("What a gate of `dnis` controls. With `prefix`, one gate per field sets its dimension. With `dimension`, each dimension has a gate, and the final model keeps those with the largest product of gate and root mean square weight.").of("", GatePrefix, GateDimension).byDefault("`prefix`"),
	"spec.search.gates.learning_rate":   means("The learning rate of the gates, whose gradients are normalized by their mean magnitude. For `ihas`, it is the Adam learning rate of the gating network.").in(0, 1e6).byDefault(gateDefaults(func(g strategy.Gates) float32 { return g.LearningRate }) + ", 0.01 for `kind: dimension`; for `kind: prefix`, the rate at which the penalty alone would close half of a gate after the warm-up"),
	"spec.search.gates.penalty":         means("The cost of keeping a dimension, in units of the mean gradient (`dnis`), or the weight of the regularizer (`ihas`).").in(0, 1e6).byDefault(gateDefaults(func(g strategy.Gates) float32 { return g.Penalty }) + ", otherwise 0"),
	"spec.search.gates.clusters":        means("The number of clusters of records, each of which gets its own dimensions (`ihas`).").in(0, ClustersMax).byDefault(gateDefaults(func(g strategy.Gates) int { return g.Clusters })),
	"spec.search.gates.hidden":          means("The size of the hidden layer of the gating network (`ihas`).").in(0, SelectorHiddenMax).byDefault(gateDefaults(func(g strategy.Gates) int { return g.Hidden })),
	"spec.search.gates.warmup":          means("The fraction of the supernet's steps that pass before the gates start to learn.").in(0, 1).byDefault("`0.3`"),
	"spec.search.pruning":               means("Prunes rows with thresholds that are learned while the supernet trains.").byDefault("none: no learned pruning"),
	"spec.search.pruning.kind":          means("`hard` treats a row as zero unless its norm exceeds the threshold (OptEmbed). `soft` shrinks every weight toward zero by the threshold sigmoid(s), and drops rows that become all zero (PEP).").of(Hard, Soft).byDefault("`hard`; `soft` for the strategy " + list(func(s strategy.Definition) bool { return s.Learns == strategy.SoftThresholds }, "and")),
	"spec.search.pruning.learning_rate": means("The learning rate of the thresholds. Hard thresholds use plain gradient descent. Soft thresholds use Adam on s, which starts at -15 and grows by about this much per step.").in(0, 1e6).byDefault("`0.0001` for `hard`, `0.01` for `soft`"),
	"spec.search.pruning.weight":        means("The pressure to prune. For `hard`, it is the weight of the regularizer, the sum of exp(-threshold). For `soft`, it is the weight decay of s.").in(0, 1e6).byDefault("`0.0001` for `hard`, `0.00001` for `soft`"),
	"spec.search.pruning.norm":          means("The row norm that hard thresholds are compared with. `linf` is the largest absolute weight.").of(string(supernet.L1), string(supernet.L2), string(supernet.LInf)).byDefault("`l1` for `hard`, `linf` for `soft`"),
	"spec.search.pruning.per":           means("What gets its own threshold.\n`field`: each field.\n`feature`: each row. A hard threshold is then the sum of a per-field part, moved only by the regularizer, and a per-row part, moved only by the loss.\n`dimension`: each dimension of each field (`soft` only).\n`value`: each single weight (`soft` only).\nWith the last two, the final model drops every dimension that has become all zero, wherever it lies in the vector.").of(PerField, PerDimension, PerFeature, PerValue).byDefault("`field`"),
	"spec.search.keep_supernet":         means("Keeps a checkpoint of the trained supernet and names it in the result. `fathom run --restore` can reuse it to search with other budgets or strategies. Requires `spec.checkpoint.dir`, which `fathom run` sets."),
	"spec.search.retrain_from":          means("How the final model is initialized: with the supernet's initial weights (`init`), its trained weights (`supernet`), or new random weights (`fresh`).").byDefault("`init`; `supernet` for "+list(continues, "and")+" without `pareto` or `tolerance`").of(FromInit, FromSupernet, FromFresh),
}

// learnsGates describes the strategies that learn gates of any kind.
func learnsGates(s strategy.Definition) bool { return s.GateDefaults != nil }

func continues(s strategy.Definition) bool { return s.Continues }

// choosesPrecisions describes the strategies that also choose number formats.
func choosesPrecisions(s strategy.Definition) bool { return s.Precisions }

// list names the strategies of which something is true: "dnis, autodim and ihas".
func list(is func(strategy.Definition) bool, and string) string {
	names := strategy.With(is)
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " " + and + " " + names[last]
}

// gateDefaults lists the defaults of a gate setting by strategy: "0.02 for autodim, 0.001 for ihas".
func gateDefaults[T comparable](of func(strategy.Gates) T) string {
	var all []string
	for _, name := range strategy.With(learnsGates) {
		var g strategy.Gates
		strategy.Find(name).GateDefaults(&g)
		if v, zero := of(g), *new(T); v != zero {
			all = append(all, fmt.Sprintf("%v for %s", v, name))
		}
	}
	return strings.Join(all, ", ")
}
