package job

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
)

const dailyJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  data:
    format: csv
    train: [a.csv]
    fields: [{name: user}, {name: item}, {name: price, type: numeric, transform: log}]
`

// continued returns a job with the settings of yesterday, and its warm start with those of today added.
func continued(t *testing.T, yesterday []string, today ...string) (before, next *Job, err error) {
	t.Helper()
	before = mustParse(t, "job.yaml", dailyJob, yesterday...).ForRows(100_000)
	next, err = mustParse(t, "job.yaml", dailyJob, slices.Concat(yesterday, []string{"spec.from.model=/m"}, today)...).GoOn(before, 70, strings.Repeat("ab", 16))
	return before, next, err
}

func TestChangesAreNamed(t *testing.T) {
	const (
		hashed    = "spec.embedding={method: hash, buckets: 100}"
		reordered = "spec.data.fields=[{name: price, type: numeric, transform: log}, {name: item}, {name: user}]"
	)
	for _, c := range []struct{ yesterday, today, want string }{
		{"", "spec.train.seed=3", ""},
		{"spec.train.compute=int8", "spec.train.compute=f32", ""},
		{hashed, reordered, ""},
		{"", "spec.embedding.min_count=3", ""},
		{"", "spec.data.order=time", ""},
		{"spec.model.embedding_dim=16", "spec.model.embedding_dim=null", ""},
		{"", "spec.data.fields[0]={name: visitor, column: user}", "field user is renamed to visitor: "},
		{"spec.data.fields[3]={name: hour, column: time, part: hour}", "spec.data.fields[3]={name: month, column: time, part: month}", "field month is new"},
		{"", "spec.data.fields[0].column=device", "field user: column was user and is device: "},
		{"", "spec.data.fields[0].name=device", "field device is new"},
		{"", "spec.data.fields[3].name=city", "field city is new: the model has not learned it yet"},
		{"", "spec.data.fields[2].transform=none", "field price: transform was log and is none: "},
		{"", "spec.data.fields[2]={name: price}", "field price: type was numeric and is categorical: "},
		{"", "spec.data.fields[1].separator=;", "field item: separator was not set and is ;"},
		{"", "spec.data.fields[1].share=user", "field item maps its values to other rows: "},
		{"", "spec.data.fields[1].vectors={file: v.csv}", "field item has new pretrained vectors"},
		{hashed, "spec.data.fields=[{name: item}, {name: price, type: numeric, transform: log}]", "field item maps its values to other rows"},
		{hashed, "spec.embedding.buckets=200", "field user maps its values to other rows"},
		{"", "spec.embedding.tables=per_field", "field user maps its values to other rows"},
		{"", "spec.embedding.width=4", "field user had 10 dimensions and has 4"},
		{"", "spec.embedding.precision=int4", "field user had precision f32 and has int4"},
		{"spec.embedding.min_count=3", "spec.embedding.min_count=1", "field user has lost its out-of-vocabulary row"},
		{"spec.embedding.expire_steps=500", "spec.embedding.expire_steps=5", "field user had expire_steps 500 and has 5"},
		{"", "spec.data.label=bought", "spec.data.label was label and is bought"},
		{"", "spec.train.positive_weight=4", "spec.train.positive_weight was 1 and is 4"},
		{"", "spec.train.optimizer.name=adam", "spec.train.optimizer.name was lamb and is adam"},
		{"", "spec.model.name=dcnv2", "spec.model.name was deepfm and is dcnv2: "},
		{"", "spec.model.hidden=[8]", "spec.model.hidden was [128,64] and is [8]"},
	} {
		before, next, err := continued(t, slices.DeleteFunc([]string{c.yesterday}, func(s string) bool { return s == "" }), c.today)
		if err != nil {
			t.Fatal(err)
		}
		lines, err := next.Changes(before)
		if got := strings.Join(lines, "\n"); err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s, then %s: got %q, want %q; error %v", c.yesterday, c.today, got, c.want, err)
		}
	}
}

func TestFieldsKeepTheirPositions(t *testing.T) {
	gated := []string{"spec.model={name: finalmlp, gate_hidden: [4], context1: [0]}"}
	_, next, err := continued(t, gated, "spec.data.fields=[{name: city}, {name: page}, {name: price, type: numeric}, {name: user}]", "spec.model.context1=[3]")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range next.Spec.Data.Fields {
		names = append(names, f.Name)
	}
	if got := strings.Join(names, " "); got != "user city price page" || !slices.Equal(next.Spec.Model.Context1, []int{0}) {
		t.Errorf("fields %s, gate fed by %v", got, next.Spec.Model.Context1)
	}
}

// Dimensions that are zero in every row would get no gradient from a product of embeddings.
func TestNewRowsStartAtZeroOnlyBesideTrainedOnes(t *testing.T) {
	for today, zero := range map[string]bool{
		"spec.data.fields[3].name=city": true, "spec.model.embedding_dim=4": true,
		"spec.model.embedding_dim=20": false, "spec.embedding.tables=per_field": false,
	} {
		_, next, err := continued(t, nil, today)
		if err != nil {
			t.Fatal(err)
		}
		tables, err := next.Tables()
		if err != nil || (tables[0].Columns[1].Init.Scale == 0) != zero {
			t.Errorf("%s: rows start as %+v; error %v", today, tables[0].Columns[1].Init, err)
		}
	}
}

func TestAScheduleThatHasEndedIsNotContinued(t *testing.T) {
	for optimizer, refused := range map[string]bool{
		"{name: lamb}": true, // the default schedule spans one job
		"{name: adam, schedule: cosine, decay_steps: 70}":                  true,
		"{name: adam, schedule: cosine, decay_steps: 70, least_rate: 0.1}": false,
		"{name: adam, schedule: linear, decay_steps: 700}":                 false,
		"{name: adam}": false,
	} {
		sets := []string{"spec.train.optimizer=" + optimizer}
		if strings.Contains(optimizer, "adam") {
			sets = append(sets, "spec.defaults=none")
		}
		_, _, err := continued(t, sets, "spec.from.schedule=continue")
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "learning rate of 0") {
			t.Errorf("%s: error %v", optimizer, err)
		}
	}
}

func TestTimeOrderHasTheDefaultsOfAnyWarmStart(t *testing.T) {
	settled := func(parts int, sets ...string) Train {
		_, next, err := continued(t, nil, sets...)
		if err != nil {
			t.Fatal(err)
		}
		return next.Resolve(Facts{Records: 100_000, Positives: -1, Parts: parts}).Spec.Train
	}
	plain, one, several := settled(0), settled(1, "spec.data.order=time"), settled(2, "spec.data.order=time")
	if one.BatchSize != plain.BatchSize || one.Optimizer != plain.Optimizer || *one.DenseOptimizer != *plain.DenseOptimizer || one.NewRowBoost != plain.NewRowBoost {
		t.Errorf("one file in time order is trained by %+v, without an order by %+v", one, plain)
	}
	if o := several.Optimizer; o.LearningRate != plain.Optimizer.LearningRate || o.Schedule != "constant" || o.DecaySteps != 0 {
		t.Errorf("several files are trained by %+v", o)
	}
}

func TestADayOfOneStepIsLearned(t *testing.T) {
	_, next, err := continued(t, nil)
	if err != nil {
		t.Fatal(err)
	}
	o, err := optim.New(next.ForRows(100).Spec.Train.Optimizer)
	if err != nil {
		t.Fatal(err)
	}
	w := []float32{0}
	if o.Update(w, make([]float32, o.Slots(1)), []float32{1}, optim.At(71)); w[0] == 0 {
		t.Error("the only step has a learning rate of 0")
	}
}

func TestChangesThatUnlearn(t *testing.T) {
	const city = "spec.data.fields[3].name=city"
	for _, c := range []struct {
		yesterday, today, want string
		refused                bool
	}{
		{"spec.model.name=dcnv2", city, "", false},
		{"spec.model.name=dcnv2", "spec.data.fields[3]={name: rate, cross: [user, item], statistic: target}", "", false},
		{"spec.model.name=fm", "spec.data.dense=[{name: age}]", "", false},
		{"spec.model.name=deepfm", "spec.train.optimizer.name=adam", "", false},
		{"spec.model.name=autoint", city, "field city is new", false},
		{"spec.model.name=deepfm", "spec.data.fields=[{name: user}, {name: item}]", "field price is removed", false},
		{"spec.model.name=deepfm", "spec.data.fields[2]={name: price}", "field price: type was numeric and is categorical", false},
		{"spec.model.name=deepfm", "spec.model.hidden=[8]", "spec.model.hidden was [128,64] and is [8]", true},
		{"spec.model.name=deepfm", "spec.model.name=dcnv2", "spec.model.name was deepfm and is dcnv2", true},
	} {
		before, next, err := continued(t, []string{c.yesterday}, c.today)
		if err != nil {
			t.Fatal(err)
		}
		why, err := next.Unlearns(before, false)
		if _, allowed := next.Unlearns(before, true); why != c.want || errors.Is(err, ErrNewLayers) != c.refused || allowed != nil {
			t.Errorf("%s, then %s: got %q, want %q; errors %v and %v", c.yesterday, c.today, why, c.want, err, allowed)
		}
	}
}

// Such rows are the factors of a product.
func TestNewFieldOfMultipliedRowsStartsAtRandom(t *testing.T) {
	_, next, err := continued(t, []string{"spec.embedding={method: qr, buckets: 10, remainders: 10, combine: mult}"}, "spec.data.fields[3].name=city")
	if err != nil || next.Spec.From.ZeroRows {
		t.Errorf("the rows start at zero; error %v", err)
	}
}
