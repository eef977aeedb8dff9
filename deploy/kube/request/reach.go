package request

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

// CheckReach refuses the files and folders of a spec that pods cannot reach. outside reports whether a path belongs to the
// machine of whoever submits the job. Any other path may be in the image.
func (j *Job) CheckReach(spec job.Spec, outside func(path string) bool) error {
	d := spec.Data
	mounts := mountPaths(j.planner.o.Patches)
	lacks := func(location string) bool {
		return location != "" && !bucket.IsURL(location) && outside(location) && !slices.ContainsFunc(mounts, func(m string) bool { return Within(m, location) })
	}
	if lacks(spec.Checkpoint.Dir) {
		return fault.Input(fmt.Errorf("spec.checkpoint.dir: pods cannot write to %s: give the URL of a bucket, or leave it out", spec.Checkpoint.Dir))
	}
	if spec.From != nil && lacks(spec.From.Model) {
		return fault.Input(fmt.Errorf("spec.from.model: pods cannot read %s: publish the model to a bucket, and give that URL", spec.From.Model))
	}
	files := d.Files()
	for _, f := range d.Begun() {
		files = append(files, f.Vectors.File)
	}
	for _, file := range files {
		if !path.IsAbs(file) && !bucket.IsURL(file) {
			if j.Launch.DataClaim != "" || bucket.IsURL(d.Root) {
				continue
			}
			file = path.Join(d.Root, file)
		}
		if claimed := j.Launch.DataClaim != "" && Within(d.Root, file); !claimed && lacks(file) {
			return fault.Input(fmt.Errorf("spec.data: pods cannot read %s: set spec.data.root to the URL of a bucket, or name a volume with "+
				"--data-claim or spec.launch.data_claim; for files in the image, give a file:// URL", file))
		}
	}
	return nil
}

// Within reports whether a path is a directory, or lies below it.
func Within(dir, file string) bool {
	return strings.HasPrefix(path.Clean(file)+"/", strings.TrimSuffix(path.Clean(dir), "/")+"/")
}

// mountPaths returns where some patches mount volumes.
func mountPaths(patches []manifest.Patch) (paths []string) {
	var walk func(value any)
	walk = func(value any) {
		switch value := value.(type) {
		case map[string]any:
			if at, ok := value["mountPath"].(string); ok {
				paths = append(paths, at)
			}
			for _, member := range value {
				walk(member)
			}
		case []any:
			for _, item := range value {
				walk(item)
			}
		}
	}
	for _, p := range patches {
		walk(p.Fields)
	}
	return paths
}
