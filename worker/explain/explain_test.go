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
	"github.com/fathom-train/fathom/worker/report"
)

// sampler has 20,000 records whose logit is a sum, a tenth of which validate.
func sampler(t *testing.T, fields ...job.Field) (s *dataset.Sampler) {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	var b strings.Builder
	b.WriteString("label,user,shop,price\n")
	for range 20_000 {
		user, shop, price, label := r.IntN(100), r.IntN(3000), 1e4*r.Float64(), 0
		if r.Float64() < sigmoid(math.Sin(float64(user))+price/5e3-1) {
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

func TestSamplesAreBoundedAndKeepTheSplitsApart(t *testing.T) {
	t.Parallel()
	s := sampler(t, job.Field{Name: "user"})
	train, valid := sample(t, s, "train", 18_000, 20_000), sample(t, s, "valid", 2000, 20_000)
	if n := len(train.Labels()) + len(valid.Labels()); n != 20_000 {
		t.Errorf("the whole splits have %d records", n)
	}
	some := sample(t, s, "train", 18_000, 1000)
	if n := len(some.Labels()); n < 900 || n > 1100 || !slices.Equal(some.Labels(), sample(t, s, "train", 18_000, 1000).Labels()) {
		t.Errorf("a sample of about 1000 has %d records, or other ones the next time", n)
	}
}

func TestCrossesFollowAShuffledColumn(t *testing.T) {
	t.Parallel()
	s := sample(t, sampler(t, job.Field{Name: "user"}, job.Field{Name: "shop"}, job.Field{Name: "again", Column: "user"},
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

func TestARareLabelGetsALargerSample(t *testing.T) {
	// A million samples give each of the two columns 20,000 records, and the segments 25,000.
	s := samples{Sampler: sampler(t, job.Field{Name: "user"}, job.Field{Name: "shop"}), work: 1_000_000}
	for _, c := range []struct {
		scores report.Quality
		want   int64
	}{
		{report.Quality{MeanLabel: new(0.5)}, 40_000},
		{report.Quality{MeanLabel: new(0.875)}, 160_000},
		{report.Quality{MeanLabel: new(0.001)}, scoredRecords},
		{report.Quality{MeanLabel: new(0.5), Effective: 900}, scoredRecords},
		{report.Quality{}, scoredRecords},
	} {
		s.scores = map[string]report.Quality{"valid": c.scores}
		if got := s.needed("valid"); got != c.want {
			t.Errorf("%d records are drawn for %+v, want %d", got, c.scores, c.want)
		}
	}
}
