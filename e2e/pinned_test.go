//go:build linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// writePinnedJob writes the job that the lines of testdata/hashes.txt modify, and its data.
func writePinnedJob(t *testing.T) string {
	source := rand.NewPCG(1, 2)
	below := func(n uint64) uint64 { return source.Uint64() % n }
	records, catalog := []byte("label,user,item,kind,session,price,items,kinds\n"), []byte("item,kind\n")
	for item := range 60 {
		catalog = fmt.Appendf(catalog, "i%d,k%d\n", item, item%5)
	}
	for session := range 2000 {
		user, item := below(100), below(60)
		var items, kinds []string
		for range below(8) {
			seen := (user + below(9)) % 60
			items, kinds = append(items, fmt.Sprint("i", seen)), append(kinds, fmt.Sprint("k", seen%5))
		}
		records = fmt.Appendf(records, "%d,u%d,i%d,k%d,s%d,%d.5,%s,%s\n", (user%3+item%5+below(7))/7, user, item, item%5, session,
			item*below(50), strings.Join(items, "|"), strings.Join(kinds, "|"))
	}
	dir := t.TempDir()
	for name, text := range map[string][]byte{"train.csv": records, "catalog.csv": catalog} {
		if err := os.WriteFile(dir+"/"+name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return writeFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: pinned}, spec: {
  data: {format: csv, root: %q, train: [train.csv], holdout: {valid: 0.2}, fields: [{name: user}, {name: item}, {name: kind},
    {name: items, separator: "|", sequence: past, share: item}, {name: kinds, separator: "|", sequence: past, share: kind}]},
  model: {embedding_dim: 4}, train: {epochs: 2, batch_size: 256}, cluster: {workers: 1, ps: 1}}}`, dir))
}

// Each line of testdata/hashes.txt has a name, a model hash and the settings that give it. A hash changes only with
// a default. If a single default is improved, a line gets its earlier value as a setting.
// Unlike the pinned networks of worker/trainer, these jobs need a coordinator, which fits bins and sets budgets.
func TestJobsKeepTheirHashes(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	text, err := os.ReadFile("testdata/hashes.txt")
	if err != nil {
		t.Fatal(err)
	}
	job := writePinnedJob(t)
	for line := range strings.Lines(string(text)) {
		cells := strings.Split(strings.TrimSpace(line), "\t")
		t.Run(cells[0], func(t *testing.T) {
			args := []string{"run", job}
			for _, setting := range cells[2:] {
				args = append(args, "--set", "spec."+setting)
			}
			if got := start(t, nil, args...).Result(limit).ModelHash; got != cells[1] {
				t.Errorf("the model hash is %s, and was %s", got, cells[1])
			}
		})
	}
}
