//go:build linux

package security

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// A user with many records is a segment of the calibration, and reports are published beside the model.
func TestReportsNameCategoriesAndNoUser(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const heavy = "jane.doe@mail.example"
	random := rand.New(rand.NewPCG(1, 2))
	var records strings.Builder
	records.WriteString("label,user,site\n")
	for i := range 6000 {
		user, site := fmt.Sprint("u", random.IntN(300)), random.IntN(3)
		if i%4 == 0 {
			user = heavy
		}
		fmt.Fprintf(&records, "%d,%s,shop%d\n", min(1, random.IntN(2+3*site)), user, site)
	}
	c := &team{T: t, dir: t.TempDir()}
	const job = "{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks}, spec: {defaults: 2, train: {epochs: 1}, " +
		"data: {format: csv, train: [clicks.csv], holdout: {valid: 0.3}, fields: [{name: user}, {name: site}]}}}"
	c.must(os.WriteFile(c.at("clicks.csv"), []byte(records.String()), 0o644))
	c.must(os.WriteFile(c.at("job.yaml"), []byte(job), 0o644))
	cli(t, 0, "run", c.at("job.yaml"), "--workdir", c.at("run"), "--page", "off")
	for _, name := range []string{"result.json", "report.html"} {
		report, err := os.ReadFile(filepath.Join(c.at("run"), name))
		c.must(err)
		for words, want := range map[string]bool{heavy: false, "(frequent value 1)": true, "shop0": true} {
			if strings.Contains(string(report), words) != want {
				t.Errorf("%s has %q: %t, want %t", name, words, !want, want)
			}
		}
	}
	out, _ := cli(t, 0, "predict", "--model", c.at("run"), "--data", c.at("clicks.csv"), "-o", "json")
	c.says(out, heavy) // to somebody who has the data
}
