package replica

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestOnlyAStalledMessageEndsAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		conn := &accepted{Conn: near}
		go io.Copy(io.Discard, far)
		receive := func(after time.Duration) error {
			sender := time.AfterFunc(after, func() { far.Write([]byte{1}) })
			defer sender.Stop()
			_, err := conn.Read(make([]byte, 1))
			return err
		}
		for range 2 {
			if _, err := conn.Write([]byte("answer")); err != nil {
				t.Fatal(err)
			}
			if err := receive(time.Hour); err != nil {
				t.Fatalf("after an idle hour: %v", err)
			}
			for range 10 {
				if err := receive(transportTimeout / 2); err != nil {
					t.Fatalf("within a slow message: %v", err)
				}
			}
		}
		if err := receive(2 * transportTimeout); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("within a stalled message: %v", err)
		}
		if _, err := far.Write([]byte{1}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("the rest of that message: %v", err)
		}
	})
}

// The sender of a snapshot goes silent, and its connection stays open, as when its machine loses power.
func TestReplicaOutlivesTheSenderOfASnapshot(t *testing.T) {
	t.Parallel()
	const rows = 10
	c := newCluster(t, 3)
	c.heartbeat = 5 * time.Second
	c.tcp()
	c.push([][]byte{configureCommand()})
	c.train(1, 2, rows)
	leader := c.leader(-1)
	from := c.groups[leader]
	to := c.members[(leader+1)%3]

	body, sender := io.Pipe()
	defer sender.Close()
	term := from.raft.CurrentTerm()
	request := &raft.InstallSnapshotRequest{RPCHeader: from.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term,
		LastLogIndex: 1000, LastLogTerm: term, Size: 1 << 30, Configuration: raft.EncodeConfiguration(from.raft.GetConfiguration().Configuration())}
	go func() {
		body.CloseWithError(from.trans.InstallSnapshot(raft.ServerID(to.ID()), raft.ServerAddress(to.Address), request, new(raft.InstallSnapshotResponse), body))
	}()
	// This is more than the connection buffers, so the follower is receiving when it is written.
	if _, err := sender.Write(make([]byte, 32<<20)); err != nil {
		t.Fatal(err)
	}
	c.train(3, 5, rows)
	c.settled(5, rows)
}
