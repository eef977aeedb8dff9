package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
)

// A job with a search trains two models: the supernet, and then the winner. Between them it is surveyed (how many rows the
// thresholds keep), searched, and its tables are rebuilt. The supernet's version does not change while candidates are scored on it.
// These are the values of position.searchModel, which the status and the scores call their stage.
const (
	modelSupernet = "supernet"
	modelWinner   = "retrain"
)

// widthSearch is the search of a job for the widths of its embeddings.
type widthSearch struct {
	leader *leader
	run    *run
	// settings are those of the job.
	settings *job.Search
	// trials are nil until the rows of the supernet are counted.
	trials *strategy.Search
	// scored are the scores of the generation so far, passes the blocks they took.
	scored []strategy.Score
	passes int64
	told   toldAs
}

// stage is the job that workers are given in the stage under way.
func (s *widthSearch) stage(full *job.Job) (*job.Job, error) {
	s.settings = full.Spec.Search
	if s.run.position.SearchModel != modelWinner {
		return full.Supernet(), nil
	}
	return s.winner(full)
}

// carrySelector says that the winner has the selector of the supernet, if there is one,
// and the masks of the clusters that were found with it.
func (s *widthSearch) carrySelector() {
	dense := s.run.layout.dense
	for i, d := range dense {
		switch {
		case d.Name == job.MaskTensor:
			dense[i].Values = s.trials.Space().Masks(d.Size)
		case strings.HasPrefix(d.Name, model.SelectorPrefix):
			dense[i].Carry = true
		}
	}
}

// winner is the job of the best candidate.
func (s *widthSearch) winner(full *job.Job) (*job.Job, error) {
	if s.trials == nil {
		return nil, fmt.Errorf("job %s is to be retrained, but the record of its search is missing", s.run.name)
	}
	winner, ok := s.trials.Best()
	if !ok {
		return nil, fmt.Errorf("job %s is to be retrained, but its search has no winner", s.run.name)
	}
	space := s.trials.Space()
	next, err := full.Retrain(space.Widths(winner.Candidate), space.Dims(winner.Candidate))
	if err != nil {
		return nil, err
	}
	return next.StoredIn(space.Precisions(winner.Candidate)), nil
}

// carry says what the retrained tables take over from the supernet, which has one
// table where the winner may have another one for the first-order weights.
func (s *widthSearch) carry(full *job.Job) error {
	s.carrySelector()
	r := s.run
	from, err := full.Tables()
	if err != nil {
		return err
	}
	to, err := r.job.Tables()
	if err != nil {
		return err
	}
	winner, _ := s.trials.Best() // stage has found it
	set, dims := s.settings, s.trials.Space().Dims(winner.Candidate)
	weights := set.RetrainFrom == job.FromSupernet
	for i, t := range r.layout.tables {
		if t.Sums() { // a winner that begins anew also counts anew
			if weights {
				r.layout.carry = append(r.layout.carry, fsm.Carry{Table: t.ID, From: uint16(len(from) + i - len(to)), Weights: true})
			}
			continue
		}
		of := slices.IndexFunc(from, func(o job.Table) bool { return o.Fields[0] == to[i].Fields[0] })
		embeds := slices.ContainsFunc(t.Columns, func(c table.Column) bool { return c.Name == model.Embedding })
		c := fsm.Carry{Table: t.ID, From: uint16(of), Weights: weights}
		switch {
		case set.DropsRows() && embeds:
			r.layout.tables[i].Closed = true
			c.Column, c.Norm, c.Above = model.Embedding, full.RowNorm(), -1
			if set.Pruning != nil {
				carryThresholds(&c, set.Pruning, r.record.Survey.Limits(of))
			}
			if len(set.Rows) > 0 {
				c.Times, c.Least = job.UsesColumn, s.trials.Space().Level(winner.Candidate, of).Above
			}
			if set.OOV {
				c.Always = job.OOVKey
			}
		case !weights:
			continue
		}
		if weights && embeds && dims != nil {
			c.Column = model.Embedding
			if c.Norm == "" { // all rows are taken over
				c.Norm, c.Above = full.RowNorm(), -1
			}
			for _, d := range dims[of] {
				c.Dims = append(c.Dims, uint32(d))
			}
		}
		r.layout.carry = append(r.layout.carry, c)
	}
	return nil
}

