package continuous

import (
	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/job"
)

// parse returns the job of the record with more sets.
func (r *record) parse(sets ...string) (*job.Job, error) {
	return job.Parse(r.File, []byte(r.Text), append(r.Sets[:len(r.Sets):len(r.Sets)], sets...))
}

// jobOf is the job of a link: the one that is followed, on its files, from the model before, which lies at from.
func (f *follower) jobOf(l, head *chain.Link, from string) (*job.Job, error) {
	learned, quiet := splitQuiet(l.Files, head != nil && f.job.Spec.Data.Events != nil)
	sets := jobSets(f.jobName(l), learned)
	if len(quiet) > 0 {
		sets = append(sets, "spec.data.events.unlearned="+string(encode(quiet)))
	}
	if f.job.Spec.Updates == nil && f.updates(l) != nil {
		sets = append(sets, defaultUpdates)
	}
	if head != nil {
		sets = append(sets, "spec.from.model="+string(encode(from)))
	}
	if head != nil || f.job.Spec.From != nil {
		sets = append(sets, f.job.HoldoutOfLaterFiles()...)
	}
	j, err := f.record.parse(sets...)
	if err == nil && head != nil {
		j.Spec.From.StateHash = head.Hash
	}
	return j, err
}

// jobSets give the followed job a name and files of its own.
func jobSets(name string, files []chain.File) []string {
	var names []string
	for _, file := range files {
		names = append(names, file.Name)
	}
	return []string{"metadata.name=" + name, "spec.data.train=" + string(encode(names)), "spec.checkpoint.at_end=true"}
}

// defaultUpdates turns spec.updates on.
const defaultUpdates = "spec.updates={}"

// freshJob is the job that retrains the model of a link from scratch on some files.
func (f *follower) freshJob(head *chain.Link, files []chain.File) (*job.Job, error) {
	sets := append(jobSets(f.freshName(head), files), "spec.from=null", "spec.data.order=null")
	first, err := f.record.parse(sets...)
	if err != nil {
		return nil, err
	}
	sets = append(sets, first.Retraining()...)
	if first.Spec.Data.Holdout != nil && first.Spec.Train.FinalStage == nil {
		sets = append(sets, "spec.train.final_stage={}") // the chain has learned the newest records
	}
	return f.record.parse(sets...)
}
