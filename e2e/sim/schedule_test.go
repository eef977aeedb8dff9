package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"encoding/binary"
	"hash/crc32"

	"github.com/fathom-train/fathom/proto"
)

// run lets the schedule happen and returns when everything is whole again.
func (s schedule) run(c *cluster) {
	var pending sync.WaitGroup
	for _, f := range s.faults {
		<-time.After(f.after)
		c.log.Info("fault", "fault", f.String())
		if v := c.calls.version(); v > 0 && v < steps {
			seen.add(faultInTime, 1)
		} else {
			seen.add(faultElse, 1)
		}
		undo := c.inject(f)
		pending.Go(func() {
			<-time.After(f.lasts)
			undo()
			c.log.Info("fault is over", "fault", f.String())
		})
	}
	pending.Wait()
	c.asked.Wait()
	for _, n := range c.nodes {
		if !n.spare {
			c.start(n)
		}
	}
}

// election is the key under which coordinators stand for election.
const election = "fathom/leader"

// inject makes a fault and returns what ends it.
func (c *cluster) inject(f fault) (undo func()) {
	rng := rand.New(rand.NewPCG(f.draw, 1))
	var n *node // the first that the fault names
	if len(f.nodes) > 0 {
		n = c.node(f.nodes[0])
	}
	again := func() { c.start(n) }
	switch f.kind {
	case "kill":
		c.kill(n, false)
		return again
	case "power":
		c.awaitWrite(n, rng)
		c.powerOff(n, rng)
		return again
	case "power all":
		c.awaitWrite(n, rng)
		for _, name := range f.nodes {
			c.powerOff(c.node(name), rng)
		}
		return func() {
			for _, name := range f.nodes {
				c.start(c.node(name))
			}
		}
	case "flip":
		c.kill(n, false)
		n.mu.Lock()
		// Before the groups are formed a damaged log is nobody's to replace.
		if n.proc == nil && c.calls.trained() && (rng.IntN(3) > 0 || !c.flipSnapshot(n, rng)) {
			n.flipped = n.disk.flip(rng)
		}
		n.mu.Unlock()
		return again
	case "disk lost":
		c.kill(n, true)
		n.mu.Lock()
		if n.proc == nil && c.calls.trained() {
			c.loseDisk(n)
		}
		n.mu.Unlock()
		return again
	case "freeze":
		return c.cutOff([]string{n.name}, append(c.names(""), "cli"), true)
	case "cut":
		return c.cutOff(f.nodes[:1], f.nodes[1:], false)
	case "cut both":
		return c.cutOff(f.nodes[:1], f.nodes[1:], true)
	case "next step": // no fault: those behind it wait for the relays to see a new step
		was := c.calls.offersSoFar().step
		until(askLimit, func() bool { return c.calls.offersSoFar().step > was })
	case "reset":
		c.net.drop(n.name)
	case "slow":
		return c.net.delay(f.nodes[:1], f.nodes[1:], time.Duration(20+rng.IntN(200))*time.Millisecond)
	case "one way":
		seen.add(netOneWay, 1)
		from, to := c.linksOf(n, rng)
		return c.cutOff(from, to, false)
	case "lag":
		seen.add(netLagged, 1)
		from, to := c.linksOf(n, rng)
		return c.net.delay(from, to, time.Duration(200+rng.IntN(1800))*time.Millisecond)
	case "split":
		return c.split(rng)
	case "disk full", "disk hang", "sync error", "disk slow":
		return c.disturbDisk(n, f.kind, rng)
	case "expire":
		seen.add(leaseExpired, 1)
		c.memory.Expire(election)
	case "store fails":
		c.failStore(n, failingWrite{happens: rng.IntN(2) == 0, then: func() {}})
	case "kill at write":
		c.failStore(n, failingWrite{happens: rng.IntN(2) == 0, then: func() {
			seen.add(storeKilled, 1)
			c.ghosts.Go(func() {
				c.kill(n, false)
				<-time.After(f.lasts)
				c.start(n)
			})
		}})
	case "server joins":
		c.join(c.node(spareServer), nodeAdded)
	case "worker joins":
		n = c.node(spareWorker)
		c.join(n, workerJoined)
		return func() {
			c.kill(n, false)
			n.mu.Lock()
			n.spare = true
			n.mu.Unlock()
		}
	case "drain":
		// Somebody must be there to take the replicas.
		c.join(c.node(spareServer), nodeAdded)
		drain := func(undo bool) func(context.Context) error {
			return func(ctx context.Context) error { _, err := c.ctl.Drain(ctx, n.name, undo); return err }
		}
		c.ask(drain(false), nodeDrained)
		return func() { c.ask(drain(true), nodeReturned) }
	case "replace":
		// The server comes back with its old data once others are taking its place.
		c.join(c.node(spareServer), nodeAdded)
		c.kill(n, rng.IntN(2) == 0)
		return func() {
			if until(replaceLimit, func() bool { return c.calls.dropped(n.name) }) {
				seen.add(nodeReplaced, 1)
			}
			c.start(n)
		}
	case "majority lost":
		c.loseMajority(rng)
	case "reshard":
		c.reshard(rng)
	case "checkpoint":
		c.ask(func(ctx context.Context) error {
			info, err := c.ctl.Checkpoint(ctx, &proto.CheckpointRequest{})
			if err == nil {
				c.checkpoint.Store(info)
			}
			return err
		}, checkpointed)
	default:
		panic("no fault " + f.kind)
	}
	return func() {}
}

