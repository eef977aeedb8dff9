//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/worker/trained"
)

// newestHash is the hash of the newest model at a place, or of the artifact there.
func newestHash(t *testing.T, location string) string {
	t.Helper()
	out, _ := cli(t, 0, "export", "--model", location, "--since", location, "--out", filepath.Join(t.TempDir(), "none"), "-o", "json")
	_, hash, _ := strings.Cut(out, `"state_hash": "`)
	return hash[:32]
}

// TestAFollowerContinuesInANewWorkingDirectory: every day has a new cluster, and the bad day stays left out.
func TestAFollowerContinuesInANewWorkingDirectory(t *testing.T) {
	t.Parallel()
	s := newStore(t, "data", "models", "whole")
	job := writeFile(t, "clicks.yaml", followedJob)
	follow := func(models string) *fathomRun { // the files' names have the settings of the store
		return start(t, nil, "run", job, "--follow", "--set", fmt.Sprintf("spec.data.train=[%q]", s.location("data/day*.csv")), "--publish", s.location(models))
	}
	arrive := func(day int) { s.do(http.MethodPut, fmt.Sprintf("/data/day%d.csv", day), dayOf(day)) }
	published := func(model int, runs ...*fathomRun) {
		for _, r := range runs {
			r.Logged(fmt.Sprintf("a model is published\" node=coordinator model=%06d", model), limit)
		}
	}
	arrive(1)
	whole, r := follow("whole"), follow("models")
	published(1, whole, r)
	arrive(2)
	published(2, whole, r)
	r.KillAll()

	r = follow("models")
	published(2, r)
	if out := r.cli("follow"); !strings.Contains(out, "s3://data/day2.csv ") {
		t.Errorf("the files of the cluster before are not listed:\n%s", out)
	}
	whole.cli("follow", "leave-out", "day2.csv")
	r.cli("follow", "leave-out", "s3://data/day2.csv")
	r.KillAll()

	arrive(3)
	r = follow("models")
	published(4, whole, r)
	if got, want := newestHash(t, s.location("models")), newestHash(t, s.location("whole")); got != want {
		t.Errorf("the newest model is %s, that of the uninterrupted follower %s", got, want)
	}
	r.KillAll()
	if out, _ := cli(t, 0, "follow", s.location("models")); !regexp.MustCompile(`day2.csv +[\d,]+ +0\.\d+ .* left out.*\n.*day3.csv .* model 000004`).MatchString(out) {
		t.Errorf("the store does not have the days of all three clusters:\n%s", out)
	}

	s.do(http.MethodDelete, "/models/files.json", "") // as earlier versions left a place
	if code := follow("models").Wait(limit); code != 64 {
		t.Errorf("at a place without a list it ends with code %d", code)
	}
}

// TestEveryFormOfExportWritesToABucket the bytes that it writes to a directory.
func TestEveryFormOfExportWritesToABucket(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	s := newStore(t, "models")
	r := start(t, nil, append([]string{"run", writeFile(t, "small.yaml", smallJob), "--set", "spec.checkpoint.at_end=true"}, process.Alone...)...)
	r.Result(limit)
	model := filepath.Join(r.Workdir, "artifact")
	forms := [][]string{
		{"whole", "--checkpoint", filepath.Join(r.Workdir, "checkpoints")},
		{"rounded", "--model", model, "--precision", "int8"},
		{"onnx", "--model", model, "--format", "onnx"},
		{"changes", "--model", model, "--since", s.location("models/whole")},
		{"applied", "--apply", s.location("models/changes"), "--since", model},
	}
	for _, form := range forms {
		name, dir := form[0], filepath.Join(t.TempDir(), "out")
		export := append([]string{"export"}, form[1:]...)
		cli(t, 0, append(export, "--out", dir)...)
		if out, _ := cli(t, 0, append(export, "--out", s.location("models/"+name))...); !strings.Contains(out, " in s3://models/"+name) {
			t.Errorf("%s: it says %s", name, out)
		}
		files, err := os.ReadDir(dir)
		if err != nil || len(files) == 0 {
			t.Fatal(name, files, err)
		}
		for _, f := range files {
			want, err := os.ReadFile(filepath.Join(dir, f.Name()))
			if got, _ := s.do(http.MethodGet, "/models/"+name+"/"+f.Name(), ""); err != nil || string(got) != string(want) {
				t.Errorf("%s: %s differs, %v", name, f.Name(), err)
			}
		}
		cli(t, 64, append(export, "--out", s.location("models/"+name))...) // it is taken
	}
}

