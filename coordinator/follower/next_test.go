package follower

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

var repin = flag.Bool("repin", false, "rewrite the pinned digests")

func TestTheJobsOfAFollowerKeepTheirDigests(t *testing.T) {
	var lines []string
	for _, c := range pinnedCases(t) {
		lines = append(lines, c.name+": "+followedDigests(c).String())
	}
	comparePinned(t, "testdata/digests.txt", lines)
}

// followedDigests derives the first job, the updates and the retraining of a follower.
func followedDigests(c pinnedCase) *pinned {
	p := new(pinned)
	sets := append(c.sets, "spec.checkpoint.dir=/models/checkpoints")
	f, err := newFollower(&proto.FollowJob{File: "/data/job.yaml", Text: c.text, Sets: sets, Models: "/models"})
	if err != nil {
		p.add("first", nil, err)
		return p
	}
	files := []chain.File{{Name: "day2.csv"}, {Name: "day3.csv", Quiet: true}}
	head := &chain.Link{Number: 1, Files: files, Steady: true, Hash: strings.Repeat("ab", 16)}
	j, err := f.jobOf(head, nil, "", named{})
	p.add("first", j, err)
	j, err = f.jobOf(&chain.Link{Number: 2, Files: files, Steady: true}, head, "/models/checkpoints/1", named{})
	p.add("update", j, err)
	j, err = f.jobOf(&chain.Link{Number: 2, Files: files}, head, "/models/checkpoints/1", named{})
	p.add("unsteady", j, err)
	j, err = f.freshJob(head, named{patterns: chain.Names(files)}, job.LabelShift{})
	p.add("retraining", j, err)
	return p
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
