package manifest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
)

// UnsizedAnnotation marks a workers' Job whose number of pods is left to the coordinators from the start.
const UnsizedAnnotation = "fathom.dev/unsized"

// workersJob is the name of the workers' Job.
func (r render) workersJob() string { return r.name(compWorker) + r.revision }

var workersSuffix = regexp.MustCompile(`-worker(-[0-9a-f]{8})?$`)

// JobOfWorkers returns the name of the job that a workers' Job belongs to, and whether that was rendered as Repeatable.
func JobOfWorkers(name string) (job string, repeatable bool) {
	job = workersSuffix.ReplaceAllString(name, "")
	return job, len(name) > len(job+"-worker")
}

// workersRevision changes with every field of the workers' Job that Kubernetes does not let change.
func (r render) workersRevision() (string, error) {
	workers, err := r.o.patched([]Object{r.workers()})
	if err != nil {
		return "", err
	}
	fixed, err := json.Marshal(merge(workers[0]["spec"], Object{"parallelism": nil, "completions": nil}))
	return "-" + digest(fixed), err
}

func digest(text []byte) string { return fmt.Sprintf("%.4x", sha256.Sum256(text)) }
