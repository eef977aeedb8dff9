package report

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
)

// Resharding is a change of a job's number of shards.
type Resharding struct {
	Job string `json:"job"`
	// State is wanted, forming, done or failed.
	State string `json:"state"`
	From  uint32 `json:"from"`
	To    uint32 `json:"to"`
	// Step is the last one that the old shards have trained.
	Step uint64 `json:"step,omitempty"`
	// Why is the coordinator's reason if nobody has asked for it.
	Why   string `json:"why,omitempty"`
	Error string `json:"error,omitempty"`
}

// ReshardingOf is the newest resharding of a job; nil: there was none.
func ReshardingOf(s *proto.JobStatus) *Resharding {
	r := s.GetResharding()
	if r == nil {
		return nil
	}
	return &Resharding{Job: s.GetJob(), State: strings.ToLower(strings.TrimPrefix(r.GetState().String(), "STATE_")),
		From: r.GetFrom(), To: r.GetTo(), Step: r.GetStep(), Why: r.GetWhy(), Error: r.GetError()}
}

// String is one line for people.
func (r *Resharding) String() string {
	line := fmt.Sprintf("job %s will change from %d to %d shards", r.Job, r.From, r.To)
	switch {
	case r.State == "failed":
		return text.Line(fmt.Sprintf("job %s keeps its %d shards and does not change to %d: %s", r.Job, r.From, r.To, r.Error))
	case r.State == "done" && r.From == r.To:
		line = fmt.Sprintf("job %s has %d shards already", r.Job, r.To)
	case r.State == "done":
		line = fmt.Sprintf("job %s has changed from %d to %d shards at step %d", r.Job, r.From, r.To, r.Step)
	}
	if r.Why != "" {
		line += ", because " + r.Why
	}
	return text.Line(line)
}
