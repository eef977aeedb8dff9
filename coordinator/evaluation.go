package coordinator

import (
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/task"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/newfile"
)

// evaluation is what workers compute of a model that stands still: parts of a split, or
// shards, which are shared out among them as blocks.
type evaluation struct {
	epoch uint64
	split string
	// round tells apart what is computed one after the other of the same version.
	round  uint64
	blocks int
	// sample has the numbers of the blocks in their split, and is nil unless some are left out. share counts them from 0.
	sample []uint64
	share  *task.Evaluation
	found  findings
	head   *model.Head
	// merging is set once all blocks are there, and merged once found is put together.
	merging, merged bool
}

// blocksOf returns the numbers of the blocks that a worker is asked for.
func (e *evaluation) blocksOf(worker string) (numbers []uint64) {
	for _, i := range e.share.Of(worker) {
		number := uint64(i)
		if e.sample != nil {
			number = e.sample[i]
		}
		numbers = append(numbers, number)
	}
	return numbers
}

// placeOf returns what share calls the block of a number, and false if that is not asked for.
func (e *evaluation) placeOf(number uint64) (int, bool) {
	if e.sample != nil {
		return slices.BinarySearch(e.sample, number)
	}
	return int(number), number < uint64(e.blocks)
}

// findings are what the blocks of an evaluation have: splitScores, rowCounts or
// candidateScores.
type findings interface {
	// parse decodes a block. What it returns takes the block in and reports whether all of
	// the block has come.
	parse(b *proto.EvaluationBlock) (note func() bool, err error)
	// merge makes the result of all blocks, which nobody reads before.
	merge(head *model.Head) error
}

func (r *run) newEvaluation(split string, round uint64, blocks int, found findings) *evaluation {
	return &evaluation{epoch: r.position.status.GetEpoch(), split: split, round: round, blocks: blocks, share: task.NewEvaluation(blocks), found: found, head: r.job.Head()}
}

// splitScores are the scores of the model on a split.
type splitScores struct {
	blocks *eval.Collector
	result eval.Result
	// fit, unless it is nil, finds calibration.
	fit         func(*eval.Collector, eval.Result) *proto.Calibration
	calibration *proto.Calibration
}

func (s *splitScores) parse(b *proto.EvaluationBlock) (func() bool, error) {
	scores, err := parseScores(b.GetScores())
	if err != nil {
		return nil, fmt.Errorf("scores of block %d: %w", b.GetBlock(), err)
	}
	s.blocks.Add(int(b.GetBlock()), scores)
	return func() bool { return true }, nil
}

func (s *splitScores) merge(head *model.Head) (err error) {
	if s.result, err = head.Result(s.blocks); err == nil && s.fit != nil {
		s.calibration = s.fit(s.blocks, s.result)
	}
	return err
}

// scoresMemory is how many bytes of scores an evaluation holds. The others wait in a temporary file.
const scoresMemory = 16 << 20

// newCollector returns one of n collectors that share scoresMemory. The garbage collector closes the file of an evaluation
// that is given up.
func (r *run) newCollector(n int) *eval.Collector {
	return &eval.Collector{Memory: scoresMemory / n, Create: func() (eval.Scratch, error) { return newfile.Scratch("") },
		Warn: func(err error) {
			r.log.Warn("scores are kept in memory, which may run out, because their temporary file cannot be written; point TMPDIR to a disk with room", "error", err)
		}}
}

// parseScores decodes the scores of one block.
func parseScores(text []byte) (*eval.Accumulator, error) {
	scores, err := eval.Parse(text)
	if err == nil && scores.Samples() > job.EvaluationBlockRows {
		err = fmt.Errorf("they are of %d samples, a block has at most %d", scores.Samples(), job.EvaluationBlockRows)
	}
	return scores, err
}

// evaluationOf returns the evaluation a block belongs to, or nil when it is
// over or never was: such a block is of no use to anyone, and no fault of its
// sender, who may have been given an order that is out of date.
func (l *leader) evaluationOf(b *proto.EvaluationBlock) *evaluation {
	r := l.active()
	if r == nil || r.evaluation == nil || b.GetJob() != r.id() || b.GetRun() != r.groupRun() {
		return nil
	}
	if e := r.evaluation; b.GetVersion() == r.position.LastStep && b.GetSplit() == e.split && b.GetRound() == e.round {
		return e
	}
	return nil
}

