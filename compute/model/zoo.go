package model

import (
	"fmt"
	"slices"
)

const (
	attentionOptions = attentionLayers | attentionDim | heads | residual | scale | layerNorm | wide
	crossOptions     = crossLayers | crossStructure
)

// definitions lists the built-in models in the order of Names. Those with one output follow FuxiCTR, so that published
// results compare. docs/models.md names the papers.
var definitions = []definition{
	{name: "lr", wire: wireLR},
	{name: "fm", wire: wireFM, embedding: true},
	{name: "dnn", wire: wireDNN, embedding: true, network: true},
	{name: "wide_deep", wire: wireWideDeep, embedding: true, network: true},
	{name: "deepfm", wire: wireDeepFM, embedding: true, network: true, options: fmTerm},
	{name: "fnn", wire: wireFNN, embedding: true, network: true},
	{name: "ipnn", wire: wireIPNN, embedding: true, network: true},
	{name: "dcn", wire: wireDCN("cross"), embedding: true, network: true, options: crossOptions, defaults: crossDefaults, faults: dcnFaults},
	{name: "dcnv2", wire: wireDCN("cross_v2"), embedding: true, network: true, options: crossOptions | lowRank | experts, defaults: crossDefaults, faults: dcnV2Faults},
	{name: "xdeepfm", wire: wireXDeepFM, embedding: true, network: true, options: cinUnits, defaults: xDeepFMDefaults, faults: xDeepFMFaults},
	{name: "autoint", wire: wireAutoInt, embedding: true, options: attentionOptions | dropout, defaults: autoIntDefaults, faults: autoIntFaults},
	{name: "autoint_plus", wire: wireAutoInt, embedding: true, network: true, options: attentionOptions, defaults: autoIntDefaults, faults: autoIntFaults},
	{name: "nfm", wire: wireNFM, embedding: true, network: true},
	{name: "afm", wire: wireAFM, embedding: true, options: attentionDim | dropout | dropout2, defaults: afmDefaults},
	{name: "fwfm", wire: wireFwFM, embedding: true, options: linearType, defaults: fwfmDefaults, faults: pairFaults},
	{name: "ffm", wire: wireFFM, embedding: true, faults: ffmFaults},
	{name: "dlrm", wire: wireDLRM, embedding: true, network: true, options: interaction, defaults: dlrmDefaults},
	{name: "finalmlp", wire: wireFinalMLP, embedding: true, network: true, options: heads | hidden2 | dropout2 | gates, defaults: finalMLPDefaults, faults: finalMLPFaults},
	{name: SharedBottom, wire: wireSharedBottom, embedding: true, network: true, tasks: true, options: taskHidden, defaults: taskDefaults},
	{name: "mmoe", wire: wireExperts, embedding: true, network: true, tasks: true, options: taskHidden | experts, defaults: mmoeDefaults},
	{name: "ple", wire: wireExperts, embedding: true, network: true, tasks: true, options: taskHidden | experts | levels, defaults: pleDefaults},
	{name: ESMM, wire: wireESMM, embedding: true, network: true, tasks: true},
}

func wireLR(w *wiring) { w.logit(w.firstOrder(), w.plain("bias")) }

func wireFM(w *wiring) { w.logit(w.firstOrder(), w.plain("bias"), w.plain("fm", w.embedding())) }

func wireFFM(w *wiring) {
	w.logit(w.firstOrder(), w.plain("bias"), w.plain("ffm", w.block("embedding", "embedding", Block{FieldAware: true})))
}

func wireDNN(w *wiring) { w.deep(w.features()) }

func wireWideDeep(w *wiring) { w.logit(w.firstOrder(), w.deep(w.features())) }

func wireDeepFM(w *wiring) {
	first, factors := w.firstOrder(), w.embedding()
	if len(w.FMFields) > 0 {
		factors = w.block("factors", "embedding", Block{Fields: w.FMFields})
	}
	w.logit(first, w.block("fm", "fm", Block{Factor: w.FMScale}, factors), w.deep(w.features()))
}

func wireNFM(w *wiring) {
	w.logit(w.firstOrder(), w.deep(w.withExtras(w.plain("bi_interaction", w.embedding()))...))
}

// wireFNN trains all parts together, where the paper trains the factorization machine first.
func wireFNN(w *wiring) {
	w.deep(w.withExtras(w.plain("bias"), w.plain("zip", w.weights(), w.embedding()))...)
}

