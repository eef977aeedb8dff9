package job

import (
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
)

func TestOneSettingChangesOneThing(t *testing.T) {
	before := mustParse(t, "f", bare).Resolve(Facts{Records: 50_000, Positives: 0.3})
	for _, set := range []string{"train.optimizer.learning_rate=0.5", "train.dense_optimizer.learning_rate=0.5", "train.optimizer.weight_decay=0.5",
		"train.optimizer.beta1=0.5", "train.optimizer.trust_max=0.5", "train.monitor.metric=auc", "model.hidden=[7]", "model.dropout=0"} {
		if changed := Differences(before, mustParse(t, "f", bare, "spec."+set).Resolve(Facts{Records: 50_000, Positives: 0.3})); len(changed) != 1 {
			t.Errorf("%s changes %v", set, changed)
		}
	}
}

// A cluster that is launched again must notice a new setting, but not that an upgrade has changed a guess.
func TestUnsettledJobsDifferInWhatTheyWrite(t *testing.T) {
	before := mustParse(t, "f", bare)
	for set, want := range map[string]int{"spec.train.epochs=1": 1, "spec.model.embedding_dim=4": 1, "spec.model.dropout=0.3": 1, "spec.model.dropout=0": 0} {
		now := mustParse(t, "f", bare, set)
		if got := Differences(before, now); len(got) != want || SameModel(before, now) != (want == 0) {
			t.Errorf("%s: %v", set, got)
		}
	}
}

// A job that release 0.4 has stored has no versions of the optimizers. Its file is still the same job, with the old update.
func TestAJobThatHasBegunKeepsItsUpdate(t *testing.T) {
	now := mustParse(t, "f", bare)
	stored := now.without(rowOptimizer + autoVersion).without(denseOptimizer + autoVersion)
	stored.Spec.Train.Optimizer.Version, stored.Spec.Train.DenseOptimizer.Version = 0, 0
	for _, was := range []*Job{stored, stored.ForRows(50_000)} {
		if !SameModel(was, now) || !SameModel(now, was) {
			t.Error(Differences(was, now))
		}
		if train := now.AsSubmitted(was).ForRows(50_000).Spec.Train; train.Optimizer.Version+train.DenseOptimizer.Version != 0 {
			t.Errorf("the optimizers have become %+v and %+v", train.Optimizer, train.DenseOptimizer)
		}
	}
	if SameModel(now, mustParse(t, "f", bare, "spec.train.optimizer.version=1")) {
		t.Error("asking for the old update makes no other job")
	}
}

func TestOnlyTheReplayLimitsEveryRow(t *testing.T) {
	for version, want := range map[string]bool{"1": false, "2": true} {
		sets := []string{withPlace, "spec.train.optimizer.version=" + version}
		if got := mustParse(t, "f", bare, sets...).ForRows(1_000_000_000).Spec.Train.Optimizer.EveryRow; got != want {
			t.Errorf("version %s: every_row is %v for a billion records", version, got)
		}
		j := mustParse(t, "f", bare, append(sets, "spec.train.state_precision=int8")...).ForRows(50_000)
		tables, err := j.Tables()
		if err != nil || j.Validate() != nil || tables[0].State != "int8" || j.Spec.Train.Optimizer.EveryRow != want {
			t.Errorf("version %s: with 8 bits the tables are %+v, %v", version, tables, err)
		}
	}
}

func TestMinCountFollowsTheRareValues(t *testing.T) {
	for _, c := range []struct {
		records int64
		rare    []int64
		want    int64
	}{
		{50_000_000, []int64{20_000, 20_000, 20_000, 20_000}, 0},
		{200_000, []int64{120_000, 1000, 0, 0}, 2},
		{1_000_000, []int64{950_000, 130_000, 50_000, 25_000}, 3},
		{1_000_001, []int64{950_000, 130_000, 50_000, 25_000}, 3},
		{10_000_000, []int64{6_000_000, 900_000, 300_000, 170_000}, 5},
	} {
		j := mustParse(t, "f", bare).Resolve(Facts{Records: c.records, Positives: 0.3, Rare: map[string][]int64{"user": c.rare}})
		if got := j.Spec.Embedding.MinCount; got != c.want {
			t.Errorf("%d records with the rare values %v get a min_count of %d, want %d", c.records, c.rare, got, c.want)
		}
	}
}

