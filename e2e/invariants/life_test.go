//go:build linux

package invariants

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
)

// impression is a made-up record. logit is what its item and its site contribute.
type impression struct {
	*rand.Rand
	number int
	cells  map[string]any
	logit  float64
}

// effect is a number that is always the same for a value.
func effect(value any) float64 {
	h := fnv.New32()
	fmt.Fprint(h, value)
	return 1.5 * math.Sin(float64(h.Sum32()))
}

func (r *impression) click() []float64 {
	p := 1 / (1 + math.Exp(0.5-r.logit))
	r.cells["clicked"] = int(p + r.Float64())
	return []float64{p}
}

// clickOfUser adds a field with enough values to get a statistic, which a small model folds.
func (r *impression) clickOfUser() []float64 {
	user := fmt.Sprint("u", r.IntN(60))
	r.cells["user"] = user
	r.logit += effect(user) / 2
	return r.click()
}

func (r *impression) amount() []float64 {
	mean := 50 + 5*r.logit
	r.cells["amount"] = fmt.Sprintf("%.2f", mean+8*r.NormFloat64())
	return []float64{mean}
}

// list adds a column of five values, which all count.
func (r *impression) list(column, prefix, separator string) {
	var values []string
	for range 5 {
		value := fmt.Sprintf("%s%c", prefix, 'a'+r.IntN(20))
		values = append(values, value)
		r.logit += effect(value) / 5
	}
	r.cells[column] = strings.Join(values, separator)
}

// jobKind has the flags of fathom init, and behind a semicolon those of the first run. label completes a record, and returns the best predictions for it, or none
// for an event.
type jobKind struct {
	flags string
	label func(*impression) []float64
}

// jobKinds gets a row for every feature that changes what a job is.
var jobKinds = map[string]jobKind{
	"clicks":          {"", (*impression).click},
	"validation file": {"--valid VALID", (*impression).click},
	"few epochs":      {"; --set model.name=deepfm --set train.optimizer.version=3 --set train.batch_size=128", (*impression).clickOfUser},
	"regression":      {"--label amount", (*impression).amount},
	"tasks":           {"--label clicked --label amount", func(r *impression) []float64 { return append(r.click(), r.amount()...) }},
	"classes": {"--label outcome", func(r *impression) []float64 {
		p := 1 / (1 + math.Exp(-r.logit))
		r.cells["outcome"] = []string{"away", "basket", "checkout"}[int(p+r.Float64())*(1+r.IntN(2))]
		return []float64{1 - p, p / 2, p / 2}
	}},
	"statistics": {"", (*impression).clickOfUser},
	"text": {"--type title=text", func(r *impression) []float64 {
		r.list("title", "word", " ")
		return r.click()
	}},
	"histories": {"", func(r *impression) []float64 {
		r.list("hist_item", "i", "|")
		return r.click()
	}},
	"event log": {"", func(r *impression) []float64 {
		user := r.IntN(300)
		r.cells["user"] = fmt.Sprint("u", user)
		r.cells["item"] = fmt.Sprint("i", user%10+10*r.IntN(8))
		delete(r.cells, "site")
		return nil
	}},
	"ranking": {"--group request", func(r *impression) []float64 {
		r.cells["request"] = fmt.Sprint("r", r.number/5)
		return r.click()
	}},
}

