package budget

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Options replace what the job of a checkpoint says, unless they are empty.
type Options struct {
	// Serving and Cost are those of spec.budget, and Root is spec.data.root.
	Serving, Cost, Root string
	// Point is the number of a point of the frontier, to export instead of the chosen one.
	Point int
	// Keep adds what had to be computed to the checkpoint, as the job's workers would have.
	Keep bool
	// Found is told the frontier.
	Found func(*frontier.Frontier)
}

// Of returns the budget that results from a job's.
func (o Options) Of(b job.Budget) job.Budget {
	if b.Serving, b.Cost = cmp.Or(o.Serving, b.Serving), cmp.Or(o.Cost, b.Cost); o.Point != 0 || o.Cost != "" {
		b.Serving = cmp.Or(b.Serving, job.AutoBudget)
	}
	return b
}

// Export writes the model of the checkpoint at a location to dir: within its serving budget if it has one, and else in full.
// It computes what the job's search has not left beside the checkpoint.
func Export(ctx context.Context, location, dir string, o Options) (written *artifact.Manifest, err error) {
	err = trained.WithCheckpoint(ctx, location, func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		j, err := trained.CheckpointJob(from, nil)
		if err != nil {
			return err
		}
		c := newCandidates(location, o.Root)
		c.store = frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: from.StateHash}
		if err := trained.Attach(ctx, &c.attached, j, location); err != nil {
			return err
		}
		if written, err = c.export(ctx, j, dir, o); err == nil && written == nil {
			written, err = trained.FromCheckpoint(ctx, location, dir)
		}
		return err
	})
	return written, err
}

// export returns nil if it is the full model that is to be written.
func (c *candidates) export(ctx context.Context, j *job.Job, dir string, o Options) (written *artifact.Manifest, err error) {
	b := &j.Spec.Budget
	if *b = o.Of(*b); !b.Serves() {
		return nil, nil
	}
	if err := j.Validate(); err != nil {
		return nil, err
	}
	err = trained.InScratch(func(scratch string) error {
		return checkpoint.With(ctx, scratch, func(own checkpoint.Bucket) error {
			if !o.Keep {
				c.store.Buckets = slices.Insert(c.store.Buckets, 0, own)
			}
			f, err := c.search(ctx, j, o.Point)
			if err != nil {
				return err
			}
			if f.Chosen = cmp.Or(o.Point, f.Chosen); f.Chosen < 1 || f.Chosen > len(f.Points) {
				return fault.Input(noPoint(f, *b))
			}
			if o.Found != nil {
				o.Found(f.Brief(math.MaxInt))
			}
			if p := f.Points[f.Chosen-1]; p.Refused != "" {
				return fault.Input(fmt.Errorf("point %d cannot be exported, because %s: name another one", f.Chosen, p.Refused))
			} else if p.Method != frontier.Full {
				written, err = c.unpack(ctx, p.Candidate, dir)
			}
			return err
		})
	})
	return written, errors.Join(err, c.close())
}

// search runs that of a job in this process, and also has the point with a number encoded.
func (c *candidates) search(ctx context.Context, j *job.Job, number int) (*frontier.Frontier, error) {
	defer c.crew.stop()
	next := work{cores: runtime.GOMAXPROCS(0)}
	scorer := c.store.Scorer(ctx, func(all []frontier.Candidate) error {
		next.awaited = all
		return c.crew.do(ctx, next)
	})
	return frontier.SearchAhead(j, scorer, number, func(likely []frontier.Candidate) { next.likely = likely })
}

func noPoint(f *frontier.Frontier, b job.Budget) error {
	full, least := f.Points[0], f.Points[len(f.Points)-1]
	switch share := float64(least.Cost) / float64(full.Cost); {
	case f.Chosen != 0:
		return fmt.Errorf("the frontier has no point %d: name one from 1 to %d", f.Chosen, len(f.Points))
	case b.CostShare() > 0 && share > b.CostShare():
		return fmt.Errorf("no model keeps the budget's cost of %s, because the smallest one costs %.0f%%: raise it", b.Cost, math.Ceil(100*share))
	}
	return fmt.Errorf("no model fits the budget of %s, not even without any row: raise it; the frontier ends at %s bytes, with %s in the tables",
		b.Serving, show.Grouped(least.Bytes), show.Grouped(least.TableBytes))
}

// unpack writes the stored artifact of a candidate.
func (c *candidates) unpack(ctx context.Context, of frontier.Candidate, dir string) (written *artifact.Manifest, err error) {
	file, err := c.store.Get(ctx, of, frontier.ArtifactFile)
	if err == nil && file == nil {
		if err = c.compute(ctx, of); err == nil {
			file, err = c.store.Get(ctx, of, frontier.ArtifactFile)
		}
	}
	if err != nil {
		return nil, err
	}
	files, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, err
	}
	err = trained.InScratch(func(scratch string) error {
		if err := os.CopyFS(scratch, files); err != nil {
			return err
		}
		a, _, err := trained.OpenSingle(ctx, scratch)
		if err != nil {
			return err
		}
		a.Manifest.Attached, a.Manifest.AttachedAt = c.attached.Attached, c.attached.AttachedAt
		written, err = a.Copy(ctx, dir)
		return errors.Join(err, a.Close())
	})
	return written, err
}

// Shrink is Export for any model that trained.Resolve finds. It uses the model's checkpoint if there is one.
func Shrink(ctx context.Context, location, dir string, o Options) (written *artifact.Manifest, err error) {
	from, err := trained.ResolveWarmStart(ctx, location)
	if err != nil {
		return nil, err
	}
	if from.Checkpoint != "" {
		return Export(ctx, from.Checkpoint, dir, o)
	}
	err = probe.With(ctx, from.Artifact, func(m *probe.Model) error {
		if m.Artifact.Manifest.Compact() {
			return fault.Input(artifact.ErrCompact)
		}
		if m.Job.Spec.Data.Events != nil {
			return fault.Input(errors.New("a budget needs the records of the event log, which lie beside the checkpoints: name the working directory or the model store"))
		}
		c := candidatesOf(func(ctx context.Context) (*full, *full, error) {
			place := dataPlace{cmp.Or(o.Root, trained.DataRoot(ctx, from.Artifact)), m.Job.Spec.Data.Copies}
			m, err := openUncounted(ctx, from.Artifact, place, true)
			if err == nil {
				m.seen = append(m.seen, m.Job.FinalSplits()...) // the model from before the final stage is gone
			}
			return m, nil, err
		})
		c.store.Hash, c.attached = m.Artifact.Manifest.StateHash, m.Artifact.Manifest.About
		if written, err = c.export(ctx, m.Job, dir, o); err == nil && written == nil {
			written, err = m.Artifact.Copy(ctx, dir)
		}
		return err
	})
	return written, err
}
