package coordinator

import (
	"cmp"
	"fmt"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto"
)

// toldAs is what is told of the search, as JSON, as of a generation, how many of its candidates have
// scores, and a phase.
type toldAs struct {
	text               []byte
	generation, scored int
	phase              proto.Phase
}

// trialsTold bounds the trials that are told while a search goes on: again with every status.
const trialsTold = 500

// report is what is told of the search, as JSON; nil before the supernet is surveyed, and without a search.
func (s *widthSearch) report() []byte {
	if s == nil || s.trials == nil {
		return nil
	}
	r := s.run
	if t := &s.told; t.text == nil || t.generation != s.trials.Generation() || t.scored != len(s.scored) || t.phase != r.phase() {
		report := s.trials.Report(r.record.Survey)
		report.Passes, report.CPUSeconds = r.record.Passes, r.record.CPUSeconds
		if !report.Finished {
			all := s.trials.After(s.scored)
			report.Trials, report.Front = all[max(0, len(all)-trialsTold):], strategy.Front(all)
		}
		if c := r.pinned(func(step uint64) bool { return r.position.SearchModel == modelSupernet || step < r.position.Start }); c != nil {
			report.Checkpoint = c.GetLocation()
		}
		*t = toldAs{encode(report), s.trials.Generation(), len(s.scored), r.phase()}
	}
	return s.told.text
}

// detail is one line on what is done between the two trainings.
func (s *widthSearch) detail() string {
	r, e := s.run, s.run.evaluation
	switch {
	case r.phase() == proto.Phase_PHASE_RESHAPING:
		return "rebuilds the tables at the dimensions found"
	case e == nil:
		return "continues with the search"
	case r.phase() == proto.Phase_PHASE_SURVEYING:
		return fmt.Sprintf("counts the rows of the supernet, %d of %d shards", e.blocks-e.share.Left(), e.blocks)
	}
	under := 0
	if c, ok := e.found.(*candidateScores); ok {
		under = len(c.scores)
	}
	text := fmt.Sprintf("generation %d: %d of %d candidates scored, %d more under way", s.trials.Generation(), len(s.scored), len(s.trials.Ask()), under)
	if best, ok := s.trials.Best(); ok {
		_, value := best.Score.Judged()
		text += fmt.Sprintf("; best %s %.4f with %d weights", cmp.Or(best.Score.Metric, "AUC"), value, best.Parameters)
	}
	return text
}
