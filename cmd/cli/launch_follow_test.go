package cli

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
)

// followedPods is a job whose files lie in a bucket.
const followedPods = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks},
spec: {model: {name: lr}, data: {root: "s3://data", format: csv, train: ["*.csv"], fields: [{name: page}]}, cluster: {workers: 1}}}`

// TestLaunchToFollowFiles: the cluster is told as often as it is launched, and nothing else changes.
func TestLaunchToFollowFiles(t *testing.T) {
	k := newKube(t)
	k.control.follower = &proto.Follower{Name: "clicks", Models: "s3://models/clicks"}
	path := writeJob(t, followedPods)
	launch := func(flags ...string) (code int, out, errs string) {
		return k.run(append([]string{"launch", path, "--image", "registry.example/fathom:v1", "--rows", "1000"}, flags...)...)
	}
	follow := []string{"--follow", "--publish", "s3://models/clicks"}
	code, _, errs := launch("--follow", "--publish", "models")
	want(t, code, app.ExitInput, errs, "--follow needs --publish URL")
	code, out, errs := launch(append(follow, "--wait", "false")...)
	want(t, code, app.ExitDone, out+errs, "statefulset.apps/clicks-coordinator created\n")
	if len(k.control.follows) > 0 {
		t.Error("coordinators that do not run yet were asked")
	}
	for _, wait := range []string{"false", "ready"} {
		k.control.follows = nil
		code, out, errs = launch(append(follow, "--wait", wait)...)
		want(t, code, app.ExitDone, errs, "clicks: follows files: 0 trained on")
		if strings.Count(out, "\n") != strings.Count(out, " unchanged\n") || strings.Contains(errs, "the next files") {
			t.Errorf("changed:\n%s%s", out, errs)
		}
		if len(k.control.follows) != 1 || k.control.follows[0].GetBegin().GetModels() != "s3://models/clicks" {
			t.Errorf("--wait %s: asked for %v", wait, k.control.follows)
		}
	}
	code, out, errs = launch(append(follow, "--wait", "ready", "--set", "spec.train.epochs=3")...)
	want(t, code, app.ExitDone, out+errs, "the next files are trained on with\n", "  spec.train.epochs: ", "configmap/clicks-job configured\n")
	if sets := k.control.follows[1].GetBegin().GetSets(); len(sets) == 0 || sets[0] != "spec.train.epochs=3" {
		t.Errorf("asked for the sets %q", sets)
	}
	code, _, errs = launch("--wait", "false")
	want(t, code, app.ExitInput, errs, "cluster clicks was launched to follow files: add --follow")
	// Somebody ends it, and whoever watches hears that.
	k.control.follower, k.control.follows = nil, nil
	code, _, errs = launch(follow...)
	want(t, code, app.ExitDone, errs, "no files are followed any more")
}
