// Package request turns a job file and its settings into what package launch brings into a cluster. The flags of fathom launch
// and fathom manifest fill a Request, and so does a TrainingJob resource.
package request

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
)

// Request is a job file with all that is needed to run it on Kubernetes.
type Request struct {
	File string
	Text []byte
	// Sets change the file, as --set does.
	Sets   []string
	Launch job.Launch
	// Labels are for the pods. Patches are applied after those of Launch.
	Labels  map[string]string
	Patches []manifest.Patch
	// These are those of manifest.Options.
	Standing, Monitor, Repeatable bool
}

// Job is a resolved Request.
type Job struct {
	*job.Job
	Launch job.Launch
	// Followed is what a follower's coordinators are told; nil for other jobs.
	Followed *proto.FollowJob

	given   job.Given
	planner planner
}

// Resolve checks the settings and reads the job.
func (r Request) Resolve() (_ *Job, err error) {
	l := r.Launch
	if err := check(l); err != nil {
		return nil, fault.Input(err)
	}
	j := &Job{Launch: l, planner: planner{Launch: l, o: r.options()}}
	o := &j.planner.o
	if o.Patches, err = r.patches(); err != nil {
		return nil, fault.Input(fmt.Errorf("spec.launch: %w", err))
	}
	if l.Follow {
		j.Followed = &proto.FollowJob{File: r.File, Text: r.Text, Sets: r.Sets, Models: l.Publish, Keep: uint32(l.KeepModels), SkipPresent: l.NewOnly}
		if j.Job, err = jobfile.ResolveFollowed(j.Followed, false); err != nil {
			return nil, err
		}
		o.Follow = &manifest.Follow{Text: string(j.Followed.Text), Sets: j.Followed.Sets, Models: j.Followed.Models, Keep: uint(l.KeepModels), NewOnly: l.NewOnly}
	} else {
		if j.Job, j.given, err = jobfile.Resolve(r.File, r.Text, r.Sets); err != nil {
			return nil, err
		}
		if h := j.Spec.Data.Holdout; l.Schedule != "" && h != nil && h.Updates > 0 && j.Spec.From == nil { // its dates are for the first files
			if j.Job, j.given, err = jobfile.Resolve(r.File, r.Text, append(j.Retraining(), r.Sets...)); err != nil {
				return nil, err
			}
		}
		if l.Publish != "" && len(j.Spec.Train.Seeds) > 0 {
			return nil, fault.Input(errors.New("--publish publishes one model: name one seed (train.seed)"))
		}
		o.Publish = manifest.Publish{Models: l.Publish, Keep: uint(l.KeepModels), Force: l.ForcePublish}
		if o.Publish.JobFile, err = r.publishedFile(); err != nil {
			return nil, err
		}
	}
	if j.Job, err = j.planner.planShards(j.Job, j.Followed); err != nil {
		return nil, err
	}
	return j, nil
}

// publishedFile returns the job file that goes into the model store, if there is one. It lacks the settings of the launch.
func (r Request) publishedFile() (string, error) {
	if r.Launch.Publish == "" {
		return "", nil
	}
	text, err := jobfile.Standalone(r.File, r.Text, r.Sets)
	if err == nil {
		text, err = job.WithoutResource(r.File, text)
	}
	return string(text), err
}

// options has the settings that need no planning.
func (r Request) options() manifest.Options {
	l := r.Launch
	return manifest.Options{
		Image: l.Image, StorageClass: l.StorageClass, ServerStorage: l.ServerStorage, EtcdStorage: l.EtcdStorage, DataClaim: l.DataClaim,
		EnvSecret: l.EnvSecret, CASecret: l.CASecret, Etcd: l.Etcd, EtcdSecret: l.EtcdSecret, Coordinators: l.Coordinators,
		Issuer: l.Issuer, Secrets: l.Secret, Queue: l.Queue, Scheduler: l.Scheduler, PageHost: l.PageHost, PageAnnotations: l.PageAnnotation,
		ServerCPU: l.ServerCPU, WorkerCPU: l.WorkerCPU, ReplaceLostNodes: l.ReplaceLostNodes,
		Labels: r.podLabels(), Standing: r.Standing, Monitor: r.Monitor, Repeatable: r.Repeatable,
	}
}

// check refuses settings that contradict each other. Its messages name the flags.
func check(l job.Launch) error {
	switch {
	case l.NewOnly && !l.Follow:
		return errors.New("--new-only is for --follow")
	case l.KeepModels > follower.ModelsMax:
		return fmt.Errorf("--keep-models %d: at most %d models are kept", l.KeepModels, follower.ModelsMax)
	case l.Follow && l.ForcePublish:
		return errors.New("--force-publish is for a job that is trained once, and not for --follow")
	case l.Follow:
		return InBucket(l.Publish, "--follow needs --publish URL, a bucket for the models")
	case l.Publish != "":
		return InBucket(l.Publish, "--publish needs the URL of a bucket,")
	case l.KeepModels > 0:
		return errors.New("--keep-models needs --publish")
	case l.ForcePublish:
		return errors.New("--force-publish needs --publish")
	}
	return nil
}

// InBucket refuses a location that pods cannot share. need begins the message.
func InBucket(location, need string) error {
	if at, err := bucket.Parse(location); err != nil || at.Scheme == "file" {
		return fault.Input(errors.Join(errors.New(need+" such as s3://models/clicks: pods have no directory in common"), err))
	}
	return nil
}

