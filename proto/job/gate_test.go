package job

import (
	"strings"
	"testing"
)

func TestGateSettings(t *testing.T) {
	if j := mustParse(t, "f", small); !j.Gated() || strings.Contains(string(j.JSON()), `"gate"`) {
		t.Errorf("a job without settings is gated, and stored as earlier versions stored it: %s", j.JSON())
	}
	if mustParse(t, "f", small, "spec.gate.enabled=false").Gated() {
		t.Error("the gate cannot be turned off")
	}
	for set, want := range map[string]string{
		"spec.gate.skip=[label_rat]":     "did you mean label_rate?",
		"spec.gate.records_ratio=0.5":    "0.5 is not above 1",
		"spec.gate.label_rate_ratio=1":   "1 is not above 1",
		"spec.gate.known_drop=2":         "2 is not in [0, 1]",
		"spec.gate.model_auc_drop=-0.01": "is not in [0, 1]",
	} {
		if _, err := Parse("f", []byte(small), []string{set}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", set, err, want)
		}
	}
}
