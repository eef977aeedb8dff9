package trainer_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/model"
)

// Each line of testdata/hashes.txt has a model hash, a checksum of the tensors' names and the validation loss, and then the
// settings that give them. Users rely on these hashes, so lines are added but never changed.
func TestEveryModelKeepsItsHash(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/hashes.txt")
	if err != nil {
		t.Fatal(err)
	}
	pinned := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		want, sets, _ := strings.Cut(strings.TrimSpace(line), "\t")
		small := []string{"spec.data.synthetic.train_rows=400", "spec.train.batch_size=150", "spec.train.lanes=2", "spec.train.bias_init=-0.5"}
		all := append(small, strings.Split(sets, "; ")...)
		if !strings.Contains(sets, "version") { // stored jobs still train with the first version
			all = append(all, "spec.train.optimizer.version=1")
		}
		j := parse(t, all...)
		pinned[j.Spec.Model.Name] = true
		if got := fingerprint(t, newCluster(t, j, 1)); got != want {
			t.Errorf("want %s, got\n%s\t%s", want, got, sets)
		}
	}
	for _, name := range model.Names() {
		if !pinned[name] {
			t.Errorf("testdata/hashes.txt has no line for model %s", name)
		}
	}
}

func fingerprint(t *testing.T, c *cluster) string {
	c.trainAll(t, [][]int{{0, 1}}, c.steps())
	dense, err := c.job.Dense()
	if err != nil {
		t.Fatal(err)
	}
	sum := crc32.NewIEEE()
	for _, d := range dense {
		fmt.Fprintln(sum, d.Name)
	}
	fmt.Fprintln(sum, c.score(t).LogLoss)
	return fmt.Sprintf("%s %08x", c.hash(), sum.Sum32())
}
