package operator

import (
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Metrics are those of the leading operator. A job's labels are not called namespace and job, which Prometheus sets itself.
type Metrics struct {
	conditions, watched *prometheus.GaugeVec
}

// NewMetrics creates the operator's metrics and registers them with r.
func NewMetrics(r prometheus.Registerer) *Metrics {
	m := &Metrics{
		conditions: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fathom_operator_job_condition",
			Help: "1 if a condition of a TrainingJob is true, else 0."}, []string{"job_namespace", "training_job", "condition"}),
		watched: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fathom_operator_namespace_watched",
			Help: "1 if the operator can read the TrainingJobs of one of its namespaces, else 0."}, []string{"job_namespace"}),
	}
	r.MustRegister(m.conditions, m.watched)
	return m
}

// Watched notes whether a namespace can be read.
func (m *Metrics) Watched(namespace string, readable bool) {
	m.watched.WithLabelValues(namespace).Set(indicator(readable))
}

func (m *Metrics) observe(resource metav1.Object, s *status) {
	for _, name := range []string{conditionAccepted, conditionReady, conditionReconciling, conditionStalled, conditionServing, phaseSuspended, phaseComplete, phaseFailed} {
		labels := []string{resource.GetNamespace(), resource.GetName(), name}
		if c := meta.FindStatusCondition(s.Conditions, name); c != nil {
			m.conditions.WithLabelValues(labels...).Set(indicator(c.Status == metav1.ConditionTrue))
		} else {
			m.conditions.DeleteLabelValues(labels...)
		}
	}
}

func (m *Metrics) forget(key types.NamespacedName) {
	m.conditions.DeletePartialMatch(prometheus.Labels{"job_namespace": key.Namespace, "training_job": key.Name})
}

func indicator(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
