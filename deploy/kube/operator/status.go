package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/proto/text"
)

// status is that of a TrainingJob. The tags doc describe it in the resource definition.
type status struct {
	Phase              string             `json:"phase,omitempty" doc:"Invalid, Starting, Training, Searching, Publishing, Following, Upgrading, Suspended, Waiting, Recovering, Complete or Failed."`
	Reason             string             `json:"reason,omitempty" doc:"Why the job has failed: CannotStart, JobFailed, HeldBack, DeadlineExceeded, TooManyRestarts or NameTaken."`
	Message            string             `json:"message,omitempty" doc:"What the job does or waits for, or why it has failed."`
	Progress           string             `json:"progress,omitempty" doc:"The share of the steps that are done, or a follower's number of files."`
	Score              string             `json:"score,omitempty" doc:"The newest value of the job's main metric, with its split."`
	Model              string             `json:"model,omitempty" doc:"The URL of the newest published model."`
	ModelHash          string             `json:"modelHash,omitempty" doc:"The hash of the trained model, as fathom run prints it."`
	Warnings           []string           `json:"warnings,omitempty" doc:"What may need attention, such as a lost node."`
	Conditions         []metav1.Condition `json:"conditions,omitempty" doc:"Accepted, Ready, Reconciling, Stalled, Serving, Suspended, Complete and Failed."`
	StartTime          *metav1.Time       `json:"startTime,omitempty" doc:"When the job was started or last resumed."`
	NextTraining       *metav1.Time       `json:"nextTraining,omitempty" doc:"When spec.launch.schedule has the job trained again."`
	Layout             string             `json:"layout,omitempty" doc:"Whether the job runs as a cluster, or in one pod."`
	Serving            *serving           `json:"serving,omitempty" doc:"The inference servers of spec.launch.serve."`
	Restarts           int64              `json:"restarts,omitempty" doc:"The restarts and recoveries since the last edit or published model."`
	ObservedGeneration int64              `json:"observedGeneration,omitempty" doc:"The newest generation that the operator has accepted or refused."`
	AcceptedGeneration int64              `json:"acceptedGeneration,omitempty" doc:"The newest generation that has passed all checks."`
	AppliedGeneration  int64              `json:"appliedGeneration,omitempty" doc:"The newest generation that was rolled out."`
	Accepted           string             `json:"accepted,omitempty" doc:"The job file in effect, with the operator's defaults."`
	Guesses            *guesses           `json:"guesses,omitempty" doc:"What fathom has guessed from the data for a short job."`
	DefaultImage       string             `json:"defaultImage,omitempty" doc:"The image that the job has unless it names one."`
	Formed             bool               `json:"formed,omitempty" doc:"The job's cluster has been in service, so that a missing majority is a loss."`
	ClusterRemoved     bool               `json:"clusterRemoved,omitempty" doc:"The operator has removed the job's pods."`
}

const (
	phaseInvalid    = "Invalid"
	phaseStarting   = "Starting"
	phaseTraining   = "Training"
	phaseSearching  = "Searching"
	phasePublishing = "Publishing"
	phaseFollowing  = "Following"
	phaseUpgrading  = "Upgrading"
	phaseWaiting    = "Waiting"
	phaseRecovering = "Recovering"
	// These phases are also conditions, as for a Job of Kubernetes.
	phaseSuspended = "Suspended"
	phaseComplete  = "Complete"
	phaseFailed    = "Failed"

	conditionAccepted = "Accepted"
	conditionReady    = "Ready"
	conditionServing  = "Serving"
	// Helm and Flux read these two, by the rules of kstatus.
	conditionReconciling = "Reconciling"
	conditionStalled     = "Stalled"

	reasonDeferred    = "Deferred" // of the condition Accepted
	reasonCannotStart = "CannotStart"
	reasonJobFailed   = "JobFailed"
	reasonHeldBack    = "HeldBack"
	reasonDeadline    = "DeadlineExceeded"
	reasonRestarts    = "TooManyRestarts"
	reasonOtherJob    = "NameTaken"

	normal, warning = "Normal", "Warning" // the kinds of events
)

func (s *status) ended() bool { return s.Phase == phaseComplete || s.Phase == phaseFailed }

// watched reports whether the job may still move by itself. Coordinators keep trying to start one, whose bucket may yet appear.
func (s *status) watched() bool {
	return !s.ended() || s.Reason == reasonCannotStart && !s.ClusterRemoved
}

func (p *pass) enter(phase, message string) {
	p.status.Phase, p.status.Reason, p.status.Message = phase, "", clip(message, messageMax)
}

func (p *pass) fail(reason, message string) {
	p.enter(phaseFailed, message)
	p.status.Reason = reason
}