// days writes the records of some days into a folder of their own. Every day replaces two of 30 items.
func (k jobKind) days(t *testing.T, first, days, perDay int) (file string, records []map[string]any, truth []float64) {
	random := rand.New(rand.NewPCG(uint64(first), uint64(perDay)))
	var lines []string
	for i := range days * perDay {
		day := first + i/perDay
		item := fmt.Sprint("i", 2*day+random.IntN(30))
		site := fmt.Sprint("s", random.IntN(4))
		when := time.Date(2026, 3, day, 0, i%perDay/5, 0, 0, time.UTC).Format(time.DateTime)
		r := impression{random, first*100_000 + i, map[string]any{"time": when, "item": item, "site": site}, effect(item) + effect(site)/2}
		truth = append(truth, k.label(&r)...)
		records = append(records, r.cells)
		var line []string
		for _, name := range slices.Sorted(maps.Keys(r.cells)) {
			line = append(line, fmt.Sprint(r.cells[name]))
		}
		lines = append(lines, strings.Join(line, ",")+"\n")
	}
	header := strings.Join(slices.Sorted(maps.Keys(records[0])), ",") + "\n"
	return process.WriteFile(t, fmt.Sprintf("day%d.csv", first), header+strings.Join(lines, "")), records, truth
}

// judge compares a model with the truth of new records of a day, and returns its size.
func (k jobKind) judge(t *testing.T, model string, day int) (bytes int64) {
	t.Helper()
	file, records, truth := k.days(t, day, 1, 500)
	if len(truth) == 0 {
		judgeLists(t, model, records)
	} else {
		judgeScores(t, predict(t, model, file), truth, len(records))
	}
	manifest, err := artifact.ReadManifest(model)
	if err == nil {
		bytes, err = manifest.Bytes()
	}
	if err != nil {
		t.Fatal(err)
	}
	return bytes
}

// judgeLists wants nearly all of some events in the served lists of their users, who each like only eight items.
func judgeLists(t *testing.T, model string, events []map[string]any) {
	t.Helper()
	s := serve(t, model)
	found := 0
	for _, e := range events[:100] {
		_, list := s.post(t, "/v1/recommend", marshal(t, map[string]any{"user": e["user"]}))
		if strings.Contains(list, fmt.Sprintf("%q", e["item"])) {
			found++
		}
	}
	if found < 90 {
		t.Errorf("the lists have %d of 100 later events", found)
	}
}

func judgeScores(t *testing.T, got, truth []float64, records int) {
	t.Helper()
	outputs := len(truth) / records
	for output := range outputs {
		var predicted, sum, squares, wrong float64
		for i := output; i < len(truth); i += outputs {
			predicted += got[i]
			sum += truth[i]
			squares += truth[i] * truth[i]
			wrong += (got[i] - truth[i]) * (got[i] - truth[i])
		}
		explained := 1 - wrong/(squares-sum*sum/float64(records))
		t.Logf("output %d: it explains %.2f of the variance, at %.2f times the true mean", output, explained, predicted/sum)
		if !(explained > 0.85) || math.Abs(predicted/sum-1) > 0.15 {
			t.Error("want over 0.85 of the variance, and the mean within 15 %")
		}
	}
}

// choiceOf returns the point that a budget has chosen, and the number of points.
func choiceOf(t *testing.T, folder string) (frontier.Point, int) {
	t.Helper()
	var result struct{ Frontier frontier.Frontier }
	text, err := os.ReadFile(folder + "/result.json")
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	if err != nil || result.Frontier.Chosen == 0 {
		t.Fatalf("%s has no chosen point: %v", folder, err)
	}
	return result.Frontier.Points[result.Frontier.Chosen-1], len(result.Frontier.Points)
}

// keepsChoice wants an update to repeat the first choice. Its size alone would miss a search that begins again and is lucky.
func keepsChoice(t *testing.T, folder string, first frontier.Point) {
	t.Helper()
	p, points := choiceOf(t, folder)
	searchedAgain := points > 2 && first.Method != frontier.Full
	if searchedAgain || p.FieldCount != first.FieldCount || !slices.Equal(p.Hidden, first.Hidden) {
		t.Errorf("%s chooses %+v among %d points, after %+v", folder, p, points, first)
	}
}

