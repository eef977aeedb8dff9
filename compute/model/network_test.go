package model

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
)

func signature(fields int) (sig Signature) {
	for f := range fields {
		sig.Fields = append(sig.Fields, Port{Name: fmt.Sprint(f)})
	}
	return sig
}

// rich has every kind of input.
func rich() Signature {
	sig := signature(4)
	sig.Fields[3].Sequence, sig.Fields[3].Share = "history", "2"
	sig.Dense = []Port{{Name: "text", Size: 3}, {Name: "price", Size: 1}}
	return sig
}

// randomNetwork draws blocks of any type with any inputs and settings, and keeps those that fit. The last one has the given type.
// A new type of block is thus tested as soon as it is listed.
func randomNetwork(t *testing.T, r *rand.Rand, last blockType) Spec {
	s := Spec{Name: Custom, EmbeddingDim: 3}
	blocks := []Block{{Name: "all", Type: "embedding"}, {Name: "dense", Type: "dense"}, {Name: "two", Type: "weights", Fields: []string{"1", "0"}},
		{Name: "aware", Type: "embedding", Column: vectorColumn, FieldAware: true}, {Name: "events", Type: "history", Last: 4}}
	for try, left := 0, 5; left > 0; try++ {
		kind := blockTypes[r.IntN(len(blockTypes))]
		if left == 1 {
			kind = last
		}
		if try%500 == 499 { // the earlier blocks may be to blame
			blocks, left = blocks[:5], 5
		}
		if try == 5000 {
			t.Fatalf("no block of type %s fits: give drawBlock its settings", kind.name)
		}
		longer := append(slices.Clip(blocks), drawBlock(t, r, kind, blocks))
		s.Blocks = closed(longer)
		if _, err := Build(s, rich()); err != nil {
			continue
		}
		// Products of products can be so large that differences of the loss are lost in rounding.
		if logits, _ := newBatchOf(t, s, rich(), 24).step(); !(kernel.SumSquares(logits) > 400) {
			blocks, left = longer, left-1
		}
	}
	return s
}

func drawBlock(t *testing.T, r *rand.Rand, kind blockType, earlier []Block) Block {
	b := Block{Name: fmt.Sprint("b", len(earlier)), Type: kind.name}
	for range min(kind.most, kind.least+r.IntN(2)) {
		b.Inputs = append(b.Inputs, earlier[r.IntN(len(earlier))].Name)
	}
	values := map[string][]string{"fields": {`["0"]`, `["2", "0"]`, `["text"]`, `["price", "text"]`}, "column": {`"context"`}, "hidden": {"[5]", "[4, 3]"},
		"outputs": {"1", "2", "3"}, "no_bias": {"true"}, "last": {"1", "3"}, "no_softmax": {"true"}, "dropout": {"0.2"}, "layers": {"2"}, "low_rank": {"2"}, "attention_dim": {"4"}, "heads": {"2"},
		"residual": {"true"}, "scale": {"true"}, "output_dropout": {"0.2"}}
	for setting := range strings.FieldsSeq(kind.settings) {
		if v := values[setting]; len(v) > 0 && r.IntN(2) == 0 {
			if err := json.Unmarshal(fmt.Appendf(nil, `{%q: %s}`, setting, v[r.IntN(len(v))]), &b); err != nil {
				t.Fatal(err)
			}
		}
	}
	return b
}

// closed adds a logit that reads all blocks which nothing else reads.
func closed(blocks []Block) []Block {
	logit := Block{Name: "logit", Type: "linear"}
	events := map[string]bool{}
	for _, b := range blocks {
		kind := blockTypes[slices.IndexFunc(blockTypes, func(t blockType) bool { return t.name == b.Type })]
		events[b.Name] = b.Type == "history" || kind.events == mapsEvents && events[b.Inputs[0]]
		if slices.ContainsFunc(blocks, func(other Block) bool { return slices.Contains(other.Inputs, b.Name) }) {
			continue
		}
		if events[b.Name] {
			b = Block{Name: b.Name + "_pool", Type: "pool", Inputs: []string{b.Name}}
			blocks = append(slices.Clip(blocks), b)
		}
		logit.Inputs = append(logit.Inputs, b.Name)
	}
	return append(slices.Clip(blocks), logit)
}

