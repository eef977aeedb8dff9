package operator

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// queued reports whether Kueue suspends and resumes the workers.
func queued(l job.Launch) bool { return l.Queue != "" && l.Scheduler != "volcano" }

// nowhere stands for the folder of the job file, which a resource does not have.
const nowhere = "/trainingjob"

const resourceFile = nowhere + "/job.json"

// wanted returns the resource as a job file, with the operator's defaults but a given default image.
func (p *pass) wanted(image string) (string, error) {
	spec, settings := map[string]any{}, map[string]any{}
	given, _ := p.resource.Object["spec"].(map[string]any) // the API server has checked the types
	own, _ := given["launch"].(map[string]any)
	maps.Copy(spec, given)
	if p.status.StartTime == nil || p.job.Launch.Layout != "" { // what an earlier version has begun stays a cluster
		settings["layout"] = request.LayoutAuto
	}
	maps.Copy(settings, p.Defaults)
	if p.Models != "" {
		settings["publish"] = checkpoint.Join(p.Models, p.resource.GetNamespace()+"/"+p.name)
	}
	settings["image"] = image
	common, _ := settings["patch"].([]any)
	maps.Copy(settings, own)
	if patches, given := own["patch"].([]any); given {
		settings["patch"] = append(append([]any{}, common...), patches...)
	}
	spec["launch"] = settings
	return p.jobText(spec)
}

// jobText returns the job file with a spec and the resource's name.
func (p *pass) jobText(spec map[string]any) (string, error) {
	text, err := json.Marshal(map[string]any{"apiVersion": job.APIVersion, "kind": job.Kind, "metadata": job.Metadata{Name: p.name}, "spec": spec})
	return string(text), err
}

// defaultImage is the operator's present one.
func (o *Operator) defaultImage() string {
	image, _ := o.Defaults["image"].(string) // the flag was checked
	return image
}

// read resolves what wanted has returned, as fathom launch does.
func (p *pass) read(text string) (j *request.Job, err error) {
	resource, err := job.ParseResource(resourceFile, []byte(text), nil)
	if err == nil {
		j, err = request.Request{File: resourceFile, Text: []byte(text), Launch: resource.Spec.Launch, Labels: p.resource.GetLabels()}.Resolve()
	}
	if err != nil {
		return nil, withoutPositions(err)
	}
	var given job.Job // without the folder that Read has put before relative paths
	if err := json.Unmarshal([]byte(text), &given); err != nil {
		return nil, err
	}
	if err := j.CheckReach(given.Spec, func(location string) bool { return !path.IsAbs(location) }); err != nil {
		return nil, err
	}
	switch {
	case j.Launch.RecoverAfterMinutes > 0 && len(j.Launch.Etcd) > 0:
		return nil, errors.New("spec.launch.recover_after_minutes: a recovery replaces the job's own etcd, and this job has none: set it to 0")
	case j.Launch.Suspend && queued(j.Launch):
		return nil, errors.New("spec.launch.suspend: Kueue would resume the workers: deactivate their Workload instead")
	case j.Launch.Publish == "" && (j.Launch.Serve != nil || j.Launch.Schedule != ""):
		return nil, errors.New("spec.launch.serve and spec.launch.schedule need a model store: set spec.launch.publish")
	case j.Launch.Follow && j.Launch.Schedule != "":
		return nil, errors.New("spec.launch.schedule: a follower trains whenever a file arrives: leave one of the two out")
	}
	if _, err := nextTime(j.Launch.Schedule, p.Now()); err != nil {
		return nil, err
	}
	return j, j.CheckOneSeed()
}

// readAccepted reads the job that the operator has accepted, perhaps in an earlier release.
func (p *pass) readAccepted() (*request.Job, error) {
	text, err := job.UpgradeJSON([]byte(p.status.Accepted))
	if err != nil {
		return nil, err
	}
	return p.read(string(text))
}

// withoutPositions drops the lines from the faults of a job, because they are not those of the user's file.
func withoutPositions(err error) error {
	if faults, ok := errors.AsType[*job.Faults](err); ok {
		for i := range faults.List {
			faults.List[i].File = ""
		}
	}
	return err
}

// checkEdit refuses what the accepted job cannot become. The cluster, which could tell as well, may be gone by now.
func (p *pass) checkEdit(j *request.Job) error {
	const remedy = "undo the edit, or create a TrainingJob with another name"
	switch was := p.job.Launch; {
	case was.Follow != j.Launch.Follow:
		return errors.New("spec.launch.follow cannot change once the job has started: " + remedy)
	case p.status.Phase == phaseComplete && p.status.ClusterRemoved && was.Publish != j.Launch.Publish:
		return errors.New("spec.launch.publish cannot change once the model is published and the cluster is removed: " + remedy)
	case was.Follow:
		return nil
	}
	lines := p.trainsOtherwise(j)
	if lines == nil {
		return nil
	}
	next := errors.New(remedy)
	if p.job.Launch.Publish != "" && !p.status.ended() {
		next = errAfterTraining
	}
	return fmt.Errorf("what a job trains cannot change once it has started: %w\n%s", next, strings.Join(lines, "\n"))
}

// trainsOtherwise lists the changes to the accepted job that need another training.
func (p *pass) trainsOtherwise(j *request.Job) (lines []string) {
	for _, d := range launch.Unchangeable(p.job.Job, j.Job) {
		lines = append(lines, d.String())
	}
	// What depends on the data has no value yet that could differ.
	for _, path := range slices.Concat(p.job.Spec.Auto, j.Spec.Auto) {
		if lines == nil && slices.Contains(p.job.Spec.Auto, path) != slices.Contains(j.Spec.Auto, path) {
			lines = append(lines, fmt.Sprintf("spec.%s: only one of the two jobs leaves it to the defaults", path))
		}
	}
	return lines
}

var flagName = regexp.MustCompile(`\B--[a-z-]+`)

// explain words an error of fathom launch for somebody who has settings instead of flags.
func (p *pass) explain(err error) string { return withSettings(p.Explain(err)) }

func withSettings(message string) string {
	settings := map[string]string{}
	for field := range reflect.TypeFor[job.Launch]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		settings["--"+strings.ReplaceAll(name, "_", "-")] = "spec.launch." + name
	}
	return flagName.ReplaceAllStringFunc(message, func(flag string) string { return cmp.Or(settings[flag], flag) })
}
