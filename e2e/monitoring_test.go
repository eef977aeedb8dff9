//go:build linux

package e2e

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/identity"
)

// The dashboard and the alert rules ask for metrics that a cluster exports. Those of fathom serve are checked
// beside it.
func TestMonitoringAsksForMetricsThatExist(t *testing.T) {
	t.Parallel()
	r := start(t, nil, "run", writeFile(t, "job.yaml", smallJob))
	r.HeldPast(45, limit) // behind the first validation
	admin, err := identity.Load(filepath.Join(r.Workdir, "credentials", "admin"), nil)
	if err != nil {
		t.Fatal(err)
	}
	processes := append(r.Children("ps"), r.Children("coordinator")...)
	asked := map[string]string{} // the file of each metric
	for _, file := range []string{"dashboard.json", "alerts.yaml"} {
		text, err := os.ReadFile("../deploy/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`\b(fathom|process)_[a-z_]+`).FindAllString(string(text), -1) {
			// Workers stand still, and answer nobody. This run follows no files, and has no operator. fathom_cluster is a label.
			if name == "fathom_cluster" || strings.HasPrefix(name, "fathom_operator_") || strings.HasPrefix(name, "fathom_follow_") || strings.HasPrefix(name, "fathom_serve_") || strings.HasPrefix(name, "fathom_trainer_") {
				continue
			}
			asked[name] = file
		}
	}
	if len(asked) < 20 {
		t.Errorf("only %d metrics are asked for", len(asked))
	}
	// The coordinator sets some gauges only once a second, and the job may be younger than that.
	for late := time.After(limit); len(asked) > 0; {
		for _, p := range processes {
			exported := "\n" + metricsOf(t, admin, p.Flag("--metrics"))
			maps.DeleteFunc(asked, func(name, _ string) bool { return regexp.MustCompile(`\n` + name + `[ {]`).MatchString(exported) })
		}
		select {
		case <-late:
			t.Fatalf("nothing exports these metrics: %v", asked)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// metricsOf is what a process exports.
func metricsOf(t *testing.T, self *identity.Source, address string) string {
	t.Helper()
	c, scheme := self.HTTP()
	defer c.CloseIdleConnections()
	answer, err := c.Get(scheme + "://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
