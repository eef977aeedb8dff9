package drawn

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/explain"
)

// withRecipe calls test with drawn jobs that have the newest defaults, and with facts about data of many sizes.
func withRecipe(t *testing.T, test func(j *Job, facts job.Facts)) {
	t.Parallel()
	sizes := []int64{7, 150, 5000, 200_000, 3_000_000, 1_000_000_000}
	modes := []string{"spec.train.pipeline_depth=2", "spec.train.mode=async", "spec.data.order=time", "spec.data.valid=null", "spec.from.model=before",
		"spec.train.scale_rule=lamb", "spec.train.seed=1"}
	jobs := len(modes)
	if tier.IsLong() {
		jobs *= 4
	}
	for n := range jobs {
		j := &Job{Number: n, File: "job.yaml", Sets: []string{"spec.train=null", modes[Pick(n, 100, len(modes))]}}
		j.draw()
		j.Sets = slices.DeleteFunc(j.Sets, func(set string) bool { return slices.Contains(withoutRules, set) })
		if n%2 == 0 { // the recipe has most to say about the default optimizer
			j.Sets = append(j.Sets, "spec.train.optimizer={}", "spec.train.average_weights=null")
		}
		test(j, job.Facts{Records: sizes[Pick(n, 101, len(sizes))], Positives: 0.2, Values: map[string]int64{"city": 5, "item": int64(2 * n)}})
	}
}

func (j *Job) resolved(t *testing.T, facts job.Facts, sets ...string) *job.Job {
	t.Helper()
	parsed, err := j.With(sets...)
	if err == nil {
		parsed = parsed.Resolve(facts)
		err = parsed.Validate()
	}
	if err != nil {
		t.Fatalf("%v with %v for %d records: %v", j.Sets, sets, facts.Records, err)
	}
	return parsed
}

func TestWritingOutAResolvedValueChangesNothing(t *testing.T) {
	const dense = "spec.train.dense_optimizer"
	withRecipe(t, func(j *Job, facts job.Facts) {
		want := j.resolved(t, facts)
		open, err := j.With()
		if err != nil {
			t.Fatal(err)
		}
		sets := []string{"spec.checkpoint.dir=/elsewhere", "spec.cluster.workers=9"}
		for _, path := range slices.Concat(j.Parsed.Spec.Auto, strings.Fields(`model.name train.optimizer.name train.dense_optimizer.name train.dense_optimizer.beta2
			train.optimizer.granularity train.embedding_init.scale train.pipeline_depth train.early_stopping.patience train.plateau.patience train.plateau.factor`)) {
			if value := want.Setting("spec." + path); value != "" {
				sets = append(sets, "spec."+path+"="+value)
			}
		}
		for _, some := range append(slices.Collect(slices.Chunk(sets, 1)), sets) {
			// A named optimizer shares what is written with the network, until that has a setting of its own. So the network's
			// rate and decay are written with any setting of either optimizer.
			if open.LeavesOpen("train.dense_optimizer") && slices.ContainsFunc(some, func(set string) bool { return strings.Contains(set, "optimizer.") }) {
				for _, path := range []string{dense + ".learning_rate", dense + ".weight_decay"} {
					some = append([]string{path + "=" + cmp.Or(want.Setting(path), "0")}, some...)
				}
			}
			if got := j.resolved(t, facts, some...); got.Digest() != want.Digest() {
				t.Errorf("%v for %d records: %v changes %v", j.Sets, facts.Records, some, job.Differences(want, got))
			}
		}
	})
}

func TestAnExplainedJobTrainsTheSameModel(t *testing.T) {
	withRecipe(t, func(j *Job, facts job.Facts) {
		j.Sets = append(j.Sets, "spec.train.frequent_share=0")
		parsed, given, err := job.ParseGiven(j.File, []byte(base), j.Sets)
		if err != nil {
			t.Fatal(err)
		}
		for _, records := range []int64{0, facts.Records} {
			var text bytes.Buffer
			if err := explain.Write(&text, parsed, given, job.Size{Records: records}); err != nil {
				t.Fatal(err)
			}
			again, err := job.Parse(j.File, text.Bytes(), nil)
			if err != nil {
				t.Fatalf("%v for %d records: %v", j.Sets, records, err)
			}
			if got, want := again.Resolve(facts), parsed.Resolve(facts); got.Digest() != want.Digest() {
				t.Errorf("%v for %d records: %v", j.Sets, records, job.Differences(want, got))
			}
		}
	})
}
