package fsm

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/ps/wire"
)

// Sum adds up pushes that make up a branch of the tree of lanes, in the order of their lanes. It reads each of them once, and
// returns what Shorten would make of the push of a worker that had computed all these lanes. A single push may be returned as it
// is. memory gives the buffer of each command, whose content may be arbitrary.
func (s *State) Sum(memory func(bytes int) []byte, pushes [][][]byte) ([][]byte, error) {
	schema, _ := s.Schema() // an empty one rounds nothing
	if len(pushes) == 1 && !schema.RoundRows {
		return pushes[0], nil
	}
	return sum(memory, &schema, pushes)
}

func sum(memory func(bytes int) []byte, schema *Schema, pushes [][][]byte) ([][]byte, error) {
	var of summands
	shape := shape{widths: map[uint16]int{}, sizes: map[uint16]int{}, bf16: map[uint16]bool{}}
	for _, chunks := range pushes {
		l, err := laneOf(chunks)
		if err == nil {
			err = shape.join(l)
		}
		if err != nil {
			return nil, err
		}
		of.add(int(l.id().Lane), l)
	}
	id, err := of.branch()
	if err != nil {
		return nil, err
	}
	rounded := schema.mayRound(id)
	if len(pushes) == 1 && !rounded {
		return pushes[0], nil
	}
	out := wire.WritePush(id, shape.bytes, len(shape.widths)+len(shape.sizes), memory)
	g := adders.Get().(*merge)
	for _, table := range slices.Sorted(maps.Keys(shape.widths)) {
		width := shape.widths[table]
		for g.start(table, &of); len(g.heads) > 0; {
			rows := g.next(out.Room(width), width)
			rows.Table = table
			out.Section(rows, rounded && schema.roundsTable(table))
		}
	}
	for _, tensor := range slices.Sorted(maps.Keys(shape.sizes)) {
		g.writeTensor(out, &DenseTensor{ID: tensor, BF16: shape.bf16[tensor]}, shape.sizes[tensor], &of)
	}
	g.forget()
	adders.Put(g)
	return out.Chunks(), nil
}

// adders are *merge for sum.
var adders = sync.Pool{New: func() any { return new(merge) }}

// id is that of a lane with all its chunks.
func (l *lane) id() wire.PushID { return l.chunks[0].push.ID }

// branch returns the id of the sum of the pushes, or an error unless they make up a branch of the tree of lanes.
func (s *summands) branch() (wire.PushID, error) {
	id := s.of[0].id()
	next := id
	for _, l := range s.of {
		next.More = l.id().More
		if l.id() != next || id.Attempt != 0 {
			return id, fmt.Errorf("%w: a push of lane %d and %d more is not added to those from lane %d on", ErrMismatch, l.id().Lane, l.id().More, id.Lane)
		}
		next.Lane += 1 + next.More
	}
	id.More = next.Lane - id.Lane - 1
	if id.More&(id.More+1) != 0 || id.Lane&id.More != 0 {
		return id, fmt.Errorf("%w: lane %d and %d more are no branch of the tree of lanes", ErrMismatch, id.Lane, id.More)
	}
	return id, nil
}

// writeTensor writes the sum of a tensor's gradients, which are so many floats, part by part.
func (g *merge) writeTensor(out *wire.PushWriter, t *DenseTensor, size int, of *summands) {
	for at := 0; at < size; {
		part := out.Dense(t.ID, t.BF16, at, size-at)
		g.addTensor(t, at, part, of.first, of.of)
		at += len(part)
	}
}

// laneOf parses all commands of one push.
func laneOf(chunks [][]byte) (*lane, error) {
	if len(chunks) == 0 {
		return nil, fmt.Errorf("%w: push without a chunk", ErrInvalid)
	}
	l := &lane{chunks: make([]*chunk, len(chunks))}
	for i, cmd := range chunks {
		c := &chunk{cmd: cmd}
		if err := c.parse(); err != nil {
			return nil, fmt.Errorf("chunk %d: %w", i, err)
		}
		if int(c.push.Chunk) != i || int(c.push.Chunks) != len(chunks) || i > 0 && c.push.ID != l.chunks[0].push.ID {
			return nil, fmt.Errorf("%w: chunk %d of %d is number %d of %d", ErrMismatch, i, len(chunks), c.push.Chunk, c.push.Chunks)
		}
		if err := l.checkOrder(&c.push); err != nil {
			return nil, fmt.Errorf("chunk %d: %w", i, err)
		}
		l.chunks[i], l.have, l.top = c, i+1, i
	}
	return l, nil
}

// shape is what the rows and tensors of pushes are like.
type shape struct {
	widths map[uint16]int  // of gradients, by table
	sizes  map[uint16]int  // by dense tensor
	bf16   map[uint16]bool // likewise
	bytes  int             // at most, of what is added up
}

// join adds what another push has. It refuses what does not go together.
func (s *shape) join(l *lane) error {
	sizes := map[uint16]int{}
	for _, c := range l.chunks {
		for _, r := range c.push.Rows {
			if w, there := s.widths[r.Table]; there && w != r.Width {
				return fmt.Errorf("%w: gradients of table %d have widths of %d and %d", ErrMismatch, r.Table, w, r.Width)
			}
			s.widths[r.Table] = r.Width
			s.bytes += len(r.Keys) * (12 + 4*r.Width)
		}
		for _, d := range c.push.Dense {
			if d.Offset != sizes[d.ID] {
				return fmt.Errorf("%w: dense tensor %d continues at element %d, not %d", ErrMismatch, d.ID, d.Offset, sizes[d.ID])
			}
			if bf16, there := s.bf16[d.ID]; there && bf16 != d.BF16 {
				return fmt.Errorf("%w: gradients of dense tensor %d in two formats", ErrMismatch, d.ID)
			}
			s.bf16[d.ID] = d.BF16
			sizes[d.ID] += len(d.Values)
		}
	}
	if len(s.sizes) > 0 && len(sizes) > 0 && !maps.Equal(s.sizes, sizes) {
		return fmt.Errorf("%w: dense tensors of %v and %v elements", ErrMismatch, s.sizes, sizes)
	}
	for id, n := range sizes {
		if s.sizes[id] == 0 {
			s.bytes += 4 * n
		}
		s.sizes[id] = n
	}
	return nil
}

// addsLanes reports whether a push may have the gradients of several lanes.
func (s *Schema) addsLanes() bool { return !s.Async && s.NoiseScale == 0 }

// Awaits reports whether the push that belongs beside this one in the tree of lanes is still
// to come: then the two can be added.
func (s *State) Awaits(id wire.PushID) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m := s.model
	if m == nil || !m.schema.addsLanes() || id.Step <= m.version || id.Step-m.version > uint64(len(m.openSteps)) {
		return false
	}
	lanes := 1 + int(id.More)
	beside := int(id.Lane) ^ lanes
	if max(int(id.Lane), beside)+lanes > m.schema.Lanes {
		return false
	}
	id.Lane = uint16(beside)
	return !m.openStep(id.Step).covers(id)
}
