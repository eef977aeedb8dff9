package frontier

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// toy scores a model whose layers can be cut three times for nothing, while every cut of fields costs more than the one before.
func toy(all []Candidate) (points []Point, _ error) {
	for _, c := range all {
		layers, fields := strings.Count(c.Cuts, "l"), strings.Count(c.Cuts, "f")
		p := Point{Candidate: c, ShapeLoss: 1e-4*math.Pow(float64(fields), 3) + 0.05*float64(max(0, layers-3)),
			Bytes: 3000 + 80_000>>layers, ServerBytes: 1e7, Cost: int64(4000 / (1 + fields))}
		switch limit, _ := job.ParseBytes(c.Budget, 1e6); {
		case strings.Contains(c.Cuts, "d") || layers > 5 || fields > 9:
			p.Refused = "no"
		case c.Method == Full:
			p.TableBytes = 1e6
		case c.TableLoss > 0:
			p.TableBytes = int64(2000 / math.Sqrt(c.TableLoss))
		case strings.HasSuffix(c.Budget, "%"):
			p.TableBytes = int64(limit)
		case c.Method != "":
			if p.TableBytes = min(int64(limit)-p.Bytes, 150_000); p.TableBytes <= 0 {
				p.Refused = "too small"
			}
		}
		if p.Bytes += p.TableBytes; c.Method != Full && p.TableBytes > 0 {
			p.Shortfall = (p.ShapeLoss + math.Pow(2000/float64(p.TableBytes), 2)) / 0.004
		}
		points = append(points, p)
	}
	return points, nil
}

func TestTheChosenPointIsWhatTheBudgetAsksFor(t *testing.T) {
	for budget, right := range map[job.Budget]func(Point) bool{
		{Serving: "auto"}:              func(p Point) bool { return p.Shortfall <= 1 && p.Shortfall > 0.7 },
		{Serving: "50KB"}:              func(p Point) bool { return p.Bytes <= 50_000 && p.Bytes > 45_000 },
		{Serving: "3%"}:                func(p Point) bool { return p.TableBytes == 30_000 },
		{Serving: "1GB"}:               func(p Point) bool { return p.Shortfall < 0.15 && p.Bytes < 200_000 },
		{Serving: "auto", Cost: "12%"}: func(p Point) bool { return p.Cost <= 480 && p.Cost > 400 },
		{Serving: "auto", Cost: "1%"}:  nil,
		{Serving: "3KB"}:               nil,
	} {
		f, err := Search(budget, toy)
		if err != nil || len(f.Points) < 5 || len(f.Points) > 8 || f.Points[0].Method != Full || (f.Chosen == 0) != (right == nil) {
			t.Fatalf("%+v: %+v, %v", budget, f, err)
		}
		if right == nil {
			continue
		}
		if p := f.Points[f.Chosen-1]; !right(p) || strings.Count(p.Cuts, "l") < 3 {
			t.Errorf("%+v: it chooses %+v", budget, p)
		}
	}
}

func TestTheFullModelStaysIfNothingIsAsGood(t *testing.T) {
	f, err := Search(job.Budget{Serving: "auto"}, func(all []Candidate) ([]Point, error) {
		points, err := toy(all)
		for i := range points {
			points[i].Shortfall *= 1e6
		}
		return points, err
	})
	if err != nil || f.Chosen != 1 {
		t.Errorf("%+v, %v", f, err)
	}
}

func TestAnInterruptedSearchComputesOnlyWhatIsMissingOrDamaged(t *testing.T) {
	dir, budget := t.TempDir(), job.Budget{Serving: "auto"}
	b, err := checkpoint.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	store, computed, lost := Store{Buckets: []checkpoint.Bucket{b}, Hash: "a"}, 0, errors.New("lost")
	var got *Frontier
	for err = lost; errors.Is(err, lost); {
		got, err = Search(budget, store.Scorer(t.Context(), func(all []Candidate) error {
			points, _ := toy(all[:1])
			text, err := json.Marshal(points[0])
			if computed++; computed == 5 {
				err = os.Truncate(filepath.Join(dir, store.name(Candidate{}, PointFile)), 60)
			}
			return cmp.Or(err, store.Put(t.Context(), all[0], PointFile, text), lost)
		}))
	}
	if want, _ := Search(budget, toy); err != nil || !reflect.DeepEqual(got, want) || computed != want.Candidates+1 {
		t.Errorf("after %d candidates it has %+v, %v; want %+v", computed, got, err, want)
	}
}
