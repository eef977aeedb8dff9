package replica

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// When a replica replays its log, raft queues 2,048 entries for the state machine, which are up to 512 MiB for each group.
// Slowing it down would hold up its main loop, and with it votes and new entries. So it gets these commands without their data,
// and whoever applies or sends one reads it again.

// replayAhead is how many entries before their turn still have their data.
const replayAhead = 16

// readCommands gives their data to those commands that lack them. Entries of the same index and term are equal.
func readCommands(from raft.LogStore, entries []*raft.Log) error {
	for _, l := range entries {
		if from == nil || l.Type != raft.LogCommand || len(l.Data) > 0 {
			continue
		}
		var stored raft.Log
		if err := from.GetLog(l.Index, &stored); err != nil {
			return fmt.Errorf("read entry %d again: %w", l.Index, err)
		}
		if stored.Term != l.Term {
			return fmt.Errorf("entry %d of term %d was replaced by one of term %d", l.Index, l.Term, stored.Term)
		}
		if len(stored.Data) > 0 { // otherwise it may be a proposal that others read
			l.Data = stored.Data
		}
	}
	return nil
}
