//go:build linux

package serving

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
)

// ensemble writes that of the two models. Its scores are the means of theirs.
func ensemble(t *testing.T) trained {
	t.Helper()
	first, second := model(t, 0), model(t, 1)
	m, e := trained{dir: filepath.Join(t.TempDir(), "ensemble")}, &artifact.Ensemble{Name: "clicks"}
	if err := artifact.WriteEnsemble(m.dir, e, []string{first.dir, second.dir}); err != nil {
		t.Fatal(err)
	}
	m.hash = e.StateHash
	for i := range records {
		m.scores = append(m.scores, float32((float64(first.scores[i])+float64(second.scores[i]))/2))
	}
	return m
}

func TestEnsembleIsServedAndReplacedLikeAnyModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	single, both := model(t, 0), ensemble(t)
	if got := predicted(t, both.dir, filepath.Join(shared, "0", "clicks.csv")); !slices.Equal(got, both.scores) {
		t.Errorf("fathom predict gives %v, want %v", got[:5], both.scores[:5])
	}
	copied := filepath.Join(t.TempDir(), "copy")
	process.CLI(t, 0, "export", "--model", both.dir, "--out", copied)
	both.dir = copied
	p := place{t, t.TempDir()}
	p.publish("1", single, whole)
	s := serve(t, "--model", "clicks="+p.dir)
	answers := func(m trained) {
		t.Helper()
		s.until("model "+m.hash+" answers", func() bool {
			hash, err := s.check((*server).predict, 0, 1, single, both)
			return err == nil && hash == m.hash
		})
	}
	p.publish("2", both, whole)
	answers(both)
	for name, ask := range protocols {
		for _, to := range []int{1, len(records)} {
			if _, err := s.check(ask, 0, to, both); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	p.publish("3", single, whole)
	answers(single)
	process.CLI(t, 0, "store", "back", p.dir)
	answers(both)
	if out, _ := process.CLI(t, 0, "store", "list", p.dir, "-o", "json"); !strings.Contains(out, both.hash) {
		t.Errorf("the store does not list the ensemble:\n%s", out)
	}
}

func TestEnsembleIsNeverTakenForOneOfItsMembers(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir, data := ensemble(t).dir, filepath.Join(shared, "0")
	for _, args := range [][]string{
		{"export", "--model", dir, "--precision", "int8", "--out", filepath.Join(t.TempDir(), "out")},
		{"run", filepath.Join(data, "job.yaml"), "--from", dir},
	} {
		if _, said := process.CLI(t, 64, args...); !strings.Contains(said, "ensemble of 2 models") || !strings.Contains(said, "member-1") {
			t.Errorf("%s says: %s", args[0], said)
		}
	}
	second := filepath.Join(dir, "member-2")
	if err := os.RemoveAll(second); err != nil {
		t.Fatal(err)
	}
	predict := []string{"predict", "--model", dir, "--data", filepath.Join(data, "clicks.csv")}
	if _, said := process.CLI(t, 64, predict...); !strings.Contains(said, "member-2") {
		t.Errorf("without a member, predict says: %s", said)
	}
	if err := os.CopyFS(second, os.DirFS(model(t, 0).dir)); err != nil {
		t.Fatal(err)
	}
	if _, said := process.CLI(t, 1, predict...); !strings.Contains(said, "member-2 has another model") {
		t.Errorf("with another member, predict says: %s", said)
	}
}
