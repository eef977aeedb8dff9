package follower

import (
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
)

// Files may arrive every few seconds, so later models can end a Hold long before FathomFilesHeldBack fires.
func TestAHeldBackFileIsCountedForAnHourAtLeast(t *testing.T) {
	var b backlog
	begin := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, look := range []struct {
		minute int
		file   string
		state  chain.FileState
		action chain.Action
		want   int
	}{
		{0, "old", chain.HeldBack, chain.Nothing, 0}, // its alarm has ended before
		{0, "a", chain.HeldBack, chain.Hold, 1},
		{1, "a", chain.HeldBack, chain.Nothing, 1},
		{59, "a", chain.HeldBack, chain.Nothing, 1},
		{60, "a", chain.HeldBack, chain.Nothing, 0},
		{61, "b", chain.Failed, chain.Hold, 1},
		{62, "b", chain.Failed, chain.Nothing, 1},
		{63, "b", chain.LeftOut, chain.Nothing, 0},
		{64, "c", chain.HeldBack, chain.Hold, 1},
		{200, "c", chain.HeldBack, chain.Hold, 1},
		{201, "c", chain.HeldBack, chain.Nothing, 0},
	} {
		decision := chain.Decision{Files: []chain.File{{Name: look.file}}, State: look.state, Action: look.action}
		b.countHeldBack([]chain.Decision{decision}, begin.Add(time.Duration(look.minute)*time.Minute))
		if b.heldBack != look.want {
			t.Errorf("%+v: %d files are counted", look, b.heldBack)
		}
	}
}
