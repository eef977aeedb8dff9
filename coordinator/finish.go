package coordinator

import (
	"cmp"
	"encoding/hex"
	"slices"
	"time"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/fsm"
)

const (
	// hashBytes is the length of a shard's state hash.
	hashBytes = 16
	// replicasGrace is how long the end of a job waits for the replicas that
	// lag behind, so that theirs are compared as well.
	replicasGrace = 5 * time.Second
)

// final returns, for every shard, the report of a replica at exactly the last
// step; ok is false while one is missing or a living replica lags behind and
// may still be waited for.
func (r *run) final(nodes map[string]*node, now time.Time) (groups []*proto.GroupReport, ok bool) {
	lagging := false
	for _, s := range r.placement.Shards {
		var at *proto.GroupReport
		for _, m := range s.Members {
			n := nodes[m.Node]
			if n == nil || !m.votes() || r.shards[s.ID].diverged[m.id()] {
				continue
			}
			g := r.reportOf(s, m, nodes)
			switch {
			case g != nil && g.GetError() != "":
			case g != nil && g.GetVersion() == r.position.LastStep && len(g.GetHash()) == hashBytes:
				at = cmp.Or(at, g)
			case n.alive(now):
				lagging = true
			}
		}
		if at == nil {
			return nil, false
		}
		groups = append(groups, at)
	}
	if r.finalSince.IsZero() {
		r.finalSince = now
	}
	return groups, !lagging || now.Sub(r.finalSince) > replicasGrace
}

// modelHash is the hash of the whole model: the bytes of the shards' sum in
// hex, in their order.
func modelHash(groups []*proto.GroupReport) string {
	var sum [hashBytes]byte
	for _, g := range groups {
		sum = fsm.SumHashes(sum, [hashBytes]byte(g.GetHash()))
	}
	return hex.EncodeToString(sum[:])
}

// sumTables adds the tables of equal names, in the order they first appear. Their bytes are
// those of the format that the model is stored in.
func (r *run) sumTables(groups []*proto.GroupReport) []*proto.TableStatus {
	var all []*proto.TableStatus
	byName := make(map[string]*proto.TableStatus)
	for _, g := range groups {
		for _, t := range g.GetTables() {
			sum := byName[t.GetName()]
			if sum == nil {
				sum = &proto.TableStatus{Name: t.GetName()}
				byName[t.GetName()] = sum
				all = append(all, sum)
			}
			sum.Rows += t.GetRows()
			sum.Parameters += t.GetParameters()
			sum.Bytes += r.storedBytes(t)
			sum.StateBytes += t.GetStateBytes()
			sum.Ids = addIDs(sum.Ids, t.GetIds(), r.job.Spec.Data.Fields)
		}
	}
	return all
}

// storedBytes is what the weights of a table's column take in the format that the model is stored in;
// a supernet is not.
func (r *run) storedBytes(t *proto.TableStatus) uint64 {
	if t.GetRows() == 0 || r.job.Spec.Search != nil {
		return t.GetBytes()
	}
	precision := cmp.Or(r.layout.precisions[t.GetTable()], r.job.Spec.Embedding.Precision)
	width := int(t.GetParameters() / t.GetRows())
	return t.GetRows() * uint64(embedding.RowBytes(embedding.Stored(t.GetName(), precision), width))
}

// addIDs adds the counts of equal tables, whatever their width. One that is named like a field is that
// field's.
func addIDs(sum, more []*proto.IdCount, fields []job.Field) []*proto.IdCount {
	for _, m := range more {
		name := m.GetTable()
		if !slices.ContainsFunc(fields, func(f job.Field) bool { return f.Name == name }) {
			name = embedding.WithoutWidth(name)
		}
		i := slices.IndexFunc(sum, func(s *proto.IdCount) bool { return s.GetTable() == name })
		if i < 0 {
			sum, i = append(sum, &proto.IdCount{Table: name}), len(sum)
		}
		sum[i].Rows += m.GetRows()
		sum[i].Waiting += m.GetWaiting()
		sum[i].Expired += m.GetExpired()
	}
	return sum
}

// newest returns, for every shard, the report of a replica with the largest
// version; shards nobody reports are left out.
func (r *run) newest(nodes map[string]*node) []*proto.GroupReport {
	if r.placement == nil {
		return nil
	}
	var groups []*proto.GroupReport
	for _, s := range r.placement.Shards {
		var at *proto.GroupReport
		for _, m := range s.Members {
			if g := r.reportOf(s, m, nodes); g != nil && g.GetError() == "" && (at == nil || g.GetVersion() > at.GetVersion()) {
				at = g
			}
		}
		if at != nil {
			groups = append(groups, at)
		}
	}
	return groups
}
