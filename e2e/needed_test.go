package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// A column that an earlier model has seen missing stays optional, however many later days have it in every record.
func TestWarmStartsKeepAColumnOptional(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	day := func(noCoupon string) string {
		text := "label,city,coupon\n"
		for i := range 200 {
			text += fmt.Sprintf("%d,c%d,%s\n", i%2, i%4, []string{"a", "b", noCoupon}[i%3])
		}
		return writeFile(t, "day.csv", text)
	}
	job := writeFile(t, "job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: days}, spec: {model: {name: lr},
data: {format: csv, train: [none.csv], fields: [{name: city}, {name: coupon}]}, cluster: {workers: 1, ps: 1, shards: 1}}}`)
	var model string
	for _, data := range []string{day(""), day("c"), day("d")} {
		work := filepath.Join(t.TempDir(), "run")
		args := []string{"run", job, "--workdir", work, "--page", "off", "--set", "data.train=[" + data + "]", "--set", "gate.enabled=false"}
		if model != "" {
			args = append(args, "--from", model)
		}
		cli(t, 0, args...)
		model = filepath.Join(work, "artifact")
	}
	cli(t, 0, "predict", "--model", model, "--data", writeFile(t, "new.jsonl", `{"city": "c1"}`))
	if _, said := cli(t, 64, "predict", "--model", model, "--data", writeFile(t, "new.jsonl", `{"coupon": "a"}`)); !strings.Contains(said, `no column "city"`) {
		t.Error(said)
	}
}
