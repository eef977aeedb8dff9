package coordinator

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// frontierSearch is the last stage of a job with a serving budget. Workers leave their scores beside the final checkpoint, so
// a new leader repeats the proposals and finds them there. Only the result goes to etcd. The leader's mutex guards it.
type frontierSearch struct {
	run *run
	// location and hash are those of the checkpoint.
	location, hash string
	// cancel is nil until it has begun.
	cancel context.CancelFunc
	scored int
	// pass is the one that is under way, if any, with the number of its ranges.
	pass               string
	ranges, rangesDone int
	// result is nil until it has ended.
	result func(*position)
}

// searched returns what the search adds to the end of a job, or nil while the job must wait for it.
func (l *leader) searched(r *run, location, hash string) func(*position) {
	if !r.job.Spec.Budget.Serves() {
		return func(*position) {}
	}
	if l.frontier == nil {
		l.frontier = &frontierSearch{run: r, location: location, hash: hash}
	}
	if l.frontier.run != r {
		return nil
	}
	return l.frontier.result
}

// released reports whether a job has left the servers to others. Its search reads only its checkpoint.
func (e *entry) released() bool { return e.position.Searches != "" && !e.ended() }

// release is the write by which a job that waits for its search lets the next one begin, or nil. changes are those of its end.
func (l *leader) release(r *run, now time.Time, location string, changes []func(*position)) *write {
	if waiting := l.queue(now); len(waiting) == 0 || !l.mayBegin(waiting[0], now) {
		return nil
	}
	// One write does both, so that the servers always belong to the job with the latest turn.
	next := l.startNext(now)
	if next == nil {
		return nil
	}
	w := l.move(r, now, append(changes, func(p *position) { p.Searches = location })...)
	return w.then(r.checkpoints.refuseRequests).and(next)
}

// endReleased is the write that ends a released job whose search is over, or nil.
func (l *leader) endReleased(now time.Time) *write {
	s := l.frontier
	if s == nil || s.result == nil || !s.run.released() {
		return nil
	}
	return l.setPosition(s.run.entry, now, func(p *position) {
		s.result(p)
		l.afterTraining(s.run).enter(p)
		p.status.EndedUnixNano = now.UnixNano()
	})
}

// tendFrontier ends the search whose job has ended, and begins the one that is due. The workers do one at a time.
func (l *leader) tendFrontier(ctx context.Context) {
	if s := l.frontier; s != nil && s.run != l.active() && !s.run.released() {
		l.frontier = nil
		if s.cancel != nil {
			s.cancel()
		}
	}
	for _, e := range l.entries {
		if l.frontier != nil || !e.released() {
			continue
		}
		if r := l.load(e); r != nil {
			l.frontier = &frontierSearch{run: r, location: e.position.Searches, hash: e.position.status.GetModelHash()}
		}
	}
	switch s := l.frontier; {
	case s == nil:
	case s.cancel == nil:
		ctx, s.cancel = context.WithCancel(s.run.confined(ctx))
		j := cmp.Or(s.run.measured, s.run.job) // that of a final stage would pass for a warm start
		trained := time.Duration(s.run.position.status.GetTrainSeconds()) * time.Second
		l.side.Go(func() {
			team := l.dispatcher.NewTeam(ctx, s.location, trained)
			var found []byte
			err := checkpoint.With(ctx, s.location, func(b checkpoint.Bucket) error {
				m, err := checkpoint.ReadManifest(ctx, b, "")
				if err != nil {
					return err
				}
				compute := frontier.Divide(m, func(all []frontier.Task) error { return l.share(s, team, all) })
				f, err := frontier.SearchAhead(j, frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: s.hash}.Scorer(ctx, compute), 0, team.Expect)
				if err == nil {
					found, err = json.Marshal(f.Brief(frontier.StatusFields))
				}
				return err
			})
			team.Close()
			l.mu.Lock()
			defer l.mu.Unlock()
			s.result = func(p *position) {
				if p.status.Frontier = found; err != nil { // the model is trained, and its export can still search
					text := fmt.Sprintf("the workers could not finish the budget's search, so the export does it: %v", err)
					p.status.Notices = bounded(append([]*proto.Notice{{Text: text}}, p.status.Notices...))
				}
			}
			l.poke()
		})
	}
}

