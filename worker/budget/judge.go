package budget

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// judgedRecords is on how many records two models are compared at most.
const judgedRecords = 100_000

// judge compares the predictions of candidates with those of the full model. The validation records decide, and the others only report.
type judge struct {
	monitor     job.Monitor
	valid, test scored
	// recalled stands for what the validation records lack, and may be nil.
	recalled *recalled
	// lists is nil unless the model is of an event log, whose served lists are judged instead of its towers.
	lists *blend.Trial
	// examiner has the validation records, and finalTest the final model's score on the test files. Both may be nil: see final.go.
	examiner  *distill.Teacher
	finalTest *scored
}

// fewChoices is the least number of held-out ones that can show that a smaller model has lists as good.
const fewChoices = 200

// scored are records with the full model's score.
type scored struct {
	*probe.Records
	split string
	full  *probe.Score
}

// newJudge takes the measured model, and the job of the final one.
func newJudge(ctx context.Context, m *full, final *job.Job) (j *judge, err error) {
	read := func(most int64, splits ...string) (s scored, err error) {
		if s.Records, s.split, err = m.records(ctx, most, splits...); err == nil {
			s.full, err = j.reference(ctx, m, s)
		}
		return s, err
	}
	j = &judge{monitor: m.Job.Spec.Train.Monitor}
	if metric := j.monitor.Metric; metric == eval.GAUC || metric == eval.NDCG && m.Job.Spec.Data.Retrieval() == nil {
		j.monitor.Metric = eval.LogLoss // the sampled records have no groups
	}
	if e := final.Spec.Data.Events; e != nil {
		if j.lists, err = blend.NewTrial(ctx, m.Job.WithBlend(e.Blend), m.samples.data.Root); err != nil {
			return nil, err
		}
	}
	if j.valid, err = read(probedRecords, "valid"); err != nil {
		return nil, err
	}
	if j.recalled, err = m.newRecalled(ctx, j.valid.Records); err != nil {
		return nil, err
	}
	if j.test = j.valid; m.has("test") {
		if j.test, err = read(judgedRecords, "test"); err != nil {
			return nil, err
		}
	}
	return j, nil
}

// reference returns the score of a full model, with which all candidates are compared.
func (j *judge) reference(ctx context.Context, m *full, on scored) (*probe.Score, error) {
	s, err := j.score(ctx, m.Job, m.Rows, m.Dense, on)
	if err == nil {
		s.AUCError(s) // ranks its records once for all copies
	}
	return s, err
}

// copyOf returns a score for one goroutine. Comparisons write into it.
func copyOf(s *probe.Score) *probe.Score {
	own := *s
	own.Tasks = nil
	for _, task := range s.Tasks {
		own.Tasks = append(own.Tasks, copyOf(task))
	}
	return &own
}

// score measures a model on some records, or by its lists.
func (j *judge) score(ctx context.Context, of *job.Job, rows network.Weights, dense [][]float32, on scored) (*probe.Score, error) {
	if j.lists == nil || j.lists.Len() == 0 {
		return probe.ScoreOf(ctx, of, rows, dense, on.Pieces)
	}
	towers, err := probe.Towers(ctx, of, rows, dense)
	if err != nil {
		return nil, err
	}
	ranks, err := j.lists.Ranks(ctx, towers)
	if err != nil {
		return nil, err
	}
	return probe.NewScore(of.Head(), ranks, slices.Repeat([]float32{1}, j.lists.Len())), nil
}

// mainMetric is that of a task. The accuracy of classes would hide all that does not change the likeliest one.
func mainMetric(s *probe.Score) string {
	switch kind := s.Result.Type; {
	case kind == model.Regression:
		return eval.RMSE
	case kind == model.Retrieval:
		return eval.Recall
	case kind == model.Multiclass || s.OneLabel():
		return eval.LogLoss
	}
	return eval.AUC
}

// judge fills in the shortfall of a point, and returns its score on the validation records. Every task counts, with its main metric
// and the monitored one.
func (j *judge) judge(ctx context.Context, p *frontier.Point, of *job.Job, rows network.Weights, dense [][]float32) (*probe.Score, error) {
	s, err := j.score(ctx, of, rows, dense, j.valid)
	if err != nil {
		return nil, err
	}
	var shortfalls []float64
	for k, full := range j.valid.full.EachTask() {
		for _, name := range []string{mainMetric(full), j.monitor.Metric} {
			if c := j.valid.compare(s, k, name); c.Tolerance() > 0 {
				shortfalls = append(shortfalls, shortfall(c))
				p.Refuted = p.Refuted || j.refutes(c)
			}
		}
	}
	if len(shortfalls) > 0 {
		p.Shortfall = slices.Max(shortfalls)
	}
	if j.lists != nil && j.lists.Len() < fewChoices {
		p.Shortfall = max(p.Shortfall, 2) // beyond the tolerance
	}
	if j.recalled != nil {
		predictions, err := probe.Predictions(ctx, of, rows, dense, j.recalled.records)
		if err != nil {
			return nil, err
		}
		p.Shortfall = max(p.Shortfall, j.recalled.shortfall(predictions))
	}
	return s, nil
}

// sigmas is how many standard errors a 95 % interval reaches to either side, and oneSided is the same for a 95 % bound.
const sigmas, oneSided = 1.96, 1.645

// shortfall is the bound of what a score loses, in tolerances. Some of the many candidates are lucky on these records, so a
// gain counts only as far as it exceeds chance.
func shortfall(s frontier.Score) float64 {
	chance := float64(oneSided / sigmas * s.Margin)
	return (max(s.Worse(), min(0, s.Worse()+chance)) + chance) / s.Tolerance()
}

// refutingSigmas is how many standard errors a loss must lie beyond the tolerance. A kept model is tested every day, so chance
// must seldom get there.
const refutingSigmas = 3

// refutes reports whether a score shows that the model is worse than the full one. Few records give no reliable error, and
// training records favor the model that has memorized more.
func (j *judge) refutes(s frontier.Score) bool {
	chance := float64(refutingSigmas / sigmas * s.Margin)
	unseen := j.valid.split != "train" || j.lists != nil
	return unseen && len(j.valid.full.Losses) >= fewChoices && s.Worse()-chance > s.Tolerance()
}

// reported returns the main metric of the monitored task, or else of the first.
func (j *judge) reported(on scored, s *probe.Score) frontier.Score {
	tasks := s.EachTask()
	k := max(0, slices.IndexFunc(tasks, func(t *probe.Score) bool { return t.Result.Task == j.monitor.Task }))
	return on.compare(s, k, mainMetric(tasks[k]))
}

func (on scored) compare(s *probe.Score, task int, metric string) frontier.Score {
	r := frontier.Score{Split: on.split, Task: s.EachTask()[task].Result.Task, Metric: metric}
	r.Value, r.Difference, r.Margin = s.Compare(copyOf(on.full), task, metric)
	r.Margin *= sigmas
	return r
}

// noWorse reports whether a score is at least as good as another one in the main metric of every task.
func noWorse(s, than *probe.Score) bool {
	for k, task := range s.EachTask() {
		if (scored{full: than}).compare(s, k, mainMetric(task)).Worse() > 0 {
			return false
		}
	}
	return true
}
