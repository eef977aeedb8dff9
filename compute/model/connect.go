package model

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// connector turns a list of blocks into a network.
type connector struct {
	net  *network
	spec Spec
	sig  Signature
	// results has the result of every block so far, by name, and read has the names of the blocks that are used.
	results map[string]*value
	read    map[string]bool
	// ports has the fields and dense inputs that some block reads.
	ports map[string]bool
	sides map[string]sides // by block
	flops int              // of all nodes so far
	// streams counts the random streams that are derived from the lane's, and laneStream says that its own is taken.
	streams    uint64
	laneStream bool
}

// tensorsMax bounds the tensors of a network, whose ids have 16 bits.
const tensorsMax = 4096

// connect builds the network of s.Blocks. An error begins with the setting that is at fault.
func connect(s Spec, sig Signature) (*network, error) {
	c := &connector{net: &network{sig: sig, pooled: make([]bool, len(sig.Fields))}, spec: s, sig: sig,
		sides: map[string]sides{}, results: map[string]*value{}, read: map[string]bool{}, ports: map[string]bool{}}
	if len(s.Blocks) > blocksMax {
		return nil, c.at(-1, fmt.Errorf("the network has %d blocks, at most %d are possible", len(s.Blocks), blocksMax))
	}
	for i, b := range s.Blocks {
		if err := c.block(b); err != nil {
			return nil, c.at(i, err)
		}
	}
	if err := c.outputs(); err != nil {
		return nil, err
	}
	if err := c.checkAllUsed(); err != nil {
		return nil, err
	}
	return c.net, c.orderSources()
}

// at says where an error is: in block i, or for -1 in the list as a whole.
func (c *connector) at(i int, err error) error {
	switch {
	case c.spec.Name != Custom:
		return fmt.Errorf("name: model %s cannot be built: %w", c.spec.Name, err)
	case i < 0:
		return fmt.Errorf("blocks: %w", err)
	}
	return fmt.Errorf("blocks[%d]: %w", i, err)
}

var blockName = regexp.MustCompile(`^[A-Za-z_][\w.-]{0,127}$`)

func (c *connector) block(b Block) error {
	t := slices.IndexFunc(blockTypes, func(t blockType) bool { return t.name == b.Type })
	switch {
	case !blockName.MatchString(b.Name) || strings.HasPrefix(b.Name+".", SelectorPrefix):
		return fmt.Errorf("name: %q cannot name a block; use up to 128 letters, digits and _.- with a letter first, but not selector", b.Name)
	case c.results[b.Name] != nil:
		return fmt.Errorf("name: there is a block %s already", b.Name)
	case t < 0:
		return fmt.Errorf("type: there is no block type %q", b.Type)
	}
	kind := blockTypes[t]
	if err := kind.checkSettings(b); err != nil {
		return err
	}
	at, err := c.site(b, kind)
	if err != nil {
		return err
	}
	params, flops := len(c.net.params), c.flops
	skipped := at.narrow()
	o, err := kind.build(at)
	if err == nil {
		err = c.checkSize(o)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c.named(b), err)
	}
	c.results[b.Name] = c.add(o, at.in)
	c.net.blocks = append(c.net.blocks, placed{b, c.results[b.Name].width(), c.net.params[params:], at.names, skipped})
	c.net.described = append(c.net.described, BlockInfo{b, c.results[b.Name].String(), weightsOf(c.net.params[params:]), c.flops - flops})
	return nil
}

// site finds the inputs of a block.
func (c *connector) site(b Block, kind blockType) (*site, error) {
	switch n := len(b.Inputs); {
	case n < kind.least:
		return nil, fmt.Errorf("inputs: block %s has %d, and type %s needs at least %d", b.Name, n, b.Type, kind.least)
	case n > kind.most:
		return nil, fmt.Errorf("inputs: block %s has %d, and type %s takes at most %d", b.Name, n, b.Type, kind.most)
	}
	at := &site{Block: b, connector: c}
	for _, name := range b.Inputs {
		if c.results[name] == nil {
			return nil, fmt.Errorf("inputs: block %s reads %q, which is none of the blocks above it (%s)", b.Name, name, strings.Join(slices.Sorted(maps.Keys(c.results)), ", "))
		}
		at.in, c.read[name] = append(at.in, c.results[name]), true
		c.sides[b.Name] = c.sides[b.Name].with(c.sides[name])
	}
	if err := at.checkEvents(kind); err != nil {
		return nil, fmt.Errorf("%s: %w", c.named(b), err)
	}
	if kind.joins {
		at.join()
	}
	return at, nil
}

// named describes a block and the shapes of its inputs, for an error.
func (c *connector) named(b Block) string {
	var inputs []string
	for _, name := range b.Inputs {
		inputs = append(inputs, fmt.Sprint(name, " ", c.results[name]))
	}
	if len(inputs) == 0 {
		return fmt.Sprintf("block %s (%s)", b.Name, b.Type)
	}
	return fmt.Sprintf("block %s (%s of %s)", b.Name, b.Type, strings.Join(inputs, " and "))
}

