//go:build linux && external

package stores

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

// A server keeps its events in a bucket, and an update trains on them there.
func TestEventsInABucket(t *testing.T) {
	t.Parallel()
	s, log := newStore(t, "s3"), "user,item,time\n"
	for i := range 1000 {
		log += fmt.Sprintf("u%d,i%d,%d\n", i*7%101, i*13%59, 1_700_000_000+3600*i)
	}
	dir := filepath.Dir(process.WriteFile(t, "events.csv", log))
	process.CLI(t, 0, "init", dir+"/events.csv", "--out", dir+"/job.yaml")
	process.CLI(t, 0, "run", dir+"/job.yaml", "--workdir", dir+"/first", "--page=off", "--set=spec.train.epochs=1")
	post := func(route, body, want string) *process.Process {
		_, next := process.Loopback(t)
		address := next()
		p := start(t, nil, "serve", "--model", dir+"/first", "--events", s.url("events"), "--listen", address, "--grpc", next())
		until(t, "the server answers", func() bool {
			answer, err := http.Post("http://"+address+route, "application/json", strings.NewReader(body))
			if err != nil {
				return false
			}
			defer answer.Body.Close()
			if got, err := io.ReadAll(answer.Body); err != nil || !strings.Contains(string(got), want) {
				t.Errorf("%s: got %s, %v", route, got, err)
			}
			return true
		})
		return p
	}
	first := post("/v1/events", `{"events": [{"user": "new", "item": "i3", "time": 1703600000}], "durable": true}`, `"taken":1`)
	s.must(nil, first.Cmd.Process.Kill())
	post("/v1/recommend", `{"user": "new", "seen": "only"}`, `"item":"i3"`)
	process.CLI(t, 0, "run", dir+"/job.yaml", "--workdir", dir+"/second", "--page=off", "--from", dir+"/first", "--fail-on-gate",
		fmt.Sprintf("--set=spec.data.train=[%q]", s.url("events")))
}
