package report

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/text/show"
)

// A serving budget exports a smaller model than the one that was trained. A result then has the exported model's scores in
// Metrics, and names the full model wherever it shows that model's scores.

// FullModel is how tables and Recommender.Methods name a trained model that a budget has replaced by a smaller one.
const FullModel = "full model"

// shrunk reports whether a smaller model is exported in place of the trained one.
func (r *Result) shrunk() bool { return r.FullMetrics != nil }

// SetFrontier adds the result of a budget's search. If the search has chosen a smaller model, that model's scores replace the
// full model's, which move to FullMetrics.
func (r *Result) SetFrontier(f *frontier.Frontier) error {
	r.Frontier = f
	if f.Chosen < 2 || r.shrunk() { // the export repeats the search of the job
		return nil
	}
	exported := map[string]Quality{}
	if text := f.Points[f.Chosen-1].Metrics; len(text) > 0 { // the points of release 0.9 have none
		if err := json.Unmarshal(text, &exported); err != nil {
			return fmt.Errorf("scores of the exported model of job %s: %w", r.Job, err)
		}
	}
	if stage := r.FinalStage; stage != nil {
		for split := range stage.After {
			if q, scored := exported[split]; scored {
				stage.After[split] = q
			} else {
				delete(stage.After, split)
			}
		}
	}
	if r.Recommender != nil {
		if r.FinalStage == nil || r.FinalStage.Checkpoint == "" { // the search has had only events that the model has trained on
			clear(exported)
		}
		r.Recommender = r.Recommender.shrunkTo(exported["valid"])
	}
	r.FullMetrics, r.Metrics = r.Metrics, exported
	r.CompareExported()
	return nil
}

// BudgetCost is how much lower the AUC is in a budget's smaller model than in the full one, and how much higher the loss.
type BudgetCost struct{ AUC, LogLoss float64 }

// BudgetCosts returns those on a split by task, with the mean of all tasks under "". It is empty unless both models were scored there.
func (r *Result) BudgetCosts(split string) map[string]BudgetCost {
	full, small := r.FullMetrics[split], r.Metrics[split]
	if full.Samples == 0 || small.Samples == 0 {
		return nil
	}
	costs := map[string]BudgetCost{}
	add := func(full, small Quality) {
		costs[full.Task] = BudgetCost{show.Finite(float64(full.AUC - small.AUC)), small.LogLoss - full.LogLoss}
	}
	add(full, small)
	for _, task := range full.Tasks {
		add(task, small.Of(task.Task))
	}
	return costs
}

// CompareExported puts the scores of a budget's smaller model beside the simple baselines, in place of the full model's.
func (r *Result) CompareExported() {
	if !r.shrunk() {
		return
	}
	for split, c := range r.Compared {
		q, scored := r.Metrics[split]
		if !scored || !q.AUC.Defined() {
			delete(r.Compared, split)
			continue
		}
		c.Model = Scores{float64(q.AUC), q.LogLoss}
		r.Compared[split] = c
	}
}

// shrunkTo returns the report with the lists of a smaller model in front of the full model's. lists has no samples if they were not measured.
func (r *Recommender) shrunkTo(lists Quality) *Recommender {
	shrunk := *r
	shrunk.Methods = slices.Clone(r.Methods)
	for i, m := range shrunk.Methods {
		if m.Method == Served {
			shrunk.Methods[i].Method = FullModel
		}
	}
	if lists.Samples > 0 && r.Events > 0 {
		shrunk.Methods = slices.Insert(shrunk.Methods, 0, Lists{Method: Served, Recall: lists.Values[eval.Recall], NDCG: lists.Values[eval.NDCG]})
	}
	return &shrunk
}

// Delivered returns the scores of what a server answers, by split. For an event log, those are the scores of the served lists
// on the held-out events, and not of the towers alone.
func (r *Result) Delivered() map[string]Quality {
	c := r.Recommender
	if c == nil {
		return r.Metrics
	}
	if c.Events == 0 || c.Methods[0].Method != Served {
		return nil
	}
	values := map[string]float64{eval.Recall: c.Methods[0].Recall, eval.NDCG: c.Methods[0].NDCG}
	return map[string]Quality{"test": {AUC: Undefined, Samples: uint64(c.Events), Values: values}}
}

// modelScoreLines have the scores of the measured model. Under a budget, those of the exported model come first.
func (r *Result) modelScoreLines() []string {
	measured := r.measured().scoreLines()
	if !r.shrunk() || r.Recommender != nil {
		return measured
	}
	return slices.Concat([]string{"the exported model:"}, r.exported().scoreLines(), []string{"", ofFullModel}, measured)
}

const ofFullModel = "the full model, which was not exported:"

// partLines show the last parts of a job in time order. The model that was in training has scored them.
func (r *Result) partLines(most int) []string {
	lines := PartLines(r.Parts, most)
	if r.shrunk() && len(lines) > 0 {
		return append([]string{ofFullModel}, lines...)
	}
	return lines
}

// fullRow is the full model's row of the comparison with the simple baselines.
func (r *Result) fullRow() []string {
	row := []string{FullModel}
	for _, split := range splitOrder {
		if _, compared := r.Compared[split]; compared {
			q := r.FullMetrics[split]
			row = append(row, q.AUC.String(), fmt.Sprintf("%.4f", q.LogLoss))
		}
	}
	return row
}

// addExported adds the scores of the exported model to a page, if it is another model than the measured one.
func (s *section) addExported(r *Result) {
	exported := r.exported()
	if exported == nil {
		return
	}
	if r.shrunk() {
		s.Notes = append(s.Notes, "The figures at the top are those of the exported model. The curves, the calibration and the parts are those of the full model.")
		nameModel(FullModel, s.Scores, s.Tasks)
	}
	rows, tasks := exported.scoreRows(), exported.taskTables()
	nameModel("exported model", rows, tasks)
	if s.Scores != nil {
		s.Scores = append(s.Scores, rows[1:]...)
	}
	s.Tasks = append(s.Tasks, tasks...)
}

// nameModel adds the name of a model to the splits in a table of scores and in the tables of tasks.
func nameModel(name string, scores [][]string, tasks [][][]string) {
	for i := 1; i < len(scores); i++ {
		scores[i][0] += ", " + name
	}
	for _, table := range tasks {
		table[0][0] += ", " + name
	}
}