func (p *pass) setCondition(name string, holds bool, reason, message string) {
	c := metav1.Condition{Type: name, Status: metav1.ConditionFalse, Reason: reason, Message: clip(message, messageMax), ObservedGeneration: p.generation}
	if holds {
		c.Status = metav1.ConditionTrue
	}
	// kubectl wait ignores conditions of earlier generations, and so never takes a refused edit for done.
	if name != conditionAccepted && name != conditionStalled {
		c.ObservedGeneration = cmp.Or(p.status.AcceptedGeneration, p.generation)
	}
	meta.SetStatusCondition(&p.status.Conditions, c)
}

// eventMax is the limit of Kubernetes.
const messageMax, eventMax = 8000, 1024

// clip bounds a message, and makes users' text in it harmless on a terminal.
func clip(message string, most int) string {
	if message = text.Lines(strings.TrimSpace(message)); len(message) > most {
		return strings.ToValidUTF8(message[:most-3], "") + "..."
	}
	return message
}

func (p *pass) record(kind, reason, message string) {
	p.Record(p.resource, kind, reason, clip(message, eventMax))
}

func (p *pass) load() error {
	fields, _ := p.resource.Object["status"].(map[string]any) // a new resource has none
	p.status, p.stored = status{}, status{}
	return cmp.Or(runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &p.status), runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &p.stored))
}

// save completes the status and stores it.
func (p *pass) save(ctx context.Context) error {
	s := &p.status
	s.Phase = cmp.Or(s.Phase, phaseStarting)
	if c := meta.FindStatusCondition(s.Conditions, conditionAccepted); c != nil {
		s.ObservedGeneration = c.ObservedGeneration
	}
	reason := cmp.Or(s.Reason, s.Phase)
	for _, name := range []string{phaseSuspended, phaseComplete, phaseFailed} {
		if s.Phase == name {
			p.setCondition(name, true, reason, s.Message)
		} else {
			p.setCondition(name, false, reason, "")
		}
	}
	p.judgeHealth()
	s.NextTraining = nil
	if next := p.nextTraining(); !next.IsZero() {
		s.NextTraining = new(metav1.NewTime(next.Local())) // as it is read, so that the two compare as equal
	}
	p.Metrics.observe(p.resource, s)
	for i, w := range s.Warnings {
		s.Warnings[i] = clip(w, messageMax)
	}
	for i, c := range s.Conditions { // one that has flipped twice in this pass has not changed
		if was := meta.FindStatusCondition(p.stored.Conditions, c.Type); was != nil && was.Status == c.Status {
			s.Conditions[i].LastTransitionTime = was.LastTransitionTime
		}
	}
	if reflect.DeepEqual(*s, p.stored) {
		return nil
	}
	patch, err := json.Marshal([]map[string]any{{"op": "test", "path": "/metadata/uid", "value": p.uid}, {"op": "add", "path": "/status", "value": s}})
	if err != nil {
		return err
	}
	saved, err := p.api.Patch(ctx, p.name, types.JSONPatchType, patch, metav1.PatchOptions{}, "status")
	if apierrors.IsNotFound(err) {
		return errEdited
	}
	if err != nil {
		return fmt.Errorf("store the status: %w", err)
	}
	// Events about one version of an object count as repetitions.
	p.resource.SetResourceVersion(saved.GetResourceVersion())
	p.announce()
	p.resource.Object["status"] = saved.Object["status"]
	return p.load()
}

// announce records an event for what is new in the status.
func (p *pass) announce() {
	s, was := p.status, p.stored
	verdict, before := meta.FindStatusCondition(s.Conditions, conditionAccepted), meta.FindStatusCondition(was.Conditions, conditionAccepted)
	if verdict != nil && verdict.Status == metav1.ConditionFalse && !reflect.DeepEqual(verdict, before) {
		p.record(warning, verdict.Reason, verdict.Message)
	}
	if s.Serving != nil && s.Serving.Version != "" && (was.Serving == nil || was.Serving.Version != s.Serving.Version) {
		p.record(normal, conditionServing, "version "+s.Serving.Version+" answers")
	}
	if s.Model != was.Model && s.Model != "" {
		p.record(normal, "Published", s.Model)
	}
	switch s.Phase {
	case was.Phase, phaseInvalid:
	case phaseFailed, phaseWaiting, phaseRecovering:
		p.record(warning, cmp.Or(s.Reason, s.Phase), s.Message)
	default:
		p.record(normal, s.Phase, s.Message)
	}
	if fresh := slices.DeleteFunc(slices.Clone(s.Warnings), func(w string) bool { return slices.Contains(was.Warnings, w) }); len(fresh) > 0 {
		p.record(warning, "NeedsAttention", strings.Join(fresh, "\n"))
	}
}
