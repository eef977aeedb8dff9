package scoring

import (
	"fmt"
	"maps"
	"math"
	"math/bits"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/untrained"
)

// entangled returns a model with much interaction between so many columns, and some records for it.
func entangled(t *testing.T, columns int) (*Model, []Record) {
	fields := []string{"{name: price, type: numeric, transform: quantile, edges: [0, 1, 2]}", "{name: title, type: text}", "{name: both, cross: [price, c0]}",
		"{name: position, scoring_value: '1'}"}
	r, records := rand.New(rand.NewPCG(1, 2)), make([]Record, 4)
	for i := range records {
		records[i] = Record{"price": fmt.Sprint(2 * r.Float64()), "title": fmt.Sprintf("Red scarf, size %d", i), "look": fmt.Sprintf("[%v, 1]", r.Float64())}
	}
	for c := range columns - 3 {
		fields = append(fields, fmt.Sprintf("{name: c%d}", c))
		for _, record := range records {
			record[fmt.Sprint("c", c)] = fmt.Sprint(r.IntN(50))
		}
	}
	j := must(job.Parse("job.yaml", fmt.Appendf(nil, `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: m}
spec:
  defaults: none
  data: {format: jsonl, train: [train.jsonl], fields: [%s], dense: [{name: look, size: 2}]}
  model: {name: deepfm, embedding_dim: 4, hidden: [8]}
  train: {embedding_init: {kind: normal, scale: 0.3}}`, strings.Join(fields, ", ")), nil))
	v, read := must(request.NewValues(j.Spec.Data)), new(request.Records)
	for _, record := range records {
		for name, text := range record {
			must(0, v.Add(v.Column([]byte(name)), request.Text([]byte(text.(string)))))
		}
	}
	v.Take(read, len(records))
	dir := filepath.Join(t.TempDir(), "model")
	must(untrained.Write(t.Context(), dir, j, slices.Values([]*dataset.Batch{&read.Batch})))
	m := must(Open(t.Context(), dir, nil))
	t.Cleanup(func() { must(0, m.Close()) })
	return m, records
}

func logit(p float32) float64 { return math.Log(float64(p) / (1 - float64(p))) }

// shapley follows the definition, and asks only for predictions.
func shapley(t *testing.T, m *Model, record Record, background []Record) map[string]float64 {
	columns, values := slices.Sorted(maps.Keys(record)), map[string]float64{}
	n := len(columns)
	for _, other := range background {
		mixed := make([]Record, 1<<n)
		for subset := range mixed {
			mixed[subset] = Record{}
			for c, column := range columns {
				mixed[subset][column] = []Record{other, record}[subset>>c&1][column]
			}
		}
		p := must(m.Predict(t.Context(), mixed))
		for subset := range mixed {
			k := float64(bits.OnesCount(uint(subset)))
			for c, column := range columns {
				if subset>>c&1 == 0 {
					share := math.Gamma(k+1) * math.Gamma(float64(n)-k) / math.Gamma(float64(n)+1)
					values[column] += share * (logit(p[subset|1<<c][0]) - logit(p[subset][0])) / float64(len(background))
				}
			}
		}
	}
	return values
}

func TestExplanationsAreShapleyValues(t *testing.T) {
	for _, c := range []struct {
		columns, background int
		tolerance           float64 // a share of the largest contribution
	}{{6, 0, 1e-4}, {6, 3, 1e-4}, {12, 0, 0.05}, {12, 3, 0.05}} {
		m, records := entangled(t, c.columns)
		record, background := records[0], records[1:1+c.background]
		x := must(m.Explain(t.Context(), record, background))[0]
		if again := must(m.Explain(t.Context(), record, background))[0]; !maps.Equal(x.Contributions, again.Contributions) {
			t.Errorf("%+v: a second explanation differs", c)
		}
		if len(background) == 0 {
			background = []Record{nil} // all its values are missing
		}
		want := shapley(t, m, record, background)
		sum, largest, off := float64(x.Base), 0.0, 0.0
		for column, value := range want {
			sum += float64(x.Contributions[column])
			largest = max(largest, math.Abs(value))
			off = max(off, math.Abs(value-float64(x.Contributions[column])))
		}
		t.Logf("%+v: off by %.2g of %.2g", c, off, largest)
		if len(x.Contributions) != c.columns || largest < 0.05 || off > c.tolerance*largest || math.Abs(sum-logit(x.Prediction)) > 1e-5 {
			t.Errorf("%+v: %+v adds up to %v, want %v and %v", c, x, sum, want, logit(x.Prediction))
		}
	}
}

func TestARankerNeedsNoColumnForAScoringValue(t *testing.T) {
	m, _ := entangled(t, 4)
	r := must(m.begin(t.Context()))
	defer r.Close()
	if columns := r.Model().Data.TowerColumns(false); slices.Contains(columns, "position") {
		t.Errorf("a user must have the columns %v", columns)
	}
}

func TestALargeBackgroundIsRefused(t *testing.T) {
	m, records := entangled(t, 4)
	if _, err := m.Explain(t.Context(), records[0], slices.Repeat(records, 9)); err == nil || !strings.Contains(err.Error(), "from 1 to 32") {
		t.Error(err)
	}
}
