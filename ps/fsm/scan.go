package fsm

import (
	"fmt"
	"sync"

	"github.com/fathom-train/fathom/shard"
)

// Scan copies the keys and weights of at most n rows of a table, from row number from on. The rows are numbered in the order
// of their creation, or with byKey by ascending key; total is the number of all. version must be the current one: earlier
// versions are not kept whole.
func (s *State) Scan(byKey bool, run, version uint64, id uint16, from, n int) (keys []shard.Key, weights []float32, total int, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, err := s.ofRun(run)
	switch {
	case err != nil:
		return nil, nil, 0, err
	case version > m.version:
		return nil, nil, 0, fmt.Errorf("%w: version %d, the shard is at %d", ErrNotReached, version, m.version)
	case version < m.version:
		return nil, nil, 0, fmt.Errorf("%w: version %d, the shard is at %d", ErrVersionGone, version, m.version)
	}
	i := m.tableIndex(id)
	if i < 0 {
		return nil, nil, 0, fmt.Errorf("%w %d", ErrUnknownTable, id)
	}
	t := m.tables[i].table
	from = int(min(uint(from), uint(t.Rows())))
	rows := max(0, min(n, t.Rows()-from))
	keys, weights = make([]shard.Key, 0, rows), make([]float32, 0, rows*t.Width())
	add := func(k shard.Key, w []float32) {
		keys = append(keys, k)
		weights = append(weights, w...)
	}
	if byKey {
		t.ScanKeys(m.tables[i].sortedPart(s.applied, from, rows), add)
	} else {
		t.Scan(from, from+rows, add)
	}
	return keys, weights, t.Rows(), nil
}

// sortedKeys are the keys of a table as of an entry of the log. They are kept until a scan has reached their end.
type sortedKeys struct {
	mu      sync.Mutex // guards what follows
	applied uint64
	keys    []shard.Key
}

func (t *tableState) sortedPart(applied uint64, from, n int) []shard.Key {
	s := &t.sorted
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.keys) != t.table.Rows() || s.applied != applied {
		s.applied, s.keys = applied, t.table.SortedKeys()
	}
	part := s.keys[from : from+n]
	if from+n == len(s.keys) {
		s.keys = nil
	}
	return part
}
