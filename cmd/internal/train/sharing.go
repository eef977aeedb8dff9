package train

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/proto/job"
)

// sharingFile in a working directory says that its nodes share processes (see plan.Options). The stored job cannot say it, because that
// has a number for every size, whether or not the user gave it.
const sharingFile = "shared-process"

// sized reports whether the user has given a number of workers, servers or replicas.
func sized(given job.Given) bool {
	return given["spec.cluster.workers"] || given["spec.cluster.ps"] || given["spec.cluster.replicas"]
}

// ChooseSharing lets the nodes of a working directory share processes from now on, unless the user has given a size.
// Their data are the same either way.
func ChooseSharing(dir string, given job.Given) error {
	path := filepath.Join(dir, sharingFile)
	if !sized(given) {
		return os.WriteFile(path, nil, 0o644)
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// sharesProcess reports whether the nodes of a cluster in dir share processes.
func sharesProcess(dir string, c job.Cluster) bool {
	_, err := os.Stat(filepath.Join(dir, sharingFile))
	return err == nil && c.Workers == 1 && c.PS == 1
}
