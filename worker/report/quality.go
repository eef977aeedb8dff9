package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Quality is the score of the model on one split.
type Quality struct {
	// Task and Type are set in Tasks.
	Task string `json:"task,omitempty"`
	Type string `json:"type,omitempty"`

	AUC     Measure `json:"auc"`
	LogLoss float64 `json:"logloss"`
	Samples uint64  `json:"samples"`
	// Effective is there if the records have weights: so many records without weights would give as precise a score.
	Effective float64 `json:"effective_samples,omitempty"`
	// GAUC is there when the job has groups.
	GAUC float64 `json:"gauc,omitempty"`
	// Values are those of the other metrics, by name.
	Values map[string]float64 `json:"values,omitempty"`
	// MeanPrediction beside MeanLabel, the share of positives, shows how well the model
	// is calibrated. Scores stored by earlier versions lack them.
	MeanPrediction *float64 `json:"mean_prediction,omitempty"`
	MeanLabel      *float64 `json:"mean_label,omitempty"`
	// Tasks has each output of a job with tasks. The metrics above are then their weighted means.
	Tasks []Quality `json:"tasks,omitempty"`
	// BaseLoss is the loss of always predicting the mean label, in such a job.
	BaseLoss float64 `json:"constant_loss,omitempty"`
}

// QualityOf is a score as the coordinator reports it.
func QualityOf(s *proto.Score) Quality {
	q := Quality{AUC: Measure(show.Finite(s.GetAuc())), LogLoss: show.Finite(s.GetLogLoss()), Samples: s.GetSamples(), GAUC: show.Finite(s.GetGauc()), Values: s.GetValues()}
	if q.Effective = ifWeighted(s.GetEffectiveSamples(), q.Samples); s.GetOneLabel() {
		q.AUC = Undefined
	}
	q.Task, q.Type, q.BaseLoss = s.GetTask(), s.GetTaskType(), s.GetBaseLoss()
	for _, t := range s.GetTasks() {
		q.Tasks = append(q.Tasks, QualityOf(t))
	}
	// Either labels of both kinds or OneLabel: an earlier version has neither.
	if len(q.Tasks) == 0 && (s.GetMeanLabel() > 0 || s.GetOneLabel() || q.Task != "") {
		q.Calibrate(show.Finite(s.GetMeanPrediction()), show.Finite(s.GetMeanLabel()))
	}
	return q
}

// Measured is QualityOf for an evaluation in this process.
func Measured(r eval.Result) Quality {
	q := Quality{Task: r.Task, Type: r.Type, AUC: Measure(r.AUC), LogLoss: r.LogLoss, Samples: r.Samples, GAUC: r.GAUC, Values: r.Values}
	if q.Effective = ifWeighted(r.Effective, q.Samples); r.OneLabel() {
		q.AUC = Undefined
	}
	for _, part := range r.Parts {
		q.Tasks = append(q.Tasks, Measured(part))
	}
	if len(q.Tasks) == 0 {
		q.Calibrate(r.MeanScore, r.MeanLabel)
	}
	if len(q.Tasks) > 0 || q.Task != "" {
		q.BaseLoss = r.BaseLoss
	}
	return q
}

// ifWeighted returns an effective number of samples, or 0 if it is the actual one.
func ifWeighted(effective float64, samples uint64) float64 {
	if math.Round(effective) == float64(samples) {
		return 0
	}
	return math.Round(effective)
}

func (q Quality) effective() float64 { return cmp.Or(q.Effective, float64(q.Samples)) }

// Useless reports whether a constant is known to have no higher loss.
func (q Quality) Useless() bool {
	if q.BaseLoss > 0 {
		return q.LogLoss >= q.BaseLoss
	}
	return q.MeanLabel != nil && q.LogLoss >= eval.BaseLogLoss(*q.MeanLabel)
}

// Others writes the values of the other metrics behind those that have been told.
func (q *Quality) Others(write func(float64) string) (text string) {
	for _, name := range slices.Sorted(maps.Keys(q.Values)) {
		text += ", " + name + " " + write(q.Values[name])
	}
	return text
}

// Calibrate notes the means of the predictions and of the labels.
func (q *Quality) Calibrate(prediction, label float64) {
	q.MeanPrediction, q.MeanLabel = &prediction, &label
}

// Measure is a score that may not be defined: then it is null in JSON.
type Measure float64

// Undefined is the AUC where all labels are the same.
var Undefined = Measure(math.NaN())

// Defined reports whether there is a value.
func (m Measure) Defined() bool { return m == m }

// String writes it for people.
func (m Measure) String() string {
	if !m.Defined() {
		return "undefined"
	}
	return fmt.Sprintf("%.4f", float64(m))
}

// MarshalJSON implements json.Marshaler.
func (m Measure) MarshalJSON() ([]byte, error) {
	if !m.Defined() {
		return []byte("null"), nil
	}
	return json.Marshal(float64(m))
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (m *Measure) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		*m = Undefined
		return nil
	}
	return json.Unmarshal(text, (*float64)(m))
}

// Faults says what is wrong with the score of a split, for people.
func (q Quality) Faults(split string) (lines []string) {
	if q.MeanLabel == nil || q.Samples == 0 {
		return q.taskFaults(split)
	}
	if !q.AUC.Defined() {
		return []string{fmt.Sprintf("the auc of %s is undefined: all its labels are %.0f", split, *q.MeanLabel)}
	}
	if base := eval.BaseLogLoss(*q.MeanLabel); lossIsAbove(q.LogLoss, base, q.effective()) {
		lines = append(lines, fmt.Sprintf("on %s the model is worse than the base rate: log loss %.4f; %.4f for always saying %.4f",
			split, q.LogLoss, base, *q.MeanLabel))
	}
	return lines
}

// ratio is the mean prediction over the mean label; 0 where it is not known.
func (q Quality) ratio() float64 {
	if q.MeanLabel == nil || *q.MeanLabel <= 0 {
		return 0
	}
	return *q.MeanPrediction / *q.MeanLabel
}

// Calibration writes the mean prediction and the mean label; "-" where they are not
// known.
func (q Quality) Calibration() (prediction, label string) {
	if q.MeanPrediction == nil {
		return "-", "-"
	}
	return fmt.Sprintf("%.4f", *q.MeanPrediction), fmt.Sprintf("%.4f", *q.MeanLabel)
}
