package report

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestResultHoldsTheJobsOutcome(t *testing.T) {
	t.Parallel()
	r, err := New(jobtest.Done())
	if err != nil {
		t.Fatal(err)
	}
	second := Quality{AUC: 0.71, LogLoss: 0.55, Samples: 100}
	want := &Result{
		Job: "small", SpecDigest: "d1", ModelHash: "00112233445566778899aabbccddeeff",
		Metrics:          map[string]Quality{"valid": second, "test": {AUC: 0.70, LogLoss: 0.56, Samples: 100}},
		Epochs:           []Epoch{{Epoch: 1, Step: 10, Valid: &Quality{AUC: 0.61, LogLoss: 0.65, Samples: 100}}, {Epoch: 2, Step: 20, Valid: &second}},
		KeptEpoch:        2,
		Tables:           []Table{{"linear", 1234, 1234, 4936, 14808}, {"dense", 0, 1, 4, 12}},
		SamplesPerSecond: 500, WallSeconds: 8, TrainSeconds: 4,
		CPUSeconds: map[string]float64{"ps": 2.5, "worker": 4}, Processes: map[string]int{"ps": 3, "worker": 2},
		TeacherAUC: 0.75, Splits: map[string]uint64{"train": 1000, "valid": 100, "test": 100}, Steps: 20,
		Cluster: Cluster{2, 3, 3, 4}, Versions: version.Read(),
	}
	if d := cmp.Diff(want, r); d != "" {
		t.Errorf("result (-want +got):\n%s", d)
	}
	if share, ok := r.teacherShare(); !ok || math.Abs(share-0.8) > 1e-9 {
		t.Errorf("share of the teacher %v %v, want 0.8", share, ok)
	}
}

func TestTheValidationOfARestoredModelCounts(t *testing.T) {
	scores := []*proto.Score{
		{Split: "valid", Auc: .7, Best: true}, {Split: "valid", Auc: .8, Best: true}, {Split: "valid", Auc: .75}, {Split: "test", Auc: .78},
	}
	for restored, want := range map[bool]float64{true: .8, false: .75} {
		r := Result{Metrics: map[string]Quality{}}
		r.addScores(scores, "", restored)
		if got := r.Metrics["valid"].AUC; float64(got) != want || r.Metrics["test"].AUC != .78 || len(r.Epochs) != 3 {
			t.Errorf("restored %v: valid %v, want %v; %+v", restored, got, want, r)
		}
	}
}

func TestTeacherShareNeedsATeacherAndATest(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]Result{
		"no teacher":   {Metrics: map[string]Quality{"test": {AUC: 0.7}}},
		"no test":      {TeacherAUC: 0.8},
		"blind teller": {Metrics: map[string]Quality{"test": {AUC: 0.7}}, TeacherAUC: 0.5},
	} {
		if share, ok := r.teacherShare(); ok {
			t.Errorf("%s: share %v", name, share)
		}
	}
}

func TestResultFileHasTheFixedKeysAndIsWhole(t *testing.T) {
	t.Parallel()
	r, err := New(jobtest.Done())
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "result.json")
	if err := os.WriteFile(path, bytes.Repeat([]byte("old"), 10000), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := WriteFile(path, r); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		ModelHash string                        `json:"model_hash"`
		Metrics   map[string]map[string]float64 `json:"metrics"`
	}
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	if got.ModelHash != r.ModelHash || got.Metrics["test"]["auc"] != 0.70 || got.Metrics["test"]["logloss"] != 0.56 {
		t.Errorf("result.json holds %+v", got)
	}
	left, err := filepath.Glob(filepath.Join(filepath.Dir(path), "*"))
	if err != nil || len(left) != 1 {
		t.Errorf("files left: %v %v, want only result.json", left, err)
	}
	if err := WriteFile(filepath.Join(path, "x"), r); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("error %v, want one that names the file", err)
	}
}

func TestResultOfAnUnreadableSpecIsAnError(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	s.Spec = []byte("{")
	if _, err := New(s); err == nil {
		t.Error("no error")
	}
}

func TestSummaryFitsEightyColumns(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	s.Tables = append(s.Tables, &proto.TableStatus{Name: "embedding", Rows: 1 << 40, Parameters: 1 << 45, Bytes: 1 << 47, StateBytes: 1 << 49})
	r, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	r.Restarts = map[string]int{"ps-1": 2, "coordinator": 1}
	r.Search = searchedResult().Search
	r.Search.FullParameters, r.Search.Best.Parameters, r.Search.Scored, r.Search.Screened = 1<<45, 1<<44, 1<<20, 1<<19
	r.Search.CPUSeconds = map[string]float64{"supernet": 1, "search": 1 << 30}
	var out bytes.Buffer
	r.WriteSummary(&out)
	for line := range strings.Lines(out.String()) {
		if n := len([]rune(line)); n > 81 || strings.Contains(line, "…") {
			t.Errorf("%d characters, or cut off: %s", n, line)
		}
	}
	for _, want := range []string{
		"small: done in 8.0s",
		"valid      100  0.7100    0.5500",
		"best possible test AUC on these generated data: 0.7500",
		"512.0 TiB", "500 samples/s", "ps 2.5s, worker 4.0s", "workers 2, servers 3, shards 4, replicas 3",
		"restarts coordinator once, ps-1 2 times", "00112233445566778899aabbccddeeff",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, out.String())
		}
	}
}

func TestSummaryWithoutEvaluation(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	s.Scores, s.Tables = nil, s.Tables[:1]
	r, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	r.WriteSummary(&out)
	if !strings.Contains(out.String(), "no split was evaluated") || strings.Contains(out.String(), "best possible") || strings.Contains(out.String(), "\nall ") {
		t.Errorf("summary:\n%s", out.String())
	}
}

// Of a job that goes on from a model, the steps are counted on from those of that model.
func TestTheSpeedIsThatOfThisJob(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	s.Spec = bytes.Replace(s.GetSpec(), []byte(`"spec":{`), []byte(`"spec":{"from":{"model":"/models/1","state_hash":"`+s.GetModelHash()+`"},`), 1)
	s.SamplesPerSecond = 250
	r, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	if r.SamplesPerSecond != 250 {
		t.Errorf("%v samples a second", r.SamplesPerSecond)
	}
}

func TestAPageNamesTheRestartsThatTheCoordinatorHasSeen(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	s.Restarts = map[string]uint32{"ps-1": 2}
	r, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	var page bytes.Buffer
	if err := (&Page{Runs: []*Run{{Result: r}}}).Write(&page); err != nil {
		t.Fatal(err)
	}
	if want := "were started again: ps-1"; !strings.Contains(page.String(), want) {
		t.Errorf("the page does not say %q", want)
	}
}
