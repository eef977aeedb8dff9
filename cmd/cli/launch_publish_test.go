package cli

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
)

const modelsURL = "s3://models/clicks?region=x"

// TestLaunchSucceedsOnlyOnceTheModelIsPublished, and removes the cluster only then.
func TestLaunchSucceedsOnlyOnceTheModelIsPublished(t *testing.T) {
	k := newKube(t)
	done := quickstartStatus(t, proto.Phase_PHASE_DONE)
	k.control.jobs, k.control.watched = []*proto.JobStatus{done}, []*proto.JobStatus{done}
	code, _, errs := k.launch()
	want(t, code, app.ExitDone, errs, "launch again with --publish URL", "fathom export --on kubernetes -n ml --cluster quickstart --out DIR")

	done.Publication = &proto.Publication{Models: modelsURL, Error: "the bucket is full"}
	code, out, errs := timeOutOnceReady(k.launch, "--publish", modelsURL, "--rm")
	want(t, code, app.ExitFailed, out+errs, "statefulset.apps/quickstart-coordinator configured\n", "its model is not published: the bucket is full")
	if strings.Contains(out, "deleted") {
		t.Errorf("something is deleted after a failure:\n%s", out)
	}

	done.Publication = &proto.Publication{Models: modelsURL, HeldBack: []string{"day2.csv: its label rate is 0%"}}
	code, out, errs = k.launch("--publish", modelsURL, "--rm")
	want(t, code, app.ExitGate, errs, "day2.csv: its label rate is 0%", "launch again with --force-publish")
	if strings.Contains(out, "deleted") {
		t.Errorf("the cluster of a model that is held back is deleted:\n%s", out)
	}
	// The verdict of the earlier coordinators does not end a launch that overrules it.
	code, out, _ = timeOutOnceReady(k.launch, "--publish", modelsURL, "--force-publish")
	want(t, code, app.ExitTempFail, out, "statefulset.apps/quickstart-coordinator configured\n")

	done.Publication = &proto.Publication{Models: modelsURL, Model: "s3://models/clicks/000001?region=x", Findings: []byte(`{"budget": {"full": {"table_file_bytes": 7340032}}}`)}
	code, out, _ = k.launch("--publish", modelsURL, "--rm")
	want(t, code, app.ExitDone, out, "7.0 MiB", "published s3://models/clicks/000001?region=x\n", "statefulset.apps/quickstart-ps deleted\n", "secret/quickstart-ca deleted\n")
}

func TestWhatCannotBePublishedIsRefused(t *testing.T) {
	k := newKube(t)
	for flags, reason := range map[string]string{
		"--publish models":            "--publish needs the URL of a bucket",
		"--publish=":                  "--publish needs the URL of a bucket",
		"--from run":                  "--from needs the URL of a model",
		"--force-publish":             "--force-publish needs --publish",
		"--keep-models 3":             "--keep-models needs --publish",
		"--publish s3://m --new-only": "--new-only is for --follow",
		"--publish s3://m --on local": "--publish is for Kubernetes",
		"--publish s3://m --set spec.train.seeds=[1,2]": "name one seed",
		"--rm":                               "--rm needs --publish",
		"--rm --publish s3://m --follow":     "has no end",
		"--rm --publish s3://m --standing":   "has no end",
		"--rm --publish s3://m --wait ready": "leave out --wait ready",
		"--rm --publish s3://m --wait false": "leave out --wait false",
	} {
		code, _, errs := k.launch(strings.Fields(flags)...)
		want(t, code, app.ExitInput, errs, reason)
	}
}

// TestCoordinatorsThatPublishHaveMoreMemory, and are told where the model comes from and goes.
func TestCoordinatorsThatPublishHaveMoreMemory(t *testing.T) {
	const limit = "memory: \"1073741824\"\n"
	k := newKube(t)
	_, plain, _ := k.launch("--dry-run", "client", "-o", "yaml")
	code, out, _ := k.launch("--dry-run", "client", "-o", "yaml", "--publish", "s3://models/$(x)", "--keep-models", "2", "--from", "s3://models/old")
	want(t, code, app.ExitDone, out, "- --publish\n        - s3://models/$$(x)\n        - --keep-models\n", `"model": "s3://models/old"`)
	if strings.Count(out, limit) != strings.Count(plain, limit)+1 {
		t.Errorf("no coordinator has a limit of 1 GiB:\n%s", out)
	}
}