func TestRunsArePublishedPromotedAndRolledBack(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "clicks.yaml", gatedJob)
	models := newStore(t, "models").location("models/clicks")
	dir := t.TempDir()
	run := func(code int, workdir string, args ...string) (said string) {
		t.Helper()
		_, said = cli(t, code, append([]string{"run", "--page", "off", "--workdir", filepath.Join(dir, workdir)}, args...)...)
		return said
	}
	day := func(n int, spoil func(*click, *rand.Rand)) string {
		return filepath.Join(dir, deliver(t, dir, n, impressions(n, 3000, spoil)))
	}
	// want runs a command of fathom store, and compares the versions: * is current, ? staged and ! withdrawn.
	want := func(versions, command string, args ...string) {
		t.Helper()
		out, _ := cli(t, 0, append([]string{"store", command, models, "-o", "json"}, args...)...)
		var listed struct{ Versions []trained.Version }
		if err := json.Unmarshal([]byte(out), &listed); err != nil {
			t.Fatal(out, err)
		}
		var got []string
		for _, v := range listed.Versions {
			state := ""
			switch {
			case v.Current:
				state = "*"
			case v.ReplacedBy != "":
				state = "!"
			case v.Staged:
				state = "?"
			}
			got = append(got, trained.VersionOf(v.Name)+state+strings.Join(v.Labels, ","))
		}
		if strings.Join(got, " ") != versions {
			t.Fatalf("store %s %v: %v, want %s", command, args, got, versions)
		}
	}
	first := []string{job, "--set", "data.train=[" + day(1, nil) + "]", "--publish", models}
	run(0, "first", first...)
	want("1*", "publish", filepath.Join(dir, "first"))

	if said := run(65, "inverted", job, "--set", "data.train=["+day(2, inverted)+"]", "--publish", models); !strings.Contains(said, "--force-publish") {
		t.Errorf("it says: %s", said)
	}
	run(64, "inverted", "--resume") // the store has decided, so nothing is left to do
	if said := run(0, "canary", day(3, nil), "--from", models, "--publish", models, "--publish-label", "canary"); strings.Contains(said, "afresh") {
		t.Errorf("the store lacks the checkpoint: %s", said)
	}
	want("1* 2?canary", "publish", filepath.Join(dir, "canary"), "--label", "canary")

	// As after a kill between the result and the publication, in a directory that has moved since.
	run(0, "later", day(4, nil), "--from", models)
	if err := os.Rename(filepath.Join(dir, "later"), filepath.Join(dir, "moved")); err != nil {
		t.Fatal(err)
	}
	pending := fmt.Sprintf(`{"store": %q, "began": %q}`, models, time.Now().Format(time.RFC3339Nano))
	if err := os.WriteFile(filepath.Join(dir, "moved", "publish.json"), []byte(pending), 0o600); err != nil {
		t.Fatal(err)
	}
	run(0, "moved", "--resume")
	run(64, "moved", "--resume")
	want("1 2?canary 3*", "list")
	cli(t, 64, "store", "promote", models, "canary")
	want("1* 2?canary 3!", "back")
	want("1*canary 2! 3!", "back", "canary")
	want("1* 2?canary 3!", "restore", "2")
	want("1 2*canary 3!", "promote", "canary")

	// An update passes against its own parent, which is not the store's model.
	run(0, "stranger", day(5, inverted), "--from", filepath.Join(dir, "inverted"))
	cli(t, 65, "store", "publish", models, filepath.Join(dir, "stranger"))
	want("2canary 4*", "publish", filepath.Join(dir, "stranger"), "--force-publish", "--keep-models", "1")
}
