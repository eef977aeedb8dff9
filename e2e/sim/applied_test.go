package sim

import (
	"hash/maphash"
	"strconv"
	"strings"
	"sync"
)

// applied checks Raft's state machine safety: replicas that apply the same index apply the
// same entry. The states alone would not always show a breach, as workers send lost pushes again.
type applied struct {
	wrong *verdict

	mu      sync.Mutex
	entries map[entryKey]appliedEntry
	terms   map[replicaKey]uint64 // of the entry that each replica applied last
}

type entryKey struct {
	group string
	index uint64
}

// appliedEntry is the first that was applied at an index.
type appliedEntry struct {
	term, digest uint64
	node         string
}

func newApplied(wrong *verdict) *applied {
	return &applied{wrong: wrong, entries: map[entryKey]appliedEntry{}, terms: map[replicaKey]uint64{}}
}

// watch returns the replica.Config.OnApply of a replica. A group's name ends with its shard.
func (a *applied) watch(node, group string, killed <-chan struct{}) func(index, term uint64, data []byte) {
	shard, err := strconv.ParseUint(group[strings.LastIndex(group, "/")+1:], 10, 32)
	if err != nil {
		a.wrong.Errorf("the shard of group %s: %v", group, err)
	}
	return func(index, term uint64, data []byte) {
		select {
		case <-killed: // the ghost of a sole replica can commit what never reached its disk
			return
		default:
		}
		mine := appliedEntry{term, maphash.Bytes(seed, data), node}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.terms[replicaKey{node, uint32(shard)}] = term
		switch first, known := a.entries[entryKey{group, index}]; {
		case !known:
			a.entries[entryKey{group, index}] = mine
		case first.term != term || first.digest != mine.digest:
			a.wrong.Errorf("replicas apply different entries at index %d of %s: %s one of term %d with the digest %x, %s one of term %d with %x",
				index, group, first.node, first.term, first.digest, node, term, mine.digest)
		}
	}
}

// term returns the term of the entry that a server's replica has applied last.
func (a *applied) term(node string, shard uint32) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.terms[replicaKey{node, shard}]
}
