package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
)

// judgeWorker looks for faults in a worker's newest report.
func (l *leader) judgeWorker(r *run, n *node, now time.Time) {
	w := n.worker(r.id())
	if f := w.GetFailure(); f != nil {
		l.noteFailure(r, n, f, now)
	}
	workers := l.live(roleWorker, now)
	reads := func(o *node) bool { return o.worker(r.id()).GetData() != nil && o.worker(r.id()).GetOutage() == "" }
	if w.GetOutage() != "" && slices.ContainsFunc(workers, reads) {
		l.avoid(n, w.GetOutage(), false, now)
	}
	cutOff := slices.DeleteFunc(slices.Clone(w.GetUnreachable()), func(name string) bool {
		s := l.nodes[name]
		return s == nil || now.Sub(s.heard) > streamGrace || now.Sub(s.aliveSince) < reachPatience
	})
	for _, name := range cutOff {
		agree := count(workers, func(o *node) bool { return slices.Contains(o.worker(r.id()).GetUnreachable(), name) })
		// Of the two ends of one broken link, a replicated server is the cheaper one to do without.
		if 2*agree > len(workers) || len(cutOff) == 1 && r.job.Spec.Cluster.Replicas > 1 {
			l.avoid(l.nodes[name], fmt.Sprintf("%d of %d workers cannot reach it, such as %s", agree, len(workers), n.name), false, now)
		} else {
			l.avoid(n, "it cannot reach "+strings.Join(cutOff, ", "), false, now)
		}
	}
}

// failures are the errors that workers have had since the job last advanced.
type failures struct {
	of map[string]failure
	// at is where the job was when it last advanced.
	at       headway
	advanced time.Time
}

type failure struct {
	*proto.Failure
	since time.Time
	// digest is that of the job's data then. Once it is known, some worker has read them.
	digest string
}

// noteFailure takes the work from a worker that has failed at it. The job fails if no other worker could do better.
func (l *leader) noteFailure(r *run, n *node, f *proto.Failure, now time.Time) {
	if !f.GetLocal() {
		r.failAs(n.name, f)
	} else if !n.unfit(now) {
		r.failures.of[n.name] = failure{f, now, r.position.Digest}
		l.avoid(n, f.GetMessage(), true, now)
	}
}

// judgeFailures fails the job if its workers agree that it cannot be done.
func (l *leader) judgeFailures(r *run, now time.Time) {
	all := r.failures.of
	if at := r.headway(); at != r.failures.at { // reports of earlier progress may still be on their way
		r.failures.at = at
		r.failures.advanced = now
		maps.DeleteFunc(all, func(_ string, f failure) bool { return now.Sub(f.since) > nodeTTL || f.digest != r.position.Digest })
	}
	if len(all) == 0 {
		return
	}
	name := slices.MaxFunc(slices.Sorted(maps.Keys(all)), func(a, b string) int { return all[a].since.Compare(all[b].since) })
	last := all[name]
	workers := l.live(roleWorker, now)
	failed := count(workers, func(n *node) bool { return all[n.name].Failure != nil })
	switch waited := now.Sub(last.since); {
	case failed == 0:
		return
	case failed == len(workers):
		// Others may be about to join.
		if waited < nodeTTL && (failed < r.job.Spec.Cluster.Workers || l.settling(r, now)) {
			return
		}
	case 2*failed <= len(workers) || r.position.Digest != "" || !r.firstInspected.IsZero() || now.Sub(r.failures.advanced) < silentInspection:
		return
	}
	r.failAs(name, last.Failure)
}

// failAs is fail for the failure of a worker.
func (r *run) failAs(worker string, f *proto.Failure) {
	if r.fault == nil && !r.ended() {
		r.fault = &fault{message: worker + ": " + f.GetMessage(), input: f.GetInput(), cause: f.GetCause(), file: f.GetFile()}
	}
}

// silentInspection is how long the other workers may show no progress with data that most have refused.
const silentInspection = time.Minute
