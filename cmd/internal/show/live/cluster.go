package live

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// clusterEvery is how often the cluster is looked at.
const clusterEvery = 2 * time.Second

// stillFor is how long no step is complete before the page tells of it.
const stillFor = 3 * time.Second

// cluster is what was last heard of the members and the shards.
type cluster struct {
	nodes  []*proto.NodeStatus
	groups *proto.GroupsReply // nil: no job has shards
	// spent is what the time between the last two looks was spent on, by worker.
	spent map[string][]float64
	// stride is how many steps the shards went on between them.
	stride uint64
	// moved is when a step was last complete, step is which.
	moved time.Time
	step  uint64
}

// WatchCluster looks at the cluster until ctx ends, and reports who is gone and who has taken over.
func (b *Board) WatchCluster(ctx context.Context, c Coordinator) {
	go b.probe(ctx, c)
	defer b.found(nil, nil) // nobody knows any more who is alive
	look := time.Tick(clusterEvery)
	for {
		// The probe tells of a missing answer.
		if nodes, err := c.Nodes(ctx); err == nil {
			groups, _ := c.Groups(ctx, "") // between jobs there are none
			b.found(nodes, groups)
			b.lookAtFollower(ctx, c)
		}
		select {
		case <-look:
		case <-ctx.Done():
			return
		}
	}
}

// found notes how the cluster is now.
func (b *Board) found(nodes []*proto.NodeStatus, groups *proto.GroupsReply) {
	b.mu.Lock()
	was := b.cluster
	shown := was.shown()
	b.cluster.nodes, b.cluster.groups = nodes, groups
	b.cluster.spent = spentSince(was.nodes, nodes)
	if last, now := newest(was.groups), newest(groups); now > last {
		b.cluster.stride = now - last
	}
	if !reflect.DeepEqual(shown, b.cluster.shown()) { // an idle cluster keeps no browser busy
		b.change()
	}
	b.mu.Unlock()
	for _, text := range changes(&was, nodes, groups) {
		b.fail(text)
	}
}

// changes says in words what has become of servers and shards.
func changes(was *cluster, nodes []*proto.NodeStatus, groups *proto.GroupsReply) (told []string) {
	alive := map[string]bool{}
	for _, n := range was.nodes {
		alive[n.GetNode()] = n.GetAlive()
	}
	for _, n := range nodes {
		if before, known := alive[n.GetNode()]; known && before != n.GetAlive() {
			told = append(told, n.GetNode()+map[bool]string{true: " is back", false: " is gone"}[n.GetAlive()])
		}
	}
	if was.groups == nil || groups == nil || was.groups.GetJob() != groups.GetJob() {
		return told
	}
	led := map[uint32]string{}
	for _, s := range was.groups.GetShards() {
		led[s.GetShard()] = s.GetLeader()
	}
	taken := map[string][]string{} // shards by who leads them now and who did
	for _, s := range groups.GetShards() {
		if before, now := led[s.GetShard()], s.GetLeader(); before != now && before != "" && now != "" {
			who := now + " leads, after " + before + ", shard "
			taken[who] = append(taken[who], fmt.Sprint(s.GetShard()))
		}
	}
	for _, who := range slices.Sorted(maps.Keys(taken)) {
		told = append(told, who+strings.Join(taken[who], ", "))
	}
	return told
}

// pause reports how long the training stood still, once it goes on. mu is held.
func (c *cluster) pause(s *proto.JobStatus, now time.Time) string {
	if s.GetPhase() != proto.Phase_PHASE_TRAINING {
		c.moved = time.Time{}
		return ""
	}
	if s.GetStep() == c.step && !c.moved.IsZero() {
		return ""
	}
	stood := now.Sub(c.moved)
	first := c.moved.IsZero()
	c.moved, c.step = now, s.GetStep()
	if first || stood < stillFor {
		return ""
	}
	return fmt.Sprintf("training continues, after %s without a step", show.Seconds(stood.Seconds()))
}
