package follower

import (
	"context"
	"errors"
	"strings"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
)

// Storage is how a coordinator reads data files and writes to model stores. Package worker/publish implements it, so that the
// coordinator links neither the data readers nor the networks.
//
// In all methods, models is the location of a model store, name is the folder of a model there, and checkpoint is the location of a checkpoint.
type Storage interface {
	DataFiles
	Gate
	ModelStore
	// SetDispatcher gives the storage the nodes on which to export and score large models. Each new leader calls it first.
	SetDispatcher(*remote.Dispatcher)
}

// DataFiles is the part of Storage that lists and rewrites a job's training files.
type DataFiles interface {
	// Arrivals returns the files that the training split names now.
	Arrivals(ctx context.Context, d job.Data) ([]chain.File, error)
	// TableFiles returns the files that the side tables and the catalog name now.
	TableFiles(ctx context.Context, d job.Data) ([]chain.File, error)
	// Span returns the times of the oldest and the newest record in a training file.
	Span(ctx context.Context, j *job.Job, f chain.File) (timespan.Span, error)
	// Select returns a snapshot with only the named training files, and the patterns that a job needs to find them.
	Select(ctx context.Context, d job.Data, names []string) (patterns []string, snapshot []byte, err error)
	// Merge rewrites the event files that inference servers have written. It completes an interrupted merge, or else does the
	// merges that are due and drops removed users from the other files.
	Merge(ctx context.Context, order MergeOrder) (changed bool, err error)
}

// Gate is the part of Storage that checks data and models before a model is published.
type Gate interface {
	// Verdict has the gate judge the job of a task, whose model store may be empty. It stores the verdict beside the checkpoint, and
	// returns it for proto.JobStatus.
	Verdict(ctx context.Context, e *proto.RemoteTask) ([]byte, error)
	// Judge returns what the verdict on a follower's job has against its files and its model, or nil. It has the job judged if Verdict
	// has failed. The status names the model store as its publication.
	Judge(ctx context.Context, s *proto.JobStatus, checkpoint string) (*chain.Rejection, error)
	// Periods returns what Judge has found about each period of the job whose model is in the checkpoint.
	Periods(ctx context.Context, checkpoint string) ([]chain.Finding, error)
	// LabelShift returns the last lasting change of the label up to the checkpoint's model, or the zero value.
	LabelShift(ctx context.Context, checkpoint string) (job.LabelShift, error)
	// Review checks periods of earlier days with the checkpoint's model, and returns a finding for each.
	Review(ctx context.Context, models string, j *job.Job, periods [][]chain.File, checkpoint string) ([]chain.Finding, error)
	// Compare scores the files of an update with the model that it continues, and with the retrained model in the checkpoint.
	// It reports whether the retrained model is better, and the scores in words.
	Compare(ctx context.Context, models string, update *job.Job, checkpoint string) (wins bool, scores string, err error)
	// CompareCorrected is Compare for a retrained model that has learned corrected records, which wins unless it is clearly worse.
	CompareCorrected(ctx context.Context, models string, update *job.Job, checkpoint string) (wins bool, scores string, err error)
}

// ModelStore is the part of Storage that keeps folders of numbered models, each with a pointer to its newest model.
// Last, TakeNumber, Publish, Begin, PublishJob, Repair and History take the location of an artifact.Line as models.
type ModelStore interface {
	// Newest returns the location of a store's newest model, or of its checkpoint if that is kept. It returns "" if the
	// location is no model store.
	Newest(ctx context.Context, location string) (string, error)
	// Last returns the largest number of a line's models, or 0.
	Last(ctx context.Context, models string) (uint64, error)
	// TakeNumber reserves a number from least on for the next model of a line's follower. Called again, it returns the same one.
	TakeNumber(ctx context.Context, models string, least uint64) (uint64, error)
	// Publish exports a follower's checkpoint under a name, unless that model is there already, and stores the job file beside it.
	// The model becomes the current one or gets a label, as the role of its line says.
	Publish(ctx context.Context, models, name, checkpoint string, jobFile []byte) error
	// Begin notes when the single job with an identity has first begun. The store then recognizes the job if a new cluster
	// trains it again, whatever the clocks say.
	Begin(ctx context.Context, models, identity string) error
	// PublishJob adds the model of a finished single job to the store, with its result and report, moves the pointer to it, and
	// returns its location. Called again after an interruption, it completes the same model. The error is a HeldBack if the
	// model must not be published.
	PublishJob(ctx context.Context, models string, s *proto.JobStatus, checkpoint string, o PublishOptions) (string, error)
	// Remove deletes a model, which need not exist. It returns ErrModelInUse if the model has to stay.
	Remove(ctx context.Context, models, name string) error
	// Withdrawn reports whether a model has been rolled back.
	Withdrawn(ctx context.Context, models, name string) (bool, error)
	// Repair verifies models, and exports the damaged ones again. kept maps their names to their checkpoints. It returns a
	// sentence about each repair.
	Repair(ctx context.Context, models string, kept map[string]string) (repaired []string, err error)
	// Observe notes the status of a job that trains, for the curves of its report. It must not block.
	Observe(s *proto.JobStatus)
	// Report writes the result and the report of the task's job beside its model, unless they are there.
	Report(ctx context.Context, e *proto.RemoteTask) error
	// Findings returns proto.Publication.Findings for the model at a location.
	Findings(ctx context.Context, model string) ([]byte, error)
	// History returns a follower's history of days, and stores it if the order says so.
	History(ctx context.Context, order HistoryOrder) (History, error)
}

// PublishOptions are what a single job brings to its publication, besides its model.
type PublishOptions struct {
	// JobFile is stored beside the model, for updates with --from. It may be empty.
	JobFile []byte `json:"job_file,omitempty"`
	// Keep is how many models stay in the store, and Force overrules the gate. Their zero values leave that to the coordinator's flags.
	Keep  int  `json:"keep_models,omitempty"`
	Force bool `json:"force,omitempty"`
}

// ErrModelInUse is returned by ModelStore.Remove for a model that has to stay, such as one with a label.
var ErrModelInUse = errors.New("the model is in use")

// HeldBack is the error of ModelStore.PublishJob if the publishing gate has stopped the model. It lists the reasons.
type HeldBack []string

func (h HeldBack) Error() string { return "held back by the publishing gate: " + strings.Join(h, "; ") }
