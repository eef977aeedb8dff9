package explain

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// sampler has 20,000 records whose logit is a sum, a tenth of which validate.
func sampler(t *testing.T, bias float64, fields ...job.Field) (s *dataset.Sampler) {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	var b strings.Builder
	b.WriteString("label,user,shop,price\n")
	for range 20_000 {
		user, shop, price, label := r.IntN(100), r.IntN(3000), 1e4*r.Float64(), 0
		if r.Float64() < sigmoid(bias+math.Sin(float64(user))+price/5e3-1) {
			label = 1
		}
		fmt.Fprintf(&b, "%d,u%d,s%d,%.2f\n", label, user, shop, price)
	}
	file := filepath.Join(t.TempDir(), "a.csv")
	if err := os.WriteFile(file, []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := dataset.NewSampler(job.Data{Rules: job.RulesDefault, Format: "csv", Train: []string{file}, Holdout: &job.Holdout{Valid: 0.1}, Fields: fields}, dataset.Inventory{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func sample(t *testing.T, s *dataset.Sampler, split string, rows, want int64) *dataset.Sample {
	t.Helper()
	some, err := s.Sample(t.Context(), split, rows, want)
	if err != nil {
		t.Fatal(err)
	}
	return some
}

// The weights are right when the gradient of the penalized loss vanishes, also with large raw numbers and few positives.
func TestTheLinearBaselineReachesTheMinimum(t *testing.T) {
	t.Parallel()
	for _, bias := range []float64{0, -5} {
		s := sampler(t, bias, job.Field{Name: "user"}, job.Field{Name: "shop"}, job.Field{Name: "price", Type: "numeric"})
		train, valid := sample(t, s, "train", 18_000, 20_000), sample(t, s, "valid", 2000, 20_000)
		b := train.Batch(numbering.UpTo(len(train.Labels())))
		l := newBaseline(b)
		held := l.scorer(t.Context(), valid, numbering.UpTo(len(valid.Labels())))
		constant, err := held()
		if err != nil {
			t.Fatal(err)
		}
		penalty, err := l.fit(t.Context(), held)
		if err != nil {
			t.Fatal(err)
		}
		got, err := held()
		if err != nil {
			t.Fatal(err)
		}
		if got.AUC < 0.66 || got.LogLoss >= constant.LogLoss {
			t.Errorf("bias %v: AUC %.4f and log loss %.4f, and %.4f for a constant", bias, got.AUC, got.LogLoss, constant.LogLoss)
		}
		slopes, curvatures := make([]float64, len(l.weights)), make([]float64, len(l.weights))
		for r, label := range b.Labels {
			z, lo, hi := l.bias[0], b.Offsets[r*b.Fields], b.Offsets[(r+1)*b.Fields]
			for i := lo; i < hi; i++ {
				z += l.weights[1+l.feature.Find(b.Keys[i])] * b.Weights[i]
			}
			for i := lo; i < hi; i++ {
				f, p, x := 1+l.feature.Find(b.Keys[i]), sigmoid(float64(z)), float64(b.Weights[i])
				slopes[f], curvatures[f] = slopes[f]+x*(p-float64(label)), curvatures[f]+x*x*p*(1-p)
			}
		}
		for f, w := range l.weights {
			g, h := slopes[f]+penalty*float64(w), curvatures[f]+penalty
			if errors := math.Abs(g) / math.Sqrt(h); errors > 1 {
				t.Fatalf("bias %v: weight %d is %.2f standard errors from the minimum", bias, f, errors)
			}
		}
	}
}

func TestSamplesAreBoundedAndKeepTheSplitsApart(t *testing.T) {
	t.Parallel()
	s := sampler(t, 0, job.Field{Name: "user"})
	train, valid := sample(t, s, "train", 18_000, 20_000), sample(t, s, "valid", 2000, 20_000)
	if n := len(train.Labels()) + len(valid.Labels()); n != 20_000 || !train.Whole {
		t.Errorf("the whole splits have %d records", n)
	}
	some := sample(t, s, "train", 18_000, 1000)
	if n := len(some.Labels()); n < 900 || n > 1100 || some.Whole || !slices.Equal(some.Labels(), sample(t, s, "train", 18_000, 1000).Labels()) {
		t.Errorf("a sample of about 1000 has %d records, or other ones the next time", n)
	}
}

func TestCrossesFollowAShuffledColumn(t *testing.T) {
	t.Parallel()
	s := sample(t, sampler(t, 0, job.Field{Name: "user"}, job.Field{Name: "shop"}, job.Field{Name: "again", Column: "user"},
		job.Field{Name: "both", Cross: []string{"user", "shop"}}), "valid", 2000, 2000)
	own, other := s.Batch([]int{0}).Keys, s.Batch([]int{1}).Keys
	got := s.Mixed(nil, []int{0}, []int{1}, "user").Keys
	if !slices.Equal(got[:3], append(other[:1:1], own[1], other[2])) || got[3] == own[3] || got[3] == other[3] {
		t.Errorf("%v with the user of %v is %v", own, other, got)
	}
	if got := s.Columns(); !slices.Equal(got, []string{"user", "shop"}) {
		t.Errorf("the columns are %v", got)
	}
}

func TestRareLabelsAreAllDrawn(t *testing.T) {
	t.Parallel()
	labels := make([]float32, 10_000)
	labels[17], labels[9000] = 1, 1
	if rows := balanced(labels, 200); len(rows) != 200 || !slices.Contains(rows, 17) || !slices.Contains(rows, 9000) {
		t.Errorf("drawn: %v", rows)
	}
}

func TestIdsWithUnderscoresAreNoNumbers(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"12_3": false, "0x1p4": false, "12.3": true} {
		if _, ok := Number(text, ""); ok != want {
			t.Errorf("%s is a number: %v", text, ok)
		}
	}
}
