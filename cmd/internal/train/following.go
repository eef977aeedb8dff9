package train

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/filelock"
	"github.com/fathom-train/fathom/worker/trained"
)

// listFile is in every follower's model store, and a local cluster holds lockFile while it runs.
const listFile, lockFile = "files.json", "lock"

// Followed is the job of a working directory in which files are followed; nil: it is none.
func Followed(dir string) (*job.Job, error) {
	text, err := os.ReadFile(filepath.Join(dir, trained.FollowedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the job: %w", err)
	}
	j, err := job.FromJSON(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", trained.FollowedFile, err)
	}
	return j, nil
}

// FollowerSets returns the settings that size the local cluster of a follower. It has one worker unless the user gives a size, but
// a cluster that has begun with more keeps them.
func FollowerSets(dir string, given job.Given) ([]string, error) {
	was, err := Followed(dir)
	if err != nil || sized(given) || was != nil && was.Spec.Cluster.Workers != 1 {
		return nil, err
	}
	return []string{"spec.cluster.workers=1"}, nil
}

// PrepareFollowing makes the working directory of a run that follows files, or takes it into use again:
// then its cluster keeps its size.
func PrepareFollowing(j *job.Job, dir string) error {
	was, err := Followed(dir)
	if err != nil {
		return err
	}
	if was != nil {
		if c := was.Spec.Cluster; c != j.Like(was).Spec.Cluster {
			return fault.Input(fmt.Errorf("the cluster in %s keeps the sizes that it began with: %d workers, %d servers, %d replicas, %d shards", dir, c.Workers, c.PS, c.Replicas, c.Shards))
		}
	} else if _, err := os.Stat(filepath.Join(dir, trained.StoreDir, listFile)); err != nil { // else the store is restored from a backup
		if _, err := MakeWorkdir(dir); err != nil {
			return err
		}
	}
	return WriteFile(filepath.Join(dir, trained.FollowedFile), j.JSON())
}

// ForgetCluster deletes the state of a follower's cluster, so that a new one continues from the model store. That state names
// checkpoints by their absolute paths, and after a copy it would write and delete in the original.
func ForgetCluster(dir string) error {
	lock, err := filelock.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o644)
	if errors.Is(err, filelock.ErrLocked) {
		return fmt.Errorf("%s has moved while a follower runs in it: stop that first", dir)
	}
	if err != nil {
		return fmt.Errorf("lock working directory: %w", err)
	}
	defer lock.Close() // gives the lock back
	return RemoveClusterData(dir)
}
