// Package progress shows how a job goes on, on a terminal, in lines or for programs.
package progress

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// Progress shows how a job goes on: a block that is drawn again and again on a
// terminal, lines otherwise. Its methods may be called by several goroutines.
type Progress interface {
	Status(s *proto.JobStatus)
	Restarted(process string, times int)
	// Close leaves the last state on the screen.
	Close()
}

// New picks the form that fits w; asJSON is for programs.
func New(w io.Writer, asJSON bool, now func() time.Time) Progress {
	if asJSON {
		return &lineProgress{w: w, now: now, write: writeEventJSON}
	}
	if screen := NewScreen(w); screen != nil {
		return &liveProgress{screen: screen, now: now, restarts: map[string]int{}}
	}
	return &lineProgress{w: w, now: now, write: writeEventText}
}

// All reports to several.
type All []Progress

// Status implements Progress.
func (a All) Status(s *proto.JobStatus) {
	for _, p := range a {
		p.Status(s)
	}
}

// Restarted implements Progress.
func (a All) Restarted(process string, times int) {
	for _, p := range a {
		p.Restarted(process, times)
	}
}

// Close implements Progress.
func (a All) Close() {
	for _, p := range a {
		p.Close()
	}
}

// NewTeller calls tell with every event in words, but for how many steps are done.
func NewTeller(now func() time.Time, tell func(at time.Time, text string)) Progress {
	return &lineProgress{now: now, write: func(_ io.Writer, at time.Time, e event) {
		if e.kind != eventProgress {
			tell(at, eventText(e))
		}
	}}
}

// lineProgress writes one line for every event.
type lineProgress struct {
	w     io.Writer
	now   func() time.Time
	write func(io.Writer, time.Time, event)

	// mu guards tracker and keeps lines whole.
	mu      sync.Mutex
	tracker tracker
}

func (p *lineProgress) Status(s *proto.JobStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	for _, e := range p.tracker.next(now, s) {
		p.write(p.w, now, e)
	}
}

func (p *lineProgress) Restarted(process string, times int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.write(p.w, p.now(), event{kind: eventRestart, process: process, times: times})
}

func (p *lineProgress) Close() {}

func writeEventText(w io.Writer, now time.Time, e event) {
	fmt.Fprintf(w, "%s %s\n", now.Format(time.TimeOnly), eventText(e))
}

// restartPurpose says why a job that has trained is in the phase starting again. It is empty for any other job.
func restartPurpose(s *proto.JobStatus) string {
	switch {
	case s.GetPhase() != proto.Phase_PHASE_STARTING || s.GetStep() == 0:
		return ""
	case s.GetFinalStage() != nil && s.GetStep() == s.GetFirstStep():
		return "prepares the final stage"
	}
	return "restores the model from a checkpoint"
}

func eventText(e event) string {
	s := e.status
	switch e.kind {
	case eventRestart:
		return fmt.Sprintf("%s died and was started again (%s)", e.process, show.Times(e.times))
	case eventScore:
		return scoreText(s, e.score)
	case eventCheckpoint:
		return e.trouble
	case eventNotice:
		return "data: " + e.notice.String()
	case eventPhase:
		if s.GetPhase() != proto.Phase_PHASE_TRAINING || s.GetStep() == 0 {
			return strings.TrimSuffix(report.Phase(s.GetPhase())+": "+cmp.Or(s.GetDetail(), restartPurpose(s)), ": ")
		}
	}
	made, of := report.Steps(s)
	if made == of && of > 0 && s.GetFinalStage() != nil && s.GetDetail() != "" && !namesEpoch(s) {
		return "after the training: " + s.GetDetail()
	}
	steps := fmt.Sprintf("%d/%d (%.0f%%)", made, of, 100*report.Fraction(s))
	if s.GetEarliestEnd() > 0 { // the total is open
		steps = fmt.Sprint(made)
	}
	text := fmt.Sprintf("training: %s, step %s, %s samples/s", epoch(s), steps, show.Rate(s.GetSamplesPerSecond()))
	if s.GetEtaSeconds() > 0 {
		text += ", " + report.TimeLeft(s) + " left"
	}
	if s.GetLoss() > 0 {
		text += fmt.Sprintf(", loss %.4f", s.GetLoss())
	}
	if s.GetDetail() != "" && !namesEpoch(s) {
		text += "; " + s.GetDetail()
	} else if beside, found := strings.CutPrefix(s.GetDetail(), fmt.Sprintf("epoch %d of %d", s.GetEpoch(), s.GetEpochs())); found {
		text += beside
	} else if beside, found := strings.CutPrefix(s.GetDetail(), epoch(s)); found && s.GetEarliestEnd() > 0 {
		text += beside
	}
	return text
}