func eachRandomNetwork(t *testing.T, perType int, test func(t *testing.T, s Spec)) {
	for _, kind := range blockTypes {
		if kind.name == towersBlock.name { // it ends a network of its own: see TestHistoriesAgainstPyTorch
			continue
		}
		for seed := range perType {
			t.Run(fmt.Sprint("random_", kind.name, seed), func(t *testing.T) {
				s := randomNetwork(t, rand.New(rand.NewPCG(uint64(seed), uint64(crc32.ChecksumIEEE([]byte(kind.name))))), kind)
				text, err := json.Marshal(s.Blocks)
				t.Log(string(text), err)
				test(t, s)
			})
		}
	}
}

func TestRandomNetworks(t *testing.T) {
	eachRandomNetwork(t, 4, func(t *testing.T, s Spec) {
		newBatchOf(t, s, rich(), 0).step()
		b := newBatchOf(t, s, rich(), 24)
		b.step() // nothing of it may be left in the next pass
		b.checkGradients(t)
		b.checkContext(t)
	})
}

func TestBuiltInModelsWithDenseInputs(t *testing.T) {
	for _, name := range Names() {
		t.Run(name, func(t *testing.T) {
			b := newBatchOf(t, Spec{Name: name, Hidden: smallNetwork(Spec{Name: name}.WithDefaults())}, rich(), 24)
			b.checkGradients(t)
			before := slices.Clone(b.model.Forward(b.params, b.input(0, 24, false)))
			if clear(b.dense); slices.Equal(before, b.model.Forward(b.params, b.input(0, 24, false))) {
				t.Error("the dense inputs have no effect")
			}
		})
	}
}

func TestSharedContextChangesNoScore(t *testing.T) {
	forEachSpec(t, func(t *testing.T, s Spec) { newBatchOf(t, s, rich(), 9).checkContext(t) })
}

// checkContext makes some inputs of a rich batch equal in all samples, and compares the scores with and without the shortcut.
func (b *batch) checkContext(t *testing.T) {
	x := b.input(0, len(b.labels), false)
	for i := range x.N {
		for c, column := range b.model.Columns() {
			copy(row(x.Columns[c], i, b.fields*column.Width), x.Columns[c][:2*column.Width])
		}
		copy(row(x.Dense, i, 4), x.Dense[:3])
	}
	want := slices.Clone(b.model.Forward(b.params, x))
	OnlyScores(b.model, b.params, Weights{})
	x.Shared, x.Context = 2, []bool{true, true, false, false, true, false}
	same(t, "scores with a context", [][]float32{b.model.Forward(b.params, x)}, [][]float32{want})
	same(t, "the next score", [][]float32{b.model.Forward(b.params, b.input(1, 2, false))}, [][]float32{want[1:2]})
}

func TestTowerOfTheContextRunsOnce(t *testing.T) {
	b := newBatch(t, Spec{Name: Custom, Blocks: []Block{{Name: "item", Type: "embedding", Fields: []string{"0"}}, {Name: "user", Type: "embedding", Fields: []string{"1"}},
		{Name: "tower", Type: "mlp", Inputs: []string{"user"}, Hidden: []int{10}}, {Name: "logit", Type: "dot", Inputs: []string{"tower", "item"}}}}, 2, 50)
	OnlyScores(b.model, b.params, Weights{})
	x := b.input(0, 50, false)
	x.Context = []bool{false, true}
	if scores := b.model.Forward(b.params, x); len(scores) != 50 || nodesOf(b.model)[2].call.n != 1 {
		t.Errorf("%d scores, and the tower ran for %d samples", len(scores), nodesOf(b.model)[2].call.n)
	}
}

func TestDescribedBlocksAreTheSameModel(t *testing.T) {
	forEachSpec(t, func(t *testing.T, s Spec) {
		builtIn, custom := newBatchOf(t, s, rich(), 9), Spec{Name: Custom, EmbeddingDim: s.EmbeddingDim, FixedBatchNorm: s.FixedBatchNorm, FieldScales: s.FieldScales}
		for _, b := range Describe(builtIn.model) {
			custom.Blocks = append(custom.Blocks, b.Block)
		}
		copied := newBatchOf(t, custom, rich(), 9)
		builtIn.step()
		copied.step()
		same(t, "gradients", append(copied.gradients, copied.dColumns...), append(builtIn.gradients, builtIn.dColumns...))
	})
}
