package coordinator

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
)

// hashAt is the state hash a replica reports of a version, or "".
func hashAt(g *proto.GroupReport, version uint64) string {
	if g.GetVersion() == version && len(g.GetHash()) == hashBytes {
		return string(g.GetHash())
	}
	for _, m := range g.GetMarks() {
		if m.GetVersion() == version && len(m.GetHash()) == hashBytes {
			return string(m.GetHash())
		}
	}
	return ""
}

// compareHashes looks for replicas at the same version in another state. When
// most agree, the others are given up, unless they have answered pulls: then
// wrong rows may have reached the model. When none is in the majority, nobody
// knows which one is right.
func (r *run) compareHashes(s shardPlacement, version uint64, nodes map[string]*node, now time.Time) {
	if r.job.Async() && version < r.position.LastStep {
		return // in the middle, lanes behind the version are applied here and not yet there
	}
	byHash := map[string][]member{}
	voters, pending := 0, 0
	for _, m := range s.Members {
		g := r.reportOf(s, m, nodes)
		if m.votes() {
			voters++
		}
		switch {
		case g == nil || g.GetError() != "" || r.shards[s.ID].diverged[m.id()]:
		case hashAt(g, version) != "":
			byHash[hashAt(g, version)] = append(byHash[hashAt(g, version)], m)
		case m.votes() && nodes[m.Node].alive(now) && (g.GetVersion() < version || version < r.position.LastStep):
			pending++ // it will be at this version, or all will meet again at a later one
		}
	}
	if len(byHash) < 2 {
		return
	}
	hashes := slices.Sorted(maps.Keys(byHash))
	var which []string
	for _, h := range hashes {
		for _, m := range byHash[h] {
			which = append(which, fmt.Sprintf("%s on %s", hex.EncodeToString([]byte(h)), m.Node))
		}
	}
	slices.SortFunc(which, func(a, b string) int { return strings.Compare(a[2*hashBytes:], b[2*hashBytes:]) })
	for _, h := range hashes {
		if 2*len(byHash[h]) <= voters {
			continue
		}
		for _, other := range hashes {
			for _, m := range byHash[other] {
				switch {
				case other == h:
				case r.reportOf(s, m, nodes).GetServed():
					r.fail(false, "shard %d differs between its replicas at step %d: %s; the one on %s is wrong and has answered pulls, so it may have reached the model",
						s.ID, version, strings.Join(which, ", "), m.Node)
				default:
					r.shards[s.ID].diverged[m.id()] = true
				}
			}
		}
		return
	}
	if pending == 0 {
		r.fail(false, "shard %d differs between its replicas at step %d: %s", s.ID, version, strings.Join(which, ", "))
	}
}
