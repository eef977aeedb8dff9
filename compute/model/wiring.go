package model

import (
	"slices"
)

// wiring collects the blocks of a built-in model in Blocks. Its methods return the name of the block that they add.
//
// The names and the order of the blocks are those of the stored tensors, and the order also decides how sums are rounded. So
// neither may change once a model is released.
type wiring struct {
	Spec
	Signature
	// extras says that withExtras has been called.
	extras bool
}

// block adds a block, unless there is one of that name.
func (w *wiring) block(name, kind string, b Block, inputs ...string) string {
	if !w.has(name) {
		b.Name, b.Type, b.Inputs = name, kind, inputs
		w.Blocks = append(w.Blocks, b)
	}
	return name
}

func (w *wiring) has(name string) bool {
	return slices.ContainsFunc(w.Blocks, func(b Block) bool { return b.Name == name })
}

// plain adds a block without settings that is named after its type.
func (w *wiring) plain(kind string, inputs ...string) string {
	return w.block(kind, kind, Block{}, inputs...)
}

// column reads the fields that no history block does.
func (w *wiring) column(name, kind string, b Block) string {
	if w.History != "" {
		b.Fields = namesOf(w.Fields, func(p Port) bool { return p.Sequence == "" })
	}
	return w.block(name, kind, b)
}

func (w *wiring) embedding() string { return w.column("embedding", "embedding", Block{}) }

func (w *wiring) weights() string { return w.column("weights", "weights", Block{}) }

// firstOrder is the sum of the weights of a record's values.
func (w *wiring) firstOrder() string { return w.block("first_order", "sum", Block{}, w.weights()) }

// withExtras appends what a model has besides the embeddings: the encoded histories and the dense inputs.
func (w *wiring) withExtras(inputs ...string) []string {
	if inputs, w.extras = append(inputs, w.histories()...), true; len(w.Dense) > 0 {
		return append(inputs, w.plain("dense"))
	}
	return inputs
}

// features is the embeddings and the extras side by side.
func (w *wiring) features() string {
	if all := w.withExtras(w.embedding()); len(all) > 1 {
		return w.block("features", "concat", Block{}, all...)
	}
	return w.embedding()
}

// layers returns the settings of the model's MLP.
func (w *wiring) layers(outputs int) Block {
	b := Block{Hidden: w.Hidden, Outputs: outputs, Dropout: w.Dropout, BatchNorm: w.BatchNorm, Tower: w.Tower}
	if w.residual() {
		b.TowerWidth, b.NormPlacement = w.TowerWidth, w.NormPlacement
	}
	return b
}

// deep is the model's MLP, which ends in one number.
func (w *wiring) deep(inputs ...string) string { return w.block("mlp", "mlp", w.layers(1), inputs...) }

// logit adds up the terms of a model. Extras that no other block reads get a linear term.
func (w *wiring) logit(terms ...string) {
	if !w.extras && len(w.withExtras()) > 0 {
		terms = append(terms, w.block("extras", "linear", Block{NoBias: true}, w.withExtras()...))
	}
	if len(terms) > 1 {
		w.block("logit", "add", Block{}, terms...)
	}
}
