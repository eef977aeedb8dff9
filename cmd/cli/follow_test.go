package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
)

func TestFollowCommands(t *testing.T) {
	told := &proto.Follower{Name: "clicks", Models: "/models", Newest: "000003", Files: 2, Aside: 1, Links: []*proto.FollowLink{
		{Number: 1, State: "trained", Count: 1, Files: []*proto.FollowedFile{{Name: "monday.csv"}}},
		{Number: 2, State: "aside", Why: "damaged", Count: 2, Files: []*proto.FollowedFile{{Name: "tuesday.csv"}}},
		{Number: 3, State: "trained", Count: 1, Files: []*proto.FollowedFile{{Name: "friday.csv"}}}}}
	for args, want := range map[string]*proto.FollowRequest{
		"follow":                      nil,
		"follow leave-out monday.csv": {LeaveOut: []string{"monday.csv"}},
		"follow retry":                {Retry: []string{"*"}},
		"follow back":                 {BackTo: 1},
		"follow back 000002":          {BackTo: 2},
		"follow stop":                 {Stop: true},
	} {
		c := &fakeControl{follower: told}
		code, out, errs := command(t, c, append(strings.Fields(args), "--coordinator", "127.0.0.1:1", "--insecure")...)
		if code != 0 || want == nil && (len(c.follows) > 0 || !strings.Contains(out, "tuesday.csv and 1 more: damaged")) {
			t.Errorf("%s: code %d, asked %v\n%s%s", args, code, c.follows, out, errs)
		}
		if want != nil && (len(c.follows) != 1 || c.follows[0].String() != want.String()) {
			t.Errorf("%s asks %v, want %v", args, c.follows, want)
		}
	}
}

func TestFlagsThatMeanNothingWithoutFollow(t *testing.T) {
	for _, args := range []string{"run job.yaml --publish models", "run --resume --workdir run --new-only", "submit job.yaml --keep-models 3"} {
		if code, _, errs := command(t, nil, strings.Fields(args)...); code != 64 || !strings.Contains(errs, "is for --follow") {
			t.Errorf("%s: code %d, %s", args, code, errs)
		}
	}
}

func TestFlagsThatMeanNothingWithFollow(t *testing.T) {
	for _, flag := range []string{"--page 127.0.0.1:0", "--tensorboard events"} {
		if code, _, errs := command(t, nil, strings.Fields("run job.yaml --follow --workdir run "+flag)...); code != 64 || !strings.Contains(errs, "fathom page shows the cluster") {
			t.Errorf("%s: code %d, %s", flag, code, errs)
		}
	}
}

func TestFollowingHereHasOneServer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks},
spec: {model: {name: lr}, data: {format: csv, train: [day.csv], fields: [{name: page}]}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for here, want := range map[bool]int{true: 1, false: 3} {
		source, err := new(app).source(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		what, j, err := (&jobFlags{publish: t.TempDir()}).followJob(path, source, here)
		if err != nil {
			t.Fatal(err)
		}
		again, err := job.Parse(path, what.GetText(), what.GetSets()) // as the coordinator does
		if err != nil {
			t.Fatal(err)
		}
		if j.Spec.Cluster.PS != want || again.Spec.Cluster != j.Spec.Cluster {
			t.Errorf("here %t: the cluster is %+v, the jobs say %+v, want %d servers", here, j.Spec.Cluster, again.Spec.Cluster, want)
		}
	}
}
