package operator

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestSchedules(t *testing.T) {
	now := time.Date(2026, 1, 2, 4, 0, 0, 0, time.UTC)
	for schedule, want := range map[string]time.Duration{"0 3 * * *": 23 * time.Hour, "@hourly": time.Hour, "CRON_TZ=Europe/Berlin 0 6 * * *": time.Hour} {
		if next, err := nextTime(schedule, now); err != nil || next.Sub(now) != want {
			t.Errorf("%s is next at %v: %v", schedule, next, err)
		}
	}
	for _, schedule := range []string{"nightly", "0 3 * *", "0 0 30 2 *", "TZ=UTC", "CRON_TZ="} {
		if next, err := nextTime(schedule, now); err == nil {
			t.Errorf("%s is next at %v", schedule, next)
		}
	}
}

func TestAlertsAskForMetricsThatAreExported(t *testing.T) {
	registry := prometheus.NewRegistry()
	m := NewMetrics(registry)
	m.Watched("ml", true)
	m.observe(&metav1.ObjectMeta{Name: "clicks"}, &status{Conditions: []metav1.Condition{{Type: conditionStalled}}})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	alerts, err := os.ReadFile("../../monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var exported []string
	for _, f := range families {
		exported = append(exported, f.GetName())
	}
	asked := regexp.MustCompile(`fathom_operator_\w+`).FindAllString(string(alerts), -1)
	slices.Sort(asked)
	if !slices.Equal(slices.Compact(asked), exported) {
		t.Errorf("the alerts ask for %v, and there are %v", asked, exported)
	}
}
