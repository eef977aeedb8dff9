//go:build linux

package serving

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// TestMeasuredAnswers: the load generator has an answer to every request, also to those that are larger than what may be
// under way on a connection. Those that come at a rate are small: a server rightly refuses more than it can score.
func TestMeasuredAnswers(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, args := range []string{"--protocol grpc", "--protocol grpc --candidates 5000 --clients 1", "--protocol grpc --rate 500 --candidates 1", "--protocol http", "--protocol http --rate 500 --candidates 2 --context-fields 9", "--protocol engine"} {
		out := measured(t, append(strings.Fields("bench serve -o json --rows 3900 --duration 200ms"), strings.Fields(args)...))
		var r struct{ Requests, Failed int }
		if err := json.Unmarshal([]byte(out), &r); err != nil || r.Requests == 0 || r.Failed > 0 {
			t.Errorf("%s: %s %v", args, out, err)
		}
	}
}

// measured runs a measurement, again while the processors have no time for as many requests.
func measured(t *testing.T, args []string) (out string) {
	t.Helper()
	for end := time.Now().Add(limit); ; {
		p := process.Start(t, exec.Command(process.Binary(t), args...))
		code := p.Wait(limit)
		if code == 0 {
			return p.Stdout.String()
		}
		if !strings.Contains(p.Stderr.String(), "more requests come than can be answered") || time.Now().After(end) {
			t.Fatalf("%v: exit code %d\n%s", args, code, p.Stderr.String())
		}
	}
}
