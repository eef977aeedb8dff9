package model

import (
	"cmp"
	"errors"
	"slices"
)

// site is what a type of block builds from. A block may consist of several steps, which its build adds one by one.
type site struct {
	Block
	*connector
	in []*value
	// names are those of the fields that it reads.
	names []string
	// err is the first error of a step.
	err error
}

// step adds a node of the block. After an error it adds nothing.
func (b *site) step(o op, in ...*value) *value {
	if b.err == nil {
		b.err = b.checkSize(o)
	}
	if b.err != nil {
		return b.in[0]
	}
	return b.add(o, in)
}

// part adds a block of another type as a step. Its name continues that of the whole.
func (b *site) part(kind blockType, settings Block, in ...*value) *value {
	settings.Name = b.Name + "." + settings.Name
	at := &site{Block: settings, connector: b.connector, in: in}
	o, err := kind.build(at)
	b.err = cmp.Or(b.err, err)
	return b.step(o, at.in...)
}

// ends makes the result of a step that of the block.
func (b *site) ends(v *value) (op, error) {
	b.in = []*value{v}
	return op{shape: v.shape}, b.err
}

// sides names one field of the user and one of the item that a block depends on, if there are any.
type sides struct{ user, item string }

func (s sides) with(other sides) sides {
	return sides{cmp.Or(s.user, other.user), cmp.Or(s.item, other.item)}
}

// reads notes that the block depends on a field or a dense input.
func (b *site) reads(p Port) {
	own := sides{user: p.Name}
	if p.Item {
		own = sides{item: p.Name}
	}
	b.ports[p.Name], b.sides[b.Name] = true, b.sides[b.Name].with(own)
}

// checkEvents refuses histories where the type does not take them.
func (b *site) checkEvents(kind blockType) error {
	for i, v := range b.in {
		switch {
		case kind.events == reducesEvents && (i == 0) != (v.history != nil):
			return errors.New("its first input, and no other, must be the events of a history")
		case kind.events == mapsEvents && v.history != b.in[0].history:
			return errors.New("either none of its inputs or all must be the events of one history")
		case v.history != nil && (kind.events == 0 || b.BatchNorm):
			return errors.New("it cannot read events; reduce them to one vector first, with pool or target_attention")
		}
	}
	return nil
}

// join replaces the inputs by their concatenation.
func (b *site) join() { b.in = []*value{b.add(concat(b.in), b.in)} }

// joinVectors is join for inputs whose vectors must stay apart.
func (b *site) joinVectors() error {
	if slices.ContainsFunc(b.in, func(v *value) bool { return v.dim != b.in[0].dim }) {
		return errors.New("all vectors must have the same length; a linear block can change one")
	}
	b.join()
	return nil
}

// stream numbers a random stream that no other block has. The first block that is main gets that of the lane itself.
func (b *site) stream(main bool) uint64 {
	if main && !b.laneStream {
		b.laneStream = true
		return 0
	}
	b.streams++
	return b.streams
}
