// Package storetest has a store.Store in memory, for tests and the simulation.
package storetest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/coordinator/store"
)

// ErrClosed says that the store was closed.
var ErrClosed = errors.New("store is closed")

// Memory stands in for an etcd cluster within one process: what it holds ends
// with it. Several coordinators share one, each through its own Open.
type Memory struct {
	// mu guards everything below.
	mu        sync.Mutex
	terms     int64
	entries   map[string]store.Entry
	elections map[string][]*memoryLeadership // candidates in order; the first leads
}

// NewMemory returns an empty memory store.
func NewMemory() *Memory {
	return &Memory{entries: map[string]store.Entry{}, elections: map[string][]*memoryLeadership{}}
}

// Open returns a store on this memory, as a client connection would be.
func (m *Memory) Open() store.Store { return &memoryStore{memory: m, closed: make(chan struct{})} }

// Expire takes the leadership of the named election away from its leader, as a
// lease that ran out does.
func (m *Memory) Expire(election string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if q := m.elections[election]; len(q) > 0 {
		m.drop(q[0])
	}
}

// drop removes a candidate and lets the next one lead. The caller holds mu.
func (m *Memory) drop(l *memoryLeadership) {
	q := m.elections[l.election]
	i := slices.Index(q, l)
	if i < 0 {
		return
	}
	q = slices.Delete(q, i, i+1)
	m.elections[l.election] = q
	close(l.done)
	if i == 0 && len(q) > 0 {
		close(q[0].leads)
	}
}

type memoryStore struct {
	memory *Memory
	once   sync.Once
	closed chan struct{}
}

func (s *memoryStore) open(ctx context.Context) error {
	select {
	case <-s.closed:
		return ErrClosed
	default:
		return ctx.Err()
	}
}

func (s *memoryStore) Get(ctx context.Context, key string) (store.Entry, error) {
	if err := s.open(ctx); err != nil {
		return store.Entry{}, err
	}
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	e, ok := s.memory.entries[key]
	if !ok {
		return store.Entry{}, store.ErrNotFound
	}
	e.Value = slices.Clone(e.Value)
	return e, nil
}

func (s *memoryStore) Range(ctx context.Context, prefix string) ([]store.Entry, error) {
	if err := s.open(ctx); err != nil {
		return nil, err
	}
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	var all []store.Entry
	for key, e := range s.memory.entries {
		if strings.HasPrefix(key, prefix) {
			e.Value = slices.Clone(e.Value)
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b store.Entry) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

func (s *memoryStore) Campaign(ctx context.Context, election string, c store.Candidate) (store.Leadership, error) {
	if err := s.open(ctx); err != nil {
		return nil, err
	}
	m := s.memory
	m.mu.Lock()
	for _, old := range slices.Clone(m.elections[election]) {
		if old.candidate.Node == c.Node {
			m.drop(old)
		}
	}
	m.terms++
	l := &memoryLeadership{memory: m, owner: s, election: election, candidate: c, term: m.terms,
		leads: make(chan struct{}), done: make(chan struct{})}
	m.elections[election] = append(m.elections[election], l)
	if len(m.elections[election]) == 1 {
		close(l.leads)
	}
	m.mu.Unlock()

	var err error
	select {
	case <-l.leads:
		return l, nil
	case <-l.done:
		err = store.ErrFenced
	case <-s.closed:
		err = ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	l.Resign(context.Background())
	return nil, err
}

func (s *memoryStore) Leader(ctx context.Context, election string) (store.Candidate, error) {
	if err := s.open(ctx); err != nil {
		return store.Candidate{}, err
	}
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	q := s.memory.elections[election]
	if len(q) == 0 {
		return store.Candidate{}, store.ErrNoLeader
	}
	return q[0].candidate, nil
}

func (s *memoryStore) Close() error {
	s.once.Do(func() {
		close(s.closed)
		s.memory.mu.Lock()
		defer s.memory.mu.Unlock()
		for _, q := range s.memory.elections {
			for _, l := range slices.Clone(q) {
				if l.owner == s {
					s.memory.drop(l)
				}
			}
		}
	})
	return nil
}

type memoryLeadership struct {
	memory    *Memory
	owner     *memoryStore
	election  string
	candidate store.Candidate
	term      int64
	leads     chan struct{} // closed when it is its turn
	done      chan struct{} // closed when it was removed from the queue
}

func (l *memoryLeadership) Term() int64           { return l.term }
func (l *memoryLeadership) Done() <-chan struct{} { return l.done }

func (l *memoryLeadership) Resign(context.Context) error {
	l.memory.mu.Lock()
	defer l.memory.mu.Unlock()
	l.memory.drop(l)
	return nil
}

func (l *memoryLeadership) Write(ctx context.Context, ops ...store.Op) error {
	if err := store.CheckOps(ops); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	m := l.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if q := m.elections[l.election]; len(q) == 0 || q[0] != l {
		return store.ErrFenced
	}
	for _, op := range ops {
		switch op.Kind {
		case store.OpDelete:
			delete(m.entries, op.Key)
		case store.OpDeleteAll:
			maps.DeleteFunc(m.entries, func(key string, _ store.Entry) bool { return strings.HasPrefix(key, op.Key) })
		case store.OpPut:
			m.entries[op.Key] = store.Entry{Key: op.Key, Value: slices.Clone(op.Value)}
		}
	}
	return nil
}
