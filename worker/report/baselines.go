package report

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Baseline is a model that was trained to compare the winner of a search or a budget with.
type Baseline struct {
	Name      string `json:"name"`
	ModelHash string `json:"model_hash"`
	// Bytes are those of the embeddings after a search, and of all tables under a serving budget.
	Bytes      uint64             `json:"bytes"`
	Metrics    map[string]Quality `json:"metrics"`
	CPUSeconds float64            `json:"cpu_seconds"`
	Passes     uint64             `json:"passes,omitempty"`
	// Lead is the winner's score minus this one's. Results of earlier versions lack it.
	Lead *Difference `json:"winner_minus_baseline,omitempty"`
}

// MissingBaseline is one that could not be made.
type MissingBaseline struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// comparedRows has the winner beside its baselines, scored on the same records.
func (r *Result) comparedRows() (rows [][]string) {
	for _, b := range r.Baselines {
		if b.Lead == nil {
			return nil
		}
		auc := b.Metrics[b.Lead.Split].AUC
		if rows == nil {
			rows = [][]string{{"model", "bytes", "epochs", b.Lead.Split + " auc", "our lead", "95 %"},
				{"this model", show.Grouped(r.comparedBytes()), fmt.Sprint(r.Passes), precise("%.5f", auc+b.Lead.AUC), "", ""}}
		}
		rows = append(rows, []string{b.Name, show.Grouped(b.Bytes), fmt.Sprint(b.Passes), precise("%.5f", auc), precise("%+.5f", b.Lead.AUC), precise("+- %.5f", b.Lead.AUCMargin)})
	}
	return rows
}

func (r *Result) comparedBytes() int64 {
	if r.Budget != nil {
		return r.Budget.Compact.TableBytes
	}
	return r.Search.Bytes(*r.Search.Best)
}

// comparedNotes say which differences are more than chance, and which baselines are missing.
func (r *Result) comparedNotes() (notes []string) {
	for _, b := range r.Baselines {
		switch {
		case b.Lead == nil:
		case b.Lead.AUC > b.Lead.AUCMargin:
			notes = append(notes, fmt.Sprintf("This model is better than %q.", b.Name))
		case b.Lead.AUC < -b.Lead.AUCMargin:
			notes = append(notes, fmt.Sprintf("This model is worse than %q.", b.Name))
		default:
			notes = append(notes, fmt.Sprintf("This model is no better than %q: the difference may be chance.", b.Name))
		}
	}
	for _, b := range r.MissingBaselines {
		notes = append(notes, fmt.Sprintf("There is no baseline with %s: %s.", b.Name, b.Reason))
	}
	return notes
}

// smallLines end a summary with what a budget has made of the model, and with the comparison.
func (r *Result) smallLines() []string {
	return append(SmallLines(r.Budget, r.Frontier, FieldsInSummary), r.baselineLines()...)
}

// baselineLines compare the model with those that --compare has trained.
func (r *Result) baselineLines() (lines []string) {
	if rows := r.comparedRows(); rows != nil {
		lines = append(append(lines, ""), show.Columns("lrrrrr", rows)...)
	}
	for _, note := range r.comparedNotes() {
		lines = append(lines, show.Wrap(note, 80)...)
	}
	return lines
}

// baselineRows compares the winner with models that were trained by themselves, and then its
// candidate with others, all with the weights of the supernet.
func baselineRows(r *Result) [][]string {
	rows := [][]string{{"model", "embeddings", "validation AUC", "test AUC"}}
	quality := func(metrics map[string]Quality, split string) string {
		if q, ok := metrics[split]; ok {
			return q.withDeviation()
		}
		return "-"
	}
	s := r.Search
	if s.Finished {
		rows = append(rows, []string{"winner, retrained", show.Bytes(s.Bytes(*s.Best)), quality(r.Metrics, "valid"), quality(r.Metrics, "test")})
	}
	for _, b := range r.Baselines {
		if b.Lead == nil { // the others are in comparedRows
			rows = append(rows, []string{b.Name, show.Bytes(b.Bytes), quality(b.Metrics, "valid"), quality(b.Metrics, "test")})
		}
	}
	digits := digitsOf(r.Metrics["valid"].Deviation())
	add := func(name string, t strategy.Trial) {
		if t.Score.Metric != "" {
			name += fmt.Sprintf(" (%s %s)", judgedBy(s), Figure(t.Score.Value))
		}
		rows = append(rows, []string{"supernet: " + name, show.Bytes(s.Bytes(t)), fmt.Sprintf("%.*f", digits, t.Score.AUC), "-"})
	}
	full, narrow := scoredBaselines(s)
	if full != nil {
		add("full width", *full)
	}
	if s.ByRule {
		return rows
	}
	if narrow != nil {
		add(fmt.Sprintf("all fields %d wide", narrow.Candidate.Width(0)), *narrow)
	}
	if s.Finished {
		add("the winner", *s.Best)
	} else {
		add("the best so far", *s.Best)
	}
	return rows
}

// scoredBaselines are the trials of the full width, and of the best width for all fields that
// is not larger than the winner; nil: they were not scored.
func scoredBaselines(s *strategy.Report) (full, narrow *strategy.Trial) {
	for i, t := range s.Trials {
		switch {
		case t.Partial:
		case t.Candidate == s.Largest:
			full = &s.Trials[i]
		case !forAll(s, t.Candidate) || s.Bytes(t) > max(s.Bytes(*s.Best), s.LimitBytes):
		case narrow == nil || t.Score.Merit() > narrow.Score.Merit():
			narrow = &s.Trials[i]
		}
	}
	return full, narrow
}

// verdicts say whether the search was worth it, as far as the supernet tells.
func (r *Result) verdicts() (lines []string) {
	s := r.Search
	if one := s.OneWidth; len(r.Baselines) == 0 && s.Finished && one != nil && one.Score != nil {
		what := fmt.Sprintf("one width for all fields (%s)", oneWidth(one))
		// The scores are of the same samples, so that far less than the deviation of one can be told.
		if gain := s.Best.Score.Merit() - one.Score.Merit(); gain < r.resolution() {
			lines = append(lines, "In the supernet "+what+" does as well: strategy: uniform gives that.")
		} else {
			lines = append(lines, fmt.Sprintf("In the supernet the winner is %.4f above %s; fathom run --compare trains that, too.", gain, what))
		}
	}
	return lines
}

// oneWidth writes the width and the precision.
func oneWidth(o *strategy.OneWidth) string {
	if o.Precision == "" {
		return fmt.Sprint(o.Width)
	}
	return fmt.Sprintf("%d, %s", o.Width, o.Precision)
}

// resolution is the least difference between two candidates, scored on the same samples, that the
// validation split can tell.
func (r *Result) resolution() float64 {
	if d := r.Metrics["valid"].Deviation(); d > 0 {
		return d / 5
	}
	return 1e-4
}
