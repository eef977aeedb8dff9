package coordinator

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

// Every process tries again for as long as its object store or volume is away (see bucket.Passing), and reports that.
// Only the leader ends the wait, because only it knows whether the job advances all the same.

// outageGap is how long no fault must be reported for an outage to be over although the job has not advanced. An attempt
// may take minutes to fail.
const outageGap = 5 * time.Minute

// outage is a wait for storage. It is in memory only, so the next leader counts anew.
type outage struct {
	why         string // empty: nothing fails at the moment
	since, last time.Time
	at          headway
}

// headway changes whenever a job advances.
type headway struct {
	position *position
	step     uint64
	blocks   int
	pass     string
}

func (r *run) headway() headway {
	at := headway{position: r.position, step: r.step(), pass: r.passes.detail()}
	if r.evaluation != nil {
		at.blocks = r.evaluation.share.Left()
	}
	return at
}

// note takes in what fails now, and returns how long the wait has lasted.
func (o *outage) note(why string, at headway, now time.Time) time.Duration {
	if o.why = why; why == "" {
		return 0
	}
	if at != o.at || now.Sub(o.last) > outageGap {
		o.since, o.at = now, at
	}
	o.last = now
	return now.Sub(o.since)
}

// tendOutage measures the wait for storage, and fails the active job at its deadline. The caller holds mu.
func (l *leader) tendOutage(now time.Time) {
	waited := l.outage.note(l.ownOutage(), headway{}, now)
	if r := l.active(); r != nil {
		stood := r.outage.note(l.outageOf(r, now), r.headway(), now)
		fed := slices.ContainsFunc(l.live(roleWorker, now), func(n *node) bool { return l.ready(r, n) && n.worker(r.id()).GetOutage() == "" })
		r.starving = r.outage.why != "" && !fed
		if fed && r.phase() != proto.Phase_PHASE_STARTING {
			r.starved = 0
		} else if r.blocked() {
			stood += r.starved
		}
		if limit := r.job.Spec.Cluster.OutageLimit(); stood > limit && r.fault == nil {
			r.fault = &fault{outage: r.outage.why, message: fmt.Sprintf(
				"it has waited %s for its storage (spec.cluster.outage_minutes): %s; once that is back, launch or submit the job again, or use fathom run --resume", limit, r.outage.why)}
		}
		waited = max(waited, stood)
	}
	l.metrics.outage.WithLabelValues().Set(waited.Seconds())
}

// blocked reports whether a job waits for storage at a point where it can let others pass.
func (r *run) blocked() bool {
	return r.starving || r.outage.why != "" && r.phase() == proto.Phase_PHASE_STARTING
}

// ownOutage is what keeps the leader from submitting a job or publishing a model.
func (l *leader) ownOutage() string {
	unpublished := slices.ContainsFunc(l.entries, func(e *entry) bool {
		return e.phase() == proto.Phase_PHASE_DONE && l.publicationOf(e).GetError() != ""
	})
	if unpublished || bucket.Passing(l.refusal, false) || l.publication.Outage.Load() || l.follower.Outage.Load() {
		return "a store is away, or refuses a model"
	}
	return ""
}

// outageOf is the first fault of storage that a run waits for; empty: there is none.
func (l *leader) outageOf(r *run, now time.Time) string {
	for _, n := range l.live(roleWorker, now) {
		if why := n.worker(r.id()).GetOutage(); why != "" {
			return n.name + ": " + why
		}
	}
	for _, n := range l.live(rolePS, now) {
		for _, g := range n.report.GetGroups() {
			if g.GetOutage() && g.GetJob() == r.groupJob() {
				return n.name + ": " + g.GetError()
			}
		}
	}
	if r.checkpoints.wait() != "" || r.checkpoints.awaitsDir() {
		return r.checkpoints.failure
	}
	return r.checkpoints.unlisted
}

// outageDetail begins the status line of a run that waits. The rest of the line has the reason.
func (r *run) outageDetail(now time.Time) string {
	waited := now.Sub(r.outage.since).Truncate(10 * time.Second)
	if r.outage.why == "" || waited == 0 {
		return ""
	}
	return fmt.Sprintf("has waited %s of at most %s for its storage; ", waited, r.job.Spec.Cluster.OutageLimit())
}

// interrupted reports whether there is a job that has failed by an outage. Unlike after other faults, such as a machine
// that computes wrongly, its checkpoints can be trusted.
func (e *entry) interrupted() bool {
	return e != nil && e.phase() == proto.Phase_PHASE_FAILED && e.position.status.GetOutage() != ""
}

// interruptedAs returns the newest job with the name in a spec, if it was interrupted.
func (l *leader) interruptedAs(spec []byte) *entry {
	if j, err := job.FromJSON(spec); err == nil && l.find(j.Metadata.Name).interrupted() { // submitInitial reports the error
		return l.find(j.Metadata.Name)
	}
	return nil
}

// refusalCode tells clients whether a job that was not admitted is at fault itself.
func refusalCode(err error) codes.Code {
	if bucket.Passing(err, false) {
		return codes.FailedPrecondition
	}
	return codes.InvalidArgument
}