func TestOnlyIDsWithARowCountForTheirPrecision(t *testing.T) {
	facts := Facts{Records: 10_000_000, Positives: 0.3, Values: map[string]int64{"user": 8_000_000},
		Rare: map[string][]int64{"user": {6_000_000, 1_500_000, 300_000, 100_000, 100_000}}}
	for minCount, want := range map[string]string{"1": "int8", "2": "int8", "3": ""} {
		j := mustParse(t, "f", bare, "spec.embedding.min_count="+minCount, "spec.train.optimizer.version=2").Resolve(facts)
		if got := j.Spec.Train.StatePrecision; got != want {
			t.Errorf("a min_count of %s gives the precision %q, want %q", minCount, got, want)
		}
	}
}

func TestThePrecisionFollowsTheRowsAtTheEndOfTraining(t *testing.T) {
	// The small sample of the training split suggests 900,000 rows for each field.
	rare := []int64{7_100_000, 0, 0, 0, 900_000}
	for _, c := range []struct {
		fields string
		rows   int64
		want   string
	}{
		{"{name: user}", 1_000_000, ""},
		{"{name: user}", 1_000_001, "int8"},
		{"{name: user}, {name: item}", 600_000, "int8"},
		{"{name: user}, {name: item, share: user}", 600_000, ""},
		{"{name: user}, {name: item, statistic: target}", 600_000, ""},
		{"{name: user}, {name: item, min_count: 9}", 600_000, ""},
		{"{name: user, min_count: 1}", 600_000, "int8"},
	} {
		j := mustParse(t, "f", bare, "spec.embedding.min_count=5", "spec.data.fields=["+c.fields+"]", "spec.train.optimizer.version=2")
		facts := Facts{Records: 10_000_000, Positives: 0.3, Values: map[string]int64{}, Rare: map[string][]int64{}, Occurrences: map[string][]int64{}}
		for _, f := range j.Spec.Data.Fields {
			facts.Values[f.Name] = 8_000_000
			facts.Rare[f.Name] = rare
			facts.Occurrences[f.Name] = []int64{7_500_000, 0, 0, 0, c.rows}
		}
		begun := j.Resolve(facts)
		if got := begun.Spec.Train.StatePrecision; got != c.want {
			t.Errorf("%s with %d frequent values each get the precision %q, want %q", c.fields, c.rows, got, c.want)
		}
		facts.Occurrences = nil
		if got := begun.Resolve(facts).Spec.Train.StatePrecision; got != c.want {
			t.Errorf("%s: a job that has begun changes its precision to %q", c.fields, got)
		}
	}
}

