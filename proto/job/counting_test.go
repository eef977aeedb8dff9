package job

import (
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
)

// logOfIDs has facts of a log whose two ids have 10,000 frequent values, and the given number that occur once.
func logOfIDs(records, single int64) Facts {
	counts := []int64{single, 0, 0, 0, 0, 0, 0, 0, 10_000}
	return Facts{Records: records, Positives: 0.3, Values: map[string]int64{"user": single + 10_000, "item": single + 10_000},
		Rare: map[string][]int64{"user": counts, "item": counts}}
}

func TestFewFieldsGetWiderEmbeddingsAndASmallerNetwork(t *testing.T) {
	for records, want := range map[int64][2]int{50_000: {10, 128}, 500_000: {16, 64}, 5_000_000: {10, 128}} {
		m := mustParse(t, "f", bare, withPlace).Resolve(logOfIDs(records, 0)).Spec.Model
		if got := [2]int{m.EmbeddingDim, m.Hidden[0]}; got != want {
			t.Errorf("%d records get the dimension and the first layer %v, want %v", records, got, want)
		}
	}
}

func TestALogWithIDsTrainsFewEpochs(t *testing.T) {
	for _, c := range []struct {
		records, single int64
		epochs          int
	}{{100_000, 0, 4}, {1_000_000, 0, 4}, {1_000_000, 50_000, 3}, {1_000_000, 300_000, 2}, {5_000_000, 0, 2}, {5_000_000, 1_000_000, 1}, {20_000_000, 0, 1}} {
		j := mustParse(t, "f", bare, withPlace).Resolve(logOfIDs(c.records, c.single))
		train, m := &j.Spec.Train, &j.Spec.Model
		if err := j.Validate(); err != nil || train.Epochs != c.epochs || !train.Optimizer.Counts() || !m.FieldScales || !m.CenterGradients {
			t.Errorf("%+v: %d epochs with %+v and %+v, %v", c, train.Epochs, train.Optimizer, m, err)
		}
		if j.Spec.Embedding.CountFirst != (c.single > 50_000) || train.DenseOptimizer.Version != optim.DefaultVersion {
			t.Errorf("%+v: %+v, and the network has %+v", c, j.Spec.Embedding, train.DenseOptimizer)
		}
	}
}

// A job that was written for version 2 must not have its settings read as those of version 3.
func TestOtherJobsKeepVersion2(t *testing.T) {
	for _, set := range []string{"train.optimizer.learning_rate=0.1", "train.optimizer.version=2", "train.optimizer.row_wise=true", "train.optimizer.name=adam",
		"train.average_weights=true", "train.state_precision=int8", "train.epochs=9", "train.mode=async", "model.name=dcnv2", "model.batch_norm=true",
		"budget.training=1GB", "embedding.width=4", "embedding.tables=shared", "data.valid=[]", "data.fields[0].statistic=target"} {
		j := mustParse(t, "f", bare, withPlace, "spec."+set).Resolve(logOfIDs(1_000_000, 0))
		if j.Spec.Train.Optimizer.Counts() || j.Spec.Model.FieldScales {
			t.Errorf("%s gets %+v", set, j.Spec.Train.Optimizer)
		}
	}
	if mustParse(t, "f", bare, "spec.embedding.min_count=1").Resolve(logOfIDs(1_000_000, 110_000)).Spec.Train.Optimizer.Counts() {
		t.Error("a log with many rare rows gets version 3")
	}
	large := mustParse(t, "f", bare, "spec.embedding.min_count=1").Resolve(logOfIDs(5_000_000, 500_000)).Spec.Train
	if !large.Optimizer.Counts() || large.Epochs != 1 {
		t.Errorf("a large log with many rare rows gets %d epochs of version %d", large.Epochs, large.Optimizer.Version)
	}
	for _, records := range []int64{99_999, 20_000_001} {
		if mustParse(t, "f", bare).Resolve(logOfIDs(records, 0)).Spec.Train.Optimizer.Counts() {
			t.Errorf("%d records get version 3", records)
		}
	}
}

// The usual rates of version 3 would count as low ones in version 2, which get no falling schedule.
func TestARateForVersion3ChangesNothingElse(t *testing.T) {
	facts := logOfIDs(1_000_000, 0)
	before := mustParse(t, "f", bare).Resolve(facts)
	now := mustParse(t, "f", bare, "spec.train.optimizer={version: 3, learning_rate: 0.004}").Resolve(facts)
	if changed := Differences(before, now); len(changed) != 1 {
		t.Errorf("the rate changes %v", changed)
	}
}

func TestAnUpdateFoldsTheScalesAndGoesOnWithVersion2(t *testing.T) {
	facts := logOfIDs(1_000_000, 300_000)
	for _, sets := range [][]string{nil, {"spec.train.optimizer.version=3", "spec.model.field_scales=true"}} {
		before := mustParse(t, "f", bare, append(sets, withPlace)...).Resolve(facts)
		next, err := mustParse(t, "f", bare, append(sets, withPlace, "spec.from.model=/first")...).GoOn(before, 100, "0123456789abcdef0123456789abcdef")
		if err != nil {
			t.Fatal(err)
		}
		next = next.Resolve(facts)
		if s := &next.Spec; s.Model.FieldScales || s.Model.CenterGradients || s.Embedding.CountFirst || s.Train.Optimizer.Version != optim.DefaultVersion || s.From.NewLayers {
			t.Errorf("%v: the update has %+v, %+v and %+v", sets, s.Model, s.Embedding, s.Train.Optimizer)
		}
	}
}
