package job

import (
	"testing"

	"github.com/fathom-train/fathom/compute/model"
)

func TestLongTrainingsMultiplyBytes(t *testing.T) {
	for _, c := range []struct {
		sets    string
		records int64
		want    string
	}{
		{"", 2_000_000, model.Int8},
		{"", 100_000, model.F32},
		{"model.hidden=[1024, 512]", 20_000, model.Int8},
		{"train.epochs=1", 2_000_000, model.F32},
		{"train.batch_size=16", 2_000_000, model.F32},
		{"train.compute=f32", 2_000_000, model.F32},
		{"train.compute=int8", 500, model.Int8},
		{"defaults=none; train.epochs=30", 2_000_000, model.F32},
		{"model.name=fm", 2_000_000, model.F32},
		{"data.tasks=[{name: price, type: regression}]", 2_000_000, model.F32},
		{"data.tasks=[{name: price, type: regression, loss: tweedie}]", 2_000_000, model.Int8},
		{"data.dense=[{name: price}]", 2_000_000, model.F32},
		{gridWarm, 100_000_000, model.F32},
	} {
		if got := gridJob(t, c.sets).Resolve(gridFacts(c.records)).Spec.Train.Compute; got != c.want {
			t.Errorf("%q with %d records computes in %s, want %s", c.sets, c.records, got, c.want)
		}
	}
}

func TestAJobOfAnEarlierReleaseKeepsFloat32(t *testing.T) {
	file := gridJob(t, "")
	queued := file.without(autoCompute) // as that release has read the file
	queued.Spec.Train.Compute = model.F32
	if file.Digest() != queued.Digest() {
		t.Error("the file has another digest now")
	}
	facts := gridFacts(2_000_000)
	for _, stored := range []*Job{queued, queued.Resolve(facts)} {
		if got := file.Like(stored).Resolve(facts).Spec.Train.Compute; got != model.F32 || !SameModel(file, stored) {
			t.Errorf("the file is another job now, which computes in %s", got)
		}
	}
	if SameModel(file.Resolve(facts), queued.Resolve(facts)) {
		t.Error("int8 and f32 pass for the same model")
	}
}
