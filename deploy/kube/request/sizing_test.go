package request

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/job"
)

func quickstart(t *testing.T) []byte {
	t.Helper()
	text, err := os.ReadFile("../../jobs/quickstart.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Fault R02: less memory than a job needs.
func TestMemoryThatIsGivenMustFitThePlan(t *testing.T) {
	j, err := job.Parse("job.yaml", quickstart(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := serverMemory(j, 4, 3, job.Size{}, 64<<20, "--server-memory"); err == nil || !strings.Contains(err.Error(), "--server-memory gives it 64.0 MiB") {
		t.Errorf("too little: %v", err)
	}
	if got, err := serverMemory(j, 4, 3, job.Size{}, gib, "--server-memory"); got != gib || err != nil {
		t.Errorf("enough: %d, %v", got, err)
	}
}

func TestPoolsAreReadAndTheirMemoryIsPlanned(t *testing.T) {
	for text, want := range map[string]string{
		"fast":              `"" is not a number of servers`,
		"fast=three":        `"three" is not a number of servers`,
		"fast=3,memory=0":   `memory "0" is not a number of GiB`,
		"fast=3,cpu=x":      `cpu "x" is not a number`,
		"fast=3,disk=ssd":   `it has nothing called "disk"`,
		"fast=3,node=ssd":   `node "ssd" is not a label with a value`,
		"fast=3,storage=":   `"storage" has no value`,
		"fast=3,tolerate":   `"tolerate" has no value`,
		"fast=3,node=:ssd":  `node ":ssd" is not a label`,
		"fast=3,memory=1e9": `memory "1e9" is not a number`,
	} {
		if _, err := parsePool(text); err == nil || !strings.Contains(err.Error(), "--pool "+text+": "+want) || !strings.HasSuffix(err.Error(), PoolUsage) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	j, err := job.Parse("job.yaml", quickstart(t), []string{"spec.cluster.ps=6", "spec.cluster.shards=4", "spec.data.synthetic.vocabulary=16000000",
		"spec.data.synthetic.train_rows=16000000"})
	if err != nil {
		t.Fatal(err)
	}
	plan := func(pools ...string) (manifest.Options, error) {
		f := planner{Pool: pools}
		err := f.planPools(j)
		return f.o, err
	}
	alone, err := serverMemory(j, 4, 3, job.Size{}, 0, "")
	if err != nil {
		t.Fatal(err)
	}
	half, err := serverMemory(j, 2, 3, job.Size{}, 0, "")
	if err != nil || half >= alone {
		t.Fatalf("half %d, all %d: %v", half, alone, err)
	}
	// Not given: each can take all over from the other.
	o, err := plan("a=3")
	if err != nil || o.ServerMemory != alone || o.Pools[0].Memory != alone {
		t.Errorf("planned %d and %d, want %d: %v", o.ServerMemory, o.Pools[0].Memory, alone, err)
	}
	// Given: its share must fit.
	if o, err = plan(fmt.Sprintf("a=3,memory=%d", half/gib)); err != nil || o.Pools[0].Memory != half/gib*gib {
		t.Errorf("half: %d, %v", o.Pools[0].Memory, err)
	}
	if _, err = plan("a=3,memory=1"); err == nil || !strings.Contains(err.Error(), "--pool a gives it 1.0 GiB: give more") {
		t.Errorf("too little: %v", err)
	}
}
