package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
)

const feedbackStart = 1_700_000_000

// timed gives the model of write a time column.
var timed = []string{"spec.data.fields=[{name: page}, {name: month, column: time, part: month}]"}

func eventsIn(folder string) intake.Config {
	c := intake.Defaults
	c.Folder = folder
	return c
}

// takeFeedback does the work of Run for feedback until the test ends.
func takeFeedback(t *testing.T, s *Server) {
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.feedbackOf.feedback.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// publishWith publishes a model whose scores all are 0.3.
func publishWith(t *testing.T, place string, number uint64, sets ...string) string {
	name := fmt.Sprintf("%06d", number)
	write(t, filepath.Join(place, name), name, constant{step: number, sets: sets}, 0.3)
	if err := artifacttest.SetNewest(t.Context(), place, name); err != nil {
		t.Fatal(err)
	}
	return place
}

func learning(t *testing.T, place, folder string) *Server {
	s, _ := serving(t, Config{Models: []Source{{Name: "clicks", Location: place}}, Events: eventsIn(folder)})
	takeFeedback(t, s)
	return s
}

// drifting returns a labelled record for every minute from one on. Page "hot" has the label rate 0.8, and the others 0.2.
func drifting(n, first int) (records []string) {
	rng := rand.New(rand.NewPCG(uint64(first), 1))
	for i := first; i < first+n; i++ {
		page, rate := fmt.Sprint("p", i%7), 0.2
		if i%5 == 0 {
			page, rate = "hot", 0.8
		}
		records = append(records, fmt.Sprintf(`{"fathom_id": %d, "page": %q, "time": %d, "label": %t}`, i, page, feedbackStart+60*i, rng.Float64() < rate))
	}
	return records
}

func sendFeedback(t *testing.T, s *Server, records []string) {
	t.Helper()
	for some := range slices.Chunk(records, 100) {
		code, text := posted(s, "/v1/feedback", `{"records": [`+strings.Join(some, ",\n")+"]}")
		if want := fmt.Sprintf(`{"taken":%d}`+"\n", len(some)); code != http.StatusOK || text != want {
			t.Fatalf("%d %s", code, text)
		}
	}
}

const probe = `"context": {"time": 1700060000}, "candidates": [{"page": "hot"}, {"page": "p1"}]`

// probed returns the scores of the pages "hot" and "p1".
func probed(t *testing.T, s *Server, query string) [2]float32 {
	t.Helper()
	var got struct{ Predictions [2]float32 }
	code, text := posted(s, "/v1/predict"+query, "{"+probe+"}")
	if err := json.Unmarshal([]byte(text), &got); err != nil || code != http.StatusOK {
		t.Fatalf("%d %s", code, text)
	}
	return got.Predictions
}

// reaches waits for some scores.
func reaches(t *testing.T, s *Server, what string, want [2]float32) {
	t.Helper()
	for late := time.Now().Add(20 * time.Second); probed(t, s, "") != want; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(late) {
			t.Fatalf("%s, the scores are %v, want %v", what, probed(t, s, ""), want)
		}
	}
}

