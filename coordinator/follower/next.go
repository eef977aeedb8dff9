package follower

import (
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// readJob parses the job file of the record, from which job.Next derives all jobs of the follower.
func (f *follower) readJob() (err error) {
	if f.source, err = job.NewSource(f.record.File, []byte(f.record.Text), f.record.Sets); err != nil {
		return err
	}
	if f.job, err = f.source.Job(); err != nil {
		return err
	}
	if spec := f.job.Spec; spec.Updates == nil && f.job.FollowsRules() && spec.Data.Events == nil {
		f.steady, err = f.nextJob(job.ForUpdate, job.Input{Steady: true})
	}
	return err
}

// jobFile returns the job as a file for a single update of one of the follower's models. That must not write its checkpoints among
// those that the follower keeps in the store.
func (f *follower) jobFile() ([]byte, error) {
	own := "spec.checkpoint.dir=" + strconv.Quote(checkpoint.Join(f.record.Models, checkpointsFolder))
	sets := slices.DeleteFunc(slices.Clone(f.record.Sets), func(set string) bool { return set == own })
	source, err := job.NewSource(f.record.File, []byte(f.record.Text), sets)
	if err != nil {
		return nil, err
	}
	return source.Standalone(f.job.Spec.Data.Root, "")
}

// jobOf is the job of a link: the one that is followed, on its files, from the model before, which lies at from.
func (f *follower) jobOf(l, head *chain.Link, from string, files named) (*job.Job, error) {
	learned, quiet := splitQuiet(l.Files, head != nil && f.job.Spec.Data.Events != nil)
	in := job.Input{Name: f.jobName(l), Unlearned: quiet, Steady: f.updates(l) != nil, Accepts: l.Accepts}
	in.Data.Train = chain.Names(learned)
	in.Unshared = !l.SharedOptimizer
	if files.snapshot != nil {
		in.Data.Train = files.patterns
		// Among the parts of a period, the order of files is no order of time.
		in.Shuffled = len(l.Periods()) < len(l.Files) || len(l.Files) > job.PartsMax
	}
	if l.Since > 0 {
		late := slices.DeleteFunc(slices.Clone(learned), func(file chain.File) bool { return file.Newest >= l.Since })
		in.Window = job.Since(f.job.TimeColumn(), l.Since, chain.Names(late))
	}
	if head != nil {
		in.Model = from
	}
	j, err := f.nextJob(job.ForUpdate, in)
	if err == nil && head != nil {
		j.Spec.From.StateHash = head.Hash
	}
	return j, err
}

// freshJob is the job that retrains the model of a link from scratch on some files.
func (f *follower) freshJob(head *chain.Link, files named, shift job.LabelShift) (*job.Job, error) {
	return f.nextJob(job.ForRetraining, job.Input{Name: f.freshName(head), Data: job.Data{Train: files.patterns}, Shift: shift, Unshared: !head.SharedOptimizer})
}

func (f *follower) nextJob(purpose job.Purpose, in job.Input) (*job.Job, error) {
	next, err := job.Next(f.source, purpose, in)
	if err != nil {
		return nil, err
	}
	return next.Job()
}
