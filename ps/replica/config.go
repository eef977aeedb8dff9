package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/wire"
)

// Member is one replica of a group.
type Member struct {
	// Node is the name of its server, stable over restarts.
	Node string
	// Replica tells the replicas apart that a node has held, one after the other,
	// of this shard. One that lost its disk comes back under a new number, so
	// nobody takes it for the voter that remembers what it acknowledged.
	Replica uint32
	// Address is where it is reached now.
	Address string
	// Role is what it is to become; see Reconfigure.
	Role Role
}

// Role is what the plan of a group wants of a member.
type Role uint8

const (
	// Voter counts for majorities and may lead.
	Voter Role = iota
	// Learner gets everything and counts for nothing: it is catching up.
	Learner
	// Leaving is a voter that is in service until its successor votes.
	Leaving
	// Lost is a voter that will not come back: it gives way before its successor
	// votes, because a majority that counts it is harder to reach.
	Lost
)

// ID is the name by which raft knows the replica.
func (m Member) ID() string { return onWire(m.Node, m.Replica) }

// voter is the replica as raft knows it. Its number travels with the address: the connection
// is refused when another replica than this one is served there by now.
func (m Member) voter() raft.Server {
	return raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(m.ID()), Address: raft.ServerAddress(onWire(m.Address, m.Replica))}
}

// replicaMark stands before the number of a replica, in raft's names, in
// addresses and in the name of a group on the wire.
const replicaMark = '#'

// nodeOf returns the node in a replica's ID.
func nodeOf(id string) string {
	node, _, _ := strings.Cut(id, string(replicaMark))
	return node
}

// Config describes one replica. The zero value of everything after Members is
// the documented default.
type Config struct {
	// Dir holds log and snapshots of this replica and nothing else.
	Dir string
	// Group names the raft group on the wire; at most 255 bytes. Runs of a job
	// must have different names, or an old replica could talk to a new one.
	Group string
	// Node, Replica and Address are this replica's own; it is one of Members.
	Node    string
	Replica uint32
	Address string
	// Members are all replicas that may have to be reached. Who votes is in the
	// log; see Reconfigure.
	Members []Member
	// Bootstrap allows to form the group from empty directories: Members are its
	// first voters.
	Bootstrap bool
	// Seed writes the snapshot the group begins from, the same on every first
	// voter (default: it begins with an empty state). It counts only where
	// Bootstrap does.
	Seed func(w io.Writer) error
	// Load replaces the state by a snapshot, which after Seed is first the one that it has written (default:
	// fsm.State.Restore). Its error counts as damage of the snapshot unless it wraps ErrElsewhere.
	Load func(into *fsm.State, snapshot io.Reader) error
	// OnClose, if not nil, is shown the state when nothing uses it any more, before it is freed.
	OnClose func(*fsm.State)
	// Join allows to begin with an empty directory in a group that exists: the
	// replica has never been a voter, and learns from the leader.
	Join bool
	// Recomputes returns the version before which steps may be lost in a crash, because they would be pushed again
	// (default: 0, none). It must never fall, other than to 0. A group of one member then skips the log.
	Recomputes func() (before uint64)

	// Heartbeat is how long a follower waits for the leader before it stands for
	// election, the election timeout, and the leader's lease (default 500 ms).
	Heartbeat time.Duration
	// CommitTimeout is how long raft waits for more entries before it repeats the last
	// message to a follower (default 500 ms). Those hear of a commit at once: see pipeline.
	CommitTimeout time.Duration
	// OutstandingBytes bounds what is proposed and not yet committed
	// (default 8 MiB); proposals above it wait. OutstandingEntries likewise
	// (default 256).
	OutstandingBytes   int64
	OutstandingEntries int64
	// TrailingEntries stay in the log behind a snapshot. It must be greater than
	// OutstandingEntries (default twice that), or a former leader with a stale
	// tail restores snapshots for ever (hashicorp/raft #697).
	TrailingEntries uint64
	// SnapshotBytes of commands are applied between two snapshots (default
	// 128 MiB), or as many as the last snapshot was large, if that is more: then
	// snapshots cost no more than the log itself. A small state has them sooner.
	SnapshotBytes int64
	// SegmentBytes is the size of a log file (default 16 MiB).
	SegmentBytes int
	// Files holds the log's segments (default: files in Dir).
	Files Files
	// Wrap may stand in front of the log.
	Wrap func(Disk) Disk
	// CachedEntries of the log are kept in memory at most, until they are applied and
	// for slow followers (default 64).
	CachedEntries int
	// DiskTimeout is the longest a write to the log may take (default 5 s).
	DiskTimeout time.Duration
	// RestoresMax is how many snapshots may be restored without one entry applied
	// in between before the node counts as stuck (default 5).
	RestoresMax int

	// Snapshots, if not nil, is acquired while a snapshot is taken: those of
	// several groups of a server then follow each other, and only one of them
	// copies memory.
	Snapshots *semaphore.Weighted

	// Logger gets what matters; default: nothing is logged.
	Logger *slog.Logger
	// Replicated is told of every push that was committed and applied, or refused, and when it was proposed;
	// nil: nobody wants to know.
	Replicated func(id wire.PushID, proposed time.Time)
	// OnApply, if not nil, is shown every committed command and change of members before it is
	// applied, so that a test can compare replicas. It must not block or keep the data.
	OnApply func(index, term uint64, data []byte)
	// Metrics counts; default: unregistered.
	Metrics *Metrics
	// OnFatal is told, once, why the process must end (ErrDiskStalled).
	OnFatal func(error)
	// OnChange is called after leadership or Err changed. It must not block.
	OnChange func()
}

