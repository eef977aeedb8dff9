package coordinator

import (
	"fmt"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/table"
)

const (
	// A server is crowded when it would pass crowdedShare of its memory limit within crowdedReports reports, if it
	// went on growing as since the last one. The rest must last until the workers have stopped, for which a server
	// that passes this share pauses (ps/memory.go).
	crowdedShare, crowdedReports = 0.75, 2
	// reliefShare is what the fullest server may need at most after a resharding, of what it needs now.
	reliefShare = 0.9
)

// crowded reports whether a server is nearly full, or will be soon after growing by so many bytes.
func crowded(r *proto.NodeReport, grown uint64) bool {
	return r.GetMemoryLimit() > 0 && float64(r.GetMemoryBytes()+crowdedReports*grown) > crowdedShare*float64(r.GetMemoryLimit())
}

// noteGrowth takes in how a server's memory has changed since its last report.
func (r *run) noteGrowth(n *node, before *proto.NodeReport) {
	var grown uint64
	if was, is := before.GetMemoryBytes(), n.report.GetMemoryBytes(); before != nil && is > was {
		grown = is - was
	}
	if r.phase() == proto.Phase_PHASE_TRAINING && crowded(n.report, grown) {
		r.reshard.crowded = n.name
	}
}

// footprint is what a job's shards take of the servers' memory.
type footprint struct {
	// rows are the bytes of all rows, which shards divide among them. each is what a shard has besides, such as tensors
	// and the free part of its tables' last pages.
	rows, each        uint64
	replicas, servers int
}

// indexBytes is about what a row takes beside its numbers.
const indexBytes = 24

func (l *leader) footprint(r *run, now time.Time) footprint {
	f := footprint{replicas: r.job.Spec.Cluster.Replicas, servers: max(1, l.servers(r, now))}
	for _, g := range r.newest(l.nodes) {
		last := ""
		for _, column := range g.GetTables() {
			if column.GetRows() > 0 {
				f.rows += column.GetStateBytes()
			}
			if column.GetTable() != last {
				f.rows, last = f.rows+indexBytes*column.GetRows(), column.GetTable()
			}
		}
	}
	for _, n := range l.live(rolePS, now) {
		one := n.report.GetMemoryBytes() * table.AsidePart / parts(len(n.report.GetGroups()))
		f.each = max(f.each, one-min(one, f.rows/uint64(len(r.shards))))
	}
	return f
}

// fullest is what the fullest server needs with so many shards.
func (f footprint) fullest(shards int) uint64 {
	held := (shards*f.replicas + f.servers - 1) / f.servers
	return parts(held) * (f.rows/uint64(shards) + f.each) / table.AsidePart
}

// parts is what a server counts for so many replicas, in parts of one (table.AsidePart): each with a part for a checkpoint,
// and one part for a snapshot.
func parts(replicas int) uint64 { return uint64(replicas)*(table.AsidePart+1) + 1 }

// fits is an error if some server that may get shards has less memory than the fullest one needs.
func (l *leader) fits(f footprint, shards int, now time.Time) error {
	names, _ := l.takers(now)
	for _, name := range names {
		if limit := l.nodes[name].report.GetMemoryLimit(); limit > 0 && f.fullest(shards) > limit {
			return fmt.Errorf("with %d shards a server would need about %d MiB, and the limit of %s is %d MiB: ask for another number, or add servers first",
				shards, f.fullest(shards)>>20, name, limit>>20)
		}
	}
	return nil
}

// relief is a number of shards with which the fullest server needs less memory; 0: only more servers can help.
// Smaller shards reach servers that have none, and spread more evenly. Of the numbers
// that are about as good it is the least.
func (l *leader) relief(r *run, now time.Time) (shards int) {
	f := l.footprint(r, now)
	least := f.fullest(len(r.shards))
	for _, each := range []int{1, 2, 4, 8} {
		n := each * f.servers
		if n > len(r.shards) && n <= r.job.MostShards() && f.servers >= f.replicas && float64(f.fullest(n)) < reliefShare*float64(least) && l.fits(f, n, now) == nil {
			shards, least = n, f.fullest(n)
		}
	}
	return shards
}

// relieve is the write that wants more shards for the sake of a crowded server, or nil.
func (l *leader) relieve(r *run, now time.Time) *write {
	n := l.nodes[r.reshard.crowded]
	r.reshard.crowded = ""
	if n == nil || n.tooSmall || r.job.Spec.Checkpoint.Dir == "" || now.Before(r.reshard.notBefore) || l.settling(r, now) {
		return nil
	}
	to := l.relief(r, now)
	if to == 0 {
		return nil
	}
	return l.want(r.entry, &proto.Resharding{From: uint32(len(r.shards)), To: uint32(to), Why: memoryUse(n)}, now)
}

func memoryUse(n *node) string {
	return fmt.Sprintf("server %s has filled %d%% of its memory limit", n.name, 100*n.report.GetMemoryBytes()/n.report.GetMemoryLimit())
}

// memoryWarning tells of a server that is nearly full, and what helps; "" when there is none.
func (l *leader) memoryWarning(r *run, now time.Time) string {
	for _, n := range l.live(rolePS, now) {
		switch {
		case !crowded(n.report, 0) || r.placement == nil:
		case r.job.Spec.Checkpoint.Dir == "" && l.relief(r, now) > 0:
			return fmt.Sprintf("; %s, and without spec.checkpoint.dir the job cannot change to more shards", memoryUse(n))
		default:
			return fmt.Sprintf("; %s: add servers if the tables still grow", memoryUse(n))
		}
	}
	return ""
}