// noteBlock takes in what was found of one block; errors are the sender's fault.
func (l *leader) noteBlock(b *proto.EvaluationBlock) error {
	l.mu.Lock()
	e := l.evaluationOf(b)
	l.mu.Unlock()
	if e == nil {
		return nil
	}
	place, ok := e.placeOf(b.GetBlock())
	if !ok {
		return fmt.Errorf("block %d of split %s is none of the %d that are asked for", b.GetBlock(), e.split, e.blocks)
	}
	// Parsing takes long, so it does not hold mu.
	note, err := e.found.parse(b)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.evaluationOf(b) == e && !e.share.Has(place) && note() {
		e.share.Done(place)
		l.poke()
	}
	return nil
}

// mergeEvaluation begins to make the result of an evaluation whose blocks are all there. That sorts all scores, so it is done
// on the side, while the leader goes on deciding. The caller holds mu.
func (l *leader) mergeEvaluation(r *run) {
	e := r.evaluation
	if e == nil || e.merging || e.share.Left() > 0 || r.fault != nil {
		return
	}
	e.merging = true
	l.side.Go(func() {
		err := e.found.merge(e.head)
		l.mu.Lock()
		defer l.mu.Unlock()
		e.merged = err == nil
		if err != nil && r.evaluation == e {
			r.fail(false, "evaluate split %s: %v; check the disk of the coordinator's temporary directory", e.split, err)
		}
		l.poke()
	})
}

// evaluated leaves an evaluation that has its result.
func (l *leader) evaluated(r *run, now time.Time) *write {
	result := r.evaluation.result()
	if result == nil {
		return nil
	}
	if result.Invalid > 0 {
		r.fail(false, "%d of %d scores of split %s at step %d are not numbers: the training diverged",
			result.Invalid, result.Samples, r.position.Split, r.position.LastStep)
		return nil
	}
	return l.next(r, now, r.score())
}

// result is what was found of a split; nil before that, and of anything else.
func (e *evaluation) result() *eval.Result {
	if e == nil || !e.merged {
		return nil
	}
	if s, ok := e.found.(*splitScores); ok {
		return &s.result
	}
	return nil
}

// score is what the evaluation under way has found; nil before that, and of scores
// that are not numbers.
func (r *run) score() *proto.Score {
	result := r.evaluation.result()
	if result == nil || result.Invalid > 0 {
		return nil
	}
	s := scoreOf(result, r.evaluation.split != splitTrain)
	s.Epoch, s.Split, s.Version = r.evaluation.epoch, r.evaluation.split, r.position.LastStep
	s.Calibration = r.evaluation.found.(*splitScores).calibration
	s.Calibrated = r.position.stage() == stageRevalidating
	s.LearningRateFactor, s.Stage = r.position.Factor, r.position.SearchModel
	s.Final = r.position.inFinalStage()
	s.Sampled = r.evaluation.sample != nil
	if s.Split == splitTrain {
		s.Part = r.position.status.GetPart()
	}
	return s
}

// scoreOf has the metrics of a result, and if asked for its reliability diagram.
func scoreOf(r *eval.Result, reliability bool) *proto.Score {
	s := &proto.Score{Task: r.Task, TaskType: r.Type, Samples: r.Samples, Auc: r.AUC, LogLoss: r.LogLoss, MeanLabel: r.MeanLabel, MeanPrediction: r.MeanScore,
		OneLabel: r.OneLabel(), Gauc: r.GAUC, GaucSamples: r.GroupedSamples, Values: r.Values}
	if r.Effective != float64(r.Samples) {
		s.EffectiveSamples = r.Effective
	}
	if r.Task != "" || len(r.Parts) > 0 {
		s.BaseLoss = r.BaseLoss
	}
	for i := 0; i < len(r.Reliability) && reliability; i++ {
		b := r.Reliability[i]
		s.Reliability = append(s.Reliability, &proto.ScoreBin{Samples: b.Samples, MeanPrediction: b.MeanScore, MeanLabel: b.MeanLabel})
	}
	for i := range r.Parts {
		s.Tasks = append(s.Tasks, scoreOf(&r.Parts[i], false)) // diagrams of all would not fit a record of etcd
	}
	return s
}