// carryThresholds says which rows the thresholds keep: shared are those of the table, none
// when rows have all their own.
func carryThresholds(c *fsm.Carry, p *job.Pruning, shared []float32) {
	own := ""
	if p.Per == job.PerFeature || p.Per == job.PerValue {
		own = job.ThresholdColumn
	}
	if p.Kind == job.Soft {
		c.Limits, c.Soft = shared, own
	} else {
		c.Above, c.Plus = shared[0], own
	}
}

// searchSpace is what the search of a job can choose from, as its surveyed supernet is.
func searchSpace(full *job.Job, survey *strategy.Survey) (strategy.Space, error) {
	tables, err := full.Tables()
	if err != nil {
		return strategy.Space{}, err
	}
	var names []string
	for _, t := range tables {
		names = append(names, t.Name)
	}
	shared := 0
	if p := full.Spec.Search.Pruning; p != nil {
		shared = p.Shared(full.Spec.Model.EmbeddingDim) * len(tables)
	}
	if n := len(survey.Thresholds); n != shared {
		return strategy.Space{}, fmt.Errorf("the survey has %d thresholds, the job %d", n, shared)
	}
	space, err := survey.Space(names, full.Choices(), full.Spec.Search.Rows)
	if err != nil {
		return space, err
	}
	for i, t := range tables {
		space.Fields[i].Of = t.Fields
	}
	return space.WithPrecisions(full.Spec.Search.Precisions), nil
}

// survey begins the counting of rows, once the supernet is trained. keep stores its last validation.
func (s *widthSearch) survey(now time.Time, keep func(p *position)) *write {
	r := s.run
	if !r.job.Spec.Search.KeepSupernet {
		return s.leader.move(r, now, keep, stageSurveying.enter)
	}
	if r.checkpoints.at(r.position.LastStep) == nil {
		return nil
	}
	return s.leader.move(r, now, keep, func(p *position) { p.pin(p.LastStep) }, stageSurveying.enter)
}

// surveyed makes the search space of the shards' surveys and begins the search.
func (s *widthSearch) surveyed(now time.Time) *write {
	r := s.run
	counts, ok := r.evaluation.found.(*rowCounts)
	if !ok || !r.evaluation.merged {
		return nil
	}
	if counts.err != nil {
		r.fail(false, "%v", counts.err)
		return nil
	}
	space, err := searchSpace(r.job, counts.all)
	if err == nil {
		_, err = strategy.New(r.job.SearchConfig(), space)
	}
	if err != nil {
		r.fail(true, "spec.search: %v", err)
		return nil
	}
	record := &searchRecord{Survey: counts.all, CPUSeconds: map[string]float64{modelSupernet: r.cpuSeconds()}}
	return s.withRecord(s.leader.move(r, now, stageSearching.enter), record).then(func() {
		if err := s.resume(r.job); err != nil {
			r.fail(false, "%v", err)
		}
	})
}

// retrain forms the tables anew at the winner's widths. A winner that cannot be trained ends the job before it is
// written: no leader could take the job over.
func (s *widthSearch) retrain(now time.Time) *write {
	r := s.run
	if _, err := s.winner(r.job); err != nil {
		r.fail(true, "spec.search: %v", err)
		return nil
	}
	record := *r.record
	record.CPUSeconds = map[string]float64{
		modelSupernet: r.record.CPUSeconds[modelSupernet], "search": r.cpuSeconds() - r.record.CPUSeconds[modelSupernet]}
	w := s.leader.move(r, now, func(p *position) {
		p.SearchModel, p.status.Stage = modelWinner, modelWinner
		stageReshaping.enter(p)
		p.Start = p.LastStep + 1
		p.LastStep = p.Start
	})
	return r.staged(s.withRecord(w, &record))
}

// reshaped begins the retraining once all shards have their new tables.
func (s *widthSearch) reshaped(now time.Time) *write {
	r := s.run
	if r.step() < r.position.LastStep {
		return nil
	}
	return s.leader.move(r, now, func(p *position) {
		p.Factor, p.status.Stopped = 1, ""
		p.status.Epochs = uint64(r.job.Spec.Train.Epochs)
		p.status.Steps = p.Start + uint64(r.job.Steps(r.rows(splitTrain)))
		r.train(p)
	})
}
