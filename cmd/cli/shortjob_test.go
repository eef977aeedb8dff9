package cli

import (
	"bytes"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto/job"
)

var repin = flag.Bool("repin", false, "rewrite the pinned digests")

func TestStoredJobsAndTheirUpdatesKeepTheirDigests(t *testing.T) {
	golden, err := filepath.Abs("testdata/digests.txt")
	if err != nil {
		t.Fatal(err)
	}
	cases := pinnedCases(t)
	t.Chdir("/") // it becomes the data root of the jobs
	var lines []string
	plainRuns := map[string]string{}
	for _, c := range cases {
		lines = append(lines, c.name+": "+runDigests(t, c, plainRuns).String())
	}
	comparePinned(t, golden, lines)
}

// runDigests takes a case through a run and its update. Its sets also go to a warm start, and to the update of a run without them.
// plainRuns has the working directories of those by their job files.
func runDigests(t *testing.T, c pinnedCase, plainRuns map[string]string) *pinned {
	const today = "/data/day2-*.csv"
	p := new(pinned)
	first := p.run(t, "first", "-", c.text, c.sets, "")
	p.run(t, "update", today, nil, nil, first)
	if len(c.sets) == 0 {
		plainRuns[string(c.text)] = first
		return p
	}
	p.run(t, "warm", "-", c.text, c.sets, first)
	p.run(t, "changed", today, nil, c.sets, plainRuns[string(c.text)])
	return p
}

// run adds the job that fathom run would train, and the one that it would store. It returns the working directory.
func (p *pinned) run(t *testing.T, label, path string, text []byte, sets []string, from string) string {
	dir := t.TempDir()
	a := &app.App{In: bytes.NewReader(text), Interrupts: app.NewInterrupts(context.Background())}
	f := &app.JobFlags{Sets: sets, From: from, Model: "/models/1"}
	s, err := a.SourceFor(path, f.Settings(), f)
	var j *job.Job
	if err == nil {
		j, _, err = jobfile.Resolve(path, s.Text, s.Sets)
	}
	p.add(label, j, err)
	if err != nil {
		return dir
	}
	if err := s.Store(path, dir); err != nil {
		t.Fatal(err)
	}
	stored, err := os.ReadFile(filepath.Join(dir, "job.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	j, err = job.Parse("/run/job.yaml", stored, nil)
	p.add("stored", j, err)
	return dir
}

// pinnedCase is a job file with arguments of --set.
type pinnedCase struct {
	name string
	text []byte
	sets []string
}

// pinnedCases returns the example jobs, and every kind of job with overrides of its splits.
func pinnedCases(t *testing.T) (all []pinnedCase) {
	read := func(path string) []byte {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	examples, err := filepath.Glob("../../deploy/jobs/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range examples {
		all = append(all, pinnedCase{name: filepath.Base(path), text: read(path)})
	}
	const kinds = "../../proto/job/testdata/next/"
	lines := strings.Split(strings.TrimSpace(string(read(kinds+"cases.txt"))), "\n")
	for _, line := range lines[1:] {
		words := strings.Split(line, "; ")
		all = append(all, pinnedCase{name: line, text: read(kinds + words[0] + ".yaml"), sets: words[1:]})
	}
	return all
}

// pinned is the line of a case: the digest of each job, and a checksum of all their settings, since digests leave some out.
type pinned struct {
	digests  []string
	settings []byte
}

func (p *pinned) add(label string, j *job.Job, err error) {
	if err != nil {
		p.digests = append(p.digests, label+"=refused")
		return
	}
	p.digests = append(p.digests, label+"="+j.Digest()[:8])
	p.settings = append(p.settings, j.JSON()...)
}

func (p *pinned) String() string {
	return fmt.Sprintf("%s all=%.4x", strings.Join(p.digests, " "), sha256.Sum256(p.settings))
}

// comparePinned compares lines with those of a golden file.
func comparePinned(t *testing.T, golden string, lines []string) {
	if *repin {
		if err := os.WriteFile(golden, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(text)), "\n")
	if len(lines) != len(want) {
		t.Fatalf("there are %d cases, and %d are pinned: run this test with -repin", len(lines), len(want))
	}
	for i, line := range lines {
		if line != want[i] {
			t.Errorf("got  %s\nwant %s\nIf a default or this job was changed on purpose, run this test with -repin.", line, want[i])
		}
	}
}
