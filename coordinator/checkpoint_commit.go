package coordinator

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
)

// commit writes the manifest and then records the checkpoint, on the side: the store of
// checkpoints may be slow.
func (c *checkpoints) commit(ctx context.Context, a *attempt) {
	l, r := c.leader, c.run
	m, err := c.manifest(a)
	if err != nil {
		c.giveUp(a, time.Now(), err)
		return
	}
	base, chainedTo := r.job.Spec.Checkpoint.Dir, l.chainedTo()
	amends := chainedTo != "" && r.position.Origin.Amends
	// Somebody may have deleted files that are used again. Those that new shards are to read may lie in
	// a folder that only their writer sees.
	doubted := a.reuses || r.cutting() || r.submitted.Keep
	pin := slices.ContainsFunc(a.waiters, func(w waiter) bool { return w.pin })
	l.side.Go(func() {
		// Once begun it is finished, whoever leads then: the manifest is sound.
		ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
		defer cancel()
		err := checkpoint.With(ctx, base, func(b checkpoint.Bucket) error {
			if err := addBases(ctx, m, a, chainedTo, amends); err != nil {
				return err
			}
			if doubted {
				if err := checkpoint.Present(ctx, b, m); err != nil {
					return err
				}
			}
			if err := checkpoint.Commit(ctx, b, m); err != nil || !pin {
				return err
			}
			return checkpoint.Pin(ctx, b, m.Name())
		})
		var kept []uint64
		var outdated []string
		if err == nil {
			err = l.commit(ctx, func(now time.Time) (*write, error) {
				if r != l.run || r.ended() && !c.late || c.attempt != a {
					return nil, errors.New("the job continued without it")
				}
				w := c.record(a, m, now)
				install := w.apply
				w.apply = func() {
					before := r.position.status.GetCheckpoints()
					install()
					c.pruning++
					if c.late {
						return // nothing is pruned: the folder may have the gate's records by now
					}
					outdated = r.outdated(before)
					for _, c := range r.position.status.GetCheckpoints() {
						if strings.Contains(c.GetLocation(), m.Job+"-"+m.Run) { // of this generation
							kept = append(kept, c.GetStep())
						}
					}
				}
				return w, nil
			})
		}
		if err != nil {
			l.mu.Lock()
			if c.attempt == a {
				c.giveUp(a, time.Now(), err)
			}
			l.mu.Unlock()
			return
		}
		run := m.Job + "-" + m.Run
		if err := checkpoint.With(ctx, base, func(b checkpoint.Bucket) error {
			err := checkpoint.Prune(ctx, b, run, kept)
			for _, name := range outdated {
				err = errors.Join(err, checkpoint.Delete(ctx, b, name))
			}
			return err
		}); err != nil {
			l.log.Warn("old checkpoints are not deleted", "job", r.name, "error", err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		c.pruning--
	})
}

// record is the write after the manifest's: the job's newest checkpoints, as many as are
// kept.
func (c *checkpoints) record(a *attempt, m *checkpoint.Manifest, now time.Time) *write {
	l, r := c.leader, c.run
	info := &proto.CheckpointInfo{Location: a.location, Step: a.step, StateHash: m.StateHash, Bytes: uint64(m.Bytes()),
		CreatedUnixNano: m.Created.UnixNano(), Seconds: seconds(now.Sub(a.begun))}
	w := l.setPosition(r.entry, now, func(p *position) {
		if !c.late {
			l.note(r, p, now)
		}
		all := slices.DeleteFunc(p.status.Checkpoints, func(c *proto.CheckpointInfo) bool { return c.GetLocation() == info.GetLocation() })
		p.status.Checkpoints = c.retained(append(all, info), p.Pinned)
		p.status.CheckpointError = ""
		if len(a.waiters) > 0 && r.submitted.Expires {
			p.Kept = keptAsked
		}
	})
	return w.then(func() {
		c.attempt, c.failure, c.written = nil, "", a
		if c.wanted == a.step { // it was asked for again while it was written
			c.wanted = 0
		}
		a.finish(checkpointResult{info: info})
		l.metrics.checkpoints.WithLabelValues("done").Inc()
		l.metrics.checkpointSeconds.Observe(info.GetSeconds())
		l.log.Info("checkpoint is complete", "job", r.name, "step", info.GetStep(), "location", info.GetLocation(), "bytes", info.GetBytes())
	})
}

// retained is which checkpoints are kept: the newest ones of this generation, and
// besides them the pinned ones and those that a waiting job continues from.
func (c *checkpoints) retained(all []*proto.CheckpointInfo, pinned []uint64) []*proto.CheckpointInfo {
	r := c.run
	keep := r.job.Spec.Checkpoint.Keep
	var kept []*proto.CheckpointInfo
	var needed []string
	for _, e := range c.leader.entries {
		if e != r.entry {
			needed = append(needed, e.sources()...)
		}
	}
	for i, c := range all {
		if i >= len(all)-keep || slices.Contains(needed, c.GetLocation()) || slices.Contains(pinned, c.GetStep()) {
			kept = append(kept, c)
		}
	}
	return kept
}

// manifest describes the checkpoint whose files are all written.
func (c *checkpoints) manifest(a *attempt) (*checkpoint.Manifest, error) {
	r := c.run
	at, search := r.positionAt(a.step)
	position, err := encodeWithSearch(at, search)
	if err != nil {
		return nil, err
	}
	m := &checkpoint.Manifest{
		Program: version.Read().Fathom, Created: time.Now().UTC(),
		Job: r.name, Run: fmt.Sprintf("%016x", r.groupRun()), Step: a.step,
		Spec: json.RawMessage(r.spec), SpecDigest: r.position.status.GetSpecDigest(), DataDigest: r.position.Digest, TrainedSpec: r.trainedSpec(a.step),
		Position: position, Epoch: at.status.GetEpoch(), Scores: r.storedScoresAt(a.step), Fields: checkpoint.FieldsOf(at.status), Schema: r.layout.checkpointSchema(),
	}
	m.Snapshot = r.snapshot
	m.Measured, m.MeasuredScores = at.status.GetFinalStage().GetMeasured(), checkpoint.MeasuredScoresOf(at.status)
	var parts [][hashBytes]byte
	for i, s := range r.placement.Shards {
		f := a.files[i]
		file := checkpoint.File{Shard: s.ID, Lo: s.Lo, Hi: s.Hi, Name: f.GetName(), Bytes: int64(f.GetBytes()),
			SHA256: hex.EncodeToString(f.GetSha256()), Rows: f.GetRows(), Dense: r.denseIDs(s.ID)}
		var sum [hashBytes]byte
		for j, p := range f.GetParts() {
			if len(p) != hashBytes || len(f.GetParts()) != len(r.layout.tables)+1 {
				return nil, fmt.Errorf("shard %d reports %d hashes of its file, want %d", s.ID, len(f.GetParts()), len(r.layout.tables)+1)
			}
			if j == len(parts) {
				parts = append(parts, [hashBytes]byte{})
			}
			parts[j] = fsm.SumHashes(parts[j], [hashBytes]byte(p))
			sum = fsm.SumHashes(sum, [hashBytes]byte(p))
		}
		file.Hash = hex.EncodeToString(sum[:])
		m.Files = append(m.Files, file)
	}
	whole := fsm.SumHashes(parts...)
	for j, p := range parts {
		name := "dense"
		if j < len(r.layout.tables) {
			name = r.layout.tables[j].Name
		}
		m.Parts = append(m.Parts, checkpoint.Part{Name: name, Hash: hex.EncodeToString(p[:])})
	}
	m.StateHash = hex.EncodeToString(whole[:])
	return m, nil
}

// checkpointSchema is the layout as manifests have it.
func (l *layout) checkpointSchema() checkpoint.Schema {
	var s checkpoint.Schema
	for _, t := range l.tables {
		w := checkpoint.Table{ID: uint32(t.ID), Name: t.Name, Sketch: t.Sketch}
		for _, c := range t.Columns {
			w.Columns = append(w.Columns, checkpoint.Column{Name: c.Name, Width: uint32(c.Width), Optimizer: encode(c.Optimizer)})
		}
		s.Tables = append(s.Tables, w)
	}
	for _, d := range l.dense {
		s.Dense = append(s.Dense, checkpoint.Tensor{ID: uint32(d.ID), Name: d.Name, Size: uint32(d.Size), Optimizer: encode(d.Optimizer)})
	}
	return s
}
