package report

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Verdict is what the publishing gate has found about a job's files and its model. A nil Verdict is that of a model that was not judged.
type Verdict struct {
	// Passed says that there are no Failures, and Accepted that somebody wants the model in spite of them.
	Passed   bool          `json:"passed"`
	Accepted bool          `json:"accepted,omitempty"`
	Failures []GateFailure `json:"failures,omitempty"`
	// Notes say what could not be compared, and why.
	Notes []string    `json:"notes,omitempty"`
	Files []FileStats `json:"files,omitempty"`
	// Models is there when the new model was compared with the current one.
	Models *ModelComparison `json:"models,omitempty"`
}

// The states of a verdict.
const (
	VerdictPassed    = "passed"
	VerdictFailed    = "failed"
	VerdictAccepted  = "accepted"
	VerdictNotJudged = "not judged"
)

// State returns one of the four.
func (v *Verdict) State() string {
	switch {
	case v == nil:
		return VerdictNotJudged
	case v.Passed:
		return VerdictPassed
	case v.Accepted:
		return VerdictAccepted
	}
	return VerdictFailed
}

// Failed reports whether the verdict is against the model, even if somebody has accepted the model.
func (v *Verdict) Failed() bool { return v != nil && !v.Passed }

// HoldsBack reports whether the model must not be delivered.
func (v *Verdict) HoldsBack() bool { return v.State() == VerdictFailed }

// Accept notes that somebody wants the model, if it has failed.
func (v *Verdict) Accept() {
	if v.Failed() {
		v.Accepted = true
	}
}

// reasonMax bounds each text of a verdict in a job's status.
const reasonMax = 600

// ForStatus encodes the verdict for proto.JobStatus, where its size must be bounded.
func (v *Verdict) ForStatus() ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	brief := Verdict{Passed: v.Passed, Accepted: v.Accepted, Models: v.Models}
	for _, f := range v.Failures[:min(len(v.Failures), failuresShown)] {
		f.Reason = show.Clip(f.Reason, reasonMax)
		brief.Failures = append(brief.Failures, f)
	}
	for _, note := range v.Notes[:min(len(v.Notes), failuresShown)] {
		brief.Notes = append(brief.Notes, show.Clip(note, reasonMax))
	}
	return json.Marshal(brief)
}

// VerdictOf returns the verdict that a coordinator has stored with a job. One that cannot be decoded holds the model back.
func VerdictOf(s *proto.JobStatus) *Verdict {
	if len(s.GetVerdict()) == 0 {
		return nil
	}
	v := new(Verdict)
	if err := json.Unmarshal(s.GetVerdict(), v); err != nil {
		return &Verdict{Failures: []GateFailure{{Reason: "the stored verdict cannot be read: " + err.Error()}}}
	}
	if s.GetPublication().GetModel() != "" {
		v.Accept()
	}
	return v
}

// SetVerdict adds the publishing gate's verdict. If that fails the model for its loss, the warnings about the scores go, because
// they only follow from the same cause.
func (r *Result) SetVerdict(v *Verdict) {
	r.Gate = v
	if v != nil && slices.ContainsFunc(v.Failures, func(f GateFailure) bool { return f.Check == job.CheckModelLogLoss }) {
		r.Warnings = slices.DeleteFunc(r.Warnings, func(w string) bool { return slices.Contains(r.ScoreWarnings, w) })
		r.Diagnosed = true
	}
}

