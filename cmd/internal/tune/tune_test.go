package tune

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

const plainJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  data: {format: csv, train: [train.csv], valid: [valid.csv], fields: [{name: user}, {name: item}]} # a comment
`

func begin(t *testing.T, sets, pins []string) (*State, error) {
	t.Helper()
	j, err := job.Parse("/data/job.yaml", []byte(plainJob), sets)
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(j, "/data/job.yaml", []byte(plainJob), sets, pins)
	if err == nil {
		s.Counts = Counts{Rows: 30_000, Positives: 0.2}
	}
	return s, err
}

func state(t *testing.T, sets []string, pins ...string) *State {
	t.Helper()
	s, err := begin(t, sets, pins)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// play proposes up to n trials, gives them random scores, and returns their jobs.
func play(t *testing.T, s *State, n int) (jobs []*job.Job) {
	t.Helper()
	scores := rand.New(rand.NewPCG(1, 2))
	for range n {
		trial := s.propose()
		if trial == nil {
			break
		}
		j, err := s.resolve(trial.Sets)
		if err != nil || trial.Outcome != "" {
			t.Fatalf("trial %d (%s): %v %s", trial.Number, trial.Recipe, err, trial.Error)
		}
		trial.Outcome, trial.Valid = Done, &report.Quality{AUC: report.Measure(scores.Float64())}
		s.Trials, jobs = append(s.Trials, trial), append(jobs, j)
	}
	return jobs
}

func TestEveryRecipeChangesWhatItNamesAndNoOtherDefault(t *testing.T) {
	s := state(t, nil)
	base, err := s.resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range slices.Concat(baselines, openings, moves) {
		r := parseRecipe(text)
		sets, err := s.write(r)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if _, otherModel := parseRecipe(text)["model"]; otherModel {
			continue // its defaults are others
		}
		j, _ := s.resolve(sets)
		var changed, named []string
		for _, d := range job.Differences(base, j) {
			changed = append(changed, d.Path)
		}
		for _, k := range knobs {
			if _, ok := r[k.name]; ok {
				named = append(named, k.path)
			}
		}
		slices.Sort(changed)
		if slices.Sort(named); !slices.Equal(changed, named) {
			t.Errorf("%s changes %v, want %v", text, changed, named)
		}
	}
	for word := range strings.FieldsSeq(strings.Join(slices.Concat(baselines, openings, moves), " ")) {
		if got := parseRecipe(word).String(); got != word {
			t.Errorf("%s is read as %q", word, got)
		}
	}
}

func TestFactorsApplyToWhatTheJobNames(t *testing.T) {
	s := state(t, []string{"spec.model={name: dcnv2, cross_layers: 2, hidden: [30, 10]}", "spec.train.optimizer={name: adam, learning_rate: 0.002}",
		"spec.train.dense_optimizer.learning_rate=0.002"})
	sets, err := s.write(parseRecipe("model=dnn hidden*2 rate*2 rate*2"))
	if err != nil {
		t.Fatal(err)
	}
	j, _ := s.resolve(sets)
	m, o := j.Spec.Model, j.Spec.Train
	if m.Name != "dnn" || !slices.Equal(m.Hidden, []int{60, 20}) || o.Optimizer.Name != "adam" || o.Optimizer.LearningRate != 0.008 || o.DenseOptimizer.LearningRate != 0.002 {
		t.Errorf("the sets %v give %s", sets, j.JSON())
	}
}

func TestTrialsBeginWithTheBaselinesAndNeverRepeat(t *testing.T) {
	for _, sets := range [][]string{nil, {"spec.model={name: lr}"}, {"spec.model={name: xdeepfm, cin_units: [4], hidden: [8], embedding_dim: 4}"}} {
		s := state(t, sets)
		jobs := play(t, s, 20)
		var first []string
		digests := map[string]bool{}
		for i, j := range jobs {
			if digests[j.Digest()] = true; i < TrialsMin {
				first = append(first, j.Spec.Model.Name)
			}
		}
		if len(s.Trials[0].Sets) > 0 || !slices.Contains(first, "lr") || !slices.Contains(first, "fm") || len(digests) != 20 {
			t.Errorf("%v: %d different jobs, of which the first are %v", sets, len(digests), first)
		}
	}
}

func TestPinnedSettingsStay(t *testing.T) {
	s := state(t, []string{"spec.model={name: dcn, embedding_dim: 6}", "spec.train.seeds=[7, 8]"}, "model", "spec.train.seed")
	jobs := play(t, s, 12)
	for _, j := range jobs {
		if m := j.Spec.Model; m.Name != "dcn" || m.EmbeddingDim != 6 || m.Dropout != 0.1 || j.Spec.Train.Seed != 7 {
			t.Errorf("a trial has %s", j.JSON())
		}
	}
	if all := play(t, state(t, nil, "model", "train"), 12); len(jobs) != 12 || len(all) != 1 {
		t.Errorf("%d trials, and %d if everything is pinned; want 12 and 1", len(jobs), len(all))
	}
}

func TestJobsThatCannotBeTunedAreRefused(t *testing.T) {
	for want, c := range map[string]struct{ sets, pins []string }{
		"spec.data.holdout.valid=0.1": {sets: []string{"spec.data.valid=null"}},
		"spec.search=null":            {sets: []string{"spec.search={strategy: uniform, budget: {fraction: 0.5}}"}},
		"tune varies only":            {pins: []string{"spec.model.embedding"}},
	} {
		if _, err := begin(t, c.sets, c.pins); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q in it", c, err, want)
		}
	}
}

func TestPruningDoesNotDependOnWhenTheCurveIsSeen(t *testing.T) {
	s := state(t, []string{"spec.train.monitor.metric=auc"})
	for range 3 {
		s.Trials = append(s.Trials, &Trial{Outcome: Done, Valid: &report.Quality{AUC: 0.8}, Curve: []float64{0.7, 0.75, 0.78, 0.8}})
	}
	for _, c := range []struct {
		name     string
		baseline bool
		aucs     []float64
		prunedAt int
	}{
		{"flat", false, []float64{0.7, 0.7, 0.7, 0.9, 0.9}, 3},
		{"a flat baseline", true, slices.Repeat([]float64{0.7}, 10), graceOfBaselines},
		{"slow, but rising", false, []float64{0.6, 0.65, 0.7, 0.75, 0.8}, 0},
		{"within what others still gained", false, []float64{0.78, 0.78, 0.78, 0.78, 0.78}, 4},
		{"nearly as good", false, []float64{0.798, 0.7, 0.7, 0.7, 0.7}, 0},
	} {
		var scores []*proto.Score
		for i, auc := range c.aucs {
			scores = append(scores, &proto.Score{Split: "valid", Epoch: uint64(i + 1), Auc: auc})
			trial, want := &Trial{Baseline: c.baseline}, c.prunedAt > 0 && i+1 >= c.prunedAt
			if got := s.follow(trial, scores); got != want || want && trial.Epochs != uint64(c.prunedAt) {
				t.Errorf("%s, after %d validations: pruned is %t, at epoch %d", c.name, i+1, got, trial.Epochs)
			}
		}
	}
}

func TestModelWorseThanAConstantIsNotTheBest(t *testing.T) {
	for weight, want := range map[string]int{"1": 2, "10": 1} {
		s := state(t, []string{"spec.train.positive_weight=" + weight})
		s.Trials = []*Trial{
			{Number: 1, Outcome: Done, Valid: &report.Quality{AUC: 0.9, LogLoss: 0.7, MeanLabel: new(0.5)}},
			{Number: 2, Outcome: Done, Valid: &report.Quality{AUC: 0.8, LogLoss: 0.6, MeanLabel: new(0.5)}},
		}
		if got := s.ranked()[0].Number; got != want {
			t.Errorf("with the positive weight %s, trial %d is the best", weight, got)
		}
	}
}

func TestEnsembleTakesMembersThatHelp(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	s := &scoring{job: new(job.Job), of: map[int][]float32{}}
	for range 2000 {
		p, label := 0.2+0.6*random.Float32(), float32(0)
		if random.Float32() < p {
			label = 1
		}
		s.labels = append(s.labels, label)
		for trial := 1; trial <= 3; trial++ { // these err independently
			s.of[trial] = append(s.of[trial], p+0.38*(random.Float32()-0.5))
		}
		s.of[4] = append(s.of[4], 1-p)
		s.of[5] = append(s.of[5], 0.97+p/40) // it ranks well, with useless probabilities
	}
	for _, c := range []struct {
		candidates []int
		most       int
		want       []int
	}{{[]int{1, 4, 2, 3}, 4, []int{1, 2, 3}}, {[]int{1, 4, 2}, 2, []int{1, 2}}, {[]int{1, 4}, 4, []int{1}}, {[]int{1, 5}, 4, []int{1}}, {[]int{1, 2}, 1, []int{1}}} {
		var trials []*Trial
		for _, n := range c.candidates {
			trials = append(trials, &Trial{Number: n})
		}
		var got []int
		for _, member := range s.choose(trials, c.most, state(t, nil).value) {
			got = append(got, member.Number)
		}
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("up to %d of %v: got %v, want %v", c.most, c.candidates, got, c.want)
		}
	}
}

func TestTableFitsATerminal(t *testing.T) {
	trials := []*Trial{
		{Number: 1000, Outcome: Pruned, Valid: &report.Quality{AUC: 0.5}, Recipe: "model=finalmlp dim*0.25 hidden*0.25 dropout=0.3 decay*0.12 rate*0.25 dense_rate*0.16"},
		{Number: 2, Outcome: Failed, Error: strings.Repeat("the training \x1b diverged ", 9)},
	}
	for _, line := range trialLines(job.MetricAUC, trials) {
		if len(line) > lineWidth || strings.Contains(line, "\x1b") {
			t.Errorf("%q", line)
		}
	}
}

// A file must quote these texts, and --set need not.
func TestTheTunedJobKeepsTheTextsOfSets(t *testing.T) {
	s, err := begin(t, []string{"data.valid=null", "data.holdout.column=day", "data.holdout.valid_from=2026-03-03", "data.fields.item.column=7"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	j, _, err := s.JobWith(nil)
	if err != nil {
		t.Fatal(err)
	}
	if d := j.Spec.Data; d.Holdout.ValidFrom != "2026-03-03" || d.Fields[1].Column != "7" {
		t.Errorf("the tuned job is\n%s", s.Job)
	}
}
