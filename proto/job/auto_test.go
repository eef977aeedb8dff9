package job

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/compute/optim"
)

// bare is a job that names its data and fields only.
const bare = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: bare}
spec:
  data:
    format: csv
    train: [a.csv]
    valid: [b.csv]
    fields: [{name: user}, {name: item}]
`

const withPlace = "spec.checkpoint.dir=/checkpoints"

func TestEverySettingThatIsLeftOpenIsAField(t *testing.T) {
	j := mustParse(t, "f", searchJob)
	j.Spec.Train.FinalStage = &FinalStage{}
	j.Spec.Data.Events = &Events{}
	for _, path := range autoSettings() {
		if v := valueAt(reflect.ValueOf(&j.Spec), path); !v.IsValid() || !v.CanSet() {
			t.Errorf("%s leads nowhere", path)
		}
	}
}

// Whatever the rows are, the settings are valid, complete, and let weights move.
func TestSettingsFollowFromTheRows(t *testing.T) {
	for _, sets := range [][]string{{withPlace}, {withPlace, "spec.data.valid=null"}, {"spec.train.mode=async"}, {"spec.train.lanes=64"},
		{"spec.train.monitor.min_epochs=6", "spec.train.epochs=6"}, {"spec.model.name=lr"}, {"spec.model.name=finalmlp"}} {
		open := mustParse(t, "f", bare, sets...)
		for _, rows := range []int64{1, 100, 10_000, 30_000, 200_000, 5_000_000, 100_000_000, 1 << 40} {
			j := open.ForRows(rows)
			if len(j.Spec.Auto) > 0 {
				t.Fatalf("%v is still open", j.Spec.Auto)
			}
			if err := j.Validate(); err != nil {
				t.Errorf("%v, %d rows: %v", sets, rows, err)
			}
			back, err := FromJSON(j.JSON())
			if err != nil || back.Digest() != j.Digest() || back.Digest() == open.Digest() {
				t.Errorf("%v, %d rows: its record is another job: %v", sets, rows, err)
			}
			o, steps := j.Spec.Train.Optimizer, float64(j.Steps(rows))
			// A weight moves by at most a tenth of the rate, half of that with its fall.
			if reach := float64(o.LearningRate) * float64(o.TrustMax) * steps / 2; rows >= 10_000 && reach < 0.1 {
				t.Errorf("%v, %d rows: weights move by %.3f in %g steps", sets, rows, reach, steps)
			}
		}
	}
}

func TestSettingsAreTheSameWheneverTheyAreWorkedOut(t *testing.T) {
	j := mustParse(t, "f", bare, withPlace)
	stored, err := FromJSON(j.JSON())
	if err != nil {
		t.Fatal(err)
	}
	a, b := j.ForRows(200_000), stored.ForRows(200_000)
	if a.Digest() != b.Digest() || !a.Spec.Train.RestoreBest || a.Spec.Train.EarlyStopping == nil {
		t.Errorf("%s before, %s after it was stored", a.JSON(), b.JSON())
	}
	if other := j.ForRows(300_000); other.Digest() == a.Digest() {
		t.Error("the digest does not tell what follows from the rows")
	}
	if !SameModel(j, a) || !SameModel(a, stored) || SameModel(mustParse(t, "f", bare, "spec.train.seed=2"), a) {
		t.Error("a job and what became of it are not recognised as one")
	}
	if d := Differences(a, j); len(d) > 0 {
		t.Errorf("what was left open differs: %v", d)
	}
}

// What a job names is what it trains with, to the last bit.
func TestWhatIsGivenIsNotWorkedOut(t *testing.T) {
	for _, c := range []struct {
		sets []string
		want func(t *Train) bool
	}{
		{[]string{"spec.train.batch_size=300"}, func(t *Train) bool { return t.BatchSize == 300 }},
		{[]string{"spec.train.epochs=7"}, func(t *Train) bool {
			return t.Epochs == 7 && t.EarlyStopping == nil && t.Plateau == nil && !t.RestoreBest
		}},
		{[]string{"spec.train.restore_best=false"}, func(t *Train) bool { return !t.RestoreBest }},
		{[]string{"spec.train.early_stopping.patience=9"}, func(t *Train) bool { return t.EarlyStopping.Patience == 9 }},
		{[]string{"spec.train.optimizer={learning_rate: 0.02}"}, func(t *Train) bool {
			want := optim.Config{LearningRate: 0.02}.WithDefaults()
			return t.Optimizer == want && *t.DenseOptimizer == want
		}},
		{[]string{"spec.train.optimizer={name: adam}"}, func(t *Train) bool {
			return t.Optimizer == optim.Config{Name: "adam"}.WithDefaults() && t.DenseOptimizer.Name == "adam"
		}},
		{[]string{"spec.train.optimizer={trust_floor: 0, weight_decay: 0, schedule: constant}"}, func(t *Train) bool {
			o := t.Optimizer
			return o.TrustFloor == 0 && o.TrustMax == 0 && o.WeightDecay == 0 && !o.EveryRow && o.Schedule == "constant" && o.DecaySteps == 0
		}},
		{[]string{"spec.train.dense_optimizer={name: adam, learning_rate: 0.5}"}, func(t *Train) bool {
			return t.DenseOptimizer.LearningRate == 0.5 && t.Optimizer.Name == "lamb" && t.Optimizer.TrustFloor == 1
		}},
	} {
		j := mustParse(t, "f", bare, append(c.sets, withPlace)...).ForRows(50_000)
		if !c.want(&j.Spec.Train) {
			t.Errorf("%v gives %+v, %+v", c.sets, j.Spec.Train, j.Spec.Train.DenseOptimizer)
		}
	}
	if j := mustParse(t, "f", bare, "spec.model={name: dnn, batch_norm: false}"); j.Spec.Model.BatchNorm {
		t.Error("batch_norm: false normalises")
	}
}

// A job that was stored by an earlier version has all its values, and keeps them.
func TestStoredJobsKeepTheirDefaults(t *testing.T) {
	old := Job{Metadata: Metadata{Name: "old"}, Spec: Spec{Data: Data{Format: FormatCSV, Train: []string{"a"}, Valid: []string{"b"}, Fields: []Field{{Name: "user"}}}}}.WithDefaults()
	j, err := FromJSON(old.JSON())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(&old, j); diff != "" {
		t.Error(diff)
	}
	again, err := ParseStored("/job.json", old.JSON(), []string{"spec.train.epochs=2", "spec.data.root=''"})
	if err != nil {
		t.Fatal(err)
	}
	old.Spec.Train.Epochs = 2
	if diff := cmp.Diff(&old, again); diff != "" {
		t.Errorf("with --set: %s", diff)
	}
}

// The JSON of a job that waits for its rows can be changed like a file.
func TestASetClosesWhatWasOpen(t *testing.T) {
	j := mustParse(t, "f", bare)
	again, err := ParseStored("job.json", j.JSON(), []string{"spec.train.epochs=3"})
	if err != nil {
		t.Fatal(err)
	}
	if want := slices.DeleteFunc(slices.Clone(j.Spec.Auto), func(s string) bool { return s == autoEpochs }); !slices.Equal(again.Spec.Auto, want) {
		t.Errorf("%v is open, want %v", again.Spec.Auto, want)
	}
	if again.ForRows(10).Spec.Train.Epochs != 3 {
		t.Error("--set does not win")
	}
	if _, err := Parse("f", []byte(bare), []string{"spec.auto=[train.seed]"}); err == nil || !strings.Contains(err.Error(), "spec.auto[0]") {
		t.Errorf("a setting that nothing is known of: %v", err)
	}
}

func TestExplainTellsWhatFollowsFromTheRows(t *testing.T) {
	j, given, err := ParseGiven("f", []byte(bare), nil)
	if err != nil {
		t.Fatal(err)
	}
	for rows, want := range map[int64][]string{
		0:       {"# default for 1,000,000 records; another one when they are counted", "--train-rows N", "until the records are counted"},
		200_000: {"batch_size: 2048 # default for 200,000 records", "# restore_best: true once checkpoints have a place"},
	} {
		var b bytes.Buffer
		if err := j.Explain(&b, given, rows); err != nil {
			t.Fatal(err)
		}
		for _, text := range want {
			if !strings.Contains(b.String(), text) {
				t.Errorf("%d rows: no %q in\n%s", rows, text, b.String())
			}
		}
		sameAfterExplain(t, j, b.String())
	}
}

func TestNumbersAreDecimal(t *testing.T) {
	j := mustParse(t, "f", strings.Replace(small, "batch_size: 100", "batch_size: 0100", 1), "spec.train.epochs=08", "spec.train.optimizer.learning_rate=0010.5")
	if tr := j.Spec.Train; tr.BatchSize != 100 || tr.Epochs != 8 || tr.Optimizer.LearningRate != 10.5 {
		t.Errorf("0100, 08 and 0010.5 are %d, %d and %v", tr.BatchSize, tr.Epochs, tr.Optimizer.LearningRate)
	}
}

// An option that a model lacks is named, not one that the job does not have.
func TestTheOptionAtFaultIsNamed(t *testing.T) {
	for option, value := range map[string]string{"dropout": "0.5", "batch_norm": "true", "tower": "hourglass", "hidden": "[3]"} {
		_, err := Parse("f", []byte(small), []string{"spec.model." + option + "=" + value})
		if err == nil || !strings.Contains(err.Error(), "spec.model."+option+": model fm has no hidden layers") {
			t.Errorf("%s: %v", option, err)
		}
	}
}

func TestUsersTextStaysInItsLine(t *testing.T) {
	_, err := Parse("a\x1b[31m\n.yaml", []byte("\"b\\u001b[31m\\n\": 1\n"), nil)
	if err == nil || strings.ContainsAny(err.Error(), "\x1b") || strings.Contains(err.Error(), "[31m\n.yaml") {
		t.Errorf("%q", err)
	}
}

// What no shard can hold is told before a job is submitted.
func TestNetworksThatNoShardHoldsAreRefused(t *testing.T) {
	for _, sets := range [][]string{
		{"spec.model={name: dnn, hidden: [8192, 8192, 8192]}", "spec.cluster.shards=1"},
		{"spec.model={name: dnn, hidden: [8192, 8191]}", "spec.train.lanes=256", "spec.train.batch_size=1024"},
	} {
		_, err := Parse("f", []byte(small), sets)
		if err == nil || !strings.Contains(err.Error(), "spec.model.hidden") {
			t.Errorf("%v: %v", sets, err)
		}
	}
}
