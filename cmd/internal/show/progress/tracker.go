package progress

import (
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// progressEvery bounds how often a line says only how far the training is.
const progressEvery = 5 * time.Second

// troubleEvery is how often trouble is told that lasts.
const troubleEvery = 10 * time.Minute

// event is one thing worth a line.
type event struct {
	kind    eventKind
	status  *proto.JobStatus // not for kind restart
	score   *proto.Score     // kind score
	notice  *dataset.Notice  // kind notice
	process string           // kind restart
	times   int              // kind restart: restarts of the process so far
	trouble string           // kind checkpoint
}

type eventKind string

const (
	eventPhase    eventKind = "phase"    // the phase, or what it waits for, has changed
	eventScore    eventKind = "score"    // a split was evaluated
	eventProgress eventKind = "progress" // a training step was reached
	eventNotice   eventKind = "notice"   // something about the data is unusual
	eventRestart  eventKind = "restart"  // a process died and was started again
	// eventCheckpoint: checkpoints cannot be written.
	eventCheckpoint eventKind = "checkpoint"
)

// tracker finds in a sequence of statuses what is worth a line: every change of
// phase and every score at once, the rest at a bounded rate.
type tracker struct {
	job     string
	phase   proto.Phase
	detail  string
	scores  int
	noticed noticed
	step    uint64
	last    time.Time // of the newest line
	// troubled is when it was last told that checkpoints cannot be written; zero: they can.
	troubled time.Time
}

// noticed are the notices that have been told, also of the jobs of earlier seeds.
type noticed []dataset.Notice

// news returns the other notices of a job, and counts them as told.
func (told *noticed) news(s *proto.JobStatus) []dataset.Notice {
	before := len(*told)
	for _, n := range report.NoteworthyOf(s) {
		if !slices.Contains(*told, n) {
			*told = append(*told, n)
		}
	}
	return (*told)[before:]
}

// next returns the events that the status, seen now, brings.
func (t *tracker) next(now time.Time, s *proto.JobStatus) []event {
	if s.GetJob() != t.job { // the next seed's
		*t = tracker{job: s.GetJob(), noticed: t.noticed}
	}
	var events []event
	due := now.Sub(t.last) >= progressEvery
	for _, n := range t.noticed.news(s) {
		events = append(events, event{kind: eventNotice, status: s, notice: &n})
	}
	for ; t.scores < len(s.GetScores()); t.scores++ {
		events = append(events, event{kind: eventScore, status: s, score: s.GetScores()[t.scores]})
	}
	if trouble := report.Trouble(s, now); trouble == "" {
		t.troubled = time.Time{}
	} else if now.Sub(t.troubled) >= troubleEvery {
		t.troubled = now
		events = append(events, event{kind: eventCheckpoint, status: s, trouble: trouble})
	}
	switch {
	case s.GetPhase() != t.phase, s.GetDetail() != t.detail && due:
		events = append(events, event{kind: eventPhase, status: s}) // after the scores of the phase before
	case len(events) == 0 && due && s.GetPhase() == proto.Phase_PHASE_TRAINING && s.GetStep() != t.step:
		events = append(events, event{kind: eventProgress, status: s})
	}
	if len(events) > 0 {
		t.phase, t.detail, t.step, t.last = s.GetPhase(), s.GetDetail(), s.GetStep(), now
	}
	return events
}
