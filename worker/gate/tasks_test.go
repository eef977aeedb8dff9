package gate

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	models "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

var seeds = flag.Int("gate.seeds", 2, "how many series of each kind of ordinary days are checked")

type row struct {
	item          int
	label, weight float32
}

// world has 60 items. predict is what a good model says of one, and draw gives a label for that.
type world struct {
	task    job.Task
	predict func(item int) []float32
	draw    func(p []float32, r *rand.Rand) float32
}

func effect(item, of int) float64 {
	return rand.New(rand.NewPCG(uint64(item), uint64(of))).NormFloat64()
}

func amounts(zeros, tail, shift float64) world {
	return world{job.Task{Type: models.Regression, Mean: float32(20 + shift), Deviation: 20},
		func(item int) []float32 { return []float32{float32(20*math.Exp(0.7*effect(item, 0)) + shift)} },
		func(p []float32, r *rand.Rand) float32 {
			return indicator(r.Float64() >= zeros) * float32((float64(p[0])-shift)*math.Exp(tail*r.NormFloat64())+shift)
		}}
}

func kinds(n int, skew, strength float64) world {
	w := world{task: job.Task{Type: models.Multiclass}}
	for k := range n {
		w.task.Classes = append(w.task.Classes, fmt.Sprint("c", k))
	}
	w.predict = func(item int) (p []float32) {
		var total float32
		for k := range n {
			p = append(p, float32(math.Exp(strength*effect(item, k))/math.Pow(float64(k+1), skew)))
			total += p[k]
		}
		for k := range p {
			p[k] /= total
		}
		return p
	}
	w.draw = func(p []float32, r *rand.Rand) (class float32) {
		for u := r.Float32() - p[0]; u > 0 && int(class) < n-1; u -= p[int(class)] {
			class++
		}
		return class
	}
	return w
}

func clicks(rate float64) world {
	return world{job.Task{}, func(item int) []float32 { return []float32{float32(1 / (1 + math.Exp(-effect(item, 0))/rate))} },
		func(p []float32, r *rand.Rand) float32 { return indicator(r.Float32() < p[0]) }}
}

type edit func([]row, *rand.Rand) []row

func rowwise(change func(*row, *rand.Rand)) edit {
	return func(rows []row, r *rand.Rand) []row {
		for i := range rows {
			change(&rows[i], r)
		}
		return rows
	}
}

func relabel(share float64, to func(float32) float32) edit {
	return rowwise(func(x *row, r *rand.Rand) {
		if r.Float64() < share {
			x.label = to(x.label)
		}
	})
}

func merged(rows []row, _ *rand.Rand) (counted []row) {
	for _, x := range rows {
		if i := slices.IndexFunc(counted, func(o row) bool { return o.item == x.item && o.label == x.label }); i >= 0 {
			counted[i].weight++
		} else {
			counted = append(counted, x)
		}
	}
	return counted
}

var sampled = rowwise(func(x *row, r *rand.Rand) {
	if x.label == 0 {
		x.weight = 10 * indicator(r.IntN(10) == 0)
	}
})

