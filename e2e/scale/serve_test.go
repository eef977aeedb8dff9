//go:build linux

package scale

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/untrained"
)

// untrainedWith returns a model of followedJob that knows so many ids in each of its ten fields.
func untrainedWith(t *testing.T, ids int) string {
	j, err := job.Parse("job.yaml", fmt.Appendf(nil, followedJob, ".", 2000, "{}"), nil)
	must(t, err)
	v, err := request.NewValues(j.Spec.Data)
	must(t, err)
	dir := filepath.Join(t.TempDir(), "model")
	_, err = untrained.Write(t.Context(), dir, j, func(yield func(*dataset.Batch) bool) {
		var r request.Records
		for from, more := 0, true; from < ids && more; from += 1000 {
			v.Reset()
			for i := range 10 * 1000 {
				must(t, v.Add(i%10, request.Int(int64(from+i/10))))
			}
			v.Take(&r, 1000)
			more = yield(&r.Batch)
		}
	})
	must(t, err)
	return dir
}

// answering is what a server has answered to random requests, and what it needed from its start on.
type answering struct {
	answers   string
	anonymous int64 // the peak of memory that no file backs
	start     usage
}

func answerRequests(t *testing.T, what string, ids int, args ...string) (a answering) {
	_, next := process.Loopback(t)
	address, began := next(), time.Now()
	p := process.Start(t, exec.Command(process.Binary(t), append([]string{"serve", "--listen", address, "--grpc", next()}, args...)...))
	defer func() { must(t, p.Cmd.Process.Kill()); <-p.Done }()
	watch := func() { a.anonymous = max(a.anonymous, usageOf(t, p.Cmd.Process.Pid).anonymous) }
	for poll, client := time.Tick(10*time.Millisecond), (&http.Client{Timeout: 100 * time.Millisecond}); ; <-poll {
		if r, err := client.Get("http://" + address + "/v2/health/ready"); err == nil && r.Body.Close() == nil {
			break
		} else if watch(); time.Since(began) > process.Limit {
			t.Fatal("the server does not get ready: ", err)
		}
	}
	a.start = usageOf(t, p.Cmd.Process.Pid)
	ready, random, took := time.Since(began), rand.New(rand.NewPCG(1, 1)), []time.Duration{}
	var answers strings.Builder
	for range sized(20, 4000) {
		columns := map[string][]int{}
		for _, field := range strings.Repeat("abcdefghij", 100) {
			columns[string(field)] = append(columns[string(field)], random.IntN(ids+ids/100)) // a few are unknown
		}
		body, err := json.Marshal(map[string]any{"inputs": columns})
		must(t, err)
		began = time.Now()
		r, err := http.Post("http://"+address+"/v1/models/days:predict", "application/json", strings.NewReader(string(body)))
		must(t, err)
		if _, err := io.Copy(&answers, r.Body); err != nil || r.Body.Close() != nil || r.StatusCode != http.StatusOK {
			t.Fatal(r.Status, err)
		}
		took = append(took, time.Since(began))
		watch()
	}
	t.Logf("%s: ready after %v (%v); %.0f MB of anonymous memory; the first requests took %v, the last %v", what, ready, a.start, mb(a.anonymous), took[:3], took[len(took)-3:])
	a.answers = answers.String()
	return a
}

func TestServingNeedsNoMemoryForTheTables(t *testing.T) {
	tier.CI(t)
	ids, cache := sized(100_000, 1_000_000), t.TempDir()
	model, size := untrainedWith(t, ids), int64(ids)*10*(8+4*17)
	loaded := answerRequests(t, "in memory", ids, "--model", model)
	built := answerRequests(t, "with an empty cache", ids, "--model", model, "--table-cache", cache)
	files, err := filepath.Glob(cache + "/*")
	must(t, err)
	for _, name := range files { // as after a reboot
		f, err := os.Open(name)
		must(t, err)
		must(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		must(t, f.Close())
	}
	again := answerRequests(t, "after a restart", ids, "--model", model, "--table-cache", cache)
	if built.answers != loaded.answers || again.answers != loaded.answers {
		t.Error("the scores depend on the cache")
	}
	if most := min(150e6, loaded.anonymous-size/2); max(built.anonymous, again.anonymous) > most {
		t.Errorf("with a cache, the anonymous memory must stay below %.0f MB", mb(most))
	}
	if moved := again.start.read + again.start.written; moved > 1e6 {
		t.Errorf("a restart reads or writes %.1f MB", mb(moved))
	}
}
