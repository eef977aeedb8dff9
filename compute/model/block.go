package model

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/random"
)

// Block is one step of a network, as a job file gives it. Its type says which of the settings it takes.
type Block struct {
	// Name is how later blocks refer to it, and the prefix of its tensors' names.
	Name string `json:"name"`
	Type string `json:"type"`
	// Inputs are the names of earlier blocks.
	Inputs []string `json:"inputs,omitempty"`
	// Task makes the block's result the logits of that task. A single task needs no mark: it gets the last block.
	Task string `json:"task,omitempty"`

	Fields        []string `json:"fields,omitempty"`
	Column        string   `json:"column,omitempty"`
	FieldAware    bool     `json:"field_aware,omitempty"`
	Last          int      `json:"last,omitempty"`
	Match         string   `json:"match,omitempty"`
	Hidden        []int    `json:"hidden,omitempty"`
	Outputs       int      `json:"outputs,omitempty"`
	NoBias        bool     `json:"no_bias,omitempty"`
	Dropout       float32  `json:"dropout,omitempty"`
	BatchNorm     bool     `json:"batch_norm,omitempty"`
	Tower         string   `json:"tower,omitempty"`
	TowerWidth    int      `json:"tower_width,omitempty"`
	NormPlacement string   `json:"norm_placement,omitempty"`
	Layers        int      `json:"layers,omitempty"`
	LowRank       int      `json:"low_rank,omitempty"`
	Experts       int      `json:"experts,omitempty"`
	AttentionDim  int      `json:"attention_dim,omitempty"`
	NoSoftmax     bool     `json:"no_softmax,omitempty"`
	Heads         int      `json:"heads,omitempty"`
	Residual      bool     `json:"residual,omitempty"`
	Scale         bool     `json:"scale,omitempty"`
	LayerNorm     bool     `json:"layer_norm,omitempty"`
	Factor        float32  `json:"factor,omitempty"`
	OutputDropout float32  `json:"output_dropout,omitempty"`
}

// blockTypes lists the types of blocks. A new one is a file that defines it, and a line here.
var blockTypes = []blockType{
	embeddingBlock, weightsBlock, denseBlock, biasBlock,
	concatBlock, zipBlock,
	sumBlock, sumVectorsBlock, addBlock, multiplyBlock, dotBlock,
	linearBlock, mlpBlock,
	layerNormBlock,
	dropoutBlock,
	fmBlock, ffmBlock, pairProductsBlock, biInteractionBlock, cinBlock,
	crossBlock, crossV2Block,
	selfAttentionBlock, attentionPoolBlock,
	gateBlock, fusionBlock,
	mixtureBlock,
	historyBlock, poolBlock,
	targetAttentionBlock,
	transformerBlock, causalEncoderBlock,
	towersBlock,
}

// blockType is a kind of block.
type blockType struct {
	name string
	// doc says what it computes, for the reference of the job file.
	doc string
	// least and most bound the number of its inputs.
	least, most int
	// joins says that several inputs are concatenated, so that build sees one.
	joins bool
	// events is mapsEvents or reducesEvents if it can read the events of a history.
	events int
	// settings names those of Block that it takes, separated by blanks.
	settings string
	// build checks the shapes of the inputs. The caller adds them and the block's name to an error.
	build func(b *site) (op, error)
}

const (
	// mapsEvents treats each event as it would a sample.
	mapsEvents = 1 + iota
	// reducesEvents computes one result for each sample from the events that are its first input.
	reducesEvents
)

// blocksMax bounds the blocks of a network, and the inputs of a block.
const blocksMax = 1024

// BlockType describes a type of block to users.
type BlockType struct {
	Name, Doc string
	Settings  []string
}

// BlockTypes lists the values of Block.Type.
func BlockTypes() (all []BlockType) {
	for _, t := range blockTypes {
		all = append(all, BlockType{t.name, t.doc, strings.Fields(t.settings)})
	}
	return all
}

// shape is that of a block's result for one sample: so many vectors of dim numbers each.
type shape struct{ fields, dim int }

func flat(width int) shape { return shape{1, width} }

func (s shape) width() int { return s.fields * s.dim }