// check draws a day of n records, and returns what fails. The day then joins the history.
func (w world) check(h *history, r *rand.Rand, n int, edits ...edit) []report.GateFailure {
	var byItem [60][]float32
	for item := range byItem {
		byItem[item] = w.predict(item)
	}
	var rows []row
	for range n {
		item := r.IntN(len(byItem))
		rows = append(rows, row{item, w.draw(byItem[item], r), 1})
	}
	for _, change := range edits {
		rows = change(rows, r)
	}
	b := &dataset.Batch{Fields: 1, Offsets: []int32{0}}
	var predictions []float32
	for _, x := range slices.DeleteFunc(rows, func(x row) bool { return x.weight == 0 }) {
		b.N, b.Targets, b.Samples, predictions = b.N+1, append(b.Targets, x.label), append(b.Samples, x.weight), append(predictions, byItem[x.item]...)
		b.Keys, b.Weights, b.Offsets = append(b.Keys, shard.Key(x.item)), append(b.Weights, 1), append(b.Offsets, int32(b.N))
	}
	b.Labels, w.task.Name = b.Targets, "y"
	j := &job.Job{Spec: job.Spec{Data: job.Data{Fields: []job.Field{{Name: "item"}}, Tasks: []job.Task{w.task.WithDefaults()}}}}
	m, labels, s := new(measured), newLabelCounts(j.Spec.Data.Tasks[0], *h), newScored(j.Head(), predictions, b.Targets, b.Samples)
	labels.add(b, 0)
	var all sums
	for _, w := range b.Samples {
		all.count(float64(w))
	}
	setCounts(&m.FileStats, j.Spec.Data, &dataset.Counts{Digest: rand.Uint64(), All: dataset.Tally{Records: float64(b.N), Weight: all[0], Squares: all[3]}}, []labelCounts{labels})
	m.files = []string{m.Name}
	m.setCardinalities([]*dataset.Batch{b}, j.Spec.Data.Fields, "")
	if m.First = len(h.files) == 0; m.First {
		h.heldOut = s.lowerBounds()
	} else {
		m.setScores(s)
	}
	c := checks{Gate: new(job.Gate).Filled(), verdict: &report.Verdict{}}
	c.verdict.Failures = c.failures(m, *h, ofNewPeriods(false))
	h.add(m.FileStats)
	return c.verdict.Failures
}

func TestOrdinaryDaysPass(t *testing.T) {
	scaled := rowwise(func(x *row, _ *rand.Rand) { x.weight *= 1e-6 })
	heavy := rowwise(func(x *row, _ *rand.Rand) { x.weight += 99 * x.label })
	uneven := rowwise(func(x *row, r *rand.Rand) { x.weight = float32(math.Exp(1.5 * r.NormFloat64())) })
	for name, c := range map[string]struct {
		world
		always, later []edit
	}{
		"amounts": {world: amounts(0, 0.3, 0)}, "heavy tails": {world: amounts(0, 3, 0)}, "rare amounts": {world: amounts(0.99, 2, 0)},
		"around zero": {world: amounts(0, 0.3, -25)}, "far from zero": {world: amounts(0, 0.3, 1e6)},
		"classes": {world: kinds(3, 0, 2)}, "rare classes": {world: kinds(40, 2, 1)}, "unpredictable classes": {world: kinds(20, 1, 0.01)},
		"sampled negatives": {clicks(0.03), nil, []edit{sampled}}, "sampled zeros": {amounts(0.9, 1, 0), nil, []edit{sampled}},
		"merged clicks": {clicks(0.3), nil, []edit{merged}}, "merged classes": {kinds(4, 1, 1), nil, []edit{merged}},
		"scaled weights": {clicks(0.03), []edit{sampled}, []edit{scaled}}, "heavy positives": {clicks(0.005), []edit{heavy}, nil},
		"heavy rare classes": {kinds(4, 6, 1), []edit{heavy}, nil},
		"weighted amounts":   {amounts(0.5, 1, 0), []edit{uneven}, nil}, "weighted classes": {kinds(10, 2, 1), []edit{uneven}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var alarms []string
			for seed := range *seeds {
				r, h, n := rand.New(rand.NewPCG(uint64(seed), 1)), new(history), []int{300, 3000}[seed%2]
				c.check(h, r, 3*n, c.always...)
				for day := range 4 {
					if failed := c.check(h, r, n, slices.Concat(c.always, c.later[:min(day/2, len(c.later))])...); len(failed) > 0 {
						alarms = append(alarms, failed[0].Reason)
					}
				}
			}
			if t.Logf("%d of %d days fail %q", len(alarms), 4**seeds, alarms[:min(3, len(alarms))]); len(alarms) > *seeds/100 {
				t.Error("too many false alarms")
			}
		})
	}
}

