package follower

import (
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/artifact"
)

// Several followers can publish to one store, each to an artifact.Line of its own. They share only the store's numbers and its
// pointer, so none has to know whether it is the champion or a challenger until it publishes.

// checkLine refuses a labelled follower that cannot share its store.
func checkLine(ctx context.Context, line artifact.Line, j *job.Job) error {
	if line.Label == "" {
		return nil
	}
	if j.Spec.Data.Events != nil {
		return errors.New("the follower of an event log rewrites the servers' files, so a store has only one: publish the challenger from a single run, without --follow")
	}
	_, current, err := artifact.Champion(ctx, line.Store)
	if err == nil && current == "" {
		return fmt.Errorf("%s has no current model for the label %s to challenge: publish one without a label first", line.Store, line.Label)
	}
	return err
}

// replacesCurrent reports whether the models that a line has already are the store's own, and not only challengers.
func replacesCurrent(ctx context.Context, line artifact.Line) (bool, error) {
	if line.Label == "" {
		return true, nil
	}
	champion, _, err := artifact.Champion(ctx, line.Store)
	return champion == line, err
}

// staticChampion returns the current model if it has displaced the main line's follower, and no other follower updates it.
func staticChampion(ctx context.Context, line artifact.Line) (string, error) {
	champion, current, err := artifact.Champion(ctx, line.Store)
	if err != nil || line.Label != "" || champion == line {
		return "", err
	}
	if followed, err := champion.Followed(ctx); err != nil || followed {
		return "", err
	}
	return current, nil
}

// staleChampion asks for a person once the follower is some models ahead of a current one that nobody updates. Otherwise it is empty.
func (f *follower) staleChampion() string {
	ahead := 0
	for _, link := range f.chain {
		if f.static != "" && link.State == chain.Trained && link.Name() > f.static {
			ahead++
		}
	}
	if ahead <= timespan.LastingPeriods {
		return ""
	}
	return fmt.Sprintf("the files of the last %d updates: the current model %s was trained once, and no follower updates it; "+
		"give this follower the job of that model, and run fathom store promote %s %s", ahead, f.static, text.Shell(f.line().Store), f.chain.Head().Name())
}
