package frontier

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// misled scores the candidates of a large model, whose encoded ones are larger and worse than predicted by some factors.
func misled(larger, worse float64, encoded *int) Scorer {
	return func(all []Candidate) (points []Point, _ error) {
		for _, c := range all {
			p := Point{Candidate: c, Bytes: 1 << 30, TableBytes: 1 << 30, ServerBytes: 1, Cost: 1}
			if c.Method != "" && c.Method != Full {
				bytes := 1e6 * (0.99 - c.Slack)
				if c.TableLoss > 0 {
					bytes = 100 / c.TableLoss
				}
				p.Shortfall, p.Predicted = 2e5/bytes, !c.Encoded
				if c.Encoded {
					*encoded++
					bytes, p.Shortfall = bytes*larger, p.Shortfall*worse
				}
				p.Bytes, p.TableBytes = int64(bytes), int64(bytes)
			}
			points = append(points, p)
		}
		return points, nil
	}
}

func TestAWrongPredictionBreaksNoPromise(t *testing.T) {
	for _, c := range []struct {
		budget        string
		larger, worse float64
		encodings     int
	}{{"1MB", 1, 1, 1}, {"1MB", 1.05, 1, 2}, {"1MB", 1.6, 1, 2}, {"auto", 1, 1, 1}, {"auto", 1, 1.5, 4}} {
		encodings := 0
		f, err := Search(job.Budget{Serving: c.budget}, misled(c.larger, c.worse, &encodings))
		if err != nil || f.Chosen == 0 {
			t.Fatalf("%+v: %+v, %v", c, f, err)
		}
		p := f.Points[f.Chosen-1]
		if !p.Encoded || p.Bytes > 1e6 && c.budget != "auto" || p.Shortfall > 1 || encodings > c.encodings {
			t.Errorf("%+v: after %d encodings it has chosen %+v", c, encodings, p)
		}
		predicted := 1 + slices.IndexFunc(f.Points, func(p Point) bool { return p.Predicted && p.TableLoss == 0 })
		if predicted == 0 {
			continue
		}
		f, err = newSearch(job.Budget{Serving: c.budget}, misled(c.larger, c.worse, &encodings)).run(predicted)
		if p := f.Points[predicted-1]; err != nil || !p.Encoded || p.Bytes > 1e6 {
			t.Errorf("%+v: point %d is %+v: %v", c, predicted, p, err)
		}
	}
}