func TestBrokenLabelsFail(t *testing.T) {
	to := func(y float32) func(float32) float32 { return func(float32) float32 { return y } }
	cents := relabel(1, func(y float32) float32 { return 100 * y })
	lost := relabel(1, func(y float32) float32 { return y * indicator(y != 1) })
	swapped := relabel(1, func(y float32) float32 { return cmp.Or(map[float32]float32{1: 2, 2: 1}[y], y) })
	shuffled := rowwise(func(x *row, r *rand.Rand) { x.item = r.IntN(60) })
	for name, c := range map[string]struct {
		usual, today world
		edits        []edit
		want         string
	}{
		"cents":                    {usual: amounts(0.9, 0.3, 0), edits: []edit{cents}, want: "mean label"},
		"cents with heavy tails":   {usual: amounts(0.9, 3, 0), edits: []edit{cents}, want: "typical size"},
		"large placeholders":       {usual: amounts(0, 0.3, 0), edits: []edit{relabel(0.02, to(9999))}, want: "mean label"},
		"a few large placeholders": {usual: amounts(0, 0.3, 0), edits: []edit{relabel(0.005, to(999))}, want: "far outside"},
		"the placeholder -1":       {usual: amounts(0, 0.3, 0), edits: []edit{relabel(0.02, to(-1))}, want: "below 0"},
		"the placeholder 0":        {usual: amounts(0, 0.3, 0), edits: []edit{relabel(0.02, to(0))}, want: "that are 0"},
		"shuffled amounts":         {usual: amounts(0, 1, 0), edits: []edit{shuffled}, want: "concordance"},
		"a lost class":             {usual: kinds(3, 0, 2), edits: []edit{lost}, want: `share of class "c1"`},
		"swapped classes":          {usual: kinds(8, 0, 2), edits: []edit{swapped}, want: "AUC for class"},
		"a new class":              {usual: kinds(3, 0, 2), today: kinds(5, 0, 2)},
		"a removed class":          {usual: kinds(5, 0, 2), today: kinds(3, 0, 2)},
		"a new class, a lost one":  {kinds(3, 0, 2), kinds(4, 0, 2), []edit{lost}, `share of class "c1"`},
		"shuffled clicks":          {usual: clicks(0.3), edits: []edit{shuffled}, want: "AUC"},
		"sampled, and clicks lost": {usual: clicks(0.1), edits: []edit{relabel(0.6, to(0)), sampled}, want: "label rate"},
	} {
		if c.today.draw == nil {
			c.today = c.usual
		}
		for _, days := range []int{1, 3} {
			r, h := rand.New(rand.NewPCG(uint64(days), 2)), new(history)
			for range days {
				c.usual.check(h, r, 6000)
			}
			if got := c.today.check(h, r, 4000, c.edits...); !strings.Contains(fmt.Sprint(got), c.want) || c.want == "" && len(got) > 0 {
				t.Errorf("%s after %d days fails %q, want %q", name, days, got, c.want)
			}
		}
	}
}

func TestConcordanceOfTwoLabelsIsTheAUC(t *testing.T) {
	s := predictions(1000, 1, 0)
	for i := range s.labels {
		s.weights = append(s.weights, float32(1+i%7))
	}
	s = newScored(s.head, s.predictions, s.labels, s.weights)
	if p, _ := s.concordance(0, 0); math.Abs(p.mean()-s.AUC) > 1e-6 {
		t.Errorf("the concordance is %v, and the AUC %v", p.mean(), s.AUC)
	}
}

func TestASampleWithoutTheTailFailsOnlyAWreckedModel(t *testing.T) {
	j := &job.Job{Spec: job.Spec{Data: job.Data{Tasks: []job.Task{job.Task{Name: "y", Type: models.Regression}.WithDefaults()}}}}
	always := func(p float32) *scored {
		return newScored(j.Head(), slices.Repeat([]float32{p}, 400), slices.Repeat([]float32{0, 2}, 200), nil)
	}
	for _, c := range []struct {
		deviation  float64
		prediction float32
		want       string
	}{{1, 2, "model_log_loss"}, {10, 2, ""}, {10, 20, "model_log_loss"}} {
		recent := report.TaskStats{Task: "y", Labels: 4000, Numbers: &report.NumberStats{Deviation: c.deviation}}
		gate := checks{Gate: new(job.Gate).Filled(), verdict: &report.Verdict{}}
		parent := rival{continued: true, recent: history{files: []report.FileStats{{Tasks: []report.TaskStats{recent}}}}}
		if gate.models(&pair{was: always(1), now: always(c.prediction)}, parent, false); failures(gate) != c.want {
			t.Errorf("%+v fails %q", c, failures(gate))
		}
	}
}
