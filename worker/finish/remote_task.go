package finish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// RunTask does a coordinator's remote task on this node, which is a worker or a server.
func (x *Exporter) RunTask(ctx context.Context, e *proto.RemoteTask) error {
	ctx = bucket.Confine(ctx, e.GetFence())
	switch e.GetKind() {
	case proto.RemoteTask_KIND_VERIFY_FILES:
		return x.Verifier.RunTask(ctx, e)
	case proto.RemoteTask_KIND_SORT_RANGE:
		return sortRange(ctx, e.GetCheckpoint(), int(e.GetSortRange()))
	case proto.RemoteTask_KIND_SCORE_CANDIDATE:
		return x.search.Score(ctx, e, x.DataRoot)
	case proto.RemoteTask_KIND_COMPARE_MODELS:
		return x.withStore(ctx, e, func() error {
			_, err := x.Compare(ctx, e, true)
			return err
		})
	case proto.RemoteTask_KIND_REVIEW_FILES:
		return x.withStore(ctx, e, func() error {
			_, err := gate.Review(ctx, e.GetReview(), e.GetCheckpoint(), x.DataRoot, true)
			return err
		})
	case proto.RemoteTask_KIND_JUDGE_MODEL:
		return x.withStore(ctx, e, func() error {
			_, err := x.Judge(ctx, e, true)
			return err
		})
	case proto.RemoteTask_KIND_ADD_MODEL:
		return x.withStore(ctx, e, func() error { return x.Add(ctx, e, true) })
	case proto.RemoteTask_KIND_EXPLAIN_MODEL:
		return x.withStore(ctx, e, func() error { return x.explain(ctx, e) })
	}
	return fmt.Errorf("it knows no remote task of kind %v: run one version of fathom on all nodes", e.GetKind())
}

// withStore runs a task that needs the model store, after checking that this node can write there. The task gets all
// processors, and the memory that a budget's search has held.
func (x *Exporter) withStore(ctx context.Context, e *proto.RemoteTask, run func() error) error {
	x.search.Free()
	defer parallel.SetThreads(parallel.AllThreads())
	place := cmp.Or(e.GetModels(), e.GetCheckpoint()) // a job that is only judged has no store
	if err := checkpoint.With(ctx, place, func(b checkpoint.Bucket) error { return checkpoint.Try(ctx, b) }); err != nil {
		return fmt.Errorf("it cannot write to the model store: %w", err)
	}
	if e.GetName() != "" { // the task writes into the folder of a model
		if err := sameStore(ctx, e); err != nil {
			return err
		}
	}
	return run()
}

// sortRange does the part of an export that needs only one range of the checkpoint at a location.
func sortRange(ctx context.Context, location string, i int) error {
	return trained.WithCheckpoint(ctx, location, func(_ string, b checkpoint.Bucket, m *checkpoint.Manifest) error {
		if err := checkpoint.Try(ctx, b); err != nil {
			return fmt.Errorf("it cannot write to the checkpoint: %w", err)
		}
		return trained.InScratch(func(dir string) error {
			if err := os.Mkdir(dir, 0o700); err != nil {
				return err
			}
			return artifact.SortRange(ctx, b, m, i, dir)
		})
	})
}

// explain writes the result of a published model.
func (x *Exporter) explain(ctx context.Context, e *proto.RemoteTask) (err error) {
	m, err := New(e.GetJob(), x.DataRoot)
	if err != nil {
		return err
	}
	if d := m.Job.Spec.Data; d.Format != job.FormatSynthetic {
		if err := discovery.Present(ctx, d); err != nil { // another node may have them
			return err
		}
	}
	if err := x.lock(ctx); err != nil {
		return err
	}
	defer x.mu.Unlock()
	at := checkpoint.Join(e.GetModels(), e.GetName())
	var a *artifact.Artifact
	if !e.GetOnce() {
		a, err = x.current(ctx, e.GetModels(), m.Result.ModelHash)
	}
	if a == nil && err == nil {
		if a, err = artifact.OpenSharing(ctx, at, nil); err == nil {
			defer func() { err = errors.Join(err, a.Close()) }()
		}
	}
	if err != nil {
		return err
	}
	if err = m.explain(ctx, a); ctx.Err() != nil || bucket.Passing(err, false) {
		return cmp.Or(err, ctx.Err())
	}
	m.Unexplained(err)
	return m.StoreResult(ctx, at)
}

// StoreResult writes the result beside the model in a store, with the sizes, the budget and the verdict that are there.
func (m *Model) StoreResult(ctx context.Context, at string) error {
	manifest, err := artifact.ManifestAt(ctx, at)
	if err != nil {
		return err
	}
	verdict, err := gate.Stored(ctx, at)
	if err := errors.Join(err, m.Result.AddArtifact(at, manifest)); err != nil {
		return err
	}
	m.Result.SetVerdict(verdict)
	// Only the publisher knows why a model was not judged, and has noted that in the result with which it claimed the number.
	claimed, err := report.Read(ctx, checkpoint.Join(at, report.ResultFile))
	if bucket.Passing(err, false) { // a follower claims no number, and a damaged result is written anew
		return err
	}
	for _, w := range report.PublishingWarnings(cmp.Or(claimed, &report.Result{})) {
		if !slices.Contains(m.Result.Warnings, w) {
			m.Result.Warnings = append(m.Result.Warnings, w)
		}
	}
	return trained.WriteFile(ctx, at, report.ResultFile, func(w io.Writer) error { return report.Write(w, m.Result) })
}

// sameStore fails unless the store has what the coordinator has written there before: a path may be that of a volume
// which this node lacks.
func sameStore(ctx context.Context, e *proto.RemoteTask) error {
	sign := "files.json"
	if e.GetOnce() {
		sign = e.GetName() + "/" + report.ResultFile
	}
	return checkpoint.With(ctx, e.GetModels(), func(b checkpoint.Bucket) error {
		r, err := b.Open(ctx, sign)
		if err != nil {
			return fmt.Errorf("it does not reach the model store: %w", err)
		}
		return r.Close()
	})
}