func (s shape) String() string {
	if s.fields == 1 {
		return fmt.Sprintf("[%d]", s.dim)
	}
	return fmt.Sprintf("[%d x %d]", s.fields, s.dim)
}

// op is a block that is ready to run. Only shape, forward, backward and graph are required.
type op struct {
	shape
	params []Param
	// flops counts the operations for one sample. The default is two for each parameter.
	flops int
	// forward returns the result [c.n, width]. It must not change the inputs.
	forward func(c *call) []float32
	// backward overwrites c.dp and c.dx. It may use c.dy as scratch.
	backward func(c *call)
	// graph describes forward for ONNX. A block without inputs is given some matrix with a row for each sample.
	graph func(g *onnx.Graph, p, x []onnx.Value) onnx.Value

	// zero marks the numbers of the result that are 0 in every sample. It may be nil.
	zero []bool
	// layerInputs adds to what LayerInputs returns.
	layerInputs func(c *call, to map[string][]float32)
	// reduces says that the result has a row for each sample, although the first input has one for each event.
	reduces bool
	// adds says that backward obeys c.add, which saves a pass over the gradient of its only input.
	adds bool
	// same returns how many of the first results are equal in all samples, given c.same.
	same   func(c *call) int
	scorer layer.Scorer
	// useBF16 and useInt8 serve SetCompute, and onlyInputs OnlyDimensions.
	useBF16    func()
	useInt8    func(*layer.Int8)
	onlyInputs func(used []bool)
	// goOn and pieceSamples serve Separate. A block with parameters needs goOn for that, and wholeLanes rules it out.
	wholeLanes   bool
	goOn         func()
	pieceSamples func() int
	// deferSums serves Defer. A block with parameters needs it for that.
	deferSums func(*layer.Deferred)
}

// call has the operands of a block's forward and backward pass.
type call struct {
	in *Input
	n  int
	// p are the block's tensors and x its inputs, [n, width] each. dp, dx and dy are gradients.
	p, dp, x, dx [][]float32
	dy           []float32
	// add says that dx[0] has a gradient already, which is added to.
	add bool
	// same is, by input, how many of its first numbers are known to be equal in all samples.
	same []int

	y     []float32
	width int
}

// result returns memory for the block's result.
func (c *call) result() []float32 {
	c.y = layer.Grow(c.y, c.n*c.width)
	return c.y
}

// stream returns the random stream that site.stream has numbered.
func (c *call) stream(number uint64) uint64 {
	if number == 0 {
		return c.in.Stream
	}
	return random.Stream(c.in.Stream, random.Dropout, 0, number, 0)
}

// weightsOf counts the elements of the tensors that are trained.
func weightsOf(params []Param) (n int) {
	for _, p := range params {
		if p.Kind == Weight {
			n += p.Size()
		}
	}
	return n
}

// row returns row i of a matrix.
func row(matrix []float32, i, width int) []float32 { return matrix[i*width : (i+1)*width] }

// checkSettings refuses the settings that the type does not take, and numbers that are out of range.
func (t blockType) checkSettings(b Block) error {
	b.Name, b.Type, b.Inputs, b.Task = "", "", nil, ""
	v, takes := reflect.ValueOf(b), strings.Fields(t.settings)
	for i := range v.NumField() {
		if f := v.Field(i); f.IsZero() || f.Kind() == reflect.Slice && f.Len() == 0 {
			continue
		}
		name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		if !slices.Contains(takes, name) {
			return fmt.Errorf("%s: block type %s does not have this setting; it has %s", name, t.name, cmp.Or(strings.Join(takes, ", "), "none"))
		}
		var faults faultList
		switch x := v.Field(i).Interface().(type) {
		case int:
			if most := cmp.Or(settingMax[name], HiddenWidthMax); x < 1 || x > most {
				faults.add("%s: %d is not in [1, %d]", name, x, most)
			}
		case float32:
			if name != "factor" {
				faults.probability(name, x)
			}
		case []int:
			faults.widths(name, x)
		}
		if err := faults.first(); err != nil {
			return err
		}
	}
	return nil
}

var settingMax = map[string]int{"last": EventsMax, "layers": CrossLayersMax, "low_rank": LowRankMax, "experts": ExpertsMax, "attention_dim": AttentionDimMax}
