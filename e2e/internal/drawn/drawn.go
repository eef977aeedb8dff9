// Package drawn draws small jobs that combine fathom's features, with data for them. Features that
// work alone can fail together, so the tests of e2e/invariants check their invariants on these jobs.
package drawn

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto/job"
)

var (
	seed  = flag.Uint64("drawn.seed", 1, "seed of the drawn jobs")
	count = flag.Int("drawn.jobs", usualJobs(), "number of drawn jobs")
)

// usualJobs is enough for every model in the long tier, and otherwise for a third of them.
func usualJobs() int {
	if tier.IsLong() {
		return len(features[0])
	}
	return (len(features[0]) + 2) / 3
}

// base is the job that the features are added to.
const base = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: drawn}
spec:
  data:
    format: csv
    train: [` + TrainFile + `]
    valid: [` + TestFile + `]
    label: clicked
    fields:
      - {name: user}
      - {name: item}
      - {name: city}
      - {name: tags, separator: "|"}
      - {name: price, type: numeric, transform: log}
      - {name: age, type: numeric, transform: bucket}
  train: {epochs: 2, batch_size: 128, lanes: 2}
  cluster: {workers: 1, ps: 1, shards: 2}
  checkpoint: {at_end: true}
`

// Job is a drawn job, in a directory with its data.
type Job struct {
	// Number counts the jobs of a seed from 0.
	Number int
	// Dir has File, TrainFile and TestFile.
	Dir, File string
	// Sets are the drawn settings, which File lacks.
	Sets []string
	// Parsed is File with Sets.
	Parsed *job.Job
}

// Each runs a parallel subtest for every drawn job. -drawn.seed and -drawn.jobs draw others.
func Each(t *testing.T, test func(t *testing.T, j *Job)) {
	for n := range *count {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			j := &Job{Number: n, Dir: t.TempDir()}
			j.File = filepath.Join(j.Dir, "job.yaml")
			for name, text := range map[string]string{"job.yaml": base, TrainFile: Records(1, 1000, 0), TestFile: Records(2, 300, 0.3), vectorsFile: vectors()} {
				if err := os.WriteFile(filepath.Join(j.Dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			j.draw()
			t.Logf("-drawn.seed %d: %s", *seed, strings.Join(j.Sets, "; "))
			test(t, j)
		})
	}
}

// draw picks one choice of every feature.
func (j *Job) draw() {
	for i, choices := range features {
		first := Pick(j.Number, i, len(choices))
		for k := range choices {
			sets := choices[(first+k)%len(choices)]
			if parsed, err := j.With(sets...); err == nil {
				j.Sets, j.Parsed = append(j.Sets, sets...), parsed
				break
			}
		}
	}
}

// With returns the job with further settings, or why it is invalid with them.
func (j *Job) With(sets ...string) (*job.Job, error) {
	return job.Parse(j.File, []byte(base), slices.Concat(j.Sets, sets))
}

// Args returns the job file and the flags for its settings and for further ones.
func (j *Job) Args(sets ...string) []string {
	args := []string{j.File}
	for _, s := range slices.Concat(j.Sets, sets) {
		args = append(args, "--set", s)
	}
	return args
}

// Pick returns one of n choices for the job with the given number. Consecutive jobs go through all
// choices before any repeats, in an order that differs for every purpose and seed.
func Pick(number, purpose, n int) int {
	return rand.New(rand.NewPCG(*seed, uint64(purpose)<<32|uint64(number/n))).Perm(n)[number%n]
}
