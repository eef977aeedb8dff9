package coordinator

import (
	"encoding/json"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/coordinator/monitor"
	"github.com/fathom-train/fathom/proto"
)

// togetherBytes bounds the scores of the candidates that are scored together, in memory and in temporary files. A larger
// split may take 16 bytes for each record, as one with groups needs for a single candidate.
const togetherBytes = 256 << 20

// togetherMax bounds their number.
const togetherMax = 64

// nextCandidates prepares the scoring of the candidates that come next; nil when the
// generation has all its scores.
func (s *widthSearch) nextCandidates() *evaluation {
	r, open := s.run, s.trials.Ask()
	if len(s.scored) >= len(open) {
		return nil
	}
	rows := r.rows(splitValid)
	sample := int64(4)
	if r.job.Spec.Data.Group != "" {
		sample = 16
	}
	most := int(min(togetherMax, max(16/sample, togetherBytes/(sample*rows*int64(len(r.job.Head().Outputs))))))
	from := len(s.scored)
	some := open[from:min(len(open), from+most)]
	n := blocks(rows)
	found := &candidateScores{request: encode(s.trials.Request(some)), have: make([]uint64, n)}
	for range some {
		found.scores = append(found.scores, r.newCollector(len(some)))
	}
	return r.newEvaluation(splitValid, s.round()|uint64(from)+1, n, found)
}

// round is the number of the first evaluation of what is scored now, before 1 is added.
func (s *widthSearch) round() uint64 {
	n := uint64(s.trials.Generation()) << 20
	if s.trials.Share() == 1 {
		n |= 1 << 19 // the finalists of a generation that was screened
	}
	return n
}

// next goes on with the search: to the next candidates, the next generation,
// or the retraining of the winner.
func (s *widthSearch) next(now time.Time) *write {
	l, r := s.leader, s.run
	if s.trials == nil {
		return nil // resuming failed: the fault ends the job
	}
	if r.evaluation != nil {
		found, ok := r.evaluation.found.(*candidateScores)
		if !ok || !r.evaluation.merged {
			return nil
		}
		for i, result := range found.results {
			if result.Invalid > 0 {
				r.fail(false, "%d of %d scores of candidate %d are not numbers: the supernet diverged", result.Invalid, result.Samples, i)
				return nil
			}
			s.scored = append(s.scored, s.scoreOf(result))
		}
		s.passes += int64(len(found.have))
		r.evaluation = nil
	}
	if r.evaluation = s.nextCandidates(); r.evaluation != nil {
		return nil
	}
	open := s.trials.Ask()
	if len(open) == 0 {
		if r.checkpoints.attempt != nil {
			return nil // of the tables there are: it is about to be complete
		}
		return s.retrain(now)
	}
	record := *r.record
	record.Trials = s.trials.After(s.scored)
	record.Passes += s.passes
	w := l.setPosition(r.entry, now, func(p *position) { l.note(r, p, now) })
	return s.withRecord(w, &record).then(func() {
		if err := s.trials.Tell(s.scored); err != nil {
			r.fail(false, "%v", err)
		}
		s.scored, s.passes = nil, 0
		if best, ok := s.trials.Best(); ok {
			metric, value := best.Score.Judged()
			l.log.Info("generation is scored", "job", r.name, "generation", s.trials.Generation(), "candidates", len(open),
				metric, value, "parameters", best.Parameters)
		}
	})
}

// scoreOf returns the score of a candidate. A search that an earlier version began by the AUC goes on by it.
func (s *widthSearch) scoreOf(r eval.Result) strategy.Score {
	score, by, before := strategy.Score{AUC: r.AUC, LogLoss: r.LogLoss}, s.run.job.Spec.Train.Monitor, s.run.record.Trials
	if !slices.ContainsFunc(r.Parts, func(p eval.Result) bool { return p.Type != model.Binary }) || len(before) > 0 && before[0].Score.Metric == "" {
		return score
	}
	if i := slices.IndexFunc(r.Parts, func(p eval.Result) bool { return p.Task == by.Task }); i >= 0 {
		r = r.Parts[i]
	}
	score.Metric, score.Value = by.Metric, monitor.Value(by.Metric, &proto.Score{Auc: r.AUC, LogLoss: r.LogLoss, Gauc: r.GAUC, Values: r.Values})
	if m, _ := eval.MetricNamed(by.Metric); m.Less {
		score.Value = -score.Value
	}
	return score
}

// candidateScores are the scores of the candidates that are scored together.
type candidateScores struct {
	request []byte            // what workers are given, JSON of strategy.ScoreRequest
	scores  []*eval.Collector // by candidate
	have    []uint64          // by block, a bit for each candidate whose scores have come
	results []eval.Result
}

// parse implements findings. The scores of a block may come in several messages.
func (s *candidateScores) parse(b *proto.EvaluationBlock) (func() bool, error) {
	first, n := int(b.GetFirstCandidate()), len(b.GetCandidates())
	if n == 0 || first+n > len(s.scores) {
		return nil, fmt.Errorf("block %d has the scores of %d candidates from number %d on, there are %d", b.GetBlock(), n, first, len(s.scores))
	}
	for i, text := range b.GetCandidates() {
		scores, err := parseScores(text)
		if err != nil {
			return nil, fmt.Errorf("scores of block %d, candidate %d: %w", b.GetBlock(), first+i, err)
		}
		s.scores[first+i].Add(int(b.GetBlock()), scores)
	}
	return func() bool {
		s.have[b.GetBlock()] |= (1<<n - 1) << first
		return bits.OnesCount64(s.have[b.GetBlock()]) == len(s.scores)
	}, nil
}

func (s *candidateScores) merge(head *model.Head) error {
	for _, scores := range s.scores {
		result, err := head.Result(scores)
		if err != nil {
			return err
		}
		s.results = append(s.results, result)
	}
	return nil
}

// rowCounts are what the shards have of a supernet's rows.
type rowCounts struct {
	shards []*strategy.Survey
	all    *strategy.Survey
	err    error // they do not fit together
}

func (c *rowCounts) parse(b *proto.EvaluationBlock) (func() bool, error) {
	s := new(strategy.Survey)
	if err := json.Unmarshal(b.GetSurvey(), s); err != nil {
		return nil, fmt.Errorf("survey of shard %d: %w", b.GetBlock(), err)
	}
	return func() bool { c.shards[b.GetBlock()] = s; return true }, nil
}

func (c *rowCounts) merge(*model.Head) error {
	c.all, c.err = strategy.Merge(c.shards)
	return nil
}
