//go:build linux

package invariants

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/export"
)

// The first file is too small to show which users like which sites. The follower learns that by retraining, and the store can
// still go back to the model before.
func TestAFollowerLearnsWhatItsFirstModelMissed(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	k := jobKind{label: func(r *impression) []float64 {
		user, site := fmt.Sprint("u", r.IntN(80)), fmt.Sprint("s", r.IntN(60))
		r.cells["user"] = user
		r.cells["site"] = site
		r.logit = effect(r.cells["item"]) + effect(user)*effect(site)
		return r.click()
	}}
	first, _, _ := k.days(t, 1, 2, 400)
	folder := filepath.Dir(first)
	r := process.StartRun(t, nil, "run", folder, "--follow", "--workers", "1", "--shards", "1", "--set", "train.epochs=3", "--set", "gate.skip=[records]")
	r.Logged("model=000001 hash=", process.Limit)
	for number, day := range []int{3, 6} {
		file, _, _ := k.days(t, day, 3-2*number, 5000)
		if err := os.Rename(file, filepath.Join(folder, filepath.Base(file))); err != nil {
			t.Fatal(err)
		}
		r.Logged(fmt.Sprintf("model=%06d hash=", number+2), process.Limit)
	}
	store := r.Workdir + "/models"
	k.judge(t, store+"/000003", 6)
	list, err := os.ReadFile(store + "/files.json")
	if err != nil || !bytes.Contains(list, []byte("continues from the retrained model")) {
		t.Errorf("the list of files is %s: %v", list, err)
	}
	lineage, err := export.ReadLineage(t.Context(), store)
	if err != nil || !lineage.Named("000003").Descends("000002") {
		t.Errorf("withdrawing the second model would leave the third in service: %v", err)
	}
	if kept, _ := filepath.Glob(store + "/checkpoints/*-000001-*/*/manifest.json"); len(kept) != 1 {
		t.Errorf("the first model has the checkpoints %v, and a rollback needs one", kept)
	}
}
