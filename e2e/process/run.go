package process

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/hold"
)

// Run is a running `fathom run`, or another command.
type Run struct {
	*Process
	T       *testing.T
	Workdir string
	// Gate holds the workers of the run.
	Gate *hold.Gate
}

// StartRun runs the binary with the arguments and environment added to ours.
func StartRun(t *testing.T, env []string, args ...string) *Run {
	t.Helper()
	return StartRunIn(t, t.TempDir(), env, args...)
}

// StartRunIn is StartRun with a working directory of the caller's.
func StartRunIn(t *testing.T, workdir string, env []string, args ...string) *Run {
	t.Helper()
	return StartRunOf(t, Binary(t), workdir, env, args...)
}

// StartRunOf is StartRunIn with another binary.
func StartRunOf(t *testing.T, path, workdir string, env []string, args ...string) *Run {
	t.Helper()
	r := &Run{T: t, Workdir: workdir, Gate: hold.New(t, t.TempDir())}
	cmd := exec.Command(path, args...)
	if args[0] == "run" {
		cmd.Args = append(cmd.Args, "--workdir", r.Workdir, "-o", "json")
	}
	cmd.Env = append(cmd.Environ(), hold.Variable+"="+r.Gate.Dir())
	cmd.Env = append(cmd.Env, env...)
	t.Cleanup(func() { // after the process has ended
		if t.Failed() {
			logs, _ := filepath.Glob(filepath.Join(r.Workdir, "logs", "*.log"))
			for _, log := range logs {
				text, err := os.ReadFile(log)
				t.Logf("%s: %v\n%s", log, err, Tail(string(text), 2000))
			}
		}
	})
	r.Process = Start(t, cmd)
	return r
}

// Result is the part of result.json that the tests read.
type Result struct {
	ModelHash string `json:"model_hash"`
	Metrics   map[string]struct {
		AUC     float64 `json:"auc"`
		LogLoss float64 `json:"logloss"`
	} `json:"metrics"`
	TeacherAUC float64 `json:"teacher_auc"`
	Tables     []struct {
		Name       string `json:"name"`
		Parameters int64  `json:"parameters"`
	} `json:"tables"`
	IDs []struct {
		Rows    uint64 `json:"rows"`
		Waiting uint64 `json:"waiting"`
	} `json:"ids"`
	Search struct {
		Checkpoint      string `json:"checkpoint"`
		LimitParameters int64  `json:"limit_parameters"`
		Clusters        []struct {
			Samples int64 `json:"samples"`
			Widths  []int `json:"widths"`
		} `json:"clusters"`
		Best struct {
			Parameters int64 `json:"parameters"`
		} `json:"best"`
		Fields []struct {
			Rows, Kept int64
			Width      int
			Dims       []int
		} `json:"fields"`
	} `json:"search"`
}

// Result lets held workers go on, waits for success and returns what the run reports: the model must be the same
// on standard output and in the workdir.
func (r *Run) Result(limit time.Duration) (printed Result) {
	r.T.Helper()
	r.Gate.Open()
	if code := r.Wait(limit); code != 0 {
		r.T.Fatalf("exit code %d, want 0", code)
	}
	var written Result
	if err := json.Unmarshal(r.Stdout.Bytes(), &printed); err != nil {
		r.T.Fatalf("standard output is not the result: %v\n%s", err, r.Stdout.String())
	}
	file, err := os.ReadFile(filepath.Join(r.Workdir, "result.json"))
	if err != nil {
		r.T.Fatal(err)
	}
	if err := json.Unmarshal(file, &written); err != nil {
		r.T.Fatalf("result.json: %v", err)
	}
	if printed.ModelHash != written.ModelHash || len(printed.ModelHash) != 32 {
		r.T.Fatalf("model hash %q printed, %q written, want the same 32 digits", printed.ModelHash, written.ModelHash)
	}
	return printed
}

// Alone are the flags of the cheapest cluster.
var Alone = []string{"--ps", "1", "--replicas", "1", "--shards", "1", "--workers", "1"}

// reference is what a job gives when nothing happens to it.
type reference struct {
	once   sync.Once
	result Result
	known  bool
}

var references sync.Map // by the job and its settings

// Undisturbed is what a job with these settings gives when nothing happens to it: the same
// on every cluster, so that it is trained once for all tests, and on the cheapest.
func Undisturbed(t *testing.T, job string, settings ...string) Result {
	t.Helper()
	of, _ := references.LoadOrStore(fmt.Sprintf("%q %q", job, settings), new(reference))
	r := of.(*reference)
	r.once.Do(func() {
		args := append([]string{"run", WriteFile(t, "job.yaml", job)}, Alone...)
		for _, s := range settings {
			args = append(args, "--set", s)
		}
		allThreads := []string{"GOMAXPROCS=" + strconv.Itoa(runtime.GOMAXPROCS(0))} // whatever the other runs have
		r.result = StartRun(t, allThreads, args...).Result(Limit)
		r.known = true
	})
	if !r.known {
		t.Fatal("the undisturbed run has failed in another test")
	}
	return r.result
}

// Artifact is a digest of the exported model's files, names and bytes.
func (r *Run) Artifact() string {
	r.T.Helper()
	dir := filepath.Join(r.Workdir, "artifact")
	all, err := os.ReadDir(dir)
	if err != nil {
		r.T.Fatal(err)
	}
	sum := sha256.New()
	for _, f := range all { // by name
		text, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			r.T.Fatal(err)
		}
		fmt.Fprintf(sum, "%s %d\n%s", f.Name(), len(text), text)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// pause is how long a run goes on between two looks at it.
const pause = 20 * time.Millisecond

// await waits until something holds of the run, while it goes on.
func (r *Run) await(what string, limit time.Duration, holds func(context.Context) bool) {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for !holds(ctx) {
		select {
		case <-r.Done:
			r.T.Fatalf("the run ended before this held: %s", what)
		case <-ctx.Done():
			r.T.Fatalf("not within %v: %s", limit, what)
		case <-time.After(pause):
		}
	}
}

// Logged waits until the coordinator's log has the text.
func (r *Run) Logged(text string, limit time.Duration) {
	r.T.Helper()
	r.await(fmt.Sprintf("the coordinator has logged %q", text), limit, func(context.Context) bool {
		return r.hasLogged(text)
	})
}

func (r *Run) hasLogged(text string) bool {
	log, err := os.ReadFile(filepath.Join(r.Workdir, "logs", "coordinator.log"))
	return err == nil && strings.Contains(string(log), text)
}

// LogOf is what a process of the run has logged.
func (r *Run) LogOf(process string) string {
	r.T.Helper()
	text, err := os.ReadFile(filepath.Join(r.Workdir, "logs", process+".log"))
	if err != nil {
		r.T.Fatal(err)
	}
	return string(text)
}
