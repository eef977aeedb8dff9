package operator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Helm and Flux wait while Reconciling holds, give up when Stalled holds, and otherwise go by Ready.
func TestHealthAsDeploymentToolsReadIt(t *testing.T) {
	now := time.Date(2026, 1, 2, 4, 0, 0, 0, time.UTC)
	fresh := mistake{text: "no such image", since: now.Add(-time.Second)}
	lasting := mistake{text: "no such image", since: now.Add(-mistakePatience)}
	ready := func(p *pass) { p.setCondition(conditionReady, true, "InService", "") }
	unready := func(p *pass) { p.setCondition(conditionReady, false, "PodsMissing", "") }
	unserved := func(p *pass) { p.setCondition(conditionServing, false, "Loading", "") }
	refused := func(p *pass) { p.setCondition(conditionAccepted, false, "Refused", "") }
	type history []func(*pass)
	for name, c := range map[string]struct {
		phase  string
		before history
		want   string // the conditions that hold, with their reasons
	}{
		"a job that starts again":          {phaseStarting, history{ready}, "Reconciling=Starting"},
		"a job that trains":                {phaseTraining, history{ready}, "Ready=InService Reconciling=Training"},
		"a finished job":                   {phaseComplete, nil, "Ready=Complete"},
		"a model that is not served yet":   {phaseComplete, history{unserved}, "Reconciling=NotServing"},
		"a follower":                       {phaseFollowing, history{ready}, "Ready=InService"},
		"a follower that lacks pods":       {phaseFollowing, history{unready}, "Reconciling=PodsMissing"},
		"a follower that is not served":    {phaseFollowing, history{ready, unserved}, "Ready=InService Reconciling=NotServing"},
		"a suspended job":                  {phaseSuspended, history{unready}, ""},
		"a model that is held back":        {phaseFailed, history{ready, func(p *pass) { p.status.Reason = reasonHeldBack }}, "Stalled=HeldBack"},
		"a refused edit":                   {phaseComplete, history{refused}, "Ready=Complete Stalled=Refused"},
		"an edit that waits":               {phaseTraining, history{ready, func(p *pass) { p.setCondition(conditionAccepted, false, reasonDeferred, "") }}, "Ready=InService Reconciling=Deferred"},
		"a refusal of an earlier edit":     {phaseStarting, history{refused, func(p *pass) { p.generation++ }}, "Reconciling=Starting"},
		"an edit that is not rolled out":   {phaseFollowing, history{ready, func(p *pass) { p.status.AcceptedGeneration++ }}, "Ready=InService Reconciling=Following"},
		"an image that may still come":     {phaseStarting, history{func(p *pass) { p.pods = fresh }}, "Reconciling=Starting"},
		"an image that stays away":         {phaseStarting, history{func(p *pass) { p.pods = lasting }}, "Stalled=PodsCannotStart"},
		"broken pods of a finished job":    {phaseComplete, history{func(p *pass) { p.pods = lasting }}, "Ready=Complete"},
		"broken servers of a finished job": {phaseComplete, history{unserved, func(p *pass) { p.servers = lasting }}, "Stalled=ServersCannotStart"},
	} {
		t.Run(name, func(t *testing.T) {
			p := &pass{
				Operator: &Operator{Now: func() time.Time { return now }},
				memory:   &memory{generation: 1},
				status:   status{Phase: c.phase, AcceptedGeneration: 1, AppliedGeneration: 1},
			}
			for _, change := range c.before {
				change(p)
			}
			p.judgeHealth()
			var holding []string
			for _, kind := range []string{conditionReady, conditionReconciling, conditionStalled} {
				found := meta.FindStatusCondition(p.status.Conditions, kind)
				// A Ready that is false would make them wait for a suspended job.
				if absent := kind == conditionReady && c.phase == phaseSuspended; absent != (found == nil) {
					t.Errorf("the condition %s is %v", kind, found)
				}
				if found != nil && found.Status == metav1.ConditionTrue {
					holding = append(holding, kind+"="+found.Reason)
				}
			}
			if got := strings.Join(holding, " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyLastingRefusalsNeedAPerson(t *testing.T) {
	for err, want := range map[error]bool{
		errAfterTraining:      true,
		launch.ErrUnreachable: true,
		apierrors.NewServiceUnavailable("etcd is slow"): true,
		apierrors.NewTooManyRequests("later", 1):        true,
		apierrors.NewBadRequest("no such field"):        false,
		&launch.Failure{Input: true}:                    false,
	} {
		if got := passes(fmt.Errorf("check: %w", err)); got != want {
			t.Errorf("%v passes: %v", err, got)
		}
	}
}

func TestServersMustHaveTheCurrentModel(t *testing.T) {
	for name, c := range map[string]struct {
		launch.Served
		behind, waits bool
	}{
		"a large model":           {launch.Served{Pending: "2"}, true, true},
		"a damaged model":         {launch.Served{Pending: "2", Error: "damaged"}, false, true},
		"an unreadable store":     {launch.Served{Error: "denied"}, true, true},
		"a rollback":              {launch.Served{}, true, false},
		"a follower's next model": {launch.Served{Pending: "2"}, false, false},
	} {
		if why := notLoaded([]launch.Served{{}, c.Served}, c.behind); (why != "") != c.waits {
			t.Errorf("%s: %q", name, why)
		}
	}
}
