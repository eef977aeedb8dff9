package budget

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
	"github.com/fathom-train/fathom/worker/untrained"
)

func TestCountingSplitsATableThatTheDataAccountFor(t *testing.T) {
	defer func(n int) { keysInMemory = n }(keysInMemory)
	keysInMemory = 100
	ctx, root := t.Context(), t.TempDir()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	write := func(users int) error {
		text := []byte("label,user,item\n")
		for i := range 5000 {
			text = fmt.Appendf(text, "%d,u%d,i%d\n", i%3%2, i%users, i%7)
		}
		return os.WriteFile(filepath.Join(root, "train.csv"), text, 0o600)
	}
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: counted}, spec: {defaults: none, 
data: {format: csv, train: [train.csv], fields: [{name: user}, {name: item}, {name: rate, cross: [user], statistic: target}]},
model: {name: fm}, train: {batch_size: 1000, embedding_init: {kind: normal, scale: 0.3}}}}`), []string{"spec.data.root=" + root})
	must(err, write(500))
	data, err := dataset.OpenScoring(ctx, j.Spec.Data, "train", quiet)
	must(err)
	records, err := probe.Read(ctx, data, "train", 10_000)
	must(err, data.Close())
	model := filepath.Join(root, "model")
	_, err = untrained.Write(ctx, model, j, slices.Values(records.Pieces))
	var want *probe.Score
	must(err, probe.With(ctx, model, func(m *probe.Model) (err error) {
		want, err = probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, records.Pieces)
		return err
	}))
	for users, c := range map[int]struct {
		tables      int
		frequencies []float32
	}{500: {3, []float32{2, 2, 0}}, 1000: {3, []float32{1, 1, 0}}, 250: {1, []float32{4, unreadTimes / 5, 0}}} {
		must(write(users))
		m, err := openUncounted(ctx, model, dataPlace{root: root}, false)
		must(err)
		got, err := probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, records.Pieces)
		must(err)
		user := shard.NewHasher("user")
		frequencies, err := m.frequenciesOf(ctx, 0, []shard.Key{user.String("u1"), user.String("u499"), user.String("u500")})
		must(err, m.close())
		near := func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-6 }
		if len(m.Plan.Tables) != c.tables || !slices.EqualFunc(frequencies, c.frequencies, near) || !slices.Equal(got.Losses, want.Losses) {
			t.Errorf("%d users: %d tables, frequencies %v and loss %v, want %v and %v", users, len(m.Plan.Tables), frequencies, got.LogLoss, c, want.LogLoss)
		}
	}
}
