// Package frontier is the coordinator's side of the search that a serving budget runs. It proposes candidates, has them scored,
// and chooses the model to export. It sees no weights and no data, and its proposals depend only on the scores, so a search
// can be repeated or taken over at any time.
package frontier

import (
	"encoding/json"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
)

// The kinds of cuts, which each make a smaller model out of a larger one.
const (
	// Layers narrows the hidden layers.
	Layers = 'l'
	// Fields and Dimensions remove those that matter least for what they cost.
	Fields, Dimensions = 'f', 'd'
	// Uniform halves the dimensions of all fields.
	Uniform = 'u'
	// Inherited takes the shape of the small model that a warm start follows.
	Inherited = 'i'
	// Folded moves statistics into the rows of their ids. It is the last cut, because training cannot continue behind it.
	Folded = 's'
)

// The values of Candidate.Method.
const (
	Full       = "full model"
	TablesOnly = "rows and bits"
	OneWidth   = "one dimension"
	Supernet   = "supernet"
)

// Candidate names a model that a worker can derive from the full one.
type Candidate struct {
	// Cuts lead from the supernet to its shape.
	Cuts string `json:"cuts,omitempty"`
	// Method is empty if only the shape is to be scored.
	Method string `json:"method,omitempty"`
	// Budget is spec.budget.serving. Rows and bits are given up until the loss is expected to rise by the share TableLoss, or
	// without that, until the model fits the budget.
	Budget    string  `json:"budget,omitempty"`
	TableLoss float64 `json:"table_loss,omitempty"`
	// TablesBefore is the size of the earlier model's tables in bytes. With TableLoss, the new ones stay near it.
	TablesBefore int64 `json:"table_bytes_before,omitempty"`
	// Slack is a further share of the budget that is left free, after a predicted size has turned out too small.
	Slack float64 `json:"slack,omitempty"`
	// Encoded asks for all rows of a point that is otherwise Predicted.
	Encoded bool `json:"encoded,omitempty"`
}

// Trainable returns the cuts of the shape that a warm start can continue in.
func (c Candidate) Trainable() string { return strings.TrimSuffix(c.Cuts, string(Folded)) }

// Unit is the loss that shares refer to. It is that of the model, unless a constant prediction would add only little to it:
// then small errors already change the order of the records.
func Unit(loss, constantAdds float64) float64 { return min(loss, 10*constantAdds) }

// Point is a candidate with its scores.
type Point struct {
	Candidate
	// Refused says why there is no such model.
	Refused string `json:"refused,omitempty"`
	// ShapeLoss is the share by which the cuts have raised the loss. Only a shape has it.
	ShapeLoss float64 `json:"shape_loss,omitempty"`
	// Foldable says that the shape allows the cut Folded.
	Foldable bool `json:"foldable,omitempty"`
	// Bytes is the size of the whole artifact. For a shape, it is an estimate without the tables.
	Bytes      int64 `json:"artifact_bytes"`
	TableBytes int64 `json:"table_bytes"`
	// Predicted says that these sizes and the scores come from a sample of the rows. An Encoded point has the PredictedBytes
	// that the sample gave.
	Predicted      bool  `json:"predicted,omitempty"`
	PredictedBytes int64 `json:"predicted_bytes,omitempty"`
	// ServerBytes estimates one replica on the parameter servers, if training continued in this shape.
	ServerBytes int64 `json:"server_bytes"`
	// Cost is that of job.PredictionCost.
	Cost   int64 `json:"prediction_nanoseconds"`
	Hidden []int `json:"hidden,omitempty"`
	// Fields are the FieldCount that it uses.
	FieldCount int     `json:"field_count"`
	Fields     []Field `json:"fields,omitempty"`
	// Shortfall is the 95 % bound of what the model loses on validation records, in the metric that suffers most.
	// The unit is that metric's tolerance, so up to 1 the model is as good as the full one.
	Shortfall float64 `json:"shortfall"`
	// Refuted says that the validation records show a loss beyond the tolerance. With few records, a model may have a large
	// Shortfall and yet not be refuted.
	Refuted bool `json:"refuted,omitempty"`
	// Earlier repeats the choice of the model that a warm start continues. Only the point of the empty candidate can have it.
	Earlier *Candidate `json:"earlier,omitempty"`
	// Score is only reported, and decides nothing.
	Score Score `json:"score,omitzero"`
	// Metrics has all metrics of a smaller model by held-out split, as `metrics` in result.json has them.
	Metrics json.RawMessage `json:"metrics,omitempty"`
}

// Field is what a field of a model has kept. Fields that share a table each show all of it.
type Field struct {
	Name      string `json:"name"`
	Dimension int    `json:"dimension"`
	Rows      int64  `json:"rows"`
	Bytes     int64  `json:"bytes"`
}

// Score is the job's main metric, and its difference to that of the full model on the same records.
type Score struct {
	Split      string  `json:"split"`
	Task       string  `json:"task,omitempty"`
	Metric     string  `json:"metric"`
	Value      float64 `json:"value"`
	Difference float64 `json:"difference"`
	// Margin is half the width of the difference's 95 % interval.
	Margin float64 `json:"margin"`
}

// Worse is the Difference with the sign that makes it a loss.
func (s Score) Worse() float64 {
	if metric, _ := eval.MetricNamed(s.Metric); metric.Less {
		return s.Difference
	}
	return -s.Difference
}

// Tolerance is how much worse a model may be that counts as equally good. It is 0 for a metric that is not judged.
func (s Score) Tolerance() float64 {
	if s.Metric == eval.AUC {
		return 0.0015
	}
	shares := map[string]float64{eval.LogLoss: 0.01, eval.RMSE: 0.005, eval.MAE: 0.005, eval.Accuracy: 0.005, eval.Recall: 0.02, eval.NDCG: 0.02}
	return shares[s.Metric] * math.Abs(s.Value-s.Difference)
}

// Frontier is the result of a search.
type Frontier struct {
	// Points are the full model, and then others by descending size. Users count them from 1.
	Points []Point `json:"points"`
	// Chosen is the number of the point that the budget asks for, or 0 if none fits it.
	Chosen int `json:"chosen"`
	// Candidates is how many were scored.
	Candidates int `json:"candidates"`
}

// StatusFields bounds the fields that a frontier lists in a job's status.
const StatusFields = 256

// Brief returns the frontier with the fields of only the full and the chosen model, and with the metrics of only the chosen one.
// A model with more than fieldsMax fields lists none.
func (f Frontier) Brief(fieldsMax int) *Frontier {
	f.Points = slices.Clone(f.Points)
	for i := range f.Points {
		if p := &f.Points[i]; i > 0 && i+1 != f.Chosen || f.Points[0].FieldCount > fieldsMax {
			p.Fields = nil
		}
		if i+1 != f.Chosen {
			f.Points[i].Metrics = nil
		}
	}
	return &f
}
