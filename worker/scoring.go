package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trainer"
)

// measure does an evaluation, a scoring or a survey, and repeats it as long as it is ordered again.
func (s *assignment) measure(ctx context.Context, t *trainer.Trainer, j *job.Job) error {
	for {
		var err error
		switch {
		case s.order.GetTask() == proto.Task_TASK_SURVEY:
			err = s.survey(ctx, t)
		case s.order.GetSplit() != job.SplitBlend:
			err = s.evaluate(ctx, t)
		case len(s.order.GetBlocks()) > 0:
			err = s.fitBlend(ctx, t, j)
		default:
			return nil
		}
		if err != nil && !errors.Is(err, client.ErrVersionGone) { // then it is over, and another order is on its way
			return err
		}
		if !s.repeats() {
			return nil
		}
	}
}

// evaluate scores the ordered blocks and delivers each as soon as it is done.
func (s *assignment) evaluate(ctx context.Context, t *trainer.Trainer) error {
	numbers := slices.Sorted(slices.Values(s.order.GetBlocks()))
	blocks, err := s.rowsOf(numbers)
	if err != nil || len(blocks) == 0 {
		return err
	}
	if s.order.GetTask() != proto.Task_TASK_EVALUATE {
		return s.scoreCandidates(ctx, t, numbers, blocks)
	}
	return t.EvaluateBlocks(ctx, s.order.GetSplit(), s.order.GetVersion(), blocks, func(i int, acc *eval.Accumulator) error {
		return s.deliver(ctx, numbers[i], &proto.EvaluationBlock{Scores: acc.Append(nil)})
	})
}

// rowsOf returns the rows of some blocks of the ordered split.
func (s *assignment) rowsOf(numbers []uint64) (blocks []network.Range, err error) {
	split, ok := s.data.Split(s.order.GetSplit())
	if !ok {
		return nil, fmt.Errorf("the data have no %s split", s.order.GetSplit())
	}
	end := split.Rows()
	if part := int64(s.order.GetEndRow()); part > 0 {
		end = min(end, part)
	}
	for _, b := range numbers {
		lo := int64(s.order.GetFirstRow()) + int64(b)*job.EvaluationBlockRows
		if lo >= end {
			return nil, fmt.Errorf("block %d lies outside the rows of the %s split, which end at %d", b, s.order.GetSplit(), end)
		}
		blocks = append(blocks, network.Range{Lo: lo, Hi: min(lo+job.EvaluationBlockRows, end)})
	}
	return blocks, nil
}

// scoreCandidates evaluates the ordered candidates of a supernet on some blocks.
func (s *assignment) scoreCandidates(ctx context.Context, t *trainer.Trainer, numbers []uint64, blocks []network.Range) error {
	var o strategy.ScoreRequest
	if err := json.Unmarshal(s.order.GetCandidates(), &o); err != nil {
		return fmt.Errorf("read the ordered candidates: %w", err)
	}
	for i, block := range blocks {
		all, err := t.EvaluateCandidates(ctx, s.order.GetSplit(), s.order.GetVersion(), block.Lo, block.Hi, o)
		if err != nil {
			return err
		}
		report := &proto.EvaluationBlock{}
		for _, acc := range all {
			report.Candidates = append(report.Candidates, acc.Append(nil))
		}
		if err := s.deliver(ctx, numbers[i], report); err != nil {
			return err
		}
	}
	return nil
}

// survey counts the rows of the ordered shards.
func (s *assignment) survey(ctx context.Context, t *trainer.Trainer) error {
	for _, b := range slices.Sorted(slices.Values(s.order.GetBlocks())) {
		found, err := t.Survey(ctx, s.order.GetVersion(), int(b))
		if err != nil {
			return err
		}
		text, err := json.Marshal(found)
		if err != nil {
			return fmt.Errorf("encode the survey: %w", err)
		}
		if err := s.deliver(ctx, b, &proto.EvaluationBlock{Survey: text}); err != nil {
			return err
		}
	}
	return nil
}

// messageBytes bounds the scores of candidates in one message; the coordinator accepts
// twice as much.
const messageBytes = 4 << 20

// deliver reports what was found of a block. The scores of many candidates go in several
// messages.
func (s *assignment) deliver(ctx context.Context, block uint64, report *proto.EvaluationBlock) error {
	report.Job, report.Run, report.Epoch = s.order.GetJob(), s.order.GetRun(), s.order.GetEpoch()
	report.Version, report.Split, report.Block, report.Round = s.order.GetVersion(), s.order.GetSplit(), block, s.order.GetRound()
	for rest := report.GetCandidates(); ; {
		n := fitting(rest)
		report.Candidates, rest = rest[:n], rest[n:]
		if err := s.agent.session.ReportEvaluation(ctx, report); err != nil || len(rest) == 0 {
			return err
		}
		report.FirstCandidate += uint32(n)
	}
}

// fitting is how many of the first texts go into one message: all that fit, and one at
// least.
func fitting(texts [][]byte) int {
	size := 0
	for i, text := range texts {
		if size += len(text); size > messageBytes && i > 0 {
			return i
		}
	}
	return len(texts)
}

// fitBlend delivers a report.Recommender.
func (s *assignment) fitBlend(ctx context.Context, t *trainer.Trainer, j *job.Job) error {
	trial, err := blend.NewTrial(ctx, j, s.data.events.Location)
	if err != nil {
		return err
	}
	found, err := trial.Fit(ctx, t.TowersAt(ctx, s.order.GetVersion()))
	if err != nil {
		return err
	}
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return s.deliver(ctx, 0, &proto.EvaluationBlock{Scores: text})
}