func wireIPNN(w *wiring) {
	inputs := []string{w.embedding()}
	if len(w.Fields) > 1 {
		inputs = append(inputs, w.plain("pair_products", w.embedding()))
	}
	w.deep(w.withExtras(inputs...)...)
}

func wireDCN(kind string) func(*wiring) {
	return func(w *wiring) {
		cross := w.block("cross", kind, Block{Layers: w.CrossLayers, LowRank: w.LowRank, Experts: w.Experts}, w.features())
		switch w.CrossStructure {
		case Stacked:
			w.deep(cross)
		case Parallel:
			w.block("fc", "linear", Block{}, cross, w.block("mlp", "mlp", w.layers(0), w.features()))
		default:
			w.block("fc", "linear", Block{}, cross)
		}
	}
}

func wireXDeepFM(w *wiring) {
	cin := w.block("cin", "cin", Block{Hidden: w.CINUnits}, w.embedding())
	w.logit(w.firstOrder(), w.block("cin.fc", "linear", Block{}, cin), w.deep(w.features()))
}

func wireAutoInt(w *wiring) {
	attention := Block{AttentionDim: w.AttentionDim, Heads: w.Heads, Residual: w.Residual != nil && *w.Residual, Scale: w.Scale, LayerNorm: w.LayerNorm, Dropout: w.Dropout}
	if w.periAttention() {
		attention.NormPlacement = PeriNorm
	}
	x := w.embedding()
	for i := range w.AttentionLayers {
		x = w.block(fmt.Sprint("attention.", i), "self_attention", attention, x)
	}
	terms := []string{w.block("fc", "linear", Block{}, x)}
	if w.Name == "autoint_plus" {
		terms = append(terms, w.deep(w.features()))
	}
	if w.Wide {
		terms = append(terms, w.firstOrder())
	}
	w.logit(terms...)
}

func wireAFM(w *wiring) {
	pooled := w.block("attention", "attention_pool", Block{AttentionDim: w.AttentionDim, Dropout: w.Dropout, OutputDropout: w.Dropout2}, w.embedding())
	pairs := w.block("fc", "linear", Block{NoBias: true}, pooled)
	w.logit(w.firstOrder(), w.plain("bias"), pairs)
}

func wireFwFM(w *wiring) {
	pairs := w.block("pairs", "linear", Block{}, w.plain("pair_products", w.embedding()))
	switch w.LinearType {
	case LinearWeight:
		w.logit(pairs, w.firstOrder())
	case KeyVector:
		w.logit(pairs, w.plain("dot", w.embedding(), w.column("vector", "embedding", Block{Column: vectorColumn})))
	default:
		w.logit(pairs, w.block("linear", "linear", Block{NoBias: true}, w.embedding()))
	}
}

// wireDLRM has a bottom MLP if there are dense inputs. Its result is one more embedding, and also goes past the products.
func wireDLRM(w *wiring) {
	inputs := []string{w.embedding()}
	if len(w.Dense) > 0 {
		inputs = append(inputs, w.block("bottom", "mlp", Block{Hidden: append(slices.Clip(w.BottomHidden), w.EmbeddingDim)}, w.plain("dense")))
	}
	if w.Interaction == Dot && len(w.Fields)+len(w.Dense) > 1 {
		inputs = append([]string{w.plain("pair_products", inputs...)}, inputs[1:]...)
	}
	w.deep(append(inputs, w.histories()...)...)
}

func wireFinalMLP(w *wiring) {
	stream := func(number string, layers Block, context []int) string {
		inputs, steering := []string{w.features()}, Block{Column: contextColumn}
		for _, f := range context {
			steering.Fields = append(steering.Fields, w.Fields[f].Name)
		}
		if len(context) > 0 {
			inputs = append(inputs, w.block("context"+number, "embedding", steering))
		}
		if len(w.GateHidden) > 0 {
			inputs = []string{w.block("gate"+number, "gate", Block{Hidden: w.GateHidden}, inputs...)}
		}
		return w.block("mlp"+number, "mlp", layers, inputs...)
	}
	second := w.layers(0)
	second.Hidden, second.Dropout, second.BatchNorm = w.Hidden2, w.Dropout2, w.BatchNorm2
	w.block("fusion", "fusion", Block{Heads: w.Heads}, stream("1", w.layers(0), w.Context1), stream("2", second, w.Context2))
}
