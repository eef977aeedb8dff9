package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// A folder that is not mounted for a while ends no job that has begun with its data.
// Fault P20: the folder of the data is away for a while.
func TestDataOfAJobThatHasBegunAreWaitedFor(t *testing.T) {
	dir := t.TempDir()
	j := &job.Job{APIVersion: job.APIVersion, Kind: job.Kind, Metadata: job.Metadata{Name: "away"}}
	j.Spec.Data = job.Data{Format: "csv", Root: dir, Train: []string{"train.csv"}, Label: "label", Fields: []job.Field{{Name: "c1"}}}
	j.Spec.Model.Name = "lr"
	filled := j.WithDefaults()
	c := startAgent(t)
	order := &proto.WorkerOrder{Job: "away-1", Run: 1, Spec: filled.JSON(), Task: proto.Task_TASK_INSPECT, DataDigest: "as it was"}
	c.orders <- &proto.NodeOrder{Revision: 1, Worker: order}
	c.until(t, "the missing file", func(r *proto.NodeReport) bool {
		return strings.Contains(r.GetWorker().GetWaiting(), "train.csv")
	})
	if err := os.WriteFile(filepath.Join(dir, "train.csv"), []byte("label,c1\n1,a\n0,b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := c.until(t, "the data", func(r *proto.NodeReport) bool { return r.GetWorker().GetOtherData() })
	if w := r.GetWorker().GetWaiting(); !strings.Contains(w, "differ from those that the job began with") {
		t.Errorf("with other data than the job's, it waits for: %s", w)
	}
}

func TestAVolumeThatHadTheLastJobsDataIsWaitedFor(t *testing.T) {
	dir, volume := t.TempDir(), filepath.Join(t.TempDir(), "volume")
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	must(os.WriteFile(filepath.Join(dir, "train.csv"), []byte("label,c1\n1,a\n0,b\n"), 0o600))
	must(os.Symlink(dir, volume))
	c := startAgent(t)
	inspect := func(n uint64, name string) {
		j := &job.Job{APIVersion: job.APIVersion, Kind: job.Kind, Metadata: job.Metadata{Name: name}}
		j.Spec.Data = job.Data{Format: "csv", Root: volume, Train: []string{"train.csv"}, Label: "label", Fields: []job.Field{{Name: "c1"}}}
		j.Spec.Model.Name = "lr"
		filled := j.WithDefaults()
		c.orders <- &proto.NodeOrder{Revision: n, Worker: &proto.WorkerOrder{Job: name, Run: n, Spec: filled.JSON(), Task: proto.Task_TASK_INSPECT}}
	}
	opened := func(r *proto.NodeReport) bool {
		return r.GetWorker().GetData() != nil && r.GetWorker().GetOutage() == ""
	}
	inspect(1, "first")
	c.until(t, "the data", opened)
	must(os.Remove(volume))
	inspect(2, "next")
	c.until(t, "the outage", func(r *proto.NodeReport) bool { return r.GetWorker().GetOutage() != "" })
}