// The job of fathom init gets a budget, an update by --from, and a quiet day by a follower, whose model is served.
func TestEveryKindOfJobLivesOn(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for name, k := range jobKinds {
		t.Run(name, func(t *testing.T) {
			if slices.Contains([]string{"clicks", "regression", "classes", "histories"}, name) {
				tier.Long(t)
			}
			t.Parallel()
			history, _, _ := k.days(t, 1, 4, 1500)
			valid, _, _ := k.days(t, 4, 1, 1000)
			job := filepath.Join(filepath.Dir(history), "job.yaml")
			ofInit, ofRun, _ := strings.Cut(strings.Replace(k.flags, "VALID", valid, 1), ";")
			process.CLI(t, 0, append([]string{"init", history, "--out", job}, strings.Fields(ofInit)...)...)
			run := []string{"run", job, "--budget", "auto", "--set", "train.epochs=3", "--workers", "1", "--shards", "1"}
			first := process.StartRun(t, nil, append(run, strings.Fields(ofRun)...)...)
			first.Result(process.Limit)
			chosen, _ := choiceOf(t, first.Workdir)
			if name == "statistics" && chosen.Cuts == chosen.Trainable() {
				t.Errorf("the first model has the cuts %q, so no kind of job tests a folded one", chosen.Cuts)
			}
			sizes := []int64{k.judge(t, first.Workdir+"/artifact", 4)}
			if err := os.Remove(valid); err != nil { // an update needs no old file
				t.Fatal(err)
			}

			many, few := 2100, 1100  // enough records to cut a model, and too few
			if name == "event log" { // its model stores every event, so larger days would outgrow the bound on the sizes
				many, few = 1500, 900
			}
			today, _, _ := k.days(t, 5, 1, many)
			second := process.StartRun(t, nil, "run", today, "--from", first.Workdir, "--fail-on-gate")
			second.Result(process.Limit)
			sizes = append(sizes, k.judge(t, second.Workdir+"/artifact", 5))
			keepsChoice(t, second.Workdir, chosen)

			quiet, records, truth := k.days(t, 6, 1, few)
			follower := process.StartRun(t, nil, "run", filepath.Dir(quiet), "--follow", "--from", second.Workdir)
			follower.Logged("model=000001 hash=", process.Limit)
			sizes = append(sizes, k.judge(t, follower.Workdir+"/models/000001", 6))
			keepsChoice(t, follower.Workdir+"/models/000001", chosen)
			if float64(slices.Max(sizes)) > 1.3*float64(slices.Min(sizes)) {
				t.Errorf("the models have %v bytes", sizes)
			}
			if len(truth) == 0 {
				return // its lists came from a server
			}
			served := serve(t, follower.Workdir).scores(t, "/v1/predict", marshal(t, map[string]any{"records": records}))
			sameScores(t, "the server", served, predict(t, follower.Workdir, quiet), 0)
		})
	}
}

// A follower of a folder keeps the features that it began with, although the later files have another column.
func TestAFollowerGuessesItsJobOnce(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	first, _, _ := jobKinds["clicks"].days(t, 1, 4, 500)
	folder := filepath.Dir(first)
	args := []string{"run", folder, "--follow", "--set", "train.epochs=2"}
	r := process.StartRun(t, nil, args...)
	r.Logged("model=000001 hash=", process.Limit)
	r.KillAll()

	second, _, _ := jobKinds["text"].days(t, 5, 4, 500)
	if err := errors.Join(os.Remove(first), os.Rename(second, filepath.Join(folder, "day5.csv"))); err != nil {
		t.Fatal(err)
	}
	if _, said := process.CLI(t, 64, append(args, "--workdir", r.Workdir, "--label", "site")...); !strings.Contains(said, "repeat its first command") {
		t.Errorf("of another label it says: %s", said)
	}
	process.StartRunIn(t, r.Workdir, nil, args...).Logged("model=000002 hash=", process.Limit)
	manifest, err := artifact.ReadManifest(r.Workdir + "/models/000002")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(manifest.Job), "title") {
		t.Errorf("the second model has the job %s", manifest.Job)
	}
}
