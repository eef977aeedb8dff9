package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	rpc "google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

// watch updates the status from the job's pods and coordinators.
func (p *pass) watch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s := &p.status
	state, err := p.cluster.State(ctx, p.name)
	if err != nil {
		return cmp.Or(p.unapplied, err)
	}
	if err := p.cluster.Unstick(ctx, state); err != nil {
		return err
	}
	p.pods.note(state, p.Now())
	if state.Suspended && queued(p.job.Launch) && p.job.Launch.DeadlineMinutes > 0 { // the time in a queue does not count
		s.StartTime = new(metav1.NewTime(p.Now()))
	}
	warnings, err := p.cluster.Warnings(ctx, p.name, state)
	if err != nil {
		return err
	}
	for _, w := range warnings {
		s.Warnings = append(s.Warnings, strings.Join(append([]string{w.Text}, w.Commands...), "\n"))
	}
	if l := p.job.Launch; state.OnePod && l.Layout == request.LayoutAuto && l.TrainRows == 0 && p.job.Spec.Data.Synthetic == nil {
		s.Warnings = append(s.Warnings, "the job runs in one pod, because it counts as small without spec.launch.train_rows: give that number, or spec.launch.layout")
	}
	var current *proto.JobStatus
	led := true
	err = p.cluster.Reach(ctx, p.name, p.Dial, func(control control.API) (err error) {
		if p.job.Launch.Follow {
			current, err = p.watchFollower(ctx, control)
		} else if current, err = control.Status(ctx, p.name); err == nil {
			err = p.watchJob(current)
		}
		// Coordinators that may replace pods mend lost shards themselves. The shards of a job that starts have no leaders yet.
		if err == nil && !state.Ready && !p.job.Launch.ReplaceLostNodes && current.GetPhase() != proto.Phase_PHASE_STARTING {
			led, err = launch.ShardsLed(ctx, control)
		}
		return err
	})
	s.Formed = s.Formed || err == nil && s.Reason != reasonOtherJob
	switch {
	case refused(err) && state.Ready: // not while the coordinators are replaced by corrected ones
		p.fail(reasonCannotStart, p.explain(err))
	case s.ended():
	case err != nil && s.Phase == phaseStarting && !state.Ready:
		p.enter(phaseStarting, state.Summary())
	case err != nil:
		p.enter(phaseWaiting, cmp.Or(state.Summary(), p.explain(err)))
	case s.Phase != phasePublishing && (state.Over() || state.OnePod && control.Retryable(current)):
		p.restart(cmp.Or(current.GetError(), state.Failed, "its workers have ended"))
	}
	if s.ended() {
		return nil
	}
	switch {
	case state.Suspended && p.job.Launch.Suspend && state.OnePod:
		p.enter(phaseSuspended, "the pod is stopped, and a checkpoint has what was trained")
	case state.Suspended && p.job.Launch.Suspend:
		p.enter(phaseSuspended, "the workers are stopped, and the servers keep what was trained")
	case state.Suspended && state.OnePod:
		p.enter(phaseWaiting, "the pod waits in its queue")
	case state.Mistake != "":
		s.Warnings = append(s.Warnings, state.Mistake)
		p.enter(s.Phase, state.Mistake)
	}
	switch {
	case p.unapplied != nil:
		p.setCondition(conditionReady, false, "NotApplied", p.explain(p.unapplied))
	case !state.Ready:
		p.setCondition(conditionReady, false, "PodsNotReady", state.Summary())
	default:
		p.setCondition(conditionReady, true, "Ready", "")
	}
	// A coordinator that answers proves that etcd works, whatever the probes say.
	lost := !led || err != nil && s.Formed && !state.HasEtcdMajority()
	p.timeLoss(lost && !state.OnePod && state.Mistake == "") // after a mistake, the volumes are intact
	return nil
}

// refused reports whether a coordinator has found the job at fault.
func refused(err error) bool { return rpc.Code(err) == codes.InvalidArgument }

