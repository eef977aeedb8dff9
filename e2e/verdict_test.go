//go:build linux

package e2e

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// The broken file is emptied once its job is judged, so nobody could compute the verdict again.
func TestAllClientsOfAClusterReadOneVerdict(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	_, next := process.Loopback(t)
	address, in, kept, etcd := next(), t.TempDir(), t.TempDir(), t.TempDir()
	coordinator := []string{"coordinator", "--insecure", "--name", "c", "--listen", address, "--embedded-etcd", etcd, "--checkpoint-dir", kept}
	first := start(t, nil, coordinator...)
	start(t, nil, "ps", "--insecure", "--name", "ps", "--listen", next(), "--data-dir", t.TempDir(), "--coordinator", address)
	start(t, nil, "worker", "--insecure", "--name", "worker", "--coordinator", address)
	at := []string{"--insecure", "--coordinator", address}
	awaitLeader(t, at)
	ask := func(code int, args ...string) string {
		t.Helper()
		stdout, stderr := cli(t, code, append(args, at...)...)
		return stdout + stderr
	}
	job := writeFile(t, "clicks.yaml", gatedJob)
	submit := func(name, file string, flags ...string) {
		ask(0, append([]string{"submit", job, "--set", "metadata.name=" + name, "--set", "data.root=" + in, "--set", "data.train=[" + file + "]"}, flags...)...)
	}
	submit("monday", deliver(t, in, 1, impressions(1, 3000, nil)))
	ask(0, "watch", "monday")
	monday := filepath.Join(t.TempDir(), "monday")
	ask(0, "export", "monday", "--out", monday)
	submit("tuesday", deliver(t, in, 2, impressions(2, 3000, inverted)), "--from", monday)
	ask(65, "watch", "tuesday")

	deliver(t, in, 2, "")
	if err := first.Cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	first.Wait(limit)
	start(t, nil, coordinator...)
	awaitLeader(t, at)
	if listed := ask(0, "list"); !regexp.MustCompile(`tuesday +held back.*\nmonday +done`).MatchString(listed) {
		t.Errorf("the list is:\n%s", listed)
	}
	var status struct {
		Verdict     string
		Checkpoints struct{ Newest struct{ Location string } }
	}
	stdout, _ := cli(t, 0, append([]string{"status", "tuesday", "-o", "json"}, at...)...)
	if err := json.Unmarshal([]byte(stdout), &status); err != nil || status.Verdict != "failed" {
		t.Errorf("the status is %s: %v", stdout, err)
	}
	out := filepath.Join(t.TempDir(), "model")
	for _, command := range [][]string{{"watch", "tuesday"}, {"export", "tuesday", "--out", out}, {"export", "--checkpoint", status.Checkpoints.Newest.Location, "--out", out}} {
		if said := ask(65, command...); !strings.Contains(said, "day2.csv") {
			t.Errorf("%v says: %s", command, said)
		}
	}
	ask(0, "export", "tuesday", "--out", out, "--fail-on-gate=false")
}
