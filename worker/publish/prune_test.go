package publish

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

// Each version is written as its state and the run of its checkpoint. Two are to be kept.
func TestPruningKeepsWhatRollbacksAndUpdatesNeed(t *testing.T) {
	for versions, want := range map[string]string{
		"old:a old:b current:c":                 "000002 000003 b c",
		"old:a killed:b current:c":              "000001 000002 000003 a b c",
		"killed:a old:b old:c current:d":        "000003 000004 c d",
		"killed:a old:b current:a":              "000002 000003 a b",
		"old:a old:b current:a":                 "000002 000003 a b",
		"old:a old:b damaged:c current:d":       "000002 000003 000004 b c d",
		"old:a current:b unannounced:c":         "000001 000002 000003 a b c",
		"labelled:a old:a old:b current:c":      "000001 000003 000004 a b c",
		"old:a killed:b killed:c current:d":     "000001 000002 000003 000004 a b c d",
		"followed:a followed:b old:c current:d": "000001 000002 000003 000004 a b c d",
	} {
		t.Run(versions, func(t *testing.T) {
			t.Parallel()
			s := sharedStore{t, t.TempDir()}
			for i, version := range strings.Fields(versions) {
				state, run, _ := strings.Cut(version, ":")
				s.leave(modelName(uint64(i+1)), state, run)
			}
			s.must(new(Publisher).prune(t.Context(), s.dir, 2))
			var left []string
			for _, pattern := range []string{"0*", "checkpoints/*"} {
				folders, err := fs.Glob(os.DirFS(s.dir), pattern)
				s.must(err)
				for _, folder := range folders {
					left = append(left, filepath.Base(folder))
				}
			}
			if !slices.Equal(left, strings.Fields(want)) {
				t.Errorf("%v are left, want %s", left, want)
			}
		})
	}
}

// leave writes what the publication of a job leaves in the store.
func (s sharedStore) leave(name, state, run string) {
	s.Helper()
	ctx, r := s.Context(), result(name)
	r.Checkpoints = &report.Checkpoints{Newest: &report.Checkpoint{Location: filepath.Join(s.dir, "checkpoints", run, "7")}}
	s.must(checkpoint.WriteFileAt(ctx, r.Checkpoints.Newest.Location, checkpoint.ManifestName, nil))
	s.must(os.Mkdir(filepath.Join(s.dir, name), 0o755))
	s.must(report.WriteFile(filepath.Join(s.dir, name, report.ResultFile), r))
	if state != "killed" {
		s.write(name)
	}
	switch state {
	case "current":
		s.must(artifacttest.SetNewest(ctx, s.dir, name))
	case "labelled":
		s.must(artifact.SetLabel(ctx, s.dir, "stable", name))
	case "damaged":
		s.must(os.Truncate(filepath.Join(s.dir, name, "table-0000.arrow"), 1))
	case "followed":
		s.must(s.line("canary").Add(ctx, name))
		s.begin("canary")
	}
}
