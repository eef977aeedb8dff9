package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// fingerprints are checksums of held-out records: see job.Data.Learned.
type fingerprints struct {
	// Found has, by split, the fingerprints of records that an earlier model has trained on.
	Found map[string][]string
	// Own has, by split, the fingerprints of records that this job's final stage will train on.
	Own map[string][]string
}

func noFingerprints() fingerprints { return fingerprints{map[string][]string{}, map[string][]string{}} }

// fingerprintPass is the round in which the workers divide the reading of the fingerprints. They depend on the fitted features, so it
// follows the first pass.
type fingerprintPass struct {
	data *dataset.Set
	job  *job.Job
}

// fingerprintPiece is one worker's share of a fingerprintPass.
type fingerprintPiece struct{ Part, Parts int }

func (p fingerprintPass) read(ctx context.Context, piece fingerprintPiece) (m fingerprints, err error) {
	m = noFingerprints()
	for _, name := range []string{"valid", "test"} {
		split, ok := p.data.Split(name)
		if !ok {
			continue
		}
		if m.Found[name], err = split.FindFingerprints(ctx, p.job.Spec.Data.Learned, piece.Part, piece.Parts); err != nil {
			return m, err
		}
		if slices.Contains(p.job.FinalSplits(), name) {
			if m.Own[name], err = split.Fingerprints(ctx, piece.Part, piece.Parts); err != nil {
				return m, err
			}
		}
	}
	return m, nil
}

// Piece implements rounds.
func (p fingerprintPass) Piece(ctx context.Context, work []byte) (found []byte, failed bool, err error) {
	var piece fingerprintPiece
	if err := json.Unmarshal(work, &piece); err != nil {
		return nil, false, err
	}
	m, err := p.read(ctx, piece)
	if err != nil {
		return nil, false, err
	}
	found, err = json.Marshal(m)
	return found, false, err
}

// Merge implements rounds. The index has the fingerprints of all pieces.
func (p fingerprintPass) Merge(_ context.Context, _ []byte, results [][]byte, workers int) (next dataset.Round, err error) {
	if len(results) == 0 {
		next.Pieces = make([][]byte, max(1, workers))
		for i := 0; i < len(next.Pieces) && err == nil; i++ {
			next.Pieces[i], err = json.Marshal(fingerprintPiece{i, len(next.Pieces)})
		}
		return next, err
	}
	all := noFingerprints()
	for _, text := range results {
		var some fingerprints
		if err := json.Unmarshal(text, &some); err != nil {
			return next, err
		}
		for split := range some.Found {
			all.Found[split] = append(all.Found[split], some.Found[split]...)
			all.Own[split] = append(all.Own[split], some.Own[split]...)
		}
	}
	next.Index, err = json.Marshal(all)
	return next, err
}

// readFingerprints returns the fingerprints of a job's held-out splits. If the workers have divided the first pass, they divide this too.
func (s *assignment) readFingerprints(ctx context.Context, j *job.Job) (m fingerprints, err error) {
	pass := fingerprintPass{s.data.Set, j}
	if !s.data.shared || len(j.FinalSplits())+len(j.Spec.Data.Learned) == 0 {
		return pass.read(ctx, fingerprintPiece{0, 1})
	}
	text, err := s.agent.takePart(ctx, s.order.GetJob(), "", "fingerprints of "+s.data.Digest(), pass)
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	return m, err
}

// describeFingerprints adds to a report which held-out splits an earlier model has trained on or this one will, and how a later job can tell the same.
func (s *assignment) describeFingerprints(ctx context.Context, r *proto.DataReport, j *job.Job) error {
	m, err := s.readFingerprints(ctx, j)
	if err != nil {
		return err
	}
	ofTraining, ofFinal, err := s.data.reaches(ctx, j)
	if err != nil {
		return err
	}
	r.Marks = s.data.LearnedBy(j, ofTraining, ofFinal)
	for _, info := range r.Splits[1:] {
		r.Marks = slices.Concat(r.Marks, m.Found[info.Split], m.Own[info.Split])
		if err := s.data.CheckLearned(j, info.Split); err != nil {
			return err
		}
		if info.Seen = len(m.Found[info.Split]) > 0; info.Seen {
			r.Notices = append(r.Notices, &proto.Notice{Split: info.Split, Text: fmt.Sprintf(
				"the earlier model has trained on records of the %s split in its final stage, so this job does not score it: hold out newer records", info.Split)})
		} else if info.Seen = s.data.SplitIsLearned(j, info.Split); info.Seen {
			r.Notices = slices.DeleteFunc(r.Notices, func(n *proto.Notice) bool { return n.GetSplit() == info.Split }) // they are about its score
			r.Notices = append(r.Notices, &proto.Notice{Split: info.Split, Text: fmt.Sprintf(
				"this job or an earlier one trains on records of the %s split, so they are not scored: hold out newer records", info.Split)})
		}
	}
	describeUndrawn(r, j.Spec.Data.Holdout)
	slices.Sort(r.Marks)
	r.Marks = slices.Compact(r.Marks)
	return nil
}

// describeUndrawn adds to a report the splits for which a random holdout has drawn no record. Like the seen ones, they are not scored.
func describeUndrawn(r *proto.DataReport, h *job.Holdout) {
	if !h.Random() {
		return
	}
	add := func(split string, wanted bool) {
		if !wanted || slices.ContainsFunc(r.Splits, func(s *proto.SplitInfo) bool { return s.GetSplit() == split }) {
			return
		}
		r.Splits = append(r.Splits, &proto.SplitInfo{Split: split, Positives: -1, Seen: true})
		r.Notices = append(r.Notices, &proto.Notice{Split: split, Text: fmt.Sprintf(
			"the holdout has drawn none of these few records for the %s split, so this job trains without it", split)})
	}
	add("valid", h.Validates())
	add("test", h.Tests())
}
