package eval

import (
	"slices"
)

// Metric is a number that says how good the scores of some samples are. Jobs can be
// monitored by each of Metrics, and whatever stores or tells scores does so with all of
// them: a new one is a line there, and a member of Result or of its Values.
type Metric struct {
	// Name is that in jobs and in JSON.
	Name string
	// Doc says what it is, for the job's reference; empty where the name does.
	Doc string
	// Less says that less of it is better.
	Less bool
	// Grouped says that it needs groups of samples.
	Grouped bool
	// OneLabel says that it means something when all samples have the same label.
	OneLabel bool
}

// The names of the metrics that are fields of a Result.
const (
	AUC     = "auc"
	LogLoss = "log_loss"
	GAUC    = "gauc"
)

// The names of the metrics that only some types of tasks have. These put them into Result.Values.
const (
	RMSE     = "rmse"
	MAE      = "mae"
	Accuracy = "accuracy"
	Recall   = "recall"
	NDCG     = "ndcg"
	// Popular begins the names of the last two for a model that recommends the most popular items.
	Popular = "popularity_"
)

var metrics = []Metric{
	{Name: AUC},
	{Name: LogLoss, Less: true, OneLabel: true},
	{Name: GAUC, Grouped: true, Doc: "the mean AUC over the groups of spec.data.group that contain both labels, weighted by group size"},
	{Name: RMSE, Less: true, OneLabel: true, Doc: "the root mean squared error of a regression"},
	{Name: MAE, Less: true, OneLabel: true, Doc: "its mean absolute error"},
	{Name: Accuracy, OneLabel: true, Doc: "of a multiclass task"},
	{Name: Recall, OneLabel: true, Doc: "how often a retrieval task has the right item among its first k"},
	{Name: NDCG, OneLabel: true, Doc: "the same, discounted by its rank; for other tasks, the NDCG@10 within the groups of spec.data.group"},
}

// Metrics returns all metrics.
func Metrics() []Metric { return slices.Clone(metrics) }

// MetricNamed returns the metric of a name, and false if there is none.
func MetricNamed(name string) (Metric, bool) {
	i := slices.IndexFunc(metrics, func(m Metric) bool { return m.Name == name })
	if i < 0 {
		return Metric{}, false
	}
	return metrics[i], true
}
