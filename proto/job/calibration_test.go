package job

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/model"
)

func TestEveryModelStartsAtTheBaseRate(t *testing.T) {
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: j},
spec: {data: {format: csv, train: [a.csv], fields: [{name: a}, {name: b}]}, train: {positive_weight: 2}}}`
	for _, name := range model.Names() {
		open, err := Parse("job.yaml", []byte(text), []string{"spec.model.name=" + name})
		if err != nil {
			t.Fatal(err)
		}
		j := open.Resolve(Facts{Records: 1_000_000, Positives: 0.01})
		net, err := j.Network()
		if err != nil {
			t.Fatal(err)
		}
		dense, err := j.Dense()
		if err != nil {
			t.Fatal(err)
		}
		var tensors, columns [][]float32 // all that is drawn at random is 0
		for _, d := range dense {
			values := make([]float32, d.Size)
			for i := range values {
				if d.Init.Kind == "constant" {
					values[i] = d.Init.Scale
				}
			}
			tensors = append(tensors, values)
		}
		for _, c := range net.Columns() {
			columns = append(columns, make([]float32, 2*c.Width))
		}
		logit := net.Forward(tensors, model.Input{N: 1, Columns: columns})[0]
		if want := math.Log(2.0 / 99); math.Abs(float64(logit)-want) > 1e-3 {
			t.Errorf("%s starts at the logit %v, want %v", name, logit, want)
		}
	}
}

func TestARefitComposesWithTheInheritedCalibration(t *testing.T) {
	j := &Job{Spec: Spec{Data: Data{NegativeRate: 0.1}, Calibration: Calibration{Slope: 0.8, Offset: 0.3}}}
	served := func(c Calibration, z float64) float64 { return float64(c.Slope)*z + float64(c.Offset) + math.Log(0.1) }
	c := j.Recalibrated(1.5, -0.2)
	for _, z := range []float64{-3, 0, 2} {
		if got, want := served(c, z), 1.5*served(j.Spec.Calibration, z)-0.2; math.Abs(got-want) > 1e-6 {
			t.Errorf("the logit %v is served as %v, want %v", z, got, want)
		}
	}
}
