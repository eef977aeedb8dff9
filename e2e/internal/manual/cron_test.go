//go:build linux

package manual

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// crontabLine returns the command of the one line that the manual gives for a crontab.
func crontabLine(t *testing.T) (command string) {
	t.Helper()
	for _, page := range []string{"README.md", "docs/guides/every-night.md", "docs/incremental-training.md"} {
		line := regexp.MustCompile(`(?m)^0 3 \* \* \* (.*)$`).FindStringSubmatch(read(t, filepath.Join(root, page)))
		if line == nil || command != "" && line[1] != command {
			t.Fatalf("%s has the line %q, want %q", page, line, command)
		}
		command = line[1]
	}
	return command
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// asCron runs a command with cron's shell and environment, and returns what cron would mail.
func asCron(t *testing.T, home, command string) string {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", strings.NewReplacer("/usr/local/bin/fathom", process.Binary(t), "cd /data", "cd "+home).Replace(command))
	cmd.Dir = home
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + home, "GOMAXPROCS=" + os.Getenv("GOMAXPROCS")}
	p := process.Start(t, cmd)
	if code := p.Wait(2 * process.Limit); code != 0 {
		t.Fatalf("%s: exit code %d\n%s", command, code, p.Stderr.String())
	}
	return p.Stdout.String() + p.Stderr.String()
}

// export writes a day of March into the table, an hour ago. clicks scales its click rate.
func export(t *testing.T, home string, day int, clicks float64) {
	t.Helper()
	r := rand.New(rand.NewPCG(uint64(day), 0))
	records := []byte("item,clicked\n")
	for range 1000 {
		item := r.IntN(20)
		clicked := 0
		if r.Float64() < clicks*float64(item)/40 {
			clicked = 1
		}
		records = fmt.Appendf(records, "i%d,%d\n", item, clicked)
	}
	file := filepath.Join(home, fmt.Sprintf("days/dt=2026-03-%02d/part-0.csv", day))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, records, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
}

func TestTheCrontabLineMailsOnlyWhatNeedsAPerson(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	line := crontabLine(t)
	silent := func(home, newest string) {
		t.Helper()
		if mail := asCron(t, home, line); mail != "" {
			t.Fatalf("a good night mails:\n%s", mail)
		}
		if log := read(t, filepath.Join(home, "night.log")); !strings.Contains(log, "its newest day is "+newest) {
			t.Fatalf("the log does not name %s:\n%s", newest, log)
		}
	}
	first := t.TempDir()
	for day := 1; day <= 4; day++ {
		export(t, first, day, 1)
	}
	silent(first, "2026-03-04")
	list := read(t, filepath.Join(first, "days-run/models/files.json"))

	// All is copied to another place, with an edited job.
	copied := t.TempDir()
	asCron(t, copied, "cp -a "+first+"/. . && echo '# edited' >>days-run/job.yaml")
	export(t, copied, 5, 0)
	mail := asCron(t, copied, line)
	remedy := regexp.MustCompile(`(?m)fathom (follow retry .*dt=2026-03-05.*)$`).FindStringSubmatch(mail)
	if remedy == nil {
		t.Fatalf("the mail has no remedy for the day without clicks:\n%s", mail)
	}
	if standing := read(t, filepath.Join(copied, "days-run/models/standing.json")); !strings.Contains(standing, `"stuck":1`) {
		t.Errorf("the servers are told %s", standing)
	}
	asCron(t, copied, "/usr/local/bin/fathom "+remedy[1])
	if read(t, filepath.Join(first, "days-run/models/files.json")) != list {
		t.Error("the copy has written to the original's store")
	}

	// Only the table and the store are restored from a backup.
	restored := t.TempDir()
	asCron(t, restored, fmt.Sprintf("mkdir days-run && cp -a %s/days . && cp -a %[1]s/days-run/models days-run", copied))
	silent(restored, "2026-03-05")
}
