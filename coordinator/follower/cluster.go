// Package follower is what a leading coordinator does between jobs: it trains on new files as they arrive (Manager),
// and publishes the model of a single job (Publication).
//
// Each of the two has its own state and mutex, and lasts for one leadership. The cluster's lock is taken before theirs.
package follower

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// tick is how often the jobs are looked at.
	tick = 100 * time.Millisecond
	// manifestTimeout bounds reading or writing a small file.
	manifestTimeout = time.Minute
)

// ErrDeposed matches the error of a commit that may have failed, which ends the leadership.
var ErrDeposed = errors.New("the coordinator no longer leads")

// Cluster is what continuous training needs of the leader.
type Cluster interface {
	// Commit calls decide under the cluster's lock, stores its write in one transaction, and then applies it.
	// A nil write changes nothing.
	Commit(ctx context.Context, decide func(Jobs) (*Write, error)) error
	// Admit checks a job and reads the model that it continues from. Without a snapshot, the job lists its files itself.
	Admit(ctx context.Context, j *job.Job, snapshot []byte) (*Admission, error)
	// ReadModel describes the model at a location. A model store stands for its current model.
	ReadModel(ctx context.Context, location string) (*checkpoint.Source, error)
	// Checkpoint writes a full checkpoint of a finished job from the servers' memory, and returns its location.
	// It goes below dir if the job names no folder.
	Checkpoint(ctx context.Context, number uint64, dir string) (string, error)
}

// Jobs are the cluster's jobs while a commit is decided.
type Jobs interface {
	// Numbered and Named find a job. They return nil if there is none.
	Numbered(number uint64) *Job
	Named(name string) *Job
	// Status is the full status of a job that exists.
	Status(number uint64) (*proto.JobStatus, error)
	// Cancel and Published are the writes that end a job, and that record where its model is.
	Cancel(number uint64) *Write
	Published(number uint64, p *proto.Publication) *Write
	// Forget is the write that removes some of the ended jobs with these names, or nil.
	Forget(names map[string]bool) *Write
	// ChainedTo is the checkpoint that the servers' shards rely on, if any.
	ChainedTo() string
	// Needs reports whether a job other than the follower's has yet to read a model of a store, or a checkpoint in a run's folder.
	Needs(location string) bool
	// Stranded reports whether a job is under way with a shard that most of its replicas fail to load.
	Stranded(number uint64) bool
}

// Job is the stored state of a job.
type Job struct {
	*proto.JobStatus
	Number uint64
	// Checkpoint is the location of its final model, if it has one.
	Checkpoint string
	// Data is the digest of its data. It is empty until the job knows them, and whether it has a checkpoint to continue from.
	Data string
	// Runs are the folders that its checkpoints may be in.
	Runs func() []string
}

// underWay reports whether a job has yet to end. j may be nil.
func (j *Job) underWay() bool { return j != nil && !control.Ended(j.GetPhase()) }

// Admission is a job that can be submitted.
type Admission struct {
	// From is the model that it continues from, or nil. Location is where that lies.
	From     *checkpoint.Source
	Location string
	// Unlearns names the changes of the job that cost that model a part of what it has learned.
	Unlearns string
	// Submit returns the job's number and the write that creates it. It is called while a commit is decided.
	// A chained job may rely on From staying where it is. One that resumes looks for checkpoints of its own.
	Submit func(chained, resumes bool) (uint64, *Write, error)
}

// Write is a decided change: what is stored, and what is then done in memory.
type Write struct {
	Ops   []store.Op
	Apply func()
	// parts are those of its large links. Manager.commit stores them first.
	parts map[string][]byte
}

// and joins two writes.
func (w *Write) and(more *Write) *Write {
	if more == nil {
		return w
	}
	both := &Write{Ops: slices.Concat(w.Ops, more.Ops), Apply: func() { w.Apply(); more.Apply() }, parts: map[string][]byte{}}
	maps.Copy(both.parts, w.parts)
	maps.Copy(both.parts, more.parts)
	return both
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("follower: BUG: %v", err))
	}
	return b
}