// watchJob takes in the status of a job that is trained once.
func (p *pass) watchJob(of *proto.JobStatus) (err error) {
	s, settings, publication := &p.status, p.job.Launch, of.GetPublication()
	if !s.Formed {
		running, err := job.FromJSON(of.GetSpec())
		if err != nil {
			return err
		}
		if !job.SameModel(running, p.job.AsSubmitted(running)) {
			p.fail(reasonOtherJob, "the volumes or the etcd of this name hold a job with other settings: use another name")
			return nil
		}
	}
	s.Progress, s.ModelHash, s.Model = fmt.Sprintf("%d%%", int(100*report.Fraction(of))), of.GetModelHash(), ""
	if stage := of.GetStage(); stage != "" {
		s.Progress = stage + " " + s.Progress
	}
	if s.Score, err = scoreOf(of, p.job.Spec.Budget.Serves()); err != nil {
		return err
	}
	switch of.GetPhase() {
	case proto.Phase_PHASE_PENDING, proto.Phase_PHASE_STARTING:
		p.enter(phaseStarting, of.GetDetail())
	case proto.Phase_PHASE_SURVEYING, proto.Phase_PHASE_SEARCHING, proto.Phase_PHASE_RESHAPING:
		p.enter(phaseSearching, of.GetDetail())
	case proto.Phase_PHASE_FAILED, proto.Phase_PHASE_CANCELLED:
		if control.Retryable(of) { // once its workers have ended
			p.enter(phaseWaiting, of.GetError())
		} else {
			p.fail(reasonJobFailed, cmp.Or(of.GetError(), "the job was cancelled"))
		}
	case proto.Phase_PHASE_DONE:
		s.Progress = "100%"
		switch held := publication.GetHeldBack(); {
		case settings.Publish == "" && report.VerdictOf(of).HoldsBack():
			p.fail(reasonHeldBack, "the publishing gate holds the model back, unless you export it with --fail-on-gate=false: "+strings.Join(report.VerdictOf(of).Reasons(), "; "))
		case settings.Publish == "":
			p.enter(phaseComplete, "the model is only on the servers, so the cluster stays: set spec.launch.publish to publish it")
		case publication.GetModels() != settings.Publish || len(held) > 0 && settings.ForcePublish:
			p.enter(phasePublishing, "the coordinators restart with the new settings")
		case len(held) > 0:
			p.fail(reasonHeldBack, "the publishing gate holds the model back, unless you set spec.launch.force_publish: "+strings.Join(held, "; "))
		case publication.GetModel() == "":
			p.enter(phasePublishing, cmp.Or(publication.GetError(), "the model is being exported"))
		default:
			s.Model = publication.GetModel()
			p.enter(phaseComplete, "the model is published")
			p.awaitLoading()
			return p.noteRepetition(publication)
		}
	default:
		p.enter(phaseTraining, of.GetDetail())
	}
	return nil
}

// noteRepetition warns if the job was published before, and a later model stays current.
func (p *pass) noteRepetition(publication *proto.Publication) error {
	var published report.Result
	if findings := publication.GetFindings(); len(findings) > 0 {
		if err := json.Unmarshal(findings, &published); err != nil {
			return fmt.Errorf("read the published result: %w", err)
		}
	}
	if i := slices.IndexFunc(published.Warnings, superseded); i >= 0 {
		p.status.Warnings = append(p.status.Warnings, withSettings(published.Warnings[i]))
		p.enter(phaseComplete, withSettings(published.Warnings[i]))
	}
	return nil
}

// watchFollower takes in the state of a follower, and returns that of the job under way, if there is one.
func (p *pass) watchFollower(ctx context.Context, control control.API) (current *proto.JobStatus, err error) {
	s := &p.status
	f, err := control.Following(ctx)
	if err != nil {
		return nil, err
	}
	statusOf := func(l *proto.FollowLink) (*proto.JobStatus, error) {
		of, err := control.Status(ctx, l.GetJob())
		if rpc.Code(err) == codes.NotFound { // an earlier cluster has trained it
			return nil, nil
		}
		return of, err
	}
	message := "waits for new files"
	for _, l := range f.GetLinks() {
		if l.GetState() == "training" {
			if current, err = statusOf(l); err != nil {
				return nil, err
			}
			message = fmt.Sprintf("job %s: %s", l.GetJob(), cmp.Or(current.GetDetail(), report.Phase(current.GetPhase())))
		}
		if model := checkpoint.Join(f.GetModels(), l.GetModel()); l.GetModel() != "" && l.GetModel() == f.GetNewest() && model != s.Model {
			of, err := statusOf(l)
			if err == nil {
				s.Score, err = scoreOf(of, p.job.Spec.Budget.Serves())
			}
			if err != nil {
				return nil, err
			}
			s.Model, s.ModelHash, s.Restarts = model, l.GetStateHash(), 0
		}
	}
	s.Progress = fmt.Sprintf("%d trained, %d waiting", f.GetFiles(), len(f.GetWaiting()))
	if f.GetTrouble() != "" {
		s.Warnings = append(s.Warnings, f.GetTrouble())
	}
	if f.GetAside() > 0 {
		s.Warnings = append(s.Warnings, fmt.Sprintf("files set aside: %d; kubectl fathom follow says why", f.GetAside()))
	}
	p.enter(phaseFollowing, cmp.Or(f.GetTrouble(), message))
	return current, nil
}