// failStore makes a coordinator's next write fail.
func (c *cluster) failStore(n *node, w failingWrite) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc != nil {
		n.proc.store.failNext(w)
	}
}

// join starts a node that was not there.
func (c *cluster) join(n *node, what string) {
	n.mu.Lock()
	was := n.spare
	n.spare = false
	n.mu.Unlock()
	if was {
		seen.add(what, 1)
		c.start(n)
	}
}

// askLimit is how long an operator waits for an answer.
const askLimit = 20 * time.Second

// ask is what an operator wants of the coordinator; it may refuse.
func (c *cluster) ask(what func(context.Context) error, done string) {
	c.asked.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), askLimit)
		defer cancel()
		if err := what(ctx); err != nil {
			c.log.Info("the coordinator refuses", "wish", done, "error", err)
			return
		}
		seen.add(done, 1)
	})
}

// flipSnapshot damages a bit of a snapshot and reports whether there was one.
func (c *cluster) flipSnapshot(n *node, rng *rand.Rand) bool {
	files, err := filepath.Glob(filepath.Join(n.dir, "groups", "*", "*", "snapshots", "*", "*.*"))
	if err != nil {
		panic(err)
	}
	if len(files) == 0 {
		return false
	}
	path := files[rng.IntN(len(files))]
	b, err := os.ReadFile(path)
	if err != nil || len(b) == 0 {
		return false
	}
	b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		c.wrong.Errorf("%v", err)
	}
	seen.add(snapFlip, 1)
	return true
}

// loseDisk gives a server that is down an empty disk.
func (c *cluster) loseDisk(n *node) {
	seen.add(diskGone, 1)
	n.lives++
	n.disk, n.dir = newDisk(), filepath.Join(c.scratch, n.name, fmt.Sprint(n.lives))
}

// replaceAfter is how long a server may be gone in a schedule that replaces one, and replaceLimit
// how long that server stays away at most.
const replaceAfter, replaceLimit = 300 * time.Millisecond, 4 * time.Second

// until waits for a condition, but not longer than the limit, and reports whether it holds.
func until(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); <-time.After(2 * latencyUnit) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// linksOf returns the links from a server to all others, or those from all others to it.
func (c *cluster) linksOf(n *node, rng *rand.Rand) (from, to []string) {
	if rng.IntN(2) == 0 {
		return []string{n.name}, c.names(rolePS)
	}
	return c.names(rolePS), []string{n.name}
}

// cutOff partitions two sets of nodes, in one direction or both.
func (c *cluster) cutOff(from, to []string, both bool) (heal func()) {
	c.net.partition(from, to)
	if both {
		c.net.partition(to, from)
	}
	return func() {
		c.net.heal(from, to)
		if both {
			c.net.heal(to, from)
		}
	}
}

func (c *cluster) disturbDisk(n *node, kind string, rng *rand.Rand) (undo func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := n.disk
	switch kind {
	case "disk full":
		d.full.Store(true)
		// The node may have been restarted, with a copy of the disk.
		return func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			d.full.Store(false)
			n.disk.full.Store(false)
		}
	case "sync error":
		d.failSync.Store(true)
	case "disk slow":
		d.slow.Store(int64(time.Duration(10+rng.IntN(200)) * time.Millisecond))
		return func() { d.slow.Store(0) }
	case "disk hang":
		if n.hung == nil {
			n.hung = d.hang()
		}
		return func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			if n.hung != nil {
				n.hung()
				n.hung = nil
			}
		}
	}
	return func() {}
}

// awaitWrite waits for a moment at which a server writes, if there is one soon.
func (c *cluster) awaitWrite(n *node, rng *rand.Rand) {
	if rng.IntN(4) == 0 {
		return
	}
	for range 400 {
		n.mu.Lock()
		writing := n.disk.writing()
		n.mu.Unlock()
		if writing {
			return
		}
		<-time.After(syncTime / 2)
	}
}

// powerOff ends a machine. The tail files, which are never synced when they
// grow, may be older than the logs.
func (c *cluster) powerOff(n *node, rng *rand.Rand) {
	c.kill(n, true)
	n.mu.Lock()
	defer n.mu.Unlock()
	// With a flipped bit in the log, the tail file is what shows that entries are
	// missing: it must not be lost as well.
	if n.proc != nil || n.flipped {
		return
	}
	tails, err := filepath.Glob(filepath.Join(n.dir, "groups", "*", "*", "wal-tail"))
	if err != nil {
		panic(err)
	}
	for _, path := range tails {
		b, err := os.ReadFile(path)
		if err != nil || len(b) != 20 || rng.IntN(2) == 0 {
			continue
		}
		last := binary.LittleEndian.Uint64(b[8:])
		binary.LittleEndian.PutUint64(b[8:], rng.Uint64N(last+1))
		binary.LittleEndian.PutUint32(b[16:], crc32.Checksum(b[:16], crc32.MakeTable(crc32.Castagnoli)))
		if err := os.WriteFile(path, b, 0o600); err != nil {
			c.wrong.Errorf("%v", err)
		}
	}
}
