package report

import (
	"fmt"

	"github.com/fathom-train/fathom/cmd/internal/platform/show"
	"github.com/fathom-train/fathom/proto/text"
)

// Verdict is what the publishing gate found about a job's files and its model.
type Verdict struct {
	Passed   bool          `json:"passed"`
	Failures []GateFailure `json:"failures,omitempty"`
	// Notes say what could not be compared, and why.
	Notes []string    `json:"notes,omitempty"`
	Files []FileStats `json:"files,omitempty"`
	// Models is there when the new model was compared with the current one.
	Models *ModelComparison `json:"models,omitempty"`
}

// GateFailure is a check that failed. File is empty if it is about the model.
type GateFailure struct {
	Check  string `json:"check"`
	File   string `json:"file,omitempty"`
	Field  string `json:"field,omitempty"`
	Task   string `json:"task,omitempty"`
	Reason string `json:"reason"`
}

// String is the failure with the file that it is about.
func (f GateFailure) String() string {
	if f.File == "" {
		return text.Line(f.Reason)
	}
	return text.Line(f.File + ": " + f.Reason)
}

// FileStats are the measurements of one training file.
type FileStats struct {
	Name      string  `json:"name"`
	Records   int64   `json:"records"`
	LabelRate float64 `json:"label_rate"`
	// Duplicates is the share of the records that repeat another one of the file.
	Duplicates float64 `json:"duplicates"`
	// Digest identifies the records, whatever their order and format.
	Digest string `json:"digest"`
	// Missing and Unknown are shares by field. Unknown lacks the fields for which it cannot be measured.
	Missing map[string]float64 `json:"missing"`
	Unknown map[string]float64 `json:"unknown,omitempty"`
	// Cardinality is, by field, the number of equally frequent values at which two records would have the same
	// value as often as they do. It lacks the fields whose values hardly ever repeat.
	Cardinality map[string]float64 `json:"cardinality,omitempty"`
	// AUC is that of the model before it was trained on the file.
	AUC *float64 `json:"auc,omitempty"`
	// First marks the first file of a model that was trained from scratch. It often holds a long history.
	First bool `json:"first,omitempty"`
	// Failed marks a file that failed a check. If a later model continues from it, somebody has accepted that.
	Failed bool `json:"failed,omitempty"`
	// Tasks has the labels of a job with tasks.
	Tasks []TaskStats `json:"tasks,omitempty"`
}

// TaskStats are the measurements of one task in a file.
type TaskStats struct {
	Task   string `json:"task"`
	Labels int64  `json:"labels"`
	// LabelRate is the share of the labels that are 1, or above the mean of the first training.
	LabelRate float64 `json:"label_rate"`
	// AUC is that of FileStats, on so many Scored records.
	AUC    *float64 `json:"auc,omitempty"`
	Scored int64    `json:"scored,omitempty"`
}

// ModelComparison has the metrics of the current and the new model on the same records.
type ModelComparison struct {
	Split          string  `json:"split"`
	Records        int64   `json:"records"`
	CurrentAUC     Measure `json:"current_auc"`
	NewAUC         Measure `json:"new_auc"`
	CurrentLogLoss float64 `json:"current_logloss"`
	NewLogLoss     float64 `json:"new_logloss"`
}

// failuresShown is how many failures are listed for people.
const failuresShown = 10

// Reasons lists the first failures.
func (v *Verdict) Reasons() (all []string) {
	for _, f := range v.Failures[:min(len(v.Failures), failuresShown)] {
		all = append(all, f.String())
	}
	if n := len(v.Failures) - failuresShown; n > 0 {
		all = append(all, fmt.Sprintf("and %d more failed checks", n))
	}
	return all
}

// Lines is the verdict for people, without line breaks; nil has none.
func (v *Verdict) Lines() []string {
	if v == nil {
		return nil
	}
	lines := []string{"publishing gate: passed"}
	if !v.Passed {
		lines = append([]string{"publishing gate: FAILED"}, v.Reasons()...)
	}
	if m := v.Models; m != nil {
		lines = append(lines, fmt.Sprintf("on %s %s records, AUC went from %s to %s and log loss from %.4f to %.4f",
			show.Grouped(m.Records), m.Split, m.CurrentAUC, m.NewAUC, m.CurrentLogLoss, m.NewLogLoss))
	}
	for _, n := range v.Notes {
		lines = append(lines, text.Line(n))
	}
	return lines
}
