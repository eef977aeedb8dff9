package job

import (
	"bytes"
	"errors"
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
	paths := slices.Clone(onceOpen)
	for _, rule := range recipe {
		paths = append(paths, rule.path)
	}
	for _, path := range paths {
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
	for set, want := range map[string]func(t *Train) bool{
		"batch_size=300":            func(t *Train) bool { return t.BatchSize == 300 },
		"epochs=7":                  func(t *Train) bool { return t.Epochs == 7 },
		"restore_best=false":        func(t *Train) bool { return !t.RestoreBest },
		"early_stopping.patience=9": func(t *Train) bool { return t.EarlyStopping.Patience == 9 },
		"optimizer={trust_floor: 0, weight_decay: 0, schedule: constant}": func(t *Train) bool {
			o := t.Optimizer
			return o.TrustFloor == 0 && o.WeightDecay == 0 && o.Schedule == "constant" && o.DecaySteps == 0
		},
		"dense_optimizer={name: adam, learning_rate: 0.5}": func(t *Train) bool {
			return t.DenseOptimizer.LearningRate == 0.5 && t.Optimizer.Name == "lamb" && t.Optimizer.TrustFloor == 1
		},
	} {
		j := mustParse(t, "f", bare, "spec.train."+set, withPlace).ForRows(50_000)
		if !want(&j.Spec.Train) {
			t.Errorf("%v gives %+v, %+v", set, j.Spec.Train, j.Spec.Train.DenseOptimizer)
		}
	}
}

func TestAJobGetsTheRulesWithoutNamingThem(t *testing.T) {
	if plain, named := mustParse(t, "f", bare), mustParse(t, "f", bare, "spec.defaults=2"); !bytes.Equal(plain.JSON(), named.JSON()) {
		t.Errorf("without the line:\n%s\nwith it:\n%s", plain.JSON(), named.JSON())
	}
	for value, want := range map[string]string{"1": "write `defaults: none`", "0": "write `defaults: none`", "3": "expected none or 2", "-1": "expected none or 2", "off": "expected none or 2"} {
		_, err := Parse("f", []byte(bare+"  defaults: "+value+"\n"), nil)
		faults, ok := errors.AsType[*Faults](err)
		if !ok || len(faults.List) != 1 || faults.List[0].Line != 10 || !strings.Contains(err.Error(), want) {
			t.Errorf("defaults: %s gives %v, want one error with %q", value, err, want)
		}
	}
}

func TestNoDefaultsAddNothingToTheTraining(t *testing.T) {
	j := mustParse(t, "f", bare, withPlace, "spec.defaults=none", "spec.model={name: deepfm, hidden: [8]}", "spec.data.fields[2]={name: price, type: numeric}",
		"spec.train={epochs: 3, batch_size: 512, optimizer: {name: adam, learning_rate: 0.002}}")
	adam := optim.Config{Name: "adam", Version: 2, LearningRate: 0.002, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8, Schedule: "constant"}
	want := Train{Epochs: 3, BatchSize: 512, Lanes: 4, Mode: ModeSync, PipelineDepth: new(0), Compute: "f32", PositiveWeight: 1, ScaleRule: ScaleNone,
		Monitor: Monitor{Metric: MetricAUC, PerEpoch: 1, MinDelta: 1e-6}, Optimizer: adam, DenseOptimizer: &adam, EmbeddingInit: j.Spec.Train.EmbeddingInit}
	for _, records := range []int64{100, 3_000_000} {
		s := j.Resolve(Facts{Records: records, Positives: 0.1}).Spec
		if diff := cmp.Diff(want, s.Train); diff != "" {
			t.Errorf("%d records (-want +got):\n%s", records, diff)
		}
		if m := s.Model; m.Dropout != 0 || m.BatchNorm || m.FMScale != 0 || m.FMFields != nil || s.Embedding.MinCount != 0 || s.Calibration.Method != "" || s.Data.Fields[2].Transform != "none" {
			t.Errorf("%d records: %+v", records, s)
		}
	}
	if back, err := FromJSON(j.JSON()); err != nil || back.Spec.Defaults != DefaultsNone || back.Digest() != j.Digest() {
		t.Errorf("it is stored as %s: %v", j.JSON(), err)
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
