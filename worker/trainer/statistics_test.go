package trainer_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/shard"
)

const shopRecords = 6000

// shops writes splits in which only the shop tells something about the label. It returns the settings that read
// them, and what the training split has of every shop and of every tag.
func shops(t *testing.T) (sets []string, byShop, byTag map[string]embedding.Tally) {
	t.Helper()
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	byShop, byTag = map[string]embedding.Tally{}, map[string]embedding.Tally{}
	for _, split := range []string{"train", "test"} {
		var text strings.Builder
		text.WriteString("label,shop,id,noise,tags\n")
		for i := range shopRecords {
			shop, label := r.IntN(200), 0
			if r.IntN(400) < shop {
				label = 1
			}
			tags := []string{fmt.Sprint("a", r.IntN(5)), fmt.Sprint("b", r.IntN(5))}[:1+i%2]
			fmt.Fprintf(&text, "%d,s%d,%s%d,n%d,%s\n", label, shop, split, i, r.IntN(1500), strings.Join(tags, "|"))
			count := func(in map[string]embedding.Tally, value string) {
				if was := in[value]; split == "train" {
					in[value] = embedding.Tally{Negatives: was.Negatives + float64(1-label), Positives: was.Positives + float64(label)}
				}
			}
			count(byShop, fmt.Sprint("s", shop))
			for _, tag := range tags {
				count(byTag, tag)
			}
		}
		if err := os.WriteFile(filepath.Join(dir, split+".csv"), []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return []string{fmt.Sprintf("spec.data={format: csv, root: %q, train: [train.csv], test: [test.csv]}", dir), "spec.train.epochs=3"}, byShop, byTag
}

const shopStatistics = `spec.data.fields=[{name: rate, column: shop, statistic: target}, {name: shop}, {name: tags, separator: "|", statistic: count},
	{name: pair_rate, cross: [shop, noise], statistic: target}, {name: noise}, {name: pair_count, cross: [shop, noise], statistic: count}]`

func TestEveryRecordIsCountedOnce(t *testing.T) {
	t.Parallel()
	sets, byShop, byTag := shops(t)
	for _, more := range [][]string{
		{"spec.train.clip_norm=0.01", "spec.train.noise_scale=1", "spec.embedding.tables=per_field"},
		{"spec.train.mode=async", "spec.train.pipeline_depth=null", "spec.train.transfer=bf16", "spec.embedding.precision=int4"},
		{"spec.embedding.expire_steps=13", "spec.data.shuffle_window_rows=1024", "spec.data.shuffle_version=2"},
	} {
		c := newCluster(t, parse(t, append(append(sets, shopStatistics), more...)...), 3)
		c.trainAll(t, [][]int{{0, 1}, {2, 3, 1}}, c.steps())
		plan, err := c.job.Embedding()
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []map[string]embedding.Tally{byShop, byTag} {
			got := map[shard.Key]embedding.Tally{}
			for at := range c.states {
				err := c.client.Scan(t.Context(), at, c.steps(), uint16(len(plan.Tables)+i), func(keys []shard.Key, rows []float32) error {
					for n, k := range keys {
						got[k] = embedding.TallyOf(rows[n*embedding.CounterWidth:])
					}
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			if all := got[embedding.TotalKey]; len(got) != 1+len(want) || all.Negatives+all.Positives != shopRecords {
				t.Errorf("%v: table %d has %d rows and the total %v, for %d values", more, i, len(got), all, len(want))
			}
			for value, tally := range want {
				if k := shard.NewHasher([]string{"rate", "tags"}[i]).String(value); got[k] != tally {
					t.Fatalf("%v: %s is counted as %v, want %v", more, value, got[k], tally)
				}
			}
		}
	}
}

func TestStatisticsAreTheSameForAnyCluster(t *testing.T) {
	t.Parallel()
	sets, _, _ := shops(t)
	sameModel(t, append(sets, shopStatistics, "spec.train.epochs=2")...)
}

// A label that reached its record's input would be learned: the training loss would fall, and the test AUC with it.
func TestStatisticsDoNotLeakLabels(t *testing.T) {
	t.Parallel()
	sets, _, _ := shops(t)
	train := func(fields string, more ...string) (loss float64, test eval.Result) {
		more = append(more, "spec.data.fields=["+fields+"]", "spec.model={name: deepfm, embedding_dim: 4, hidden: [16]}",
			"spec.train.epochs=8", "spec.train.optimizer={name: adam, learning_rate: 0.03}")
		c := newCluster(t, parse(t, append(sets, more...)...), 1)
		losses := make([][4]float64, 1+c.steps())
		err := c.trainer(t).Train(t.Context(), []int{0, 1, 2, 3}, c.steps(), func(step uint64, lane int, sum float64, _ int) { losses[step][lane] = sum })
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range losses[1+c.steps()/8*7:] {
			loss += (l[0] + l[1] + l[2] + l[3]) / shopRecords
		}
		return loss, c.score(t)
	}
	const shop, useless = "{name: shop, statistic: target}", ", {name: id, statistic: target}, {name: noise, statistic: target}, {name: n, column: noise, statistic: count}"
	loss, test := train(shop)
	if test.AUC < 0.66 {
		t.Errorf("the test AUC is %.4f with the statistic of the shop", test.AUC)
	}
	for _, order := range [][]string{nil, {"spec.data.shuffle_window_rows=1024", "spec.data.shuffle_version=2"}} {
		if noisyLoss, noisy := train(shop+useless, order...); noisyLoss < loss-0.005 || noisy.AUC < test.AUC-0.005 {
			t.Errorf("%v: statistics of ids and noise change the training loss from %.4f to %.4f, and the test AUC from %.4f to %.4f", order, loss, noisyLoss, test.AUC, noisy.AUC)
		}
	}
}
