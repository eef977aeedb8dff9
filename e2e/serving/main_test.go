//go:build linux

// Package serving asks real servers for scores, and does to them and asks of them what happens where
// many others ask, too.
package serving

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

const limit = process.Limit

func TestMain(m *testing.M) { os.Exit(run(m)) }

// shared is the folder of what all tests use. The first model creates it, because every process of fathom runs TestMain, too.
var shared = filepath.Join(os.TempDir(), fmt.Sprint("serving", rand.Uint64()))

func run(m *testing.M) int {
	defer os.RemoveAll(shared)
	return process.Main(m)
}

// job has a field of every kind. It trains in less than a second.
const job = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  defaults: none
  data:
    format: csv
    train: [clicks.csv]
    valid: [valid.csv]
    fields: [{name: user}, {name: page}, {name: tags, separator: "|"}, {name: age, type: numeric}]
  model: {name: deepfm, embedding_dim: 4, hidden: [16, 8], batch_norm: true}
  train: {epochs: 1, batch_size: 200, optimizer: {name: adam, learning_rate: 0.01}}
`

// columns are those of records, which have the texts of a file.
var columns = []string{"user", "page", "tags", "age"}

// records are those that the models are trained on and asked for.
var records = func() (all [][]string) {
	rng := rand.New(rand.NewPCG(7, 1))
	one := func(of ...string) string { return of[rng.IntN(len(of))] }
	for range 500 {
		all = append(all, []string{strconv.Itoa(rng.IntN(50)), one("home", "café", "", "a b", "\U0001f600"), one("", "Drama", "Drama|7", "7|Comedy|Drama"), one("", "1", "2.5", "1e2")})
	}
	return all
}()

// trained is an exported model, and what fathom predict says of the records.
type trained struct {
	dir, hash string
	scores    []float32
}

// models are two of one job, which differ in their seed.
var models [2]struct {
	once sync.Once
	trained
}

// model trains one of the models, once for all tests.
func model(t *testing.T, n int) trained {
	t.Helper()
	m := &models[n]
	m.once.Do(func() {
		dir := filepath.Join(shared, strconv.Itoa(n))
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		var text, valid strings.Builder
		fmt.Fprintln(&text, "label,"+strings.Join(columns, ","))
		valid.WriteString(text.String())
		for _, r := range records {
			odd := strings.ContainsAny(r[0][len(r[0])-1:], "13579") // these users click
			fmt.Fprintf(&text, "%t,%s\n", odd, strings.Join(r, ","))
			fmt.Fprintf(&valid, "%t,%s,5\n", odd, strings.Join(r[:3], ",")) // no training record has this age
		}
		write(t, filepath.Join(dir, "valid.csv"), valid.String())
		write(t, filepath.Join(dir, "clicks.csv"), text.String())
		write(t, filepath.Join(dir, "job.yaml"), job)
		args := append([]string{"run", filepath.Join(dir, "job.yaml"), "--set", fmt.Sprintf("spec.train.seed=%d", n)}, process.Alone...)
		hash := process.StartRunIn(t, filepath.Join(dir, "run"), nil, args...).Result(limit).ModelHash
		scores := predicted(t, filepath.Join(dir, "run", "artifact"), filepath.Join(dir, "clicks.csv"))
		m.trained = trained{dir: filepath.Join(dir, "run", "artifact"), hash: hash, scores: scores}
	})
	if m.hash == "" {
		t.Fatal("the model could not be trained in another test")
	}
	return m.trained
}

// predicted returns the scores that fathom predict gives to the file with the records.
func predicted(t *testing.T, model, data string) (scores []float32) {
	t.Helper()
	out, _ := process.CLI(t, 0, "predict", "--model", model, "--data", data)
	lines := strings.Fields(out)[1:]
	for _, line := range lines {
		score, _, _ := strings.Cut(line, ",") // the label follows
		p, err := strconv.ParseFloat(score, 32)
		if err != nil {
			t.Fatal(err)
		}
		scores = append(scores, float32(p))
	}
	if len(scores) != len(records) {
		t.Fatalf("%d scores of %d records", len(scores), len(records))
	}
	return scores
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
