package replica

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestCommandsAheadOfTheirTurnAreReadAgain(t *testing.T) {
	t.Parallel()
	disk := raft.NewInmemStore()
	log := &recent{LogStore: disk, applied: func() uint64 { return 0 }}
	for _, index := range []uint64{replayAhead, replayAhead + 1} {
		if err := disk.StoreLog(&raft.Log{Index: index, Term: 2, Data: []byte("push")}); err != nil {
			t.Fatal(err)
		}
		var l raft.Log
		if err := log.GetLog(index, &l); err != nil || (l.Data == nil) != (index > replayAhead) {
			t.Errorf("entry %d is queued with the data %q: %v", index, l.Data, err)
		}
		if err := readCommands(disk, []*raft.Log{&l}); err != nil || string(l.Data) != "push" {
			t.Errorf("entry %d is used with the data %q: %v", index, l.Data, err)
		}
	}
	for _, gone := range []*raft.Log{{Index: replayAhead, Term: 1}, {Index: 1, Term: 2}} {
		if err := readCommands(disk, []*raft.Log{gone}); err == nil {
			t.Errorf("entry %d of term %d has got the data %q", gone.Index, gone.Term, gone.Data)
		}
	}
}

// With one of two replicas behind, the leader commits nothing until it has sent its log, of which it has applied nothing.
func TestALongLogIsSentAndReplayedAfterARestart(t *testing.T) {
	t.Parallel()
	const steps, rows = 4 * replayAhead, 2
	c := newCluster(t, 3)
	c.tcp()
	c.push([][]byte{configureCommand()})
	c.close(2)
	c.train(1, steps, rows)
	c.close(0)
	c.close(1)
	c.open(0)
	c.open(2)
	c.settled(steps, rows)
}