func TestScoresAreAFunctionOfTheSetOfFeedback(t *testing.T) {
	t.Parallel()
	place, folder := publishWith(t, t.TempDir(), 1, timed...), t.TempDir()
	frozen := probed(t, replica(t, place), "")
	reaches(t, learning(t, place, t.TempDir()), "without feedback", frozen)

	first, beside := learning(t, place, folder), learning(t, place, folder)
	records := drifting(1000, 0)
	sendFeedback(t, first, records)
	want := probed(t, learning(t, place, folder), "") // as after a restart
	if math.Abs(float64(want[0])-0.8) > 0.12 || math.Abs(float64(want[1])-0.2) > 0.12 {
		t.Fatalf("the scores are %v, and the label rates 0.8 and 0.2", want)
	}
	reaches(t, first, "in the server that took the labels", want)
	reaches(t, beside, "in a server of the same folder", want)

	twice := slices.Concat(records, records)
	rand.New(rand.NewPCG(5, 6)).Shuffle(len(twice), func(a, b int) { twice[a], twice[b] = twice[b], twice[a] })
	ownFolder := t.TempDir()
	shuffled := learning(t, place, ownFolder)
	sendFeedback(t, shuffled, twice)
	reaches(t, shuffled, "with shuffled and repeated labels", want)
	if lines := strings.Count(strings.Join(contents(t, ownFolder), ""), "\n"); lines != len(records) {
		t.Errorf("a follower would train on %d records, want %d", lines, len(records))
	}

	for _, file := range feedbackFiles(t, folder) {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	reaches(t, beside, "after the files are deleted", frozen)
}

func feedbackFiles(t *testing.T, folder string) []string {
	files, err := filepath.Glob(filepath.Join(folder, "feedback-*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func contents(t *testing.T, folder string) (all []string) {
	for _, file := range feedbackFiles(t, folder) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(text))
	}
	return all
}

func TestErasedAndDamagedLinesDoNotCount(t *testing.T) {
	t.Parallel()
	place, folder := publishWith(t, t.TempDir(), 1, timed...), t.TempDir()
	s, without := learning(t, place, folder), learning(t, place, t.TempDir())
	records := drifting(500, 0)
	isHot := func(record string) bool { return strings.Contains(record, "hot") }
	sendFeedback(t, s, records)
	sendFeedback(t, without, slices.DeleteFunc(records, isHot))
	texts := contents(t, folder)
	for i, file := range feedbackFiles(t, folder) {
		kept := slices.DeleteFunc(slices.Collect(strings.Lines(texts[i])), isHot)
		damaged := []string{"{\"fathom_id\": \n", `{"fathom_id": "x", "page": {"a": []}, "label": 1, "fathom_at_us": 1}` + "\n"}
		if err := os.WriteFile(file, []byte(strings.Join(slices.Insert(kept, len(kept)/2, damaged...), "")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	reaches(t, s, "after the erasure", probed(t, without, ""))
}

func TestLinesThatAreCorrectedInTheirFileCountAsCorrected(t *testing.T) {
	t.Parallel()
	place, folder := publishWith(t, t.TempDir(), 1, timed...), t.TempDir()
	s := learning(t, place, folder)
	sendFeedback(t, s, drifting(500, 0))
	before, texts := probed(t, s, ""), contents(t, folder)
	for i, file := range feedbackFiles(t, folder) { // the files grow, as they do when lines are added
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(texts[i], `"hot"`, `"warm"`)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := probed(t, learning(t, place, folder), "")
	if want == before {
		t.Fatalf("the corrections leave the scores at %v", want)
	}
	reaches(t, s, "after the corrections", want)
}

func TestAVersionCountsOnlyTheFeedbackThatItLacks(t *testing.T) {
	t.Parallel()
	place, folder := publishWith(t, t.TempDir(), 1, timed...), t.TempDir()
	frozen := probed(t, replica(t, place), "")
	s := learning(t, place, folder)
	sendFeedback(t, s, drifting(1000, 0))
	corrected := probed(t, s, "")
	_, newest := job.ParseFeedback(slices.Max(feedbackFiles(t, folder)))
	for i, version := range []struct {
		what, set string
		want      [2]float32
	}{
		{"has not trained on the feedback", "spec.train.epochs=2", corrected},
		{"has trained on the files", fmt.Sprint("spec.data.feedback_until=", newest), frozen},
	} {
		publishWith(t, place, uint64(2+i), timed[0], version.set)
		s.models["clicks"].look(t.Context(), time.Now())
		if got := probed(t, s, fmt.Sprint("?version=", 2+i)); got != version.want {
			t.Errorf("a version that %s gives %v, want %v", version.what, got, version.want)
		}
	}
	goBack(t, s, "", http.StatusOK)
	if got := probed(t, s, ""); got != corrected {
		t.Errorf("after a rollback the scores are %v, want %v", got, corrected)
	}
}

func TestAllRoutesAndExplanationsFollowFeedback(t *testing.T) {
	t.Parallel()
	s := learning(t, publishWith(t, t.TempDir(), 1), t.TempDir()) // its records have no times
	sendFeedback(t, s, drifting(1000, 0))
	hot := probed(t, s, "")[0]
	if hot < 0.4 {
		t.Fatalf("the score is %v, and the label rate 0.8", hot)
	}
	for path, body := range map[string]string{
		"/v1/models/clicks:predict": `{"instances": [{"page": "hot"}]}`,
		"/v2/models/clicks/infer":   `{"inputs": [{"name": "page", "datatype": "BYTES", "shape": [1], "data": ["hot"]}]}`,
	} {
		if code, text := posted(s, path, body); !strings.Contains(text, fmt.Sprint("[", hot, "]")) {
			t.Errorf("%s answers %d %s, want %v", path, code, text, hot)
		}
	}
	var got struct {
		Explanations []struct {
			Base          float64
			Contributions map[string]float64
		}
	}
	_, text := posted(s, "/v1/predict", `{"explain": true, `+probe+"}")
	if err := json.Unmarshal([]byte(text), &got); err != nil {
		t.Fatal(err)
	}
	x := got.Explanations[0]
	if sum := x.Base + x.Contributions["page"] + x.Contributions["fathom_feedback"]; math.Abs(sum-math.Log(float64(hot/(1-hot)))) > 1e-5 {
		t.Errorf("%+v does not add up to the logit of %v", x, hot)
	}
}

func TestBadFeedbackIsToldWhatIsWrong(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	s := learning(t, publishWith(t, t.TempDir(), 1, timed...), folder)
	const good = `{"fathom_id": "a", "page": "p", "label": 1}` // it gets the server's time
	for second, want := range map[string]string{
		`{"page": "p", "label": 1}`:                                         `records[1]: it needs \"fathom_id\"`,
		`{"fathom_id": "b", "page": "p", "label": null}`:                    `records[1]: it needs its label, in the column \"label\"`,
		`{"fathom_id": "b", "page": "p", "label": 2}`:                       `records[1]: column \"label\": label is`,
		`{"fathom_id": "b", "page": "p", "label": 1, "time": "2099-01-01"}`: "more than a day ahead",
		`{"fathom_id": "b", "page": [[]], "label": 1}`:                      "records[1]: lists and objects",
		`7`:                                  "records[1]: want an object",
		good + `], "events": [`:              `want {\"records\"`,
		strings.Repeat(good+",", 1e4) + good: "more than 10000 records",
	} {
		if code, text := posted(s, "/v1/feedback", `{"records": [`+good+","+second+"]}"); code/100 != 4 || !strings.Contains(text, want) {
			t.Errorf("%.80s gets %d %s, want %s", second, code, text, want)
		}
	}
	if files := feedbackFiles(t, folder); len(files) > 0 {
		t.Errorf("refused requests have left %v", files)
	}
	for want, sets := range map[string][]string{"--events FOLDER": nil, "has the type regression": {"spec.data.tasks=[{name: y, type: regression}]"}} {
		other := replica(t, publishWith(t, t.TempDir(), 1, sets...))
		if code, text := posted(other, "/v1/feedback", `{"records": []}`); code != http.StatusNotFound || !strings.Contains(text, want) {
			t.Errorf("%d %s, want %s", code, text, want)
		}
	}
}
