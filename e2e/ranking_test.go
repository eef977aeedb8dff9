//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// shownItems returns requests of eight items, whose clicks depend on a word of the title and on the position.
func shownItems(t *testing.T, seed uint64, requests int) string {
	r, text := rand.New(rand.NewPCG(seed, 1)), []byte("request,item,title,position,clicked\n")
	for request := range requests {
		for position := 1; position <= 8; position++ {
			word := r.IntN(20)
			click := r.Float64() < (0.05+0.7*float64(word%2))/float64(position)
			text = fmt.Appendf(text, "r%d-%d,p%d,\"Word%d, size%d 红色!\",%d,%t\n", seed, request, r.IntN(20), word, r.IntN(300), position, click)
		}
	}
	return writeFile(t, "shown.csv", string(text))
}

type evaluated struct {
	Metrics []struct {
		By, Segment, Metric string
		Value, Difference   float64
	}
}

// of returns a metric of all records.
func (e evaluated) of(metric string) float64 {
	for _, m := range e.Metrics {
		if m.By == "" && m.Metric == metric {
			return m.Value
		}
	}
	return math.NaN()
}

func TestRequestsAreRankedAlikeOnAnyCluster(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir, later := t.TempDir(), shownItems(t, 2, 1500)
	job, work := filepath.Join(dir, "job.yaml"), filepath.Join(dir, "run")
	cli(t, 0, "init", shownItems(t, 1, 1500), "--group", "request", "--type", "title=text", "--out", job)
	// The window is smaller than the data, so that every lane shuffles its own records.
	run := []string{job, "--set", "train.epochs=3", "--set", "data.shuffle_window_rows=4000", "--set", "model.hidden=[16]"}
	result := decoded[struct {
		Hash    string `json:"model_hash"`
		Metrics map[string]struct{ Values map[string]float64 }
	}](t, 0, append([]string{"run", "--workdir", work}, run...)...)
	if ndcg := result.Metrics["test"].Values["ndcg"]; ndcg < 0.6 {
		t.Errorf("the NDCG is %v", ndcg)
	}
	killed := start(t, nil, append([]string{"run", "--set", "cluster={workers: 3, ps: 3, shards: 2}"}, run...)...)
	killed.HeldPast(35, limit)
	killed.Signal(syscall.SIGKILL, killed.Everyone()...)
	if got := killed.Result(limit).ModelHash; got != result.Hash {
		t.Errorf("the model is %s, and %s without kills on another cluster", got, result.Hash)
	}
	if e := decoded[evaluated](t, 0, "evaluate", "--model", work, "--data", later); math.Abs(e.of("mean_prediction")/e.of("mean_label")-1) > 0.15 {
		t.Errorf("after the final stage, the predictions are not calibrated: %+v", e)
	}

	with, _ := cli(t, 0, "predict", "--model", work, "--data", writeFile(t, "a.csv", "item,title,position\np1,word3 SIZE7 红色,8\np1,,2\n"))
	without, _ := cli(t, 0, "predict", "--model", work, "--data", writeFile(t, "b.jsonl", `{"item": "p1", "title": ["Word3!", "size7, 红色"]}`+"\n"+`{"item": "p1", "title": null}`))
	if with != without {
		t.Errorf("the position, or the spelling of the title, changes the scores:\n%s%s", with, without)
	}
	vectors, _ := cli(t, 0, "embed", "--model", work, "--field", "position", "--data", writeFile(t, "c.csv", "position\n1\n2\n"))
	if lines := strings.Fields(vectors); len(lines) != 3 || lines[1][1:] == lines[2][1:] {
		t.Errorf("the positions do not have their own embeddings:\n%s", vectors)
	}
	if _, said := cli(t, 64, "export", "--model", work, "--format", "onnx", "--out", filepath.Join(dir, "onnx")); !strings.Contains(said, "field title is a text") {
		t.Error(said)
	}
	apart := writeFile(t, "apart.csv", "request,item,clicked\n"+strings.Repeat("a,p1,1\nb,p2,0\nc,p3,0\n", 100))
	valid := writeFile(t, "valid.csv", "request,item,clicked\nd,p1,1\nd,p2,0\n")
	_, said := cli(t, 64, "run", writeFile(t, "short.yaml", "{data: {train: "+apart+", valid: "+valid+", group: request}, train: {listwise: 1}}"), "--workdir", work+"2")
	if !strings.Contains(said, `sort the files by column "request"`) {
		t.Error(said)
	}
}

func TestGradesOfLibSVMAreRankedByTheirQuery(t *testing.T) {
	t.Parallel()
	r, text := rand.New(rand.NewPCG(1, 1)), []byte{}
	for i := range 2400 {
		x := r.Float64()
		text = fmt.Appendf(text, "%d qid:%d 1:%.3f 2:%.3f # document %d\n", int(2*x+r.Float64()), i/8, x, r.Float64(), i)
	}
	file, work := writeFile(t, "judged.txt", string(text)), filepath.Join(t.TempDir(), "run")
	if said, _ := cli(t, 0, "run", file, "--workdir", work, "--set", "train.epochs=3"); !strings.Contains(said, "ndcg@10") {
		t.Error(said)
	}
	var result struct {
		Metrics map[string]struct{ Values map[string]float64 }
	}
	stored, err := os.ReadFile(filepath.Join(work, "result.json"))
	if err != nil || json.Unmarshal(stored, &result) != nil || result.Metrics["test"].Values["ndcg"] < 0.9 {
		t.Errorf("%v: %+v", err, result)
	}
	if ndcg := decoded[evaluated](t, 0, "evaluate", "--model", work, "--data", file).of("ndcg"); !(ndcg > 0.9) {
		t.Errorf("the NDCG is %v", ndcg)
	}
	if scores, _ := cli(t, 0, "predict", "--model", work, "--data", writeFile(t, "new.txt", "1:0.9 2:0.5\n1:0.1\n")); strings.Count(scores, "\n") != 3 {
		t.Error(scores)
	}
}
