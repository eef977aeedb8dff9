package report

import (
	"cmp"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Checkpoints is what a result says of the job's checkpoints.
type Checkpoints struct {
	// Newest is the newest one there is.
	Newest *Checkpoint `json:"newest,omitempty"`
	// Error is why none could be written when one was due last.
	Error string `json:"error,omitempty"`
}

// checkpointsOf is nil when there are none and none was due.
func checkpointsOf(s *proto.JobStatus) *Checkpoints {
	r := Checkpoints{Error: s.GetCheckpointError()}
	if all := s.GetCheckpoints(); len(all) > 0 {
		r.Newest = checkpointOf(all[len(all)-1])
	}
	if r == (Checkpoints{}) {
		return nil
	}
	return &r
}

func checkpointOf(c *proto.CheckpointInfo) *Checkpoint {
	return &Checkpoint{Location: c.GetLocation(), Step: c.GetStep(), Created: time.Unix(0, c.GetCreatedUnixNano()).UTC(),
		Bytes: int64(c.GetBytes()), StateHash: c.GetStateHash()}
}

// AddCheckpoint adds a checkpoint that was requested after the job had ended, or the reason why there is none.
func (r *Result) AddCheckpoint(c *proto.CheckpointInfo, failure error) {
	if failure == nil {
		r.Checkpoints = &Checkpoints{Newest: checkpointOf(c)}
		return
	}
	r.Checkpoints = cmp.Or(r.Checkpoints, &Checkpoints{})
	r.Checkpoints.Error = failure.Error()
}

// Trouble says that checkpoints cannot be written, and what is left if the servers are
// lost now; "" when all is well.
func (r *Checkpoints) Trouble(now time.Time) string {
	if r == nil || r.Error == "" {
		return ""
	}
	left := "there is none"
	if r.Newest != nil {
		left = fmt.Sprintf("the newest is of step %d, %s old", r.Newest.Step, show.Seconds(max(0, now.Sub(r.Newest.Created).Seconds())))
	}
	return "checkpoints cannot be written, " + left + ": " + text.Line(r.Error)
}

// Trouble is trouble for a job that goes on.
func Trouble(s *proto.JobStatus, now time.Time) string {
	return checkpointsOf(s).Trouble(now)
}

// Checkpoint is one checkpoint for programs.
type Checkpoint struct {
	Location  string    `json:"location"`
	Job       string    `json:"job,omitempty"`
	Step      uint64    `json:"step"`
	Epoch     uint64    `json:"epoch,omitempty"`
	Created   time.Time `json:"created,omitzero"`
	Bytes     int64     `json:"bytes"`
	Rows      uint64    `json:"rows,omitempty"`
	Shards    int       `json:"shards,omitempty"`
	StateHash string    `json:"state_hash"`
	// Incremental says that it needs files of earlier checkpoints, which Bytes does not count.
	Incremental bool   `json:"incremental,omitempty"`
	Error       string `json:"error,omitempty"`
}
