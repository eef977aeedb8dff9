package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/launch"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Job is a resolved job file.
type Job struct {
	*job.Job
	Launch job.Launch
	// Followed is what a follower's coordinators are told; nil for other jobs.
	Followed *proto.FollowJob
	// Prepare checks the job against a cluster. The notices are warnings about the job.
	Prepare func(context.Context, *launch.Cluster) (r *launch.Rollout, notices string, err error)
}

// queued reports whether Kueue suspends and resumes the workers.
func (j *Job) queued() bool { return j.Launch.Queue != "" && j.Launch.Scheduler != "volcano" }

// nowhere stands for the folder of the job file, which a resource does not have.
const nowhere = "/trainingjob"

// wanted returns the resource as a job file, with the operator's defaults.
func (p *pass) wanted() (string, error) {
	spec, settings := map[string]any{}, map[string]any{}
	given, _ := p.resource.Object["spec"].(map[string]any) // the API server has checked the types
	own, _ := given["launch"].(map[string]any)
	maps.Copy(spec, given)
	maps.Copy(settings, p.Defaults)
	if p.Models != "" {
		settings["publish"] = checkpoint.Join(p.Models, p.resource.GetNamespace()+"/"+p.name)
	}
	// An upgrade of the operator must not change the version halfway through a training.
	if image, _ := settings["image"].(string); p.status.StartTime == nil || p.job.Launch.Follow || p.startsOver() {
		p.status.DefaultImage = image
	}
	settings["image"] = p.status.DefaultImage
	common, _ := settings["patch"].([]any)
	maps.Copy(settings, own)
	if patches, given := own["patch"].([]any); given {
		settings["patch"] = append(append([]any{}, common...), patches...)
	}
	spec["launch"] = settings
	text, err := json.Marshal(map[string]any{"apiVersion": job.APIVersion, "kind": job.Kind, "metadata": job.Metadata{Name: p.name}, "spec": spec})
	return string(text), err
}

// read resolves what wanted has returned.
func (p *pass) read(text string) (*Job, error) {
	j, err := p.Read(nowhere+"/job.json", []byte(text))
	if faults, ok := errors.AsType[*job.Faults](err); ok {
		for i := range faults.List {
			faults.List[i].File = "" // its lines are not those of the user's file
		}
	}
	if err != nil {
		return nil, err
	}
	var given job.Job // without the folder that Read has put before relative paths
	if err := json.Unmarshal([]byte(text), &given); err != nil {
		return nil, err
	}
	relative := func(location string) bool { return !path.IsAbs(location) && !bucket.IsURL(location) }
	switch d, dir := given.Spec.Data, given.Spec.Checkpoint.Dir; {
	case j.Launch.DataClaim == "" && relative(d.Root) && slices.ContainsFunc(slices.Concat(d.Train, d.Valid, d.Test, d.Catalog), relative):
		return nil, errors.New("spec.data: pods cannot read files beside the job file: set spec.data.root to the URL of a bucket, or name a volume in spec.launch.data_claim")
	case dir != "" && relative(dir):
		return nil, errors.New("spec.checkpoint.dir: pods cannot write beside the job file: give the URL of a bucket, or leave it out")
	case j.Launch.RecoverAfterMinutes > 0 && len(j.Launch.Etcd) > 0:
		return nil, errors.New("spec.launch.recover_after_minutes: a recovery replaces the job's own etcd, and this job has none: set it to 0")
	case j.Launch.Suspend && j.queued():
		return nil, errors.New("spec.launch.suspend: Kueue would resume the workers: deactivate their Workload instead")
	}
	return j, nil
}

// checkEdit refuses what the accepted job cannot become. The cluster, which could tell as well, may be gone by now.
func (p *pass) checkEdit(j *Job) error {
	const remedy = "undo the edit, or create a TrainingJob with another name"
	switch was := p.job.Launch; {
	case was.Follow != j.Launch.Follow:
		return errors.New("spec.launch.follow cannot change once the job has started: " + remedy)
	case p.status.Phase == phaseComplete && p.status.ClusterRemoved && was.Publish != j.Launch.Publish:
		return errors.New("spec.launch.publish cannot change once the model is published and the cluster is removed: " + remedy)
	case was.Follow:
		return nil
	}
	var lines []string
	for _, d := range launch.Unchangeable(p.job.Job, j.Job) {
		lines = append(lines, d.String())
	}
	// What depends on the data has no value yet that could differ.
	for _, path := range slices.Concat(p.job.Spec.Auto, j.Spec.Auto) {
		if lines == nil && slices.Contains(p.job.Spec.Auto, path) != slices.Contains(j.Spec.Auto, path) {
			lines = append(lines, fmt.Sprintf("spec.%s: only one of the two jobs leaves it to the defaults", path))
		}
	}
	if lines == nil {
		return nil
	}
	return fmt.Errorf("what a job trains cannot change once it has started: %s\n%s", remedy, strings.Join(lines, "\n"))
}

var flagName = regexp.MustCompile(`\B--[a-z-]+`)

// explain words an error of fathom launch for somebody who has settings instead of flags.
func (p *pass) explain(err error) string {
	settings := map[string]string{}
	for field := range reflect.TypeFor[job.Launch]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		settings["--"+strings.ReplaceAll(name, "_", "-")] = "spec.launch." + name
	}
	return flagName.ReplaceAllStringFunc(p.Explain(err), func(flag string) string { return cmp.Or(settings[flag], flag) })
}
