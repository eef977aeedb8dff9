// Package jobfile reads a job file for a cluster, local or remote: it makes the locations absolute, and adds the
// defaults that depend on how the job is started.
package jobfile

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/trained"
)

// Resolve parses a job file, and reports what it and the sets give. The data root and the directory of checkpoints
// become absolute, because the processes run in other directories.
func Resolve(path string, text []byte, sets []string) (*job.Job, job.Given, error) {
	j, given, err := job.ParseGiven(path, text, sets)
	if err != nil {
		return nil, nil, err
	}
	if j.Spec.Data.Root != "" {
		if j.Spec.Data.Root, err = bucket.Absolute(j.Spec.Data.Root); err != nil {
			return nil, nil, fmt.Errorf("data root %s: %w", j.Spec.Data.Root, err)
		}
	}
	if err := CheckLocations(&j.Spec.Data); err != nil {
		return nil, nil, err
	}
	if dir := j.Spec.Checkpoint.Dir; dir != "" {
		// Before it is written anywhere: a location may have a password in it.
		if err := checkpoint.CheckLocation(dir); err != nil {
			return nil, nil, fault.Input(fmt.Errorf("%s: spec.checkpoint.dir: %w", path, err))
		}
	}
	if dir := j.Spec.Checkpoint.Dir; dir != "" && !strings.Contains(dir, "://") {
		if j.Spec.Checkpoint.Dir, err = filepath.Abs(dir); err != nil {
			return nil, nil, fmt.Errorf("directory of checkpoints %s: %w", dir, err)
		}
	}
	return j, given, nil
}

// CheckLocations refuses URLs that no worker can open, before they are stored anywhere:
// they may have secrets.
func CheckLocations(d *job.Data) error {
	for _, name := range append(d.Files(), ".") {
		if _, _, err := bucket.Locate(d.Root, name); err != nil {
			return fault.Input(fmt.Errorf("spec.data: %w", err))
		}
	}
	return nil
}

// Standalone returns a job file with its sets applied, and with locations that hold from any directory.
func Standalone(path string, text []byte, sets []string) ([]byte, error) {
	j, _, err := Resolve(path, text, sets)
	if err != nil {
		return nil, err
	}
	source, err := job.NewSource(path, text, sets)
	if err != nil {
		return nil, err
	}
	return source.Standalone(j.Spec.Data.Root, j.Spec.Checkpoint.Dir)
}

// ResolveFollowed completes the request that starts a follower, and returns its job. here says that the cluster is
// local, and so gets the default number of servers of fathom run.
func ResolveFollowed(what *proto.FollowJob, here bool) (_ *job.Job, err error) {
	if what.File == "-" {
		return nil, fault.Input(errors.New("--follow needs a job file: it is read again for every job"))
	}
	if what.File, err = filepath.Abs(what.File); err != nil {
		return nil, err
	}
	j, sets, err := followedJob(what.File, what.Text, what.Sets, here)
	if err != nil {
		return nil, err
	}
	if what.Models, err = bucket.Absolute(what.Models); err != nil {
		return nil, err
	}
	if err := checkpoint.CheckLocation(what.Models); err != nil {
		return nil, fault.Input(err)
	}
	j.Spec.Checkpoint.Dir = cmp.Or(j.Spec.Checkpoint.Dir, checkpoint.Join(what.Models, trained.CheckpointsDir))
	// The coordinator runs in another directory, so it needs absolute paths.
	what.Sets = append(slices.Clip(sets), "spec.data.root="+strconv.Quote(j.Spec.Data.Root), "spec.checkpoint.dir="+strconv.Quote(j.Spec.Checkpoint.Dir))
	what.Text, err = job.WithoutResource(what.File, what.Text)
	return j, err
}

// followedJob reads the job, and adds a follower's defaults for the settings that it leaves out.
func followedJob(path string, text []byte, sets []string, here bool) (*job.Job, []string, error) {
	j, given, err := Resolve(path, text, sets)
	if err != nil {
		return nil, nil, err
	}
	sets = sets[:len(sets):len(sets)]
	if here && OneServer(j, given) {
		sets = append(sets, "spec.cluster.ps=1", "spec.cluster.replicas=1")
	}
	if !given["spec.data.order"] {
		// Every file is scored before it is trained on, unless the job has settings that exclude it.
		inTime := append(sets, "spec.data.order="+job.OrderTime)
		if timed, _, err := Resolve(path, text, inTime); err == nil {
			j, sets = timed, inTime
		}
	}
	return j, sets, nil
}

// OneServer gives a job that says nothing of its servers a single one, and reports whether it did.
// The copies that a cluster keeps on several disks would all be lost with the one disk of this
// machine, and they take half of the speed. The model is the same.
func OneServer(j *job.Job, given job.Given) bool {
	if given["spec.cluster.ps"] || given["spec.cluster.replicas"] {
		return false
	}
	j.Spec.Cluster.PS, j.Spec.Cluster.Replicas = 1, 1
	return true
}
