package coordinator

import (
	"cmp"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/shard"
)

// chooseWriters names, for every shard that is not written yet, a replica in
// service: rather a follower, which has less to do, and rather the one that was
// named before. A replica that died on the way gives way to another, which can
// still take a view if it has not reached the step.
func (c *checkpoints) chooseWriters(now time.Time) {
	l, r := c.leader, c.run
	for i, s := range r.placement.Shards {
		a := c.attempt
		if a.files[i] != nil || c.serves(a.writers[i], s.ID, now) {
			continue
		}
		leader := r.leaderOf(s, l.nodes, now)
		a.writers[i] = ""
		for j := range s.Members {
			m := s.Members[(i+j+c.failures)%len(s.Members)].Node // after a failure another one tries
			if (m != leader || c.failure != "") && c.serves(m, s.ID, now) && !l.nodes[m].avoided(now) {
				a.writers[i] = m
				break
			}
		}
		a.writers[i] = cmp.Or(a.writers[i], leader)
	}
}

// serves reports whether a node's replica of a shard is up to date enough to be
// asked: alive, in service, and configured.
func (c *checkpoints) serves(name string, s shard.ID, now time.Time) bool {
	l, r := c.leader, c.run
	n := l.nodes[name]
	if n == nil || !n.alive(now) {
		return false
	}
	g := n.group(r.groupJob(), uint32(s))
	return g != nil && g.GetError() == "" && g.GetConfigured()
}

// orderOf is what one replica is ordered to write.
func (c *checkpoints) orderOf(i int, node string) *proto.CheckpointOrder {
	a := c.attempt
	if a == nil || a.writers[i] != node {
		return nil
	}
	return &proto.CheckpointOrder{Id: a.id, Step: a.step, Location: a.location, Full: c.late || c.failure != ""} // its bases may have been the reason
}

// writes says how far the checkpoint is that is being written, once its writers tell.
func (c *checkpoints) writes() string {
	a := c.attempt
	if a == nil {
		return ""
	}
	var written, size uint64
	for i, s := range c.run.placement.Shards {
		if f := a.files[i]; f != nil {
			written, size = written+f.GetBytes(), size+f.GetBytes()
			continue
		}
		n := c.leader.nodes[a.writers[i]]
		if n == nil {
			continue
		}
		if report := n.group(c.run.groupJob(), uint32(s.ID)).GetCheckpoint(); report.GetId() == a.id {
			written, size = written+min(report.GetWritten(), report.GetSize()), size+report.GetSize()
		}
	}
	if size == 0 || written == size {
		return ""
	}
	return fmt.Sprintf("; writes the checkpoint of step %d, %d%%", a.step, 100*written/size)
}
