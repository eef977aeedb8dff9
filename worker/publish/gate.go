package publish

import (
	"context"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/gate"
)

// reasonMax bounds the reasons of a file, so that those of a job's files fit into one write of the coordinator.
const reasonMax = 400

// Judge implements follower.Storage.
func (p *Publisher) Judge(ctx context.Context, s *proto.JobStatus, checkpoint string) (*chain.Rejection, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, err
	}
	v, err := p.judge(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_JUDGE_MODEL, Checkpoint: checkpoint, Models: s.GetPublication().GetModels(), Job: s})
	if err != nil || v == nil || v.Passed {
		return nil, err
	}
	reasons := map[string][]string{} // by file, and those of the model by ""
	var tables []string
	for _, f := range v.Failures {
		if f.Table != "" {
			tables = append(tables, f.Reason)
		} else {
			reasons[f.File] = append(reasons[f.File], f.Reason)
		}
	}
	of := func(file string) string { return show.Clip(strings.Join(reasons[file], "; "), reasonMax) }
	periods, err := gate.Periods(ctx, checkpoint)
	if err != nil {
		return nil, err
	}
	var earlier []string
	if delay := j.Spec.Data.LabelDelay; delay != nil {
		earlier = delay.Window.Earlier
	}
	if periods == nil || j.Spec.Data.Events != nil { // an earlier release, or an event log, has judged by file
		periods = nil
		for _, name := range slices.Concat(earlier, j.Spec.Data.Train) {
			periods = append(periods, gate.Finding{Name: gate.Name(name), Files: []string{name}})
		}
	}
	r := &chain.Rejection{Files: map[string]string{}, Model: of(""), Short: map[string]bool{}, Plausible: map[string]bool{}}
	r.Tables = show.Clip(strings.Join(tables, "; "), reasonMax)
	for _, period := range periods {
		why := of(period.Name)
		if why == "" {
			continue
		}
		for _, name := range period.Files {
			r.Short[name], r.Plausible[name] = period.Short, period.Plausible
			if slices.Contains(earlier, name) {
				r.Matured = append(r.Matured, chain.File{Name: name, HeldBack: "its labels have matured, and " + why})
			} else {
				r.Files[name] = why
			}
		}
	}
	if len(r.Files)+len(r.Matured) == 0 && r.Model == "" { // the failures name a file in another way than the job
		r.Model = show.Clip(v.Failures[0].String(), reasonMax)
	}
	return r, nil
}

// Compare implements follower.Storage.
func (p *Publisher) Compare(ctx context.Context, models string, update *job.Job, checkpoint string) (wins bool, scores string, err error) {
	c, err := p.contest(ctx, models, update, checkpoint)
	return c.Wins, c.Scores, err
}

// CompareCorrected implements follower.Storage.
func (p *Publisher) CompareCorrected(ctx context.Context, models string, update *job.Job, checkpoint string) (wins bool, scores string, err error) {
	c, err := p.contest(ctx, models, update, checkpoint)
	return c.Wins || c.Close, c.Scores, err
}

func (p *Publisher) contest(ctx context.Context, models string, update *job.Job, checkpoint string) (gate.Comparison, error) {
	e := &proto.RemoteTask{Kind: proto.RemoteTask_KIND_COMPARE_MODELS, Checkpoint: checkpoint, Models: models, Contest: update.JSON()}
	p.dispatcher.Load().Delegate(ctx, e)
	c, err := p.exporter.Compare(ctx, e, false)
	c.Scores = show.Clip(c.Scores, reasonMax)
	return c, err
}
