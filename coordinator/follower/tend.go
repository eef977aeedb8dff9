package follower

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/bucket"
)

const (
	// arrivalsTimeout bounds a look, publishTimeout the export of a model.
	arrivalsTimeout = 5 * time.Minute
	publishTimeout  = 2 * time.Hour
	// TroublePause is between two tries to go on.
	TroublePause = 10 * time.Second
)

// Run trains on new files while the leadership lasts.
func (m *Manager) Run(ctx context.Context) {
	for ctx.Err() == nil {
		m.mu.Lock()
		f := m.follower
		m.mu.Unlock()
		var err error
		if f != nil && f.aside == nil {
			if err = m.tendAndNoteIdle(ctx, f); errors.Is(err, ErrDeposed) || ctx.Err() != nil {
				return // the leadership ends
			}
			if err != nil { // the metrics still count the files that arrive
				_ = m.step(ctx, f, m.lookForFiles) // if this fails, too, it is the trouble once the other has gone
			}
			m.mu.Lock()
			if f.trouble.isNew(err) {
				m.Log.Error("the next model cannot be trained or published", "error", err)
			}
			m.mu.Unlock()
		}
		m.Outage.Store(bucket.Passing(err, false) || errors.Is(err, syscall.ENOSPC))
		pauseAfter(ctx, err)
	}
}

// trouble is the text of the error of the last attempt, or empty.
type trouble string

// isNew notes how an attempt has ended, and reports whether that is an error which has yet to be logged.
func (t *trouble) isNew(err error) bool {
	was := *t
	*t = ""
	if err != nil {
		*t = trouble(err.Error())
	}
	return err != nil && *t != was
}

// pauseAfter waits until the next attempt is due.
func pauseAfter(ctx context.Context, err error) {
	pause := tick
	if err != nil {
		pause = TroublePause
	}
	ctxtime.Sleep(ctx, pause)
}

// step runs one step of a round, with an end in time and with the context that StillOwner needs.
func (m *Manager) step(ctx context.Context, f *follower, do func(context.Context, *follower) error) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	return do(m.asOwner(ctx, f), f)
}

// tendFollower is one round of a follower. Each step does nothing unless it is due, so a round may stop anywhere, and the next
// one or the next leader goes on. A step that fails ends the round, because those after it rely on it.
func (m *Manager) tendFollower(ctx context.Context, f *follower) error {
	steps := []func(context.Context, *follower) error{
		// A job that has ended becomes a model, or its files are set aside. The gate's verdict is stored in that same write, so it comes first.
		m.judge,
		m.keepHistory,
		m.recordOutcome,
		// These may give the newest model up. It must not be published if it descends from a withdrawn one, or if its checkpoint is lost.
		m.leaveWithdrawn,
		m.carryOutCorrections,
		m.verify,
		// The list must never be behind the models, or a new cluster could not continue from them.
		func(ctx context.Context, _ *follower) error { return m.saveList(ctx) },
		// A model reaches the servers even if the data cannot be listed. While it cannot be published, no job builds on it.
		m.publish,
		m.keepHistory,
		// The remaining steps go by the files that this one finds.
		m.lookForFiles,
		// Files can be rewritten only while no job reads them, which on a busy follower is just before the next one begins.
		m.mergeServedFiles,
		// Files of days that have been learned give no update. They take the place of the earlier ones, for the next retraining.
		m.compare,
		m.beginJob,
	}
	for _, step := range steps {
		if err := m.step(ctx, f, step); err != nil {
			return err
		}
	}
	// Maintenance comes last, and none of it stops the rest, so that a follower that may not delete still trains. Links are
	// folded at the very end, because only those whose checkpoints are deleted can be joined.
	return errors.Join(m.step(ctx, f, m.repair), m.deleteModelsAndLeftovers(ctx, f), m.deleteSpareCheckpoints(ctx, f), m.foldOldLinks(ctx, f))
}

// publish makes the newest model known.
func (m *Manager) publish(ctx context.Context, f *follower) error {
	m.mu.Lock()
	head, published, listed := f.chain.Head(), f.published, f.listed
	m.mu.Unlock()
	if head == nil || head.Number == published || !listed {
		return nil
	}
	jobFile, err := f.jobFile()
	if err == nil {
		err = m.Storage.Publish(ctx, f.record.Models, head.Name(), head.Checkpoint, jobFile)
	}
	if err != nil {
		return fmt.Errorf("publish model %s: %w", head.Name(), err)
	}
	static, err := staticChampion(ctx, f.line())
	if err != nil {
		return err
	}
	if err := m.report(ctx, f, head); err != nil { // afterwards, so that servers need not wait for it
		return fmt.Errorf("report on model %s: %w", head.Name(), err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := f.chain.Head(); now != nil && now.Number == head.Number {
		f.published, f.static = head.Number, static
		m.Log.Info("a model is published", "model", head.Name(), "hash", head.Hash, "at", f.record.Models)
	}
	return nil
}
