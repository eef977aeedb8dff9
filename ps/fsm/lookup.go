package fsm

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// Floats returns the number of floats Lookup writes for a request.
func (s *State) Floats(req *wire.PullRequest) (int, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, err := s.ofRun(req.Run)
	if err != nil {
		return 0, err
	}
	return m.floats(req)
}

func (m *model) floats(req *wire.PullRequest) (int, error) {
	n := 0
	for _, t := range req.Tables {
		i := m.tableIndex(t.Table)
		if i < 0 {
			return 0, fmt.Errorf("%w %d", ErrUnknownTable, t.Table)
		}
		if w := t.Packing.Width; w != 0 && w != m.tables[i].width {
			return 0, fmt.Errorf("%w %d with rows of %d weights: they have %d", ErrUnknownTable, t.Table, w, m.tables[i].width)
		}
		if len(t.Keys) > (wire.MaxPullFloats-n)/m.tables[i].width {
			return 0, fmt.Errorf("%w: more than %d floats", ErrTooLarge, wire.MaxPullFloats)
		}
		n += len(t.Keys) * m.tables[i].width
	}
	for _, id := range req.Dense {
		i := m.tensorIndex(id)
		if i < 0 {
			return 0, fmt.Errorf("%w %d", ErrUnknownTensor, id)
		}
		if m.dense[i].schema.Size > wire.MaxPullFloats-n {
			return 0, fmt.Errorf("%w: more than %d floats", ErrTooLarge, wire.MaxPullFloats)
		}
		n += m.dense[i].schema.floats(req.BF16)
	}
	return n, nil
}

// Lookup writes the weights a request names, as they are at a version, in the
// order of the request: for each table its keys, then each dense tensor whole.
// dst must have the length Floats returned. It never changes the state: an
// absent row reads as its initial weights, or as zeros if the request is for
// scoring. The version of the request itself is not looked at.
func (s *State) Lookup(version uint64, req *wire.PullRequest, dst []float32) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, err := s.ofRun(req.Run)
	if err != nil {
		return err
	}
	n, err := m.floats(req)
	if err != nil {
		return err
	}
	if n != len(dst) {
		return fmt.Errorf("read of %d floats into %d", n, len(dst))
	}
	var parts [][]float32
	for _, size := range m.sizes(req) {
		parts = append(parts, dst[:size])
		dst = dst[size:]
	}
	return m.lookupAt(version, req, parts)
}

// LookupInto is Lookup at the request's version, with a destination of its own for each table and each dense tensor.
func (s *State) LookupInto(req *wire.PullRequest, to [][]float32) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, err := s.ofRun(req.Run)
	if err != nil {
		return err
	}
	if _, err := m.floats(req); err != nil {
		return err
	}
	if sizes := m.sizes(req); !slices.EqualFunc(sizes, to, func(size int, dst []float32) bool { return size == len(dst) }) {
		return fmt.Errorf("read of %v floats into destinations of other sizes", sizes)
	}
	return m.lookupAt(req.Version, req, to)
}

// sizes returns the floats of each table and each dense tensor of a request that floats has accepted.
func (m *model) sizes(req *wire.PullRequest) []int {
	sizes := make([]int, 0, len(req.Tables)+len(req.Dense))
	for _, t := range req.Tables {
		sizes = append(sizes, len(t.Keys)*m.tables[m.tableIndex(t.Table)].width)
	}
	for _, id := range req.Dense {
		sizes = append(sizes, m.dense[m.tensorIndex(id)].schema.floats(req.BF16))
	}
	return sizes
}

// lookupAt finds the images that restore a version, and reads.
func (m *model) lookupAt(version uint64, req *wire.PullRequest, to [][]float32) error {
	if version > m.version {
		return fmt.Errorf("%w: version %d, the shard is at %d", ErrNotReached, version, m.version)
	}
	behind := m.version - version
	if m.schema.Async {
		// The newest state serves every step that may be open on another shard,
		// which is as far behind as in mode sync.
		if behind > uint64(1+2*m.schema.PipelineDepth) {
			return fmt.Errorf("%w: version %d, the shard is at %d", ErrVersionGone, version, m.version)
		}
		m.lookup(m.version, nil, req, to)
		return nil
	}
	if behind > uint64(len(m.images)) {
		return fmt.Errorf("%w: version %d, the shard is at %d and keeps %d before it", ErrVersionGone, version, m.version, len(m.images))
	}
	m.lookup(version, m.images[len(m.images)-int(behind):], req, to)
	return nil
}

// lookup reads the current weights and lays the images over them, newest
// first, so that the one next to the version asked for is on top.
func (m *model) lookup(version uint64, images []*image, req *wire.PullRequest, to [][]float32) {
	rows, dense := to[:len(req.Tables)], to[len(req.Tables):]
	floats := 0
	for _, dst := range rows {
		floats += len(dst)
	}
	parallel.For(len(rows), threadsFor(len(rows), floats), func(_, at int) { m.lookupRows(version, images, req, at, rows[at]) })
	for at, id := range req.Dense {
		i := m.tensorIndex(id)
		from := m.dense[i].weights()
		for _, image := range slices.Backward(images) {
			if old := image.dense[i]; len(old) > 0 {
				from = old
			}
		}
		if req.BF16 && m.dense[i].schema.BF16 {
			kernel.PackBF16(dense[at], from)
		} else {
			copy(dense[at], from)
		}
	}
}

// lookupRows is lookup for one table of the request.
func (m *model) lookupRows(version uint64, images []*image, req *wire.PullRequest, at int, dst []float32) {
	keys := req.Tables[at].Keys
	i := m.tableIndex(req.Tables[at].Table)
	threads := threadsWithin(len(dst))
	if threads == 1 {
		m.lookupKeys(version, images, req.Scoring, i, keys, dst)
		return
	}
	width := m.tables[i].width
	parallel.For(threads, threads, func(_, part int) {
		lo, hi := part*len(keys)/threads, (part+1)*len(keys)/threads
		m.lookupKeys(version, images, req.Scoring, i, keys[lo:hi], dst[lo*width:hi*width])
	})
}

// lookupKeys is lookup for some keys of table i.
func (m *model) lookupKeys(version uint64, images []*image, scoring bool, i int, keys []shard.Key, dst []float32) {
	t := m.tables[i]
	step := version - m.schema.Base
	if scoring {
		t.table.GatherTrained(dst, keys, step)
	} else {
		t.table.GatherAt(dst, keys, step)
	}
	if len(images) > 0 && t.table.Lazy() {
		m.overlayLazy(dst, keys, images, i, step)
		return
	}
	for _, image := range slices.Backward(images) {
		image.tables[i].overlay(dst, keys, t.width)
	}
}