func TestOnlyManySilentValuesRaiseTheMinCount(t *testing.T) {
	for _, c := range []struct {
		occurrences  int64
		values, want int
	}{{29, 50_000, 0}, {30, 50_000, 10}, {30, 49_999, 0}, {4000, 50_000, 100}} {
		if got := MinCountForSilent(c.occurrences, c.values); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestWeighedListsWithoutEmbeddingsLearnFaster(t *testing.T) {
	const tags = `spec.data.fields=[{name: user}, {name: tags, separator: "|", value_weight: 4}]`
	for setting, want := range map[string]struct {
		epochs int
		factor float32
	}{
		"spec.model={name: lr}":                              {5, 5},
		"spec.embedding.fields=[{name: tags, method: none}]": {30, 3},
		"spec.embedding.fields=[{name: user, method: none}]": {30, 0},
	} {
		got := mustParse(t, "f", bare, tags, setting).ForRows(24_000).Spec.Train
		if got.Epochs != want.epochs || got.LinearRateFactor != want.factor || (got.FrequentShare == 0) != (want.factor > 0) {
			t.Errorf("%s: got %+v", setting, got)
		}
	}
}

func TestOnePassHasEnoughSteps(t *testing.T) {
	for _, records := range []int64{200_000, 1_500_000, 30_000_000, 1_000_000_000} {
		if steps := mustParse(t, "f", bare, "spec.train.epochs=1", "spec.train.optimizer.version=2").ForRows(records).Steps(records); steps < leastSteps {
			t.Errorf("%d records take %d steps", records, steps)
		}
	}
}

func TestTheAverageIsTheModelAtEveryValidation(t *testing.T) {
	const records = 3_200_000
	j := mustParse(t, "f", bare, "spec.train.optimizer.version=2").ForRows(records)
	rows, _ := j.Spec.Train.Optimizers()
	o, err := optim.New(optim.Config{Name: optim.SGD, LearningRate: 1, AverageSteps: rows.AverageSteps, AverageStops: rows.AverageStops})
	if err != nil || j.Spec.Train.Monitor.PerEpoch != 3 {
		t.Fatal(err, j.Spec.Train.Monitor)
	}
	w, slots := []float32{0}, make([]float32, o.Slots(1))
	for step := range j.Steps(records) {
		o.Update(w, slots, []float32{-1}, optim.At(uint64(step+1)))
		if lags, validated := w[0] < float32(step+1), j.Sequence(records).Stop(step) == step+1; lags != validated {
			t.Fatalf("step %d has the weight %v; validated: %v", step+1, w[0], validated)
		}
	}
}

func TestAWarmStartKeepsTheNetworkWhateverItsDayHas(t *testing.T) {
	const third = "spec.data.fields[2]={name: city}"
	for _, versions := range [][2]string{{"2", "2"}, {"none", "2"}, {"2", "none"}} {
		before := mustParse(t, "f", bare, third, "spec.defaults="+versions[0]).Resolve(Facts{Records: 2_000_000, Positives: 0.3, Values: map[string]int64{"city": 9}})
		next, err := mustParse(t, "f", bare, third, "spec.defaults="+versions[1], "spec.from.model=m").GoOn(before, 100, strings.Repeat("0", 32))
		if err != nil {
			t.Fatal(err)
		}
		next = next.Resolve(Facts{Records: 500, Positives: 0.3, Values: map[string]int64{"user": 9}})
		if was, is := before.Spec.Model, next.Spec.Model; !slices.Equal(was.FMFields, is.FMFields) || was.FMScale != is.FMScale || was.BatchNorm != is.BatchNorm {
			t.Errorf("versions %v: %+v became %+v", versions, was, is)
		}
		if changes, err := next.Changes(before); versions[1] == "2" && (err != nil || len(changes) > 0) {
			t.Errorf("versions %v: %v, %v", versions, changes, err)
		}
	}
}

func TestTheDecayGrowsWithTheNoiseOfAnAmount(t *testing.T) {
	decay := func(tasks string) float64 {
		j := mustParse(t, "f", bare, "spec.model.name=mmoe", "spec.data.tasks="+tasks)
		return float64(j.ForRows(100_000).Spec.Train.Optimizer.WeightDecay)
	}
	const amount = "{name: spent, type: regression, mean: 2, deviation: 10, "
	usual := decay("[{name: clicked}]")
	for tasks, factor := range map[string]float64{
		"[" + amount + "loss: squared}]":                                1,
		"[" + amount + "loss: tweedie}]":                                25,
		"[" + amount + "loss: poisson}]":                                25,
		"[" + amount + "loss: tweedie}, {name: clicked}]":               13,
		"[" + amount + "loss: tweedie, weight: 0.04}, {name: clicked}]": 1,
	} {
		if got := decay(tasks) / usual; !(got > 0.95*factor && got < 1.05*factor) {
			t.Errorf("%s: %g times the usual decay, want %g", tasks, got, factor)
		}
	}
}

func TestAnUpdateOfANoisyAmountLearnsSlowly(t *testing.T) {
	rate := func(loss string) float32 {
		tasks := "spec.data.tasks=[{name: spent, type: regression, mean: 2, deviation: 10, loss: " + loss + "}]"
		return mustParse(t, "f", bare, "spec.from.model=/old", tasks).ForRows(100_000).Spec.Train.Optimizer.LearningRate
	}
	if ratio := rate("squared") / rate("tweedie"); ratio < 4.8 || ratio > 5.2 {
		t.Errorf("the rate is %v times lower, want 5", ratio)
	}
}

func TestALowLearningRateIsNotLoweredFurther(t *testing.T) {
	const rate = "spec.train.optimizer.learning_rate="
	for sets, low := range map[string]bool{
		"":                                     false,
		rate + "0.02":                          true,
		rate + "0.04":                          false,
		rate + "0.02 spec.train.batch_size=32": false, // whose full rate is 0.0375
		rate + "0.02 spec.from.model=m":        false,
		rate + "0.001 spec.train.optimizer.name=adam": false,
	} {
		train := mustParse(t, "f", bare, strings.Fields(sets)...).ForRows(99_000).Spec.Train
		for _, o := range []optim.Config{train.Optimizer, *train.DenseOptimizer} {
			if (o.TrustMax == 1) != low || (o.Schedule == optim.Constant) != low {
				t.Errorf("%q: trust_max %v and a %s schedule", sets, o.TrustMax, o.Schedule)
			}
		}
	}
}
