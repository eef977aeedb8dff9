package gate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Reviewed is the request of Review.
type Reviewed struct {
	Root string    `json:"root"`
	Gate *job.Gate `json:"gate"`
	// Periods have the names of the files.
	Periods [][]string `json:"periods"`
	// State changes with their content, so that no stored result is taken for other records.
	State string `json:"state"`
}

// Review checks files of earlier days with the model in a checkpoint, before a retraining reads them. They may well differ from
// the recent days, so only damage fails them. The request is a Reviewed as JSON, and root replaces its own unless it is empty.
// There is one finding for each period. They are stored in the checkpoint, and elsewhere is as in Candidate.
func Review(ctx context.Context, request []byte, checkpoint, root string, elsewhere bool) ([]Finding, error) {
	var r Reviewed
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, err
	}
	r.Root = cmp.Or(root, r.Root)
	return once(ctx, checkpoint, fmt.Sprintf("review-%.8x.json", sha256.Sum256(request)), func() (all []Finding, err error) {
		before, err := load(ctx, checkpoint)
		if err != nil {
			return nil, err
		}
		e := &examination{Gate: r.Gate.Filled(), verdict: &report.Verdict{}}
		e.Elsewhere = elsewhere
		err = e.withModel(ctx, checkpoint, func(current *probe.Model) error {
			j := *current.Job
			j.Spec.Data.Root = r.Root
			if !j.Spec.Data.LabelDelay.Waits() {
				j.Spec.Data.LabelDelay = nil
			}
			e.Job, e.retrieval = &j, j.Spec.Data.Retrieval() != nil
			e.setCurrent(current)
			e.history = cmp.Or(before, &record{}).reference(j.Spec.Data.LabelDelay.Waits())
			for _, files := range r.Periods {
				finding, err := e.review(ctx, files)
				if err != nil {
					return err
				}
				all = append(all, finding)
			}
			return nil
		})
		return all, err
	})
}

// reference returns the recent periods whose labels were complete. They lack their digests, because a rewritten period is
// meant to have its own records again.
func (r *record) reference(delayed bool) history {
	h := history{files: slices.Clone(r.Files), modelAUC: r.AUC, heldOut: r.HeldOut}
	if delayed {
		h.files = slices.Clone(r.Matured)
	}
	for i := range h.files {
		h.files[i].Digest = ""
	}
	return h
}

func (e *examination) review(ctx context.Context, files []string) (Finding, error) {
	finding := Finding{Name: Name(files[0]), Files: files[:1]}
	if delay := e.Job.Spec.Data.LabelDelay; delay != nil {
		span, err := dataset.Inventory{}.RecordSpan(ctx, e.Job, files)
		if err != nil {
			return finding, err
		}
		finding.Waits = span.Newest >= delay.Window.Until
	}
	m, err := e.measure(ctx, e.Job.Spec.Data, period{files: files, name: finding.Name}, !finding.Waits)
	if isInput(err) && !e.Elsewhere {
		finding.Why = fmt.Sprintf("it cannot be checked: %v", err)
		return finding, nil
	}
	if err != nil || m.Records == 0 {
		return finding, err
	}
	var reasons []string
	for _, f := range e.damage(m, e.history, ofNewPeriods(finding.Waits)) {
		reasons = append(reasons, f.Reason)
	}
	finding.Records, finding.Digest, finding.Why = m.Records, m.Digest, strings.Join(reasons, "; ")
	return finding, nil
}
