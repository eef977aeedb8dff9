package budget

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	pstable "github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// openUncounted opens an artifact, with the frequencies of its training data. With final, those include the records of its
// final stage if its job has one.
func openUncounted(ctx context.Context, model string, place dataPlace, final bool) (m *full, err error) {
	err = trained.InScratch(func(scratch string) error {
		dir, frequencies, err := counted(ctx, model, place, scratch, final)
		if err == nil {
			m, err = openCounted(ctx, dir, frequencies, place)
		}
		return err
	})
	return m, err
}

// counted counts the values in the training data of a model that has no frequencies. It writes the model and the frequencies
// as artifacts below scratch. A shared table becomes one for each field, if the data tell the field of every row.
func counted(ctx context.Context, model string, place dataPlace, scratch string, final bool) (fullDir, frequenciesDir string, err error) {
	fullDir, frequenciesDir = filepath.Join(scratch, "full"), filepath.Join(scratch, "frequencies")
	return fullDir, frequenciesDir, probe.With(ctx, model, func(m *probe.Model) error {
		apart := *m.Job
		apart.Spec.Embedding.Tables = embedding.PerField
		plan, err := apart.Embedding()
		if err != nil || len(m.Plan.Tables) != 1 || apart.Validate() != nil { // its fields cannot have tables of their own
			plan = m.Plan
		}
		c, err := newCensus(ctx, m.Artifact, plan, scratch)
		if err != nil {
			return err
		}
		data := place.dataOf(m.Job)
		for _, split := range trainedSplits(m.Job, final) {
			if err := c.addSplit(ctx, data, split); err != nil {
				return fmt.Errorf("count the values in the model's training data (--root says where they are): %w", err)
			}
		}
		src, about := censusSource{census: c}, m.Artifact.Manifest.About
		if src.split, err = c.splits(); src.split {
			about.Job = apart.JSON()
			about.Precision, err = trained.PrecisionOf(&apart)
		}
		if err == nil {
			_, err = artifact.Write(ctx, fullDir, about, src)
		}
		if src.perStep = float32(m.Job.Spec.Train.BatchSize) / float32(max(1, c.records)); err == nil {
			_, err = artifact.Write(ctx, frequenciesDir, artifact.About{}, src)
		}
		return err
	})
}

func (c *census) addSplit(ctx context.Context, d job.Data, split string) (err error) {
	data, err := dataset.OpenScoring(ctx, d, split, quiet)
	var caused interface{ JobCause() string }
	if errors.As(err, &caused) && caused.JobCause() == job.CauseTooFew && slices.Contains(d.Seen, split) {
		return nil // the holdout of a small update has drawn no record for it
	}
	if err != nil {
		return err
	}
	rows, _ := data.Split(split)
	var b dataset.Batch
	for lo := int64(0); lo < rows.Rows() && err == nil; lo += probe.PieceRows {
		if err = rows.Read(ctx, &b, lo, min(lo+probe.PieceRows, rows.Rows())); err == nil {
			err = c.add(&b)
		}
	}
	return errors.Join(err, c.flush(), data.Close())
}

// splits reports whether each row of a shared table belongs to exactly one table of the plan.
func (c *census) splits() (bool, error) {
	for i := 0; i < c.ranges && c.added() > 0; i++ {
		uses, err := c.load(i)
		if err != nil {
			return false, err
		}
		for _, u := range uses[0] {
			if u.table < 0 {
				return false, nil
			}
		}
	}
	return c.added() > 0, nil
}

// censusSource is the artifact.Source of the counted model, or of its frequencies.
type censusSource struct {
	*census
	// split gives it the tables of the plan.
	split bool
	// perStep is the frequency of a value that occurs once. It is 0 for the model itself.
	perStep float32
}

// unreadTimes is what a row counts for that no record reads, such as one of an earlier day. 0 would mean that it is absent.
const unreadTimes = 0.25

func (s censusSource) Shards() int { return s.ranges }

func (s censusSource) Head(ctx context.Context) (artifact.Head, error) {
	h, err := artifact.FromArtifact(s.model).Head(ctx)
	if s.split {
		h.Schema.Tables = append(slices.Repeat(h.Schema.Tables[:1], s.added()), h.Schema.Tables...)
		for t, of := range s.plan.Tables {
			h.Schema.Tables[t].Name, h.Schema.Tables[t].Common = of.Name, of.Common
		}
	}
	for i := range h.Schema.Tables {
		t := &h.Schema.Tables[i]
		if t.ID = uint16(i); s.perStep > 0 {
			*t = pstable.Schema{ID: t.ID, Name: t.Name, Closed: true, Columns: []pstable.Column{{Name: "frequency", Width: 1}}}
		}
	}
	return h, err
}

func (s censusSource) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	uses, err := s.load(i)
	if err != nil {
		return err
	}
	for from, of := range uses {
		byTable := make([][]shard.Key, len(s.pending))
		for _, k := range slices.Sorted(maps.Keys(of)) {
			to := from
			if s.split && from == 0 {
				to = of[k].table
			} else if s.split {
				to += s.added()
			}
			byTable[to] = append(byTable[to], k)
		}
		for to, all := range byTable {
			for keys := range slices.Chunk(all, probe.PieceRows) {
				values, err := s.values(ctx, from, keys, of)
				if err := errors.Join(err, rows(to, keys, values)); err != nil {
					return err
				}
			}
		}
	}
	for id := 0; id < len(s.model.Manifest.Tensors) && i == 0 && err == nil; id++ {
		err = dense(uint16(id), s.model.Dense(id))
	}
	return err
}

func (s censusSource) values(ctx context.Context, table int, keys []shard.Key, uses map[shard.Key]rowUse) (values []float32, err error) {
	if s.perStep > 0 {
		for _, k := range keys {
			values = append(values, s.perStep*max(unreadTimes, float32(uses[k].times)))
		}
		return values, ctx.Err()
	}
	return pull(ctx, s.model, table, s.model.Manifest.Tables[table].Schema.Width(), keys)
}