// GateFailure is a check that failed. It is about a File, or about a Table, which is a side table or a catalog, or else about the model.
type GateFailure struct {
	Check  string `json:"check"`
	File   string `json:"file,omitempty"`
	Table  string `json:"table,omitempty"`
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

// FileStats are the measurements of one period: a training file, or the files of one day.
type FileStats struct {
	Name      string  `json:"name"`
	Records   int64   `json:"records"`
	LabelRate float64 `json:"label_rate"`
	// Files counts the files of a period that has several. Time is the Unix time of its newest records, or 0 if that is unknown.
	Files int   `json:"files,omitempty"`
	Time  int64 `json:"time,omitempty"`
	// Oldest is the Unix time of its oldest records. FileRecords has the records of the smallest and the largest of several files.
	Oldest      int64    `json:"oldest,omitempty"`
	FileRecords [2]int64 `json:"file_records,omitzero"`
	// Rest marks the rest of a day whose other files came earlier.
	Rest bool `json:"rest,omitempty"`
	// Weight is the sum of the sample weights, Size the effective sample size, and LabelRateSize that of the label rate. All shares
	// but Duplicates are weighted. Older records lack the three, and are not weighted.
	Weight        float64 `json:"weight,omitempty"`
	Size          float64 `json:"size,omitempty"`
	LabelRateSize float64 `json:"label_rate_size,omitempty"`
	// Duplicates is the share of the records that repeat another one of the file.
	Duplicates float64 `json:"duplicates"`
	// Digest identifies the records, whatever their order and format.
	Digest string `json:"digest"`
	// DigestVersion is 0 in older records, whose digests were computed in another way.
	DigestVersion int `json:"digest_version,omitempty"`
	// Missing and Unknown are shares by field. Unknown lacks the fields for which it cannot be measured.
	Missing map[string]float64 `json:"missing"`
	Unknown map[string]float64 `json:"unknown,omitempty"`
	// Cardinality is, by field, the number of equally frequent values at which two records would have the same
	// value as often as they do. It lacks the fields whose values hardly ever repeat.
	Cardinality map[string]float64 `json:"cardinality,omitempty"`
	// Quartiles are, by numeric field, the lower and the upper quartile of the absolute values other than 0. Older records lack them.
	Quartiles map[string][2]float64 `json:"quartiles,omitempty"`
	// Explained is, by task and field, the share of the label's variation that the field alone explains. A job without tasks has the
	// task "". It lacks constant fields, and labels of which one value is too rare. Older records lack it.
	Explained map[string]map[string]float64 `json:"explained,omitempty"`
	// AUC is that of the model before it was trained on the file.
	AUC *float64 `json:"auc,omitempty"`
	// Scores has all metrics of that model, such as its mean prediction, also if the labels are all equal. Older records lack it.
	Scores *Quality `json:"scores,omitempty"`
	// First marks the first file of a model that was trained from scratch. It often holds a long history.
	First bool `json:"first,omitempty"`
	// Failed marks a file that failed a check. If a later model continues from it, somebody has accepted that.
	Failed bool `json:"failed,omitempty"`
	// Tasks has the labels of a job with tasks.
	Tasks []TaskStats `json:"tasks,omitempty"`
}

// Task returns the measurements of a task, which are empty if the file has none.
func (f FileStats) Task(name string) TaskStats {
	for _, t := range f.Tasks {
		if t.Task == name {
			return t
		}
	}
	return TaskStats{}
}

// TaskStats are the measurements of one task in a file.
type TaskStats struct {
	Task   string `json:"task"`
	Labels int64  `json:"labels"`
	// LabelRate is the share of the labels that are 1, or above the mean of the first training.
	LabelRate     float64 `json:"label_rate"`
	LabelRateSize float64 `json:"label_rate_size,omitempty"`
	// AUC is that of FileStats, on so many Scored records.
	AUC    *float64 `json:"auc,omitempty"`
	Scored int64    `json:"scored,omitempty"`
	// Classes has the share of each class, and Numbers describes the labels of a regression.
	Classes map[string]Estimate `json:"classes,omitempty"`
	Numbers *NumberStats        `json:"numbers,omitempty"`
	// Metrics has the concordance of a regression, or the AUC of each class against the others.
	Metrics map[string]float64 `json:"metrics,omitempty"`
}

// Estimate is a weighted mean or share. It is as certain as that of Size records without weights.
type Estimate struct {
	Mean      float64 `json:"mean"`
	Deviation float64 `json:"deviation"`
	Size      float64 `json:"size"`
}

// NumberStats describe the labels of a regression.
type NumberStats struct {
	Estimate
	Min          float64 `json:"min"`
	Max          float64 `json:"max"`
	MeanAbsolute float64 `json:"mean_absolute"`
	// Logarithm is that of the absolute values other than 0.
	Logarithm Estimate `json:"logarithm"`
	// These are shares. Outliers are far outside the range of the files before.
	Zeros     Estimate `json:"zeros"`
	Negatives Estimate `json:"negatives"`
	Outliers  Estimate `json:"outliers"`
}

// TaskComparison has the main metric of a task for the current and the new model.
type TaskComparison struct {
	Task    string  `json:"task"`
	Metric  string  `json:"metric"`
	Current Measure `json:"current"`
	New     Measure `json:"new"`
}

// ModelComparison has the metrics of the current and the new model on the same records.
type ModelComparison struct {
	Split          string  `json:"split"`
	Records        int64   `json:"records"`
	CurrentAUC     Measure `json:"current_auc"`
	NewAUC         Measure `json:"new_auc"`
	CurrentLogLoss float64 `json:"current_logloss"`
	NewLogLoss     float64 `json:"new_logloss"`
	// Tasks has those that both models predict. The metrics above are then their weighted means.
	Tasks []TaskComparison `json:"tasks,omitempty"`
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
	words := map[string]string{VerdictPassed: "passed", VerdictFailed: "FAILED", VerdictAccepted: "FAILED, and accepted all the same"}
	lines := append([]string{"publishing gate: " + words[v.State()]}, v.Reasons()...)
	if m := v.Models; m != nil && len(m.Tasks) > 0 {
		for _, t := range m.Tasks {
			lines = append(lines, fmt.Sprintf("on %s %s records, the %s of task %s went from %s to %s", show.Grouped(m.Records), m.Split, t.Metric, t.Task, t.Current, t.New))
		}
	} else if m != nil {
		lines = append(lines, fmt.Sprintf("on %s %s records, AUC went from %s to %s and log loss from %.4f to %.4f",
			show.Grouped(m.Records), m.Split, m.CurrentAUC, m.NewAUC, m.CurrentLogLoss, m.NewLogLoss))
	}
	for _, n := range v.Notes {
		lines = append(lines, text.Line(n))
	}
	return lines
}

// HeldOut returns what the exported model has reached on the test split, or else on the validation split, before it trained on them.
// Its Samples are 0 if that is unknown.
func (r *Result) HeldOut() Quality {
	for _, split := range []string{"test", "valid"} {
		if q, ok := r.Measured()[split]; ok && q.AUC.Defined() {
			costs := r.BudgetCosts(split)
			q.AUC -= Measure(costs[""].AUC)
			q.Tasks = slices.Clone(q.Tasks)
			for i, t := range q.Tasks {
				q.Tasks[i].AUC -= Measure(costs[t.Task].AUC)
			}
			return q
		}
	}
	return Quality{}
}
