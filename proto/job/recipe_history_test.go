package job

import (
	"fmt"
	"testing"
)

func TestAttentionShortensOnlyTrainingsWithManyFields(t *testing.T) {
	for _, c := range []struct {
		name    string
		fields  int
		records int64
		model   string
		epochs  int
	}{
		{"no encoder", 19, 166_932, "{}", 23},
		{"a cheap encoder", 19, 166_932, "{history: pool}", 23},
		{"KuaiRand", 19, 166_932, "{history: din}", 7},
		{"a shorter history", 19, 166_932, "{history: din, history_length: 10}", 16},
		{"a longer history", 19, 166_932, "{history: din, history_length: 500}", 7},
		{"half as much for 15 fields", 15, 166_932, "{history: din}", 11},
		{"Last.fm", 5, 100_742, "{history: din}", 30},
		{"Beauty", 6, 307_552, "{history: din}", 16},
		{"few epochs anyway", 19, 1_000_000, "{history: din}", 4},
	} {
		fields := "{name: item}, {name: seen, sequence: history, share: item}"
		for i := 2; i < c.fields; i++ {
			fields += fmt.Sprintf(", {name: f%d}", i)
		}
		j := mustParse(t, "f", bare, withPlace, "spec.data.fields=["+fields+"]", "spec.model="+c.model, "spec.train.optimizer.version=2")
		if got := j.ForRows(c.records).Spec.Train.Epochs; got != c.epochs {
			t.Errorf("%s: %d epochs, want %d", c.name, got, c.epochs)
		}
	}
}