func (c Config) withDefaults() Config {
	c.Heartbeat = cmp.Or(c.Heartbeat, 500*time.Millisecond)
	c.CommitTimeout = cmp.Or(c.CommitTimeout, 500*time.Millisecond)
	c.OutstandingBytes = cmp.Or(c.OutstandingBytes, 8<<20)
	c.OutstandingEntries = cmp.Or(c.OutstandingEntries, 256)
	c.TrailingEntries = cmp.Or(c.TrailingEntries, uint64(2*c.OutstandingEntries))
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, 128<<20)
	c.SegmentBytes = cmp.Or(c.SegmentBytes, 16<<20)
	c.CachedEntries = cmp.Or(c.CachedEntries, 64)
	c.DiskTimeout = cmp.Or(c.DiskTimeout, 5*time.Second)
	c.RestoresMax = cmp.Or(c.RestoresMax, 5)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	if c.Load == nil {
		c.Load = (*fsm.State).Restore
	}
	if c.Recomputes == nil {
		c.Recomputes = func() uint64 { return 0 }
	}
	if c.OnFatal == nil {
		c.OnFatal = func(error) {}
	}
	if c.OnApply == nil {
		c.OnApply = func(uint64, uint64, []byte) {}
	}
	if c.OnChange == nil {
		c.OnChange = func() {}
	}
	return c
}

// Validate reports all faults of the configuration.
func (c Config) Validate() error {
	var errs []error
	if c.Dir == "" {
		errs = append(errs, errors.New("the directory is not named"))
	}
	if c.Group == "" || len(c.Group) > 255 {
		errs = append(errs, fmt.Errorf("group name %q must have 1 to 255 bytes", c.Group))
	}
	own, seen := false, map[string]bool{}
	for _, m := range c.Members {
		if m.Node == "" || m.Address == "" || seen[m.ID()] {
			errs = append(errs, fmt.Errorf("members have %q at %q twice or without name or address", m.ID(), m.Address))
		}
		if strings.ContainsRune(m.Node, replicaMark) {
			errs = append(errs, fmt.Errorf("name %q of a node must not contain %q", m.Node, replicaMark))
		}
		seen[m.ID()] = true
		own = own || m.ID() == c.self().ID()
	}
	if !own {
		errs = append(errs, fmt.Errorf("replica %s is not one of the members", c.self().ID()))
	}
	return errors.Join(errs...)
}

func (c Config) self() Member { return Member{Node: c.Node, Replica: c.Replica, Address: c.Address} }
