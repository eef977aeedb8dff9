//go:build linux

package scale

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// TestARetrainedRecommenderPassesTheGate only if its lists are about as good as those of the current one.
func TestARetrainedRecommenderPassesTheGate(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	c, store := startCluster(t, shape{servers: 1}), t.TempDir()
	c.addWorker()
	for night, stride := range []int{3, 200, 3} { // on the second night, an item says nothing about the next
		r, log := rand.New(rand.NewPCG(uint64(night), 1)), "user_id,item_id,timestamp\n"
		for user := range 300 {
			for n, item := 0, r.IntN(200); n < 8; n, item = n+1, (item+1+r.IntN(stride))%200 {
				log += fmt.Sprintf("u%d,i%d,%d\n", user, item, 1_700_000_000+1000*n+user)
			}
		}
		name, job := fmt.Sprint("night-", night), filepath.Join(t.TempDir(), "job.yaml")
		process.CLI(t, 0, "init", process.WriteFile(t, "events.csv", log), "--out", job)
		c.cli("submit", job, "--publish", store, "--set=metadata.name="+name, "--set=spec.checkpoint.dir="+t.TempDir(),
			"--set=spec.model.embedding_dim=8", "--set=spec.train.epochs=1")
		watch := process.Start(t, c.command("cli", "watch", name, "--coordinator", c.address()))
		code := watch.Wait(patience())
		heldBack := code == 65 && strings.Contains(watch.Stderr.String(), "those of the current model found")
		if stride == 3 && code != 0 || stride > 3 && !heldBack {
			t.Fatalf("%s: exit code %d\n%s", name, code, watch.Stderr.String())
		}
	}
}
