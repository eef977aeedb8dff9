package trainer_test

import (
	"context"
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Rows that a candidate drops read as zeros; they are those that the survey counts.
func TestCandidatesAreScoredWithoutTheirDroppedRows(t *testing.T) {
	ctx := context.Background()
	cl := trained(t, `spec.search={rows: [0.3, 0.6, 1], widths: [0, 2, 4]}`)
	tr := cl.trainer(t)
	survey, err := tr.Survey(ctx, cl.steps(), 0)
	if err != nil {
		t.Fatal(err)
	}
	space, err := survey.Space([]string{"a", "b", "c", "d", "e", "f"}, []int{0, 2, 4}, []float64{0.3, 0.6, 1})
	if err != nil {
		t.Fatal(err)
	}
	for i, of := range survey.Tables {
		n := int64(0)
		for _, c := range of.Classes {
			n += c
		}
		if n != of.Kept || n == 0 {
			t.Errorf("table %d: norms of %d rows, %d are kept", i, n, of.Kept)
		}
		// The last column of a row is how often its value occurred, and with the label 1.
		_, w, _, err := cl.states[0].Scan(false, run, cl.steps(), uint16(i), 0, int(of.Rows))
		if err != nil {
			t.Fatal(err)
		}
		train, _ := cl.data.Split("train")
		uses, ones, width := 0.0, 0.0, len(w)/int(of.Rows)
		for u := width - 1; u < len(w); u += width {
			uses += float64(w[u-1]) / supernet.UsesUnit
			ones += float64(w[u]) / supernet.UsesUnit
		}
		epochs := float64(cl.job.Spec.Train.Epochs)
		if want := float64(train.Rows()) * epochs; width != 1+4+2 || uses != want {
			t.Errorf("table %d has rows of %d weights, used %v times, want %v", i, width, uses, want)
		}
		var b dataset.Batch
		if err := train.Read(ctx, &b, 0, train.Rows()); err != nil {
			t.Fatal(err)
		}
		want := 0.0
		for _, y := range b.Labels {
			want += float64(y) * epochs
		}
		if ones != want {
			t.Errorf("table %d counts the label 1 %v times, want %v", i, ones, want)
		}
	}
	split, _ := cl.data.Split("valid")
	none := strategy.NewCandidate(make([]int, 6))
	o := space.Request([]strategy.Candidate{space.Largest(), space.Smallest(), space.Largest()}, 1)
	o.Candidates[1] = o.Candidates[0] // full widths, the fewest rows
	all := []float32{9, 9, 9, 9, 9, 9}
	o.Candidates, o.Above = append(o.Candidates, o.Candidates[0], none), append(o.Above, all, o.Above[0])
	got, err := tr.EvaluateCandidates(ctx, "valid", cl.steps(), 0, split.Rows(), o)
	if err != nil {
		t.Fatal(err)
	}
	whole, err := tr.Evaluate(ctx, "valid", cl.steps(), 0, split.Rows())
	if err != nil {
		t.Fatal(err)
	}
	text := func(a *eval.Accumulator) string { return string(a.Append(nil)) }
	if text(got[0]) != text(whole) || text(got[2]) != text(whole) {
		t.Error("the candidate of all rows is not the supernet")
	}
	if text(got[1]) == text(whole) || text(got[1]) == text(got[3]) {
		t.Error("dropping some rows changes nothing, or drops all")
	}
	if text(got[3]) != text(got[4]) {
		t.Error("without any rows the model is not that of width 0")
	}
	for _, bad := range []strategy.ScoreRequest{{Candidates: o.Candidates, Above: o.Above[:1], Share: 1}, {Candidates: o.Candidates[:1], Above: [][]float32{{1}}, Share: 1}} {
		if _, err := tr.EvaluateCandidates(ctx, "valid", cl.steps(), 0, 10, bad); err == nil {
			t.Error("rows of another number of candidates or tables were taken")
		}
	}
}

// A learned vector in the place of pruned rows makes another model, the same for any
// shards, and its row is always kept.
func TestPrunedRowsMayReadALearnedVector(t *testing.T) {
	const spec = "spec.search={pruning: {learning_rate: 0.1, weight: 0.01}, rows: [0.5, 1], oov: "
	plain := trained(t, spec+"false}")
	cl, _ := sameAnywhere(t, spec+"true}")
	if cl.hash() == plain.hash() {
		t.Error("the vector makes no difference")
	}
	survey, err := cl.trainer(t).Survey(context.Background(), cl.steps(), 0)
	if err != nil {
		t.Fatal(err)
	}
	before, err := plain.trainer(t).Survey(context.Background(), plain.steps(), 0)
	if err != nil {
		t.Fatal(err)
	}
	for i, of := range survey.Tables {
		n := int64(0)
		for _, c := range of.Classes {
			n += c
		}
		if of.Kept != n+1 || of.Rows != before.Tables[i].Rows+1 {
			t.Errorf("table %d has %d rows and keeps %d, of which %d have norms; without the vector it has %d", i, of.Rows, of.Kept, n, before.Tables[i].Rows)
		}
	}
}

// Soft thresholds rise by themselves, by whichever workers and shards, and the survey
// counts what they leave.
func TestSoftThresholdsArePEPs(t *testing.T) {
	ctx := context.Background()
	for _, per := range []string{job.PerField, job.PerDimension, job.PerFeature, job.PerValue} {
		spec := "spec.search={strategy: pep, pruning: {kind: soft, learning_rate: 1, per: " + per + "}}"
		cl, _ := sameAnywhere(t, spec)
		survey, err := cl.trainer(t).Survey(ctx, cl.steps(), 0)
		if err != nil {
			t.Fatal(err)
		}
		if single := per == job.PerDimension || per == job.PerValue; survey.ByDimension != single {
			t.Errorf("per %s: dimensions are chosen one by one: %v", per, survey.ByDimension)
		}
		dropped := int64(0)
		for i, of := range survey.Tables {
			_, w, rows, err := cl.states[0].Scan(false, run, cl.steps(), uint16(i), 0, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			kept, squares := int64(0), make([]float64, 4)
			for u := range rows {
				row, some := w[u*len(w)/rows:], false
				for k, v := range row[1:5] { // behind the first-order weight
					own := func(at int) float64 { return 1 / (1 + math.Exp(-float64(row[at]))) }
					at := map[string]func() float64{
						job.PerField:     func() float64 { return float64(survey.Thresholds[i]) },
						job.PerDimension: func() float64 { return float64(survey.Thresholds[4*i+k]) },
						job.PerFeature:   func() float64 { return own(5) },
						job.PerValue:     func() float64 { return own(5 + k) },
					}[per]()
					if at < 1e-6 || at >= 1 { // it began at 3e-7
						t.Fatalf("per %s: a threshold of table %d is %v", per, i, at)
					}
					left := max(0, math.Abs(float64(v))-at)
					some = some || left > 0
					squares[k] += left * left
				}
				if some {
					kept++
				}
			}
			dropped += of.Rows - of.Kept
			if of.Kept != kept || of.Rows != int64(rows) {
				t.Errorf("per %s: the survey keeps %d of %d rows of table %d, want %d of %d", per, of.Kept, of.Rows, i, kept, rows)
			}
			for k, want := range squares {
				if got := of.Moments[k].Float64(); math.Abs(got-want) > 1e-4*want {
					t.Errorf("per %s: dimension %d of table %d has the squares %v, want %v", per, k, i, got, want)
				}
			}
		}
		if dropped == 0 {
			t.Errorf("per %s: no row fell below its threshold", per)
		}
	}
}

// Weight decay moves the thresholds of all rows and weights at every step, also of those
// that the step does not reach: as long as they are small it is all that moves them.
func TestSoftThresholdsOfRowsRiseAtEveryStep(t *testing.T) {
	const rate, decay = 0.2, 0.001
	for _, per := range []string{job.PerFeature, job.PerValue} {
		cl := trained(t, "spec.train.optimizer.version=1", // the second version approximates the missed steps
			"spec.search={strategy: pep, pruning: {learning_rate: 0.2, weight: 0.001, per: "+per+"}}")
		want, m, v := -15., 0., 0. // Adam as in the paper
		for step := 1; step <= int(cl.steps()); step++ {
			g := decay * want
			m, v = 0.9*m+0.1*g, 0.999*v+0.001*g*g
			want -= rate * m / (1 - math.Pow(0.9, float64(step))) / (math.Sqrt(v/(1-math.Pow(0.999, float64(step)))) + 1e-8)
		}
		for i := range 6 {
			_, w, rows, err := cl.states[0].Scan(false, run, cl.steps(), uint16(i), 0, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			width := len(w) / rows
			for u := range rows {
				for _, s := range w[u*width+5 : (u+1)*width] {
					if math.Abs(float64(s)-want) > 1e-3 {
						t.Fatalf("per %s: row %d of table %d has %v behind %d steps, want %v", per, u, i, s, cl.steps(), want)
					}
				}
			}
		}
	}
}

// The thresholds rise while the regulariser outweighs the loss.
func TestThresholdsAreTrained(t *testing.T) {
	cl := trained(t, supernetJob)
	dense, err := cl.job.Dense()
	if err != nil {
		t.Fatal(err)
	}
	values := make([][]float32, len(dense))
	last := len(dense) - 1
	values[last] = make([]float32, dense[last].Size)
	if err := cl.client.Pull(context.Background(), cl.steps(), nil, values); err != nil {
		t.Fatal(err)
	}
	if len(values[last]) != 6 {
		t.Fatalf("thresholds %v, want one per field", values[last])
	}
	for f, v := range values[last] {
		if v == 0 {
			t.Errorf("the threshold of field %d did not move", f)
		}
	}
}

// With a threshold for every row, a step moves them, together with what their table
// shares, by as much as it moves the table's without; the survey compares every row
// with its own.
func TestEveryRowMayHaveAThreshold(t *testing.T) {
	ctx := context.Background()
	spec := func(per string) string {
		return "spec.search={sampling: none, pruning: {learning_rate: 0.1, weight: 0.01, per: " + per + "}}"
	}
	sums := func(per string) []float64 {
		cl := newCluster(t, parse(t, spec(per)), 1)
		cl.trainAll(t, [][]int{{0, 1, 2, 3}}, 1)
		survey, err := cl.trainer(t).Survey(ctx, 1, 0)
		if err != nil {
			t.Fatal(err)
		}
		all := make([]float64, len(survey.Tables))
		for i := range all {
			all[i] = float64(survey.Thresholds[i])
			_, w, rows, err := cl.states[0].Scan(false, run, 1, uint16(i), 0, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			for u := 5; per == job.PerFeature && u < rows*6; u += 6 {
				all[i] += float64(w[u])
			}
		}
		return all
	}
	field, feature := sums(job.PerField), sums(job.PerFeature)
	for i := range field {
		if d := math.Abs(field[i] - feature[i]); field[i] == 0 || d > 1e-5*math.Abs(field[i]) {
			t.Errorf("table %d: its threshold is %v, those of its rows come to %v", i, field[i], feature[i])
		}
	}

	cl, _ := sameAnywhere(t, spec(job.PerFeature))
	if instead, _ := sameAnywhere(t, "spec.search={oov: true, pruning: {learning_rate: 0.1, weight: 0.01, per: feature}}"); instead.hash() == cl.hash() {
		t.Error("a vector for pruned rows makes no difference")
	}
	survey, err := cl.trainer(t).Survey(ctx, cl.steps(), 0)
	if err != nil {
		t.Fatal(err)
	}
	differ := false
	for i, of := range survey.Tables {
		_, w, rows, err := cl.states[0].Scan(false, run, cl.steps(), uint16(i), 0, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		kept, shared := int64(0), int64(0)
		for u := range rows {
			row, at := w[u*6:(u+1)*6], survey.Thresholds[i] // first-order weight, embedding, threshold
			if supernet.L1.Keeps(row[1:5], at+row[5]) {
				kept++
			}
			if supernet.L1.Keeps(row[1:5], at) {
				shared++
			}
		}
		if of.Kept != kept || of.Rows != int64(rows) {
			t.Errorf("table %d: the survey keeps %d of %d rows, want %d of %d", i, of.Kept, of.Rows, kept, rows)
		}
		differ = differ || kept != shared
	}
	if !differ {
		t.Error("what rows add to their threshold makes no difference: the test sees nothing")
	}
}
