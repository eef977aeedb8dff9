package fsm

import (
	"bytes"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
)

// Gradients of rows are most of a large job's log. With Schema.RoundRows, a step rounds their sums over all lanes to
// bfloat16. Rounding twice changes nothing, so a leader that has such a sum may log it rounded already.

// roundsTable reports whether the gradients of a table are rounded. Counts stay exact.
func (s *Schema) roundsTable(id uint16) bool {
	return s.RoundRows && slices.ContainsFunc(s.Tables, func(t table.Schema) bool { return t.ID == id && !t.Sums() })
}

// mayRound reports whether a push has the sums that a step would round.
func (s *Schema) mayRound(id wire.PushID) bool {
	return s.RoundRows && id.Lane == 0 && 1+int(id.More) == s.Lanes
}

// sameChunks reports whether two chunks of a push have the same effect. Their bytes may still differ: a leader may have logged
// one rounded, and a stored log may have gradients of zero that a worker now leaves out.
func (m *model) sameChunks(a, b *chunk) bool {
	rounds := func(table uint16) bool { return m.schema.mayRound(a.push.ID) && m.schema.roundsTable(table) }
	return bytes.Equal(a.cmd, b.cmd) || bytes.Equal(a.push.Rounded(rounds), b.push.Rounded(rounds))
}

// Shorten returns commands with the effect of the given ones, for the log.
func (s *State) Shorten(cmds [][]byte) [][]byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m := s.model
	if m == nil || !m.schema.RoundRows {
		return cmds
	}
	short := make([][]byte, len(cmds))
	p := wire.Push{Compact: true}
	for i, cmd := range cmds {
		if wire.ParsePush(cmd, &p) != nil || !m.schema.mayRound(p.ID) { // Apply judges all others
			return cmds
		}
		short[i] = p.Rounded(m.schema.roundsTable)
	}
	return short
}