// Render returns the job as it is launched, with its options and objects, for a namespace that has nothing of it yet.
func (j *Job) Render(namespace string) (launch.Request, error) {
	p := j.planner
	p.o.Namespace = namespace
	return j.render(p, j.Job, false)
}

func (j *Job) render(p planner, launched *job.Job, hasVolumes bool) (r launch.Request, err error) {
	if p.o.OnePod, err = j.inOnePod(hasVolumes); err != nil {
		return r, err
	}
	if p.o.OnePod {
		launched = forOnePod(launched)
	}
	r.Job = launched
	if r.Options, err = p.options(launched); err != nil {
		return r, err
	}
	if r.Objects, err = manifest.Render(launched, r.Options); err != nil {
		return r, fault.Input(err)
	}
	return r, canStart(launched, r.Options)
}

// ErrNoCheckpointPlace is wrapped by the error for a job that its coordinators would refuse. Render returns the objects all the same.
var ErrNoCheckpointPlace = errors.New("needs a place for checkpoints")

// canStart refuses a job that its coordinators would refuse for want of a place for checkpoints.
func canStart(j *job.Job, o manifest.Options) error {
	patched := strings.Contains(fmt.Sprint(o.Patches), "--checkpoint-dir")
	hasPlace := o.OnePod || o.Standing || o.Follow != nil || o.Publish.Models != "" || patched
	if setting, otherwise := j.LacksCheckpointDir(); setting != "" && !hasPlace {
		return fault.Input(fmt.Errorf("%s %w: add --publish URL, or set spec.checkpoint.dir to the URL of a bucket%s", setting, ErrNoCheckpointPlace, otherwise))
	}
	return nil
}

// Secrets lists the certificates that the job's pods need.
func (j *Job) Secrets(namespace string) []manifest.Secret {
	o := j.planner.o
	o.Namespace = namespace
	return manifest.Secrets(j.Metadata.Name, o)
}

// monitorVersion is of the kind that is rendered if the cluster has it.
const monitorVersion = "monitoring.coreos.com/v1"

// Prepare renders the job for a cluster, and has the cluster check it. It fills in the job, the options and the objects of how.
func (j *Job) Prepare(ctx context.Context, c *launch.Cluster, how launch.Request) (_ *launch.Rollout, err error) {
	p, launched := j.planner, j.Job
	p.o.Namespace = c.Namespace()
	if p.o.Monitor, err = c.Has(ctx, monitorVersion, "PodMonitor"); err != nil {
		return nil, err
	}
	hasVolumes, err := c.HasVolumes(ctx, j.Metadata.Name)
	if err != nil {
		return nil, err
	}
	if hasVolumes {
		if launched, err = p.keepLaunched(ctx, c, launched, how.Dial); err != nil {
			return nil, err
		}
	}
	r, err := j.render(p, launched, hasVolumes)
	if err != nil {
		return nil, err
	}
	how.Job, how.Options, how.Objects = r.Job, r.Options, r.Objects
	return c.Prepare(ctx, how)
}

// Serving returns the inference servers of spec.launch.serve, or nil. Their default sizes grow with the model, as those of a parameter server do.
func (j *Job) Serving(namespace string) (*manifest.Serving, error) {
	l, s, p := j.Launch, j.Launch.Serve, j.planner
	if s == nil {
		return nil, nil
	}
	p.ServerMemory, p.o.ServerCPU = 0, 0 // the model's size counts, not what its training is given
	p.o.WorkerCPU = smallCPU             // there are no workers to keep up with
	if l.Rows == 0 {
		p.ServerMemory = l.ServerMemory
	}
	o, err := p.options(j.Job)
	if err != nil {
		return nil, err
	}
	least := cmp.Or(s.Least, min(2, cmp.Or(s.Most, 2)))
	memory := roundUp(2*cmp.Or(o.Requests.ServerMemory, o.ServerMemory), gib)
	return &manifest.Serving{
		Name: j.Metadata.Name, Namespace: namespace, Image: l.Image, Model: artifact.LineAt(l.Publish).Store,
		EnvSecret: l.EnvSecret, CASecret: l.CASecret, Issuer: l.Issuer, Labels: o.Labels, Patches: o.Patches,
		Catalog: s.Catalog, Events: s.Events, EventsRedis: s.EventsRedis, Plain: s.Plain, Clients: s.AllowNamespace,
		EventsFlush: time.Duration(s.EventsFlush) * time.Second, Split: s.Split, SplitBy: s.SplitBy, LogRequests: s.LogRequests, LogSample: s.LogSample,
		Least: least, Most: cmp.Or(s.Most, max(10, least)), CPU: cmp.Or(s.CPU, o.ServerCPU),
		Memory: cmp.Or(int64(s.Memory)*gib, memory), TableCache: int64(s.TableCacheSize) * gib,
	}, nil
}

// CheckOneSeed refuses a job with several seeds, of which a launched cluster would train only one.
func (j *Job) CheckOneSeed() error {
	if len(j.Spec.Train.Seeds) > 0 {
		return fault.Input(errors.New("a launched cluster trains one job: name one seed (train.seed), or hand the seeds to it with fathom submit"))
	}
	return nil
}
