//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// visits writes records whose label depends on the user and the item. Every session is new, and the effect of the ad has a sign.
func visits(t *testing.T, name string, seed uint64, n int, adSign float64) string {
	r, text := rand.New(rand.NewPCG(seed, 2)), []byte("label,user,item,ad,session\n")
	for i := range n {
		user, item, ad := math.Floor(math.Pow(3000, r.Float64())), float64(r.IntN(300)), float64(r.IntN(300))
		p := 1 / (1 + math.Exp(2*math.Sin(user*user)+math.Sin(item*item)+adSign*math.Cos(ad*ad)))
		text = fmt.Appendf(text, "%d,u%v,i%v,a%v,s%d-%d\n", int(p+r.Float64()), user, item, ad, seed, i/2)
	}
	return writeFile(t, name, string(text))
}

func writeVisitsJob(t *testing.T, heldOutAdSign float64) string {
	return writeFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: visits}, spec: {
  data: {format: csv, train: [%s], valid: [%s], test: [%s],
    fields: [{name: user}, {name: item}, {name: ad}, {name: session}, {name: rate, cross: [user], statistic: target}]},
  model: {name: fm, embedding_dim: 8}, cluster: {workers: 1, ps: 1, shards: 2},
  train: {epochs: 1, batch_size: 256, optimizer: {name: adam, learning_rate: 0.02}}}}`,
		visits(t, "train.csv", 1, 30000, 1), visits(t, "valid.csv", 2, 5000, heldOutAdSign), visits(t, "test.csv", 3, 5000, heldOutAdSign)))
}

// budgetResult is what a run or an export says of its budgets.
type budgetResult struct {
	Budget struct {
		Full, Exported struct {
			Bytes float64 `json:"table_file_bytes"`
			AUC   float64
		}
		Tables []struct {
			Name    string
			Kept    int
			LeftOut string `json:"left_out"`
		}
	}
	Frontier  frontier.Frontier
	IDs       []struct{ Rows, Waiting, Expired int }
	Baselines []struct {
		Bytes, Passes float64
		Lead          struct {
			AUC    float64
			Margin float64 `json:"auc_margin"`
		} `json:"winner_minus_baseline"`
	}
}

func budgetIn(t *testing.T, output string) (b budgetResult) {
	t.Helper()
	if err := json.Unmarshal([]byte(output), &b); err != nil {
		t.Fatal(err)
	}
	return b
}

func budgetOf(t *testing.T, r *fathomRun) budgetResult {
	t.Helper()
	r.Result(limit)
	return budgetIn(t, r.Stdout.String())
}

// bytesIn is the size of the files that match a pattern.
func bytesIn(t *testing.T, pattern ...string) (bytes float64) {
	files, _ := filepath.Glob(filepath.Join(pattern...)) // the patterns are valid
	for _, name := range files {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		bytes += float64(info.Size())
	}
	return bytes
}

func TestAServingBudgetIsACeilingForTheFiles(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeVisitsJob(t, -1)
	r := start(t, nil, "run", job, "--budget", "0.4%", "--set", "spec.train.seed=1",
		"--set", "spec.data.test=["+visits(t, "long.csv", 3, 40000, -1)+"]") // which is scored in several blocks
	b, model := budgetOf(t, r).Budget, filepath.Join(r.Workdir, "artifact")
	export := func(size string) string {
		dir := filepath.Join(t.TempDir(), "model")
		cli(t, 0, "export", "--checkpoint", filepath.Join(r.Workdir, "checkpoints"), "--serving-budget", size, "--out", dir)
		return dir
	}
	whole := export("none")
	full := bytesIn(t, whole, "table*")
	if got := bytesIn(t, model, "table*"); got > 0.004*full || got < 0.0036*full || got != b.Exported.Bytes || full != b.Full.Bytes {
		t.Errorf("the tables take %v of %v bytes, and the result says %+v", got, full, b)
	}
	plain := 1 + slices.IndexFunc(budgetIn(t, r.Stdout.String()).Frontier.Points, func(p frontier.Point) bool { return p.Method == frontier.TablesOnly })
	said, _ := cli(t, 0, "export", "--model", r.Workdir, "--point", fmt.Sprint(plain), "--out", filepath.Join(t.TempDir(), "plain"), "-o", "json")
	if got := fmt.Sprint(budgetIn(t, said).Budget.Tables[2:4]); got != "[{ad 0 harmful} {session 0 nearly always unknown}]" || b.Exported.AUC < b.Full.AUC+0.02 {
		t.Errorf("the ads mislead and the sessions are new, but the result says %+v", b)
	}
	if !judge(t, "predict", "--model", model, "--split", "test").AsReported {
		t.Error("predict gives another score than the export did")
	}
	out := filepath.Join(t.TempDir(), "out")
	for _, c := range []struct {
		want string
		args []string
	}{
		{"--serving-budget none", []string{"export", "--model", model, "--precision", "int8", "--out", out}},
		{"--serving-budget none", []string{"export", "--model", model, "--since", whole, "--out", out}},
		{"continue from its checkpoint", []string{"run", job, "--from", model, "--workdir", t.TempDir()}},
	} {
		if _, said := cli(t, 64, c.args...); !strings.Contains(said, c.want) {
			t.Errorf("%v says: %s", c.args, said)
		}
	}
	if cli(t, 0, "export", "--model", model, "--out", out); !judge(t, "predict", "--model", out, "--split", "test").AsReported {
		t.Error("a copy has another score")
	}
}

func TestAModelWithoutABudgetIsShrunkAfterwards(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	r := start(t, nil, "run", writeVisitsJob(t, 1), "--set", "spec.checkpoint.at_end=true")
	r.Result(limit)
	var found []string
	for _, model := range []string{r.Workdir, filepath.Join(r.Workdir, "artifact")} { // the first has a checkpoint
		out := filepath.Join(t.TempDir(), "out")
		said, _ := cli(t, 0, "export", "--model", model, "--serving-budget", "15KB", "--out", out, "-o", "json")
		b := budgetIn(t, said).Budget
		if found = append(found, fmt.Sprint(b)); bytesIn(t, out, "*") > 15_000 || b.Exported.AUC < b.Full.AUC-0.005 || len(b.Tables) < 3 {
			t.Errorf("%s gives %v bytes: %+v", model, bytesIn(t, out, "*"), b)
		}
	}
	if found[0] != found[1] {
		t.Errorf("the checkpoint and the artifact give different models: %v", found)
	}
}

func TestBudgetsGiveOneModelAndLastFromDayToDay(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, budgets := writeVisitsJob(t, 1), []string{"--budget", "5%", "--training-budget", "500KB"}
	check := func(what string, r *fathomRun) {
		t.Helper()
		b, rows, expired := budgetOf(t, r), 0, 0
		for _, ids := range b.IDs {
			rows, expired = rows+ids.Rows, expired+ids.Expired
		}
		// The smallest row has 40 bytes of numbers, 8 for its occurrences, and 32 for its key and the index.
		if s := b.Budget; rows*80 > 500_000 || expired < 5000 || s.Exported.Bytes > 0.05*s.Full.Bytes || s.Exported.AUC < max(0.75, s.Full.AUC-0.003) {
			t.Errorf("%s: %+v", what, b)
		}
	}
	first := start(t, nil, append([]string{"run", job}, budgets...)...)
	check("the first day", first)

	other := start(t, nil, append([]string{"run", job, "--ps", "3", "--replicas", "3", "--shards", "3", "--workers", "2"}, budgets...)...)
	leader, goOn := other.HeldPast(60, limit)
	other.Signal(syscall.SIGKILL, leader)
	goOn()
	if other.Result(limit); other.Artifact() != first.Artifact() {
		t.Error("another cluster that loses a server exports other files")
	}

	day := visits(t, "day.csv", 4, 30000, 1)
	next := []string{"run", job, "--from", first.Workdir, "--set", "spec.data.train=[" + day + "]", "--set", "spec.data.order=time"}
	second := start(t, nil, append(next, "--fail-on-gate")...)
	check("the second day", second)
	follower := start(t, nil, append(next, "--follow")...)
	follower.Logged("model=000001 hash=", limit)
	published, _ := cli(t, 0, "export", "--model", filepath.Join(follower.Workdir, "models"), "--out", filepath.Join(t.TempDir(), "copy"), "-o", "json")
	if got, want := budgetIn(t, published).Budget, budgetIn(t, second.Stdout.String()).Budget; !reflect.DeepEqual(got, want) {
		t.Errorf("a follower publishes %+v, want %+v", got, want)
	}
}

func TestAResumedRunFinishesItsComparison(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	r := start(t, nil, "run", writeVisitsJob(t, 1), "--budget", "0.5%", "--compare")
	r.HeldLogged("visits-hashed", limit)
	r.KillAll()
	b := budgetOf(t, startIn(t, r.Workdir, nil, "run", "--resume"))
	if len(b.Baselines) != 2 {
		t.Fatalf("the baselines are %+v", b.Baselines)
	}
	for _, of := range b.Baselines {
		if math.Abs(of.Bytes/b.Budget.Exported.Bytes-1) > 0.02 || of.Passes != 1 || !(of.Lead.Margin > 0 && of.Lead.Margin < 0.02) {
			t.Errorf("a baseline for %v bytes: %+v", b.Budget.Exported.Bytes, of)
		}
	}
}

func TestASearchGivesItsWidthsToABudgetAndFallsDue(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	job := writeVisitsJob(t, 1)
	r := start(t, nil, "run", job, "--training-budget", "10MB", "--set", "spec.search={strategy: uniform, budget: {fraction: 0.5}}",
		"--set", "spec.data.train=["+visits(t, "few.csv", 5, 2000, 1)+"]", "--budget", "10%")
	r.Result(limit)
	for _, due := range []bool{false, true} {
		r = start(t, nil, "run", job, "--from", r.Workdir, "--fail-on-gate=false") // the same file twice
		b := budgetOf(t, r)
		if said := r.Stdout.String(); strings.Contains(said, "a new search is due") != due || len(b.IDs) == 0 || b.Frontier.Points[0].Fields[0].Dimension != 4 {
			t.Errorf("a search is due: %t, but the result is %s", due, said)
		}
	}
}

// market writes records of which a share is scored by the seller alone.
func market(t *testing.T, name string, seed uint64, n int, share float64) string {
	r, text := rand.New(rand.NewPCG(seed, 3)), []byte("label,user,seller\n")
	for range n {
		user, seller := float64(r.IntN(100)), float64(r.IntN(30))
		z, sold := 1.5*math.Sin(user*user), ""
		if r.Float64() < share {
			z, sold = 3*math.Cos(seller*seller), fmt.Sprint("s", seller)
		}
		text = fmt.Appendf(text, "%d,u%v,%s\n", int(1/(1+math.Exp(1-z))+r.Float64()), user, sold)
	}
	return writeFile(t, name, string(text))
}

func TestABudgetKeepsASegmentThatIsAbsentForADay(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: market}, spec: {defaults: 2,
  data: {format: csv, train: [%s], holdout: {valid: 0.3}, fields: [{name: user}, {name: seller}]}, model: {hidden: [16]}}}`,
		market(t, "first.csv", 1, 16000, 0.045)))
	first := start(t, nil, "run", job, "--budget", "auto")
	first.Result(limit)
	second := start(t, nil, "run", job, "--from", first.Workdir, "--set", "spec.data.train=["+market(t, "sunday.csv", 2, 8000, 0)+"]")
	second.Result(limit)
	segment := market(t, "segment.csv", 3, 2000, 1)
	before, after := judge(t, "predict", "--model", first.Workdir, segment).AUC, judge(t, "predict", "--model", second.Workdir, segment).AUC
	if before < 0.8 || after < before-0.04 {
		t.Errorf("the segment's AUC goes from %v to %v", before, after)
	}
}
