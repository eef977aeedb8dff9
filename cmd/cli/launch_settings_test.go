package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

func TestSettingsStandForFlags(t *testing.T) {
	const file = "../../deploy/jobs/quickstart.yaml"
	patch := filepath.Join(t.TempDir(), "patch.yaml")
	if err := os.WriteFile(patch, []byte("{kind: Pod, spec: {priority: 3}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, byFlags, errs := command(t, nil, "manifest", file, "-n", "ml", "--image", "fathom:v2", "--rows", "20000000", "--replace-lost-nodes",
		"--pool", "fast=3,cpu=500", "--page-host", "a.example", "--page-annotation", `"a=b=c,""d"""`, "--patch", patch)
	want(t, code, app.ExitDone, byFlags+errs, `a: b=c,"d"`)
	settings := []string{"manifest", file, "--image", "fathom:v2", "--set", "metadata.namespace=ml", "--set", `spec.launch={image: "fathom:v1", rows: 20000000,
		replace_lost_nodes: true, pool: ["fast=3,cpu=500"], page_host: a.example, page_annotation: {a: 'b=c,"d"'}, patch: [{kind: Pod, spec: {priority: 3}}], suspend: true}`}
	code, bySettings, errs := command(t, nil, settings...)
	want(t, code, app.ExitDone, errs, "spec.launch.suspend is ignored")
	if bySettings != byFlags {
		t.Errorf("the settings give other objects than the flags:\n%s", bySettings)
	}
	code, _, errs = command(t, nil, append(settings, "-n", "other")...)
	want(t, code, app.ExitInput, errs, `metadata.namespace is "ml", but --namespace is "other"`)
}

func TestCoordinatorsReadTheJobThatWasLaunched(t *testing.T) {
	examples, err := filepath.Glob("../../deploy/jobs/*.yaml")
	if err != nil || len(examples) == 0 {
		t.Fatal(examples, err)
	}
	for _, example := range examples {
		j, err := bareApp(t).LoadJob(example, []string{"spec.train.restore_best=false", "spec.model.dropout=0", "spec.train.optimizer.weight_decay=0"})
		if err != nil {
			t.Fatal(err)
		}
		objects, err := manifest.Render(j, manifest.Options{Image: "fathom:v1", ServerMemory: 1 << 30, WorkerMemory: 1 << 30})
		if err != nil {
			t.Fatal(err)
		}
		files := objects[slices.IndexFunc(objects, func(o manifest.Object) bool { return o["kind"] == "ConfigMap" })]["data"].(manifest.Object)
		read, _, err := (&app.App{In: strings.NewReader(files[manifest.JobFile].(string)), Interrupts: app.NewInterrupts(t.Context())}).LoadSubmitted("-", nil)
		if err != nil || !bytes.Equal(read.JSON(), j.JSON()) {
			t.Errorf("%s becomes another job: %v", example, err)
		}
	}
}

// A script may add the place to the printed objects, so manifest only warns of what launch refuses.
func TestAManifestWithoutAPlaceForCheckpointsIsPrintedWithAWarning(t *testing.T) {
	t.Parallel()
	args := []string{"manifest", "../../deploy/jobs/quickstart.yaml", "--image", "fathom:v1", "--set", "spec.cluster={workers: 2, ps: 3}", "--set", "spec.checkpoint.at_end=true"}
	code, out, errs := command(t, nil, args...)
	if code != 0 || !strings.Contains(out, "kind: StatefulSet") || !strings.Contains(errs, "will not start") {
		t.Errorf("without a place: exit code %d, %d bytes, and the messages %q", code, len(out), errs)
	}
	code, _, errs = command(t, nil, append(args, "--publish", "s3://models")...)
	if code != 0 || strings.Contains(errs, "will not start") {
		t.Errorf("with a place: exit code %d, and the messages %q", code, errs)
	}
}

func TestPodsGetNoFilesOfThisMachine(t *testing.T) {
	elsewhere := t.TempDir()
	path := filepath.Join(t.TempDir(), "job.yaml")
	patch := filepath.Join(elsewhere, "patch.yaml")
	for name, text := range map[string]string{
		path:                                `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m}, spec: {data: {format: csv, train: ["*.csv"], fields: [{name: a}]}}}`,
		patch:                               "kind: Pod\nspec:\n  volumes: [{name: nfs, nfs: {server: files, path: /}}]\n  containers: [{name: fathom, volumeMounts: [{name: nfs, mountPath: " + elsewhere + "}]}]\n",
		filepath.Join(elsewhere, "log.csv"): "a,label\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for flags, refusal := range map[string]string{
		"":                             "pods cannot read",
		"--follow":                     "pods cannot read",
		"--set data.root=" + elsewhere: "pods cannot read",
		"--set data.root=s3://b --set data.valid=[" + elsewhere + "/log.csv]": "pods cannot read",
		"--set data.root=s3://b --set checkpoint.dir=" + filepath.Dir(path):   "pods cannot write",
		"--set data.root=s3://b":                             "",
		"--data-claim data":                                  "",
		"--set data.root=/in/the/image":                      "",
		"--set data.root=file://" + elsewhere:                "",
		"--set data.root=" + elsewhere + " --patch " + patch: "",
	} {
		for _, name := range []string{"manifest", "launch --dry-run client"} {
			args := strings.Fields(name + " " + path + " --image f:1 --rows 1000 --publish s3://m " + flags)
			if code, _, errs := command(t, nil, args...); (code == 0) != (refusal == "") || !strings.Contains(errs, refusal) {
				t.Errorf("%s %s: code %d, %s", name, flags, code, errs)
			}
		}
	}
}

func TestALaunchedJobBringsItsFileToTheModelStore(t *testing.T) {
	t.Parallel()
	code, out, errs := command(t, nil, "manifest", "../../deploy/jobs/quickstart.yaml", "--image", "fathom:v1", "--set", "train.epochs=37",
		"--publish", "s3://models", "--publish-label", "canary")
	if code != 0 || !strings.Contains(out, "s3://models/label=canary") {
		t.Fatalf("exit code %d: %s%s", code, errs, out)
	}
	dir := t.TempDir()
	for objects := yaml.NewDecoder(strings.NewReader(out)); ; {
		var o struct{ Data map[string]string }
		if err := objects.Decode(&o); err != nil {
			t.Fatal(err)
		}
		for name, text := range o.Data {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if o.Data[manifest.JobFile] != "" {
			break
		}
	}
	_, jobFile, err := bareApp(t).LoadSubmitted(filepath.Join(dir, manifest.JobFile), nil)
	if err != nil || !bytes.Contains(jobFile, []byte("epochs: 37")) {
		t.Errorf("the coordinator has the job file %q, %v", jobFile, err)
	}
}
