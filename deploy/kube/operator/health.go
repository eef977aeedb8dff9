package operator

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/deploy/kube/launch"
)

// mistakePatience is how long pods may lack an image or a secret before the job is stalled. Another tool may be creating that.
const mistakePatience = 40 * time.Second

// mistake is why pods cannot start until somebody corrects something.
type mistake struct {
	text  string
	since time.Time
}

func (m *mistake) note(s launch.State, now time.Time) {
	if !s.Hopeless {
		*m = mistake{}
		return
	}
	m.text, m.since = s.Mistake, cmp.Or(m.since, now)
}

func (m *mistake) lasts(now time.Time) bool {
	return m.text != "" && now.Sub(m.since) >= mistakePatience
}

// judgeHealth sets the conditions that deployment tools read. A job is done with when it has published its model or follows
// its files, and its inference servers answer.
func (p *pass) judgeHealth() {
	s := &p.status
	phase := cmp.Or(s.Reason, s.Phase)
	serves := meta.FindStatusCondition(s.Conditions, conditionServing)
	unserved := serves != nil && serves.Status != metav1.ConditionTrue
	switch {
	case s.Phase == phaseSuspended: // kstatus would wait for ever for one that is false
		meta.RemoveStatusCondition(&s.Conditions, conditionReady)
	case s.Phase == phaseComplete && unserved:
		p.setCondition(conditionReady, false, "NotServing", serves.Message)
	case s.Phase == phaseComplete:
		p.setCondition(conditionReady, true, phase, s.Message)
	case !slices.Contains([]string{phaseTraining, phaseSearching, phasePublishing, phaseFollowing}, s.Phase):
		p.setCondition(conditionReady, false, phase, s.Message)
	}

	var stalled, reconciling, message string
	verdict, ready := meta.FindStatusCondition(s.Conditions, conditionAccepted), meta.FindStatusCondition(s.Conditions, conditionReady)
	unaccepted := verdict != nil && verdict.Status == metav1.ConditionFalse && verdict.ObservedGeneration == p.generation
	switch {
	case unaccepted && verdict.Reason == reasonDeferred && !p.pods.lasts(p.Now()):
		reconciling = verdict.Reason
		message = verdict.Message
	case unaccepted && verdict.Reason != reasonDeferred:
		stalled, message = verdict.Reason, verdict.Message
	case s.Phase == phaseFailed:
		stalled, message = phase, s.Message
	case p.pods.lasts(p.Now()) && !s.ended():
		stalled, message = "PodsCannotStart", p.pods.text
	case p.servers.lasts(p.Now()):
		stalled, message = "ServersCannotStart", p.servers.text
	case s.AppliedGeneration != s.AcceptedGeneration:
		reconciling, message = phase, s.Message
	case s.Phase == phaseSuspended:
	case s.Phase != phaseComplete && s.Phase != phaseFollowing:
		reconciling, message = phase, s.Message
	case ready != nil && ready.Status != metav1.ConditionTrue:
		reconciling, message = ready.Reason, ready.Message
	case unserved:
		reconciling, message = "NotServing", serves.Message
	}
	for _, c := range [][2]string{{conditionReconciling, reconciling}, {conditionStalled, stalled}} {
		if name, reason := c[0], c[1]; reason != "" {
			p.setCondition(name, true, reason, message)
		} else {
			p.setCondition(name, false, phase, "")
		}
	}
}
