// Package shortjob turns what a user names into a whole job: a job file, a short job, or just data. It keeps the guesses that
// this takes from one day to the next, in a working directory or in a model store.
package shortjob

import (
	"cmp"
	"context"
	"fmt"
	"regexp"

	"github.com/fathom-train/fathom/cmd/internal/schema"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto/job"
)

// Whole is the text of a whole job, with the sets that are still to be applied to it.
type Whole struct {
	Text []byte
	Sets []string
	// Proposal is the job that has filled in a short one, and nil if the job was whole.
	Proposal []byte
	// Guesses is what fathom init would say about a new proposal.
	Guesses []string
	// unstored is the content of guessesFile, if the model store of a follower still lacks it.
	unstored []byte
}

// Options say where the proposal for a short job comes from.
type Options struct {
	// From is the working directory of an earlier run, whose job is the proposal.
	From string
	// Follow says that the job is for a follower, which keeps its first proposal in the model store Publish.
	Follow  bool
	Publish string
	// Flags is nil for a command that lacks the flags of fathom init.
	Flags *Flags
}

// Flags are those of fathom init, which correct its guesses.
type Flags struct {
	schema.Options
	// Given says that the user has given any.
	Given bool
}

// Complete returns the whole job that the text of a short one stands for.
func Complete(ctx context.Context, path string, text []byte, sets []string, o Options) (w Whole, err error) {
	w.Text, w.Sets, err = job.Complete(path, text, sets, func(given *job.Job) (_ []byte, err error) {
		if err := jobfile.CheckLocations(&given.Spec.Data); err != nil {
			return nil, err
		}
		if o.Follow && o.Publish != "" {
			err = w.proposeOnce(ctx, given, o)
		} else {
			err = w.propose(ctx, given, o)
		}
		return w.Proposal, err
	})
	return w, err
}

// propose finds the job that fills in a short one: that of the earlier run for a warm start, and else that of fathom init.
func (w *Whole) propose(ctx context.Context, given *job.Job, o Options) (err error) {
	from := o.From
	if given.Spec.From != nil {
		from = cmp.Or(from, given.Spec.From.Model)
	}
	if from != "" && given.Spec.Data.Format != job.FormatSynthetic {
		w.Proposal, err = earlierJob(ctx, from, given.Spec.Data)
		return err
	}
	flags := cmp.Or(o.Flags, new(Flags)).Options
	flags.Follows = o.Follow
	w.Proposal, w.Guesses, err = schema.Propose(ctx, given, flags)
	if err != nil && o.Flags == nil && initFlag.MatchString(err.Error()) {
		err = fmt.Errorf("%w\nfathom init takes these flags, and writes a job that you can edit", err)
	}
	return err
}

var initFlag = regexp.MustCompile(`[\s(]--[a-z]`)
