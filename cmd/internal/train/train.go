// Package train trains a job on a cluster of this machine: it starts the processes, begins the
// job or goes on with it, follows it to its end and collects the results.
package train

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
)

// Session is the training of a job, or of its seeds, on a cluster that runs.
type Session struct {
	Cluster  Cluster
	Control  control.API
	Begin    Beginning
	Progress progress.Progress
	// ExportDir is where the trained model goes; empty: nowhere. Export reads it from the servers.
	ExportDir string
	Export    func(ctx context.Context, c control.API, self *identity.Source, s *proto.JobStatus, dir string, told func(share float64)) (*artifact.Manifest, error)
	// Force puts a model there even if it has failed the publishing gate.
	Force bool
	// DataRoot is where the data are now; empty: where the job says.
	DataRoot string
	// ProfileDir is where the processes write their profiles; empty: nowhere.
	ProfileDir string
	// Verbose also tells what is routine.
	Verbose bool
	// Explains says that the caller explains the models of Seeds. That then begins during their final stages, until Close.
	Explains bool

	early []*finish.EarlyExplanation
}

// Train begins the job and follows it to its end. When ctx ends first, the job stays
// as it is: whoever stops the cluster may start it again, and the job goes on.
func (s *Session) Train(ctx context.Context, j *job.Job) (*proto.JobStatus, error) {
	name, err := s.Begin.begin(ctx, s.Control, j)
	if err == nil && j.Spec.From != nil && s.Begin.Tell != nil {
		err = tellInherited(ctx, s.Control, name, s.Verbose, s.Begin.Tell)
	}
	if err != nil {
		return nil, err
	}
	return Follow(ctx, s.Control, name, s.Progress)
}

// Seeds trains the job, or one after the other the jobs of its seeds, and returns their
// models, exported and judged. The profile is of all of it.
func (s *Session) Seeds(ctx context.Context, j *job.Job) (models []*finish.Model, times *report.Profile, err error) {
	var trainSeconds float64
	for _, one := range j.PerSeed() {
		last, early, err := s.trainExplaining(ctx, one)
		if err != nil {
			return nil, nil, err
		}
		folder := ""
		if len(j.Spec.Train.Seeds) > 0 {
			folder = one.Metadata.Name
		}
		m, err := s.finish(ctx, last, early, folder)
		if err != nil {
			return nil, nil, err
		}
		models = append(models, m)
		trainSeconds += last.GetTrainSeconds()
	}
	if s.ProfileDir != "" {
		times = profile.New(ctx, s.ProfileDir, s.Cluster.Metrics(), trainSeconds)
	}
	return models, times, nil
}

// export writes the trained model and shows how far that is, as a detail of the job that is done.
func (s *Session) export(ctx context.Context, last *proto.JobStatus, to string) (*artifact.Manifest, error) {
	percent := 0
	show := func(detail string) {
		now := protobuf.CloneOf(last)
		now.Detail = detail
		s.Progress.Status(now)
	}
	m, err := s.Export(ctx, s.Control, s.Cluster.Identity(), last, to, func(share float64) {
		if p := int(100 * share); p > percent {
			percent = p
			show(fmt.Sprintf("writes the trained model, %d%%", p))
		}
	})
	if percent > 0 {
		show(last.GetDetail())
	}
	return m, err
}

// Follow shows the job's progress until it is done and returns its last status.
// A job that ends in another way is an error.
func Follow(ctx context.Context, c control.API, name string, p progress.Progress) (*proto.JobStatus, error) {
	var last *proto.JobStatus
	err := c.Watch(ctx, name, func(s *proto.JobStatus) error {
		last = s
		p.Status(s)
		if machine.LimitBehind(s.GetDetail()) != "" { // unlike a full disk, that does not pass
			return fmt.Errorf("job %s cannot go on: %s", name, s.GetDetail())
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case last == nil || !control.Ended(last.GetPhase()):
		return nil, fmt.Errorf("watch job %s: the coordinator stopped reporting before the job had ended", name)
	}
	return last, Ended(last)
}

// Ended is the error of a job that ended, nil when it is done.
func Ended(s *proto.JobStatus) error {
	switch s.GetPhase() {
	case proto.Phase_PHASE_DONE:
		return nil
	case proto.Phase_PHASE_CANCELLED:
		return fmt.Errorf("job %s was cancelled", s.GetJob())
	}
	err := errors.New("job " + s.GetJob() + " failed: " + cmp.Or(s.GetError(), "no reason given"))
	if s.GetErrorIsInput() {
		return fault.Input(err)
	}
	return err
}

// CommandRole names the process of the command, which exports, judges and explains the model.
const CommandRole = "command"

// WithCommand adds the CPU time of this process to that of its local cluster, if it had one.
func WithCommand(cpu map[string]float64) map[string]float64 {
	if cpu != nil {
		cpu[CommandRole] = control.CPUSeconds()
	}
	return cpu
}

// Outcome is what a run tells: the result of its job, or the sweep of its seeds. What
// the processes used in their whole lives belongs to all of it.
func Outcome(j *job.Job, results []*report.Result, cpu map[string]float64, restarts map[string]int, times *report.Profile) report.Outcome {
	if len(j.Spec.Train.Seeds) > 0 {
		s := report.NewSweep(j, results)
		s.CPUSeconds, s.Restarts, s.Profile = cpu, restarts, times
		return s
	}
	r := results[0]
	maps.Copy(r.CPUSeconds, cpu)
	r.Restarts, r.Profile = restarts, times
	return r
}