// scoreText reports a score, and with what learning rates it was reached once they
// are lowered.
func scoreText(s *proto.JobStatus, c *proto.Score) string {
	q := report.QualityOf(c)
	of := fmt.Sprintf("epoch %d: %s", epochOf(s, c), c.GetSplit())
	if c.GetFinal() {
		of = "after the final stage: " + c.GetSplit()
	}
	if c.GetCalibrated() {
		of = "calibrated: " + c.GetSplit()
		if !slices.ContainsFunc(s.GetScores(), func(c *proto.Score) bool { return c.GetCalibration() != nil }) {
			of = "all records: " + c.GetSplit()
		}
	}
	if c.GetSampled() {
		of += " sample"
	}
	if i := int(c.GetPart()); i > 0 && i <= len(s.GetParts()) {
		of = fmt.Sprintf("part %d, %s:", i, s.GetParts()[i-1].GetName())
	}
	text := fmt.Sprintf("%s auc %s, log loss %.4f", of, q.AUC, q.LogLoss)
	if len(q.Tasks) > 0 {
		text, q.Values = of+" "+q.Brief(), nil
	} else if c.GetPart() > 0 {
		text += fmt.Sprintf(", calibration %.3f", report.Calibration(c))
	}
	if c.GetGaucSamples() > 0 {
		text += fmt.Sprintf(", gauc %.4f", c.GetGauc())
	}
	text += q.Others(func(v float64) string { return fmt.Sprintf("%.4f", v) })
	if f := c.GetLearningRateFactor(); f > 0 && f < 1 {
		text += fmt.Sprintf(", learning rates times %.3g", f)
	}
	return text
}

// eventJSON is one line of progress for programs.
type eventJSON struct {
	Time             time.Time          `json:"time"`
	Event            eventKind          `json:"event"`
	Job              string             `json:"job,omitempty"`
	Phase            string             `json:"phase,omitempty"`
	Detail           string             `json:"detail,omitempty"`
	Epoch            uint64             `json:"epoch,omitempty"`
	Epochs           uint64             `json:"epochs,omitempty"`
	Step             uint64             `json:"step,omitempty"`
	Steps            uint64             `json:"steps,omitempty"`
	SamplesPerSecond float64            `json:"samples_per_second,omitempty"`
	ETASeconds       float64            `json:"eta_seconds,omitempty"`
	Loss             float64            `json:"loss,omitempty"`
	Split            string             `json:"split,omitempty"`
	Part             uint32             `json:"part,omitempty"` // of an event score, from 1
	AUC              *report.Measure    `json:"auc,omitempty"`
	LogLoss          float64            `json:"logloss,omitempty"`
	Values           map[string]float64 `json:"values,omitempty"`
	// Notice is about the data.
	Notice   *dataset.Notice `json:"notice,omitempty"`
	Process  string          `json:"process,omitempty"`
	Restarts int             `json:"restarts,omitempty"`
	Trouble  string          `json:"trouble,omitempty"`
}

func writeEventJSON(w io.Writer, now time.Time, e event) {
	s := e.status
	line := eventJSON{
		Time: now.UTC(), Event: e.kind, Job: s.GetJob(),
		Epoch: s.GetEpoch(), Epochs: s.GetEpochs(), Step: s.GetStep(), Steps: s.GetSteps(),
		SamplesPerSecond: show.Finite(s.GetSamplesPerSecond()), ETASeconds: show.Finite(s.GetEtaSeconds()), Loss: show.Finite(s.GetLoss()),
		Detail: s.GetDetail(), Process: e.process, Restarts: e.times, Notice: e.notice, Trouble: e.trouble,
	}
	if s != nil {
		line.Phase = report.Phase(s.GetPhase())
	}
	if e.score != nil {
		line.Epoch, line.Split, line.Part = e.score.GetEpoch(), e.score.GetSplit(), e.score.GetPart()
		q := report.QualityOf(e.score)
		line.AUC, line.LogLoss, line.Values = &q.AUC, q.LogLoss, q.Values
	}
	writeJSON(w, line)
}