// share has the workers do some tasks of the search.
func (l *leader) share(s *frontierSearch, team *remote.Team, all []frontier.Task) error {
	l.mu.Lock()
	s.pass, s.ranges, s.rangesDone = all[0].Pass, len(all), 0
	l.mu.Unlock()
	return team.Do(all, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if s.pass == "" {
			s.scored++
		} else {
			s.rangesDone++
		}
	})
}

// releasedDetail is the status of a released job.
func (l *leader) releasedDetail(e *entry) string {
	if s := l.frontier; s != nil && s.run.entry == e {
		return s.detail()
	}
	return "is trained, and its search for a smaller model waits for that of another job"
}

// detail says what the search is doing.
func (s *frontierSearch) detail() string {
	switch s.pass {
	case frontier.Keys:
		return "lists the values that the search reads"
	case frontier.Sample:
		return fmt.Sprintf("samples the rows for the search, %d of %d ranges are done", s.rangesDone, s.ranges)
	case frontier.Encode:
		return fmt.Sprintf("encodes the chosen model, %d of %d ranges are done", s.rangesDone, s.ranges)
	}
	return fmt.Sprintf("searches for a smaller model, candidate %d", 1+s.scored)
}

// keptShape is the shape that a warm start cuts the earlier model to. Its job is nil if the model stays as it is.
type keptShape struct {
	job  *job.Job
	cuts string
	// sifted says that the job has got a training budget for the rows of the shape.
	sifted  bool
	notices []string
}

var errNotSearched = errors.New("the search of a serving budget has left no shape in the earlier model's checkpoint")

// foundShape returns that of the model which the earlier job has exported, if one of the two jobs asks for it.
func foundShape(ctx context.Context, j, before *job.Job, location string, of *checkpoint.Source) (kept keptShape, err error) {
	if was := before.Spec; !j.Spec.Budget.KeepShape && !was.Budget.KeepShape || was.Budget.KeepShape && was.Model.NarrowInputs {
		return kept, nil
	}
	if !before.Spec.Budget.Serves() && !j.Spec.Budget.Serves() {
		return kept, errors.New("spec.budget.keep_shape: the model had no serving budget, so no shape was found: add one, such as --budget auto")
	}
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	err = checkpoint.With(ctx, location, func(b checkpoint.Bucket) error {
		searched := frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: of.StateHash}
		f, err := frontier.Search(before.Spec.Budget, searched.Scorer(ctx, func([]frontier.Candidate) error { return errNotSearched }))
		if err != nil || f.Chosen == 0 || f.Points[f.Chosen-1].Trainable() == "" {
			return cmp.Or(err, errNotSearched)
		}
		full, p := f.Points[0], f.Points[f.Chosen-1]
		shape, err := searched.Shape(ctx, p.Trainable())
		if shape == nil {
			return cmp.Or(err, errNotSearched)
		}
		shaped, err := job.FromJSON(shape.Spec)
		if err != nil {
			return err
		}
		kept = keptShape{job: before.InShape(shaped), cuts: p.Trainable()}
		memory := fmt.Sprintf("about %d %% of its memory", 100*p.ServerBytes/full.ServerBytes)
		if j.Spec.Budget.Training == "" && before.Spec.Budget.Training == "" {
			rows := map[string]int64{}
			for _, f := range p.Fields {
				rows[f.Name] = f.Rows
			}
			if kept.job.Spec.Budget.Training = kept.job.BudgetForRows(j, rows); kept.job.Spec.Budget.Training != "" {
				kept.sifted = true
				memory = fmt.Sprintf("a training budget of %s for its rows (--training-budget sets another, or none)", kept.job.Spec.Budget.Training)
			}
		}
		kept.notices = []string{fmt.Sprintf("the model continues in its found shape, with %d of %d fields and %s: the optimizers' state starts over", p.FieldCount, full.FieldCount, memory)}
		return nil
	})
	if errors.Is(err, errNotSearched) {
		return keptShape{notices: []string{fmt.Sprint(errNotSearched, ", so this job trains the full model and searches again")}}, nil
	}
	return kept, err
}
