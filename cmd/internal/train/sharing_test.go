package train

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestOnlyARunWithoutSizesSharesProcesses(t *testing.T) {
	dir, single := t.TempDir(), job.Cluster{Workers: 1, PS: 1}
	if sharesProcess(dir, single) {
		t.Error("a working directory of an earlier release shares processes")
	}
	for _, size := range []string{"workers", "ps", "replicas"} {
		if err := ChooseSharing(dir, job.Given{"spec.cluster.shards": true}); err != nil {
			t.Fatal(err)
		}
		if !sharesProcess(dir, single) || sharesProcess(dir, job.Cluster{Workers: 2, PS: 1}) {
			t.Error("without sizes, one worker must share its process and two must not")
		}
		if err := ChooseSharing(dir, job.Given{"spec.cluster." + size: true}); err != nil || sharesProcess(dir, single) {
			t.Errorf("a run with a number of %s shares processes: %v", size, err)
		}
	}
}

func TestAFollowerKeepsTheWorkersThatItBeganWith(t *testing.T) {
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks},
spec: {model: {name: lr}, data: {format: csv, train: [day.csv], fields: [{name: page}]}}}`
	// follow starts a follower without sizes, and returns its number of workers.
	follow := func(dir string) int {
		sets, err := FollowerSets(dir, job.Given{})
		if err != nil {
			t.Fatal(err)
		}
		j, err := job.Parse("job.yaml", []byte(text), sets)
		if err == nil {
			err = PrepareFollowing(j, dir)
		}
		if err != nil {
			t.Fatal(err)
		}
		return j.Spec.Cluster.Workers
	}
	fresh := t.TempDir()
	if first, again := follow(fresh), follow(fresh); first != 1 || again != 1 {
		t.Errorf("a new follower has %d workers, and then %d", first, again)
	}
	earlier := t.TempDir()
	j, err := job.Parse("job.yaml", []byte(text), nil)
	if err == nil {
		err = PrepareFollowing(j, earlier)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := follow(earlier); got != 2 {
		t.Errorf("a follower that began with 2 workers has %d", got)
	}
}
