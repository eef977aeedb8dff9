package progress

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// redrawEvery bounds how often the block is drawn; a change of phase is drawn
// at once.
const redrawEvery = 100 * time.Millisecond

// partsShown is how many parts the block has, in the order of time.
const partsShown = 8

// liveProgress shows a job on a terminal, as lines that are drawn again and again in place.
type liveProgress struct {
	screen *Screen
	now    func() time.Time

	// mu guards all below.
	mu       sync.Mutex
	newest   *proto.JobStatus
	restarts map[string]int
	noticed  noticed // they stay above the block
	phase    proto.Phase
	last     time.Time
}

func (p *liveProgress) Status(s *proto.JobStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.newest = s
	if now := p.now(); s.GetPhase() != p.phase || now.Sub(p.last) >= redrawEvery {
		p.draw(now)
	}
}

func (p *liveProgress) Restarted(process string, times int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.restarts[process] = times
	p.draw(p.now())
}

func (p *liveProgress) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.draw(p.now())
}

// draw replaces the block on the screen. mu is held.
func (p *liveProgress) draw(now time.Time) {
	if p.newest == nil {
		return
	}
	var above []string
	width := p.screen.width()
	for _, n := range p.noticed.news(p.newest) {
		if !report.Routine(n.Text) {
			above = append(above, show.Wrap("data: "+n.String(), width-1)...)
		}
	}
	lines := Lines(p.newest, p.restarts, width)
	if trouble := report.Trouble(p.newest, now); trouble != "" {
		lines = append(lines, trouble)
	}
	p.screen.Draw(above, lines)
	p.phase, p.last = p.newest.GetPhase(), now
}

// Lines says in a few lines how a job is, with a bar that fits the width.
func Lines(s *proto.JobStatus, restarts map[string]int, width int) []string {
	head := s.GetJob() + "  " + report.State(s)
	if s.GetEpochs() > 0 && s.GetEpoch() > 0 && !namesEpoch(s) {
		head += "  " + epoch(s)
	}
	if s.GetDetail() != "" {
		head += "  " + s.GetDetail()
	}
	lines := []string{head}
	if s.GetSteps() > 0 && s.GetPhase() != proto.Phase_PHASE_DONE { // early stopping leaves it partly full
		lines = append(lines, bar(s, width))
	}
	var facts []string
	if s.GetSamplesPerSecond() > 0 {
		facts = append(facts, show.Rate(s.GetSamplesPerSecond())+" samples/s")
	}
	if s.GetEtaSeconds() > 0 {
		facts = append(facts, report.TimeLeft(s)+" left")
	}
	if s.GetLoss() > 0 {
		facts = append(facts, fmt.Sprintf("loss %.4f", s.GetLoss()))
	}
	if v := report.LatestScore(s, "valid"); v != nil {
		metric, value := report.QualityOf(v).Headline()
		facts = append(facts, fmt.Sprintf("valid %s %s (epoch %d)", metric, value, epochOf(s, v)))
	}
	if len(facts) > 0 {
		lines = append(lines, strings.Join(facts, "   "))
	}
	if s.GetPhase() != proto.Phase_PHASE_DONE { // then the result has it
		lines = append(lines, report.PartLines(report.PartsOf(s), partsShown)...)
	}
	if len(restarts) > 0 {
		var names []string
		for _, n := range slices.Sorted(maps.Keys(restarts)) {
			names = append(names, n+" "+show.Times(restarts[n]))
		}
		lines = append(lines, "restarted: "+strings.Join(names, ", "))
	}
	return lines
}

// epochOf returns the epoch of the model that has a score. After the job has gone back to its best one, that is not the last.
func epochOf(s *proto.JobStatus, score *proto.Score) uint64 {
	for _, earlier := range s.GetScores() {
		if score.GetVersion() > 0 && earlier.GetVersion() == score.GetVersion() && earlier.GetStage() == score.GetStage() && earlier.GetFinal() == score.GetFinal() {
			return earlier.GetEpoch()
		}
	}
	return score.GetEpoch()
}

// epoch is how far the job is, in epochs or in parts.
func epoch(s *proto.JobStatus) string {
	if s.GetFinalStage() != nil || len(s.GetRecommender()) > 0 { // the status does not count its epochs
		return "final stage"
	}
	if s.GetPart() > 0 {
		return fmt.Sprintf("part %d/%d", s.GetPart(), len(s.GetParts()))
	}
	if s.GetEarliestEnd() > 0 {
		return fmt.Sprintf("epoch %d of at most %d", s.GetEpoch(), s.GetEpochs())
	}
	return fmt.Sprintf("epoch %d/%d", s.GetEpoch(), s.GetEpochs())
}

// outOf stands between the steps that are made and their total.
func outOf(s *proto.JobStatus) string {
	if s.GetEarliestEnd() > 0 {
		return " of " + report.AtLeast(s)
	}
	return "/"
}

// namesEpoch reports whether the detail begins with it already.
func namesEpoch(s *proto.JobStatus) bool {
	return strings.HasPrefix(s.GetDetail(), "epoch ") || strings.HasPrefix(s.GetDetail(), "part ") || strings.HasPrefix(s.GetDetail(), "final stage")
}

// bar draws the share of steps done.
func bar(s *proto.JobStatus, width int) string {
	made, of := report.Steps(s)
	tail := fmt.Sprintf(" %3.0f%%  step %s%s%s", 100*report.Fraction(s), show.Grouped(made), outOf(s), show.Grouped(of))
	cells := min(40, width-len(tail)-3)
	if cells < 5 {
		return strings.TrimSpace(tail)
	}
	full := int(report.Fraction(s) * float64(cells))
	return "[" + strings.Repeat("=", full) + strings.Repeat(" ", cells-full) + "]" + tail
}
