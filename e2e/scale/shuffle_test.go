//go:build linux

package scale

import (
	"bufio"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

var shuffleLanes = flag.Int("scale.lanes", 4, "lanes of TestSortedFilesLoseNoAUC")

type click struct{ label, user, ad, site, device int32 }

// clicks returns records in the order of time. Ads come and go, the popular sites change, and the rate of clicks rises.
func clicks(n int, seed uint64) []click {
	r := rand.New(rand.NewPCG(seed, 0))
	var effects [6][2000]float64
	for fixed, i := rand.New(rand.NewPCG(0, 0)), 0; i < 6*2000; i++ {
		effects[i%6][i/6] = 2*fixed.Float64() - 1
	}
	effect := func(field uint64, id int32) float64 { return effects[field][id] }
	all := make([]click, n)
	for i := range all {
		time, c := float64(i)/float64(n), &all[i]
		c.user, c.device = int32(2000*r.Float64()*r.Float64()), r.Int32N(8)
		c.ad, c.site = int32(900*time)+r.Int32N(100), (int32(30*time)+int32(50*r.Float64()*r.Float64()))%50
		logit := -3.5 + time + effect(1, c.user) + 1.5*effect(2, c.ad) + 0.5*effect(3, c.site) + 1.5*effect(4, c.site)*effect(5, c.device)
		if r.Float64() < 1/(1+math.Exp(-logit)) {
			c.label = 1
		}
	}
	return all
}

func shuffled(all []click) []click {
	all = slices.Clone(all)
	rand.New(rand.NewPCG(2, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func writeClicks(t *testing.T, path string, all []click) {
	f, err := os.Create(path)
	must(t, err)
	w := bufio.NewWriter(f)
	fmt.Fprintln(w, "label,user,ad,site,device")
	for _, c := range all {
		fmt.Fprintf(w, "%d,user-%d,ad-%d,site-%d,%d\n", c.label, c.user, c.ad, c.site, c.device)
	}
	must(t, w.Flush())
	must(t, f.Close())
}

// clicksJob is DeepFM with the default optimizer and batch normalization, on the file train.csv below root.
func clicksJob(root string) string {
	return fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  data: {format: csv, root: %q, train: [train.csv], fields: [{name: user}, {name: ad}, {name: site}, {name: device}]}
  model: {name: deepfm, embedding_dim: 4, hidden: [16]}
  train: {epochs: 1}
`, root)
}

// One epoch over sorted files, with lanes that read their own records, is as good as one in which all lanes draw from one
// window. The test records are drawn from all times.
func TestSortedFilesLoseNoAUC(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	byTime := clicks(sized(500_000, 4_000_000), 1)
	byLabel := slices.Clone(byTime)
	slices.SortStableFunc(byLabel, func(a, b click) int { return int(a.label - b.label) })
	writeClicks(t, filepath.Join(dir, "test.csv"), clicks(sized(50_000, 500_000), 3))
	c := startCluster(t, shape{servers: 1, workers: 2})
	auc := func(file string, version int) float64 {
		name := fmt.Sprint(file, version)
		var flags []string
		for _, set := range []string{"metadata.name=" + name, "spec.defaults=2", "spec.model.batch_norm=true",
			"spec.cluster.replicas=1", "spec.cluster.shards=1", "spec.data.test=[test.csv]", "spec.data.train=[" + file + ".csv]",
			fmt.Sprint("spec.data.shuffle_version=", version), fmt.Sprint("spec.data.shuffle_window_rows=", sized(1<<18, 1<<20)), fmt.Sprint("spec.train.lanes=", *shuffleLanes)} {
			flags = append(flags, "--set", set)
		}
		if version == 1 { // on a file that is sorted by label, this order gives a model that loses to a constant
			flags = append(flags, "--set", "spec.gate.skip=[model_log_loss]")
		}
		c.submit(clicksJob(dir), flags...)
		got := c.result(name).Metrics["test"]
		t.Logf("%s, shuffle_version %d: AUC %.4f, log loss %.4f", file, version, got.AUC, got.LogLoss)
		return got.AUC
	}
	files := map[string][]click{"time": byTime, "label": byLabel, "shuffled": shuffled(byTime)}
	for _, file := range sized([]string{"time", "label"}, []string{"time", "label", "shuffled"}) {
		writeClicks(t, filepath.Join(dir, file+".csv"), files[file])
		if before, now := auc(file, 1), auc(file, 2); now < before-0.001 || now < 0.73 {
			t.Errorf("%s: AUC %.4f, and %.4f with the first version of the order", file, now, before)
		}
	}
}
