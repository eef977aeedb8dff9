//go:build linux

// Package security attacks a running cluster, as a stranger and as a member.
package security

import (
	"os"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

// What the tests use, under short names.
const (
	limit    = process.Limit
	smallJob = process.SmallJob + "  cluster: {workers: 2, ps: 3, shards: 2}\n" // with copies, as servers are killed
	// epochs make 160 steps, of which the last ones come behind what a test does to the run.
	epochs = "spec.train.epochs=4"
)

var (
	cli       = process.CLI
	writeFile = process.WriteFile
	// undisturbed is what a job gives when nothing happens to it.
	undisturbed = process.Undisturbed
)

// run is a running `fathom run`.
type run struct{ *process.Run }

func start(t *testing.T, env []string, args ...string) *run {
	t.Helper()
	return &run{process.StartRun(t, env, args...)}
}

func TestMain(m *testing.M) {
	os.Unsetenv("GOGC") // the limits on memory are for the default
	os.Exit(process.Main(m))
}
