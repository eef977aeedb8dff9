package live

import (
	"fmt"
	"math"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// What the page shows of processes and shards.

// stages are what the time of workers is spent on, in the order in which they tell it.
var stages = []report.Share{{Name: "reading data", Class: "line3"}, {Name: "pulling rows", Class: "line1"}, {Name: "computing", Class: "line0"}, {Name: "pushing gradients", Class: "line5"}}

// spentSince is how many seconds the workers have spent on each stage since they were looked at before.
func spentSince(before, now []*proto.NodeStatus) map[string][]float64 {
	was := map[string][]float64{}
	for _, n := range before {
		was[n.GetNode()] = n.GetStageSeconds()
	}
	spent := map[string][]float64{}
	for _, n := range now {
		last, all := was[n.GetNode()], n.GetStageSeconds()
		if len(all) != len(stages) || len(last) != len(all) || all[0] < last[0] {
			continue // it has only begun, or restarted
		}
		for i := range all {
			spent[n.GetNode()] = append(spent[n.GetNode()], show.Finite(all[i]-last[i]))
		}
	}
	return spent
}

// shares are the stages with their parts of the time.
func shares(spent []float64) (all []report.Share) {
	var sum float64
	for _, s := range spent {
		sum += s
	}
	if sum <= 0 {
		return nil
	}
	for i, s := range spent {
		share := stages[i]
		share.Percent = int(math.Round(100 * s / sum))
		all = append(all, share)
	}
	return all
}

// shown is what the page has of the cluster.
func (c *cluster) shown() (l report.Live) {
	l.Nodes, l.Spent = c.members()
	l.Shards, l.More = c.shards()
	return l
}

// members are the processes, and what the time of workers is spent on, where that is known.
func (c *cluster) members() (all []report.Node, spent []report.Share) {
	for _, n := range c.nodes {
		row := report.Node{Name: n.GetNode(), Alive: n.GetAlive(), CPU: show.Seconds(n.GetCpuSeconds()), Spent: shares(c.spent[n.GetNode()])}
		if n.GetRole() == "ps" {
			row.Shards, row.Leads, row.Memory = fmt.Sprint(n.GetReplicas()), fmt.Sprint(n.GetLeaders()), show.Bytes(n.GetMemoryBytes())
		}
		if n.GetAvoided() != "" {
			row.Trouble = "avoided"
		} else if speed := n.GetSpeed(); speed > 0 && speed < 1 {
			row.Trouble = fmt.Sprintf("at %.0f %% speed", 100*speed)
		}
		if row.Spent != nil {
			spent = stages
		}
		all = append(all, row)
	}
	return all, spent
}

const (
	// shardsMax is how many shards have a row: of more, those that are not well.
	shardsMax = 32
	// stridesBehind is how many looks at the cluster a replica may lag: what is told of two of them is never of
	// the same moment. lagLeast is for trainings that stand still.
	stridesBehind, lagLeast = 3, 8
)

// newest is the last step that any replica has applied.
func newest(g *proto.GroupsReply) (version uint64) {
	for _, r := range g.GetReplicas() {
		version = max(version, r.GetVersion())
	}
	return version
}

// shards are those of the job, and what there is to say of those that are not listed.
func (c *cluster) shards() (all []report.Shard, more string) {
	replicas := map[uint32][]*proto.ReplicaStatus{}
	for _, r := range c.groups.GetReplicas() {
		replicas[r.GetShard()] = append(replicas[r.GetShard()], r)
	}
	last, lag := newest(c.groups), max(lagLeast, stridesBehind*c.stride)
	for _, s := range c.groups.GetShards() {
		shard := report.Shard{ID: fmt.Sprint(s.GetShard()), Leader: s.GetLeader()}
		var step uint64
		var others, trouble []string
		behind := false
		for _, r := range replicas[s.GetShard()] {
			if r.GetNode() == s.GetLeader() || s.GetLeader() == "" {
				step = max(step, r.GetVersion())
			}
			behind = behind || r.GetVersion()+lag < last
		}
		for _, r := range replicas[s.GetShard()] {
			if r.GetTrouble() != "" {
				trouble = append(trouble, r.GetNode()+": "+r.GetTrouble())
			} else if r.GetNode() != s.GetLeader() {
				others = append(others, fmt.Sprintf("%s %+d", r.GetNode(), int64(r.GetVersion())-int64(step)))
			}
		}
		shard.Step, shard.Others = show.Grouped(step), strings.Join(append(trouble, others...), ", ")
		switch {
		case len(trouble) > 0 || s.GetLeader() == "":
			shard.State = "trouble"
		case behind:
			shard.State = "behind"
		}
		all = append(all, shard)
	}
	return all, list(all)
}

// list chooses the shards that have a row.
func list(all []report.Shard) (more string) {
	if len(all) <= shardsMax {
		for i := range all {
			all[i].Listed = true
		}
		return ""
	}
	listed, odd := 0, 0
	for _, state := range []string{"trouble", "behind"} {
		for i := range all {
			if all[i].State == state {
				if odd++; listed < shardsMax {
					all[i].Listed, listed = true, listed+1
				}
			}
		}
	}
	more = show.Grouped(len(all)-odd) + " shards are well"
	if odd > listed {
		more += fmt.Sprintf(", %s more are not", show.Grouped(odd-listed))
	}
	return more + "."
}