func (c *connector) checkSize(o op) error {
	if o.width() < 1 || o.width() > ElementsMax {
		return fmt.Errorf("its result would have %d numbers, which is not in [1, %d]", o.width(), ElementsMax)
	}
	if len(c.net.params)+len(o.params) > tensorsMax {
		return fmt.Errorf("the network would have more than %d tensors", tensorsMax)
	}
	for _, p := range o.params {
		if slices.Max(p.Shape) > ElementsMax || p.Size() > ElementsMax {
			return fmt.Errorf("tensor %s has more than %d elements; make its layer smaller", p.Name, ElementsMax)
		}
		if slices.ContainsFunc(c.net.params, func(other Param) bool { return other.Name == p.Name }) {
			return fmt.Errorf("another block has a tensor %s too; rename one of the two", p.Name)
		}
	}
	return nil
}

// add appends a node and returns its result. An op without a forward pass stands for its input.
func (c *connector) add(o op, in []*value) *value {
	if o.forward == nil {
		return in[0]
	}
	n := len(in)
	b := &node{op: o, inputs: in, firstParam: len(c.net.params), parts: make([][]float32, n),
		out:  &value{shape: o.shape, zero: o.zero, given: len(o.params) == 0 && !slices.ContainsFunc(in, func(v *value) bool { return !v.given })},
		call: call{in: &c.net.in, x: make([][]float32, n), dx: make([][]float32, n), same: make([]int, n), width: o.width()}}
	rows := 1
	if n > 0 && !o.reduces && in[0].history != nil {
		b.out.history, rows = in[0].history, in[0].history.Last
	}
	c.flops += rows * cmp.Or(o.flops, 2*weightsOf(o.params))
	c.net.nodes, c.net.params = append(c.net.nodes, b), append(c.net.params, o.params...)
	return b.out
}

// outputs joins the logits of the tasks.
func (c *connector) outputs() error {
	blocks, tasks := slices.Clone(c.spec.Blocks), c.sig.Tasks
	if len(tasks) == 1 && !slices.ContainsFunc(blocks, func(b Block) bool { return b.Task != "" }) {
		blocks[len(blocks)-1].Task = tasks[0].Name
	}
	logits := make([]*value, len(tasks))
	for i, b := range blocks {
		switch t, result := portNamed(tasks, b.Task), c.results[b.Name]; {
		case b.Task == "":
		case t < 0:
			return c.at(i, fmt.Errorf("task: the job has no task %q", b.Task))
		case logits[t] != nil:
			return c.at(i, fmt.Errorf("task: an earlier block has task %s already; add the two up", b.Task))
		case tasks[t].Item != (b.Type == towersBlock.name):
			return c.at(i, errors.New("the network of a retrieval task, and no other, ends with a block of type towers, as model two_tower does"))
		case !tasks[t].Item && (result.width() != tasks[t].Size || result.history != nil):
			return c.at(i, fmt.Errorf("block %s has the shape %s, and task %s needs %s; end with an mlp or linear block whose outputs are %d",
				b.Name, result, b.Task, flat(tasks[t].Size), tasks[t].Size))
		default:
			logits[t], c.read[b.Name] = result, true
		}
	}
	if t := slices.Index(logits, nil); t >= 0 {
		return c.at(-1, fmt.Errorf("no block computes task %s; name it in the setting task of one", tasks[t].Name))
	}
	c.net.out = c.add(concat(logits), logits)
	return nil
}

// checkAllUsed refuses a block or a field that has no effect, which is most likely an oversight.
func (c *connector) checkAllUsed() error {
	for i, b := range c.spec.Blocks {
		if !c.read[b.Name] {
			return c.at(i, fmt.Errorf("nothing reads block %s; make it an input of a later block, or remove it", b.Name))
		}
	}
	for _, p := range slices.Concat(c.sig.Fields, c.sig.Dense) {
		if !c.ports[p.Name] && !p.Optional && !p.Unused {
			return c.at(-1, fmt.Errorf("no block reads %q; add it to the fields of a block, or remove it from spec.data", p.Name))
		}
	}
	return nil
}

// orderSources puts the columns into the order that the embedding tables expect.
func (c *connector) orderSources() error {
	order := append([]string{Linear}, EmbeddingColumns()...)
	place := func(v *value) int {
		switch {
		case v.history != nil:
			return len(order)
		case v.given:
			return len(order) + 1
		}
		return slices.Index(order, v.column)
	}
	slices.SortStableFunc(c.net.sources, func(a, b *value) int { return place(a) - place(b) })
	embedded := false
	for _, v := range c.net.sources {
		if embedded = embedded || v.column == Embedding; v.column == "" {
			break
		}
		if v.column != Linear && !embedded {
			return c.at(-1, fmt.Errorf("column %s is for a second embedding of each value, and no block reads the first", v.column))
		}
		c.net.columns = append(c.net.columns, Column{v.column, v.dim})
	}
	return nil
}

func portNamed(ports []Port, name string) int {
	return slices.IndexFunc(ports, func(p Port) bool { return p.Name == name })
}
