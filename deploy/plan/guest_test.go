package plan_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/deploy/plan"
)

// heaps returns the sum of the memory limits of a plan's processes.
func heaps(t *testing.T, p plan.Plan) (sum uint64) {
	t.Helper()
	for _, process := range p.Processes {
		var heap uint64
		if _, err := fmt.Sscanf(process.Env[0], "GOMEMLIMIT=%d", &heap); err != nil {
			t.Fatal(err)
		}
		sum += heap
	}
	return sum
}

// commandLines returns the command of every node, in any process, in sorted order.
func commandLines(p plan.Plan) (all []string) {
	for _, process := range p.Processes {
		words := process.CommandLine(func(node plan.Process) []string { return node.Args })
		all = append(all, strings.Split(strings.Join(words, " "), " -- ")...)
	}
	slices.Sort(all)
	return all
}

func TestASharedProcessHasTheNodesAndTheMemoryOfSeparateOnes(t *testing.T) {
	j := parse(t, "spec.cluster={workers: 1, ps: 1}")
	separate, err := plan.New(j, plan.Options{MemoryBytes: 4 << 30})
	if err != nil {
		t.Fatal(err)
	}
	shared, err := plan.New(j, plan.Options{MemoryBytes: 4 << 30, Shared: true})
	if err != nil {
		t.Fatal(err)
	}
	if len(shared.Processes) >= len(separate.Processes) || len(shared.Ports()) != len(separate.Ports()) {
		t.Errorf("%d processes with the ports %v", len(shared.Processes), shared.Ports())
	}
	if d := cmp.Diff(commandLines(separate), commandLines(shared)); d != "" {
		t.Error(d)
	}
	if got, want := heaps(t, shared), heaps(t, separate); got != want {
		t.Errorf("the heaps may have %d bytes, want %d", got, want)
	}
	if _, err := plan.New(parse(t), plan.Options{Shared: true}); !errors.Is(err, plan.ErrOptions) {
		t.Errorf("three servers share a process: %v", err)
	}
}
