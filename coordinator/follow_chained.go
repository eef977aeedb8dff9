package coordinator

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A follower keeps the checkpoint that a job continues from for as long as the job's groups exist. Such a job is
// chained: servers take over the state that they hold, keep no copy of that checkpoint, and write incremental ones.
// Its final stage is chained to the measured model in turn, and amends that increment: the stage's checkpoints have all changes
// of the job, so they can be published as such, and outlive the measured one.

// chainedRowsDefault is the number of rows from which that is worth it. A smaller model is read and written in a moment,
// and each of its folders can then be copied by itself.
const chainedRowsDefault = 50_000

// chainedTo is the location of the checkpoint that the hosted groups rely on; "": there is none.
func (l *leader) chainedTo() string {
	if r := l.run; r != nil && r.position.Origin != nil && r.position.Origin.Chained {
		return r.position.Origin.Location
	}
	return ""
}

// addBases gives the incremental files of a checkpoint their bases, which are those of the checkpoint at a location.
func addBases(ctx context.Context, m *checkpoint.Manifest, a *attempt, location string, amends bool) error {
	var before *checkpoint.Manifest
	for i, f := range a.files {
		if f.GetSince() == "" {
			continue
		}
		var err error
		if before == nil {
			_, before, err = checkpoint.OpenManifest(ctx, location)
		}
		if err != nil {
			return err
		}
		m.Files[i].Bases, err = before.BasesOf(m.Files[i], f.GetSince())
		if err != nil && amends && i < len(before.Files) && len(before.Files[i].Bases) > 0 {
			m.Files[i].Bases = before.Files[i].Bases
		} else if err != nil {
			return err
		}
	}
	return nil
}

// stayPut puts the replicas of a chained job or a final stage on the servers that held those before, where these can take them.
func (l *leader) stayPut(r *run, placed [][]string, takers []string) [][]string {
	from := r.position.Origin
	takesOver := from != nil && (from.Chained || from.WarmStart && r.position.inFinalStage())
	if r.before == nil || !takesOver || len(r.before.Shards) != len(placed) {
		return placed
	}
	held := make([][]string, len(placed))
	for i, s := range r.before.Shards {
		for _, m := range s.Members {
			if !m.votes() || !slices.Contains(takers, m.Node) {
				return placed
			}
			held[i] = append(held[i], m.Node)
		}
		if len(held[i]) != len(placed[i]) {
			return placed
		}
	}
	return held
}
