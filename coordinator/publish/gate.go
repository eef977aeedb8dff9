package publish

import (
	"context"
	"strings"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/analysis/gate"
)

// reasonMax bounds the reasons of a file, so that those of a job's files fit into one write of the coordinator.
const reasonMax = 400

// Judge implements coordinator.Gate.
func (p *Publisher) Judge(ctx context.Context, s *proto.JobStatus, checkpoint string) (*coordinator.Rejection, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, err
	}
	v, err := p.judge(ctx, &proto.Errand{Checkpoint: checkpoint, Models: s.GetPublication().GetModels(), Job: s})
	if err != nil || v == nil || v.Passed {
		return nil, err
	}
	reasons := map[string][]string{} // by file, and those of the model by ""
	for _, f := range v.Failures {
		reasons[f.File] = append(reasons[f.File], f.Reason)
	}
	of := func(file string) string { return show.Clip(strings.Join(reasons[file], "; "), reasonMax) }
	r := &coordinator.Rejection{Files: map[string]string{}, Model: of("")}
	for _, name := range j.Spec.Data.Train {
		if why := of(gate.Name(name)); why != "" {
			r.Files[name] = why
		}
	}
	if delay := j.Spec.Data.LabelDelay; delay != nil {
		for _, name := range delay.Window.Earlier {
			if why := of(gate.Name(name)); why != "" {
				r.Matured = append(r.Matured, coordinator.FollowedFile{Name: name, HeldBack: "its labels have matured, and " + why})
			}
		}
	}
	if len(r.Files)+len(r.Matured) == 0 && r.Model == "" { // the failures name a file in another way than the job
		r.Model = show.Clip(v.Failures[0].String(), reasonMax)
	}
	return r, nil
}

// Compare implements continuous.Referee.
func (p *Publisher) Compare(ctx context.Context, models string, update *job.Job, checkpoint string) (wins bool, scores string, err error) {
	e := &proto.Errand{Checkpoint: checkpoint, Models: models, Contest: update.JSON()}
	coordinator.Delegate(ctx, e)
	c, err := p.shelf.Compare(ctx, e, false)
	return c.Wins, show.Clip(c.Scores, reasonMax), err
}
