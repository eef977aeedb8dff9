package serve

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/coordinator/follower/caughtup"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// The dashboard and the alert rules ask for metrics that a server exports (e2e has those of a cluster).
func TestMonitoringAsksForMetricsThatExist(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	model := described(t, checkpoint.Field{Name: "user", Unknown: new(0.5)})
	s, _ := serving(t, Config{Models: []Source{{Location: model}}, Registry: registry, Events: eventsIn(t.TempDir())})
	takeFeedback(t, s)
	var records []string
	for id := range 20 {
		records = append(records, fmt.Sprintf(`{"fathom_id": %d, "user": 17, "tags": null, "age": 3, "label": 1}`, id))
	}
	sendFeedback(t, s, records)
	s.models["clicks"].follower.Store(&caughtup.Status{NewestDay: time.Now()})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var exported []string
	for _, f := range families {
		exported = append(exported, f.GetName(), f.GetName()+"_bucket", f.GetName()+"_count", f.GetName()+"_sum")
	}
	for _, file := range []string{"dashboard.json", "alerts.yaml"} {
		text, err := os.ReadFile("../../../deploy/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`\bfathom_serve_[a-z_]+`).FindAllString(string(text), -1)
		if len(names) == 0 {
			t.Errorf("%s: asks for none", file)
		}
		for _, name := range names {
			if !slices.Contains(exported, name) {
				t.Errorf("%s: nothing exports %s", file, name)
			}
		}
	}
}
