package report

import (
	"strings"
	"testing"
)

func TestTheSummaryNamesTheBusierRole(t *testing.T) {
	for want, workers := range map[string]int{"add workers": 1, "give the servers more cores": 4} {
		r := Result{Cluster: Cluster{Workers: workers, PS: 3}, CPUSeconds: map[string]float64{"worker": 80, "ps": 90}}
		if got := strings.Join(r.effortLines(), "\n"); !strings.Contains(got, want) {
			t.Errorf("with %d workers, want %q in\n%s", workers, want, got)
		}
	}
}

func TestTheSummaryAdvisesNoProcessorsForAJobThatWaits(t *testing.T) {
	for seconds, waits := range map[float64]bool{100: false, 1000: true} {
		r := Result{Cluster: Cluster{Workers: 1, PS: 3}, CPUSeconds: map[string]float64{"worker": 80, "ps": 90}, TrainSeconds: seconds}
		got := strings.Join(r.effortLines(), "\n")
		if strings.Contains(got, "the network or the disks") != waits || strings.Contains(got, "cores") == waits {
			t.Errorf("after %v s of training:\n%s", seconds, got)
		}
	}
}
