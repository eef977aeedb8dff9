package replica

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// recentBytes of entries that were applied stay in memory, for followers that are not
// as far. New memory costs more than anything else that is done with an entry, so others
// shall have it soon: see use.
const recentBytes = 2 << 20

// recent is a log with its newest entries in memory: those that were not applied yet,
// which are read once more then, and some before them.
type recent struct {
	raft.LogStore
	most    int           // entries that are kept
	applied func() uint64 // the newest entry that needs not be read to be applied

	// mu guards what follows.
	mu    sync.Mutex
	kept  []*raft.Log // without gaps
	bytes int         // of their data
	uses  map[command]use
	// usesBefore is how many uses were left when they were last looked through.
	usesBefore int
	// skimmed are the terms of commands by index, while raft starts: it looks through the log for changes of members, and
	// gigabytes need not be read for that.
	skimmed map[uint64]uint64
}

// IsMonotonic tells raft whether the log accepts gaps.
func (c *recent) IsMonotonic() bool {
	m, ok := c.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// GetLog returns an entry, whose data must not be changed. A command that is far ahead of its turn has none: see readCommands.
func (c *recent) GetLog(index uint64, l *raft.Log) error {
	if c.find(index, l) {
		return nil
	}
	err := c.LogStore.GetLog(index, l)
	if l.Type == raft.LogCommand && index > c.applied()+replayAhead {
		l.Data = nil
	}
	return err
}

func (c *recent) find(index uint64, l *raft.Log) (found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term, ok := c.skimmed[index]; ok {
		*l = raft.Log{Index: index, Term: term, Type: raft.LogCommand}
		return true
	}
	if len(c.kept) == 0 || index < c.kept[0].Index || index > c.kept[len(c.kept)-1].Index {
		return false
	}
	*l = *c.kept[index-c.kept[0].Index]
	c.change(l.Data, func(u *use) { u.users++ })
	return true
}

// skim lets GetLog leave out the data of these commands, or of none.
func (c *recent) skim(terms map[uint64]uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skimmed = terms
}

// StoreLog appends an entry.
func (c *recent) StoreLog(l *raft.Log) error { return c.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries and keeps them.
func (c *recent) StoreLogs(logs []*raft.Log) error {
	if err := c.LogStore.StoreLogs(logs); err != nil {
		return fmt.Errorf("store entries: %w", err)
	}
	applied := c.applied()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		if n := len(c.kept); n > 0 && l.Index != c.kept[n-1].Index+1 {
			c.forget()
		}
		c.kept = append(c.kept, l)
		c.bytes += len(l.Data)
		c.change(l.Data, func(u *use) { u.kept = true })
	}
	gone := 0
	for gone < len(c.kept)-c.most || gone < len(c.kept) && c.kept[gone].Index <= applied && c.bytes > recentBytes {
		c.bytes -= len(c.kept[gone].Data)
		c.change(c.kept[gone].Data, func(u *use) { u.kept = false })
		gone++
	}
	n := copy(c.kept, c.kept[gone:])
	clear(c.kept[n:])
	c.kept = c.kept[:n]
	return nil
}

// DeleteRange deletes entries at either end.
func (c *recent) DeleteRange(lo, hi uint64) error {
	c.mu.Lock()
	c.forget()
	c.mu.Unlock()
	return c.LogStore.DeleteRange(lo, hi)
}

// forget is called with mu held.
func (c *recent) forget() {
	for _, l := range c.kept {
		c.change(l.Data, func(u *use) { u.kept = false })
	}
	clear(c.kept)
	c.kept, c.bytes = c.kept[:0], 0
}
