package report

import (
	"fmt"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Live is what a page has while the cluster is there.
type Live struct {
	// Revision changes with everything that the page shows; the script asks for a later one.
	Revision uint64
	Script   string // its nonce
	Banner   Banner
	Jobs     []JobLink
	Trials   *Trials // of a tuning, which stand for its Jobs
	Earlier  []Links // to runs to compare with
	Nodes    []Node
	Spent    []Share // what the time of workers is spent on, if it is known
	Shards   []Shard
	More     string // about the shards that are not listed; empty: all are
	Events   []Event
}

// Banner stays at the top of a page that no longer shows the present. Its State is empty on any other page.
type Banner struct {
	// State is NoAnswer, or how the command ends, such as "stopped".
	State, Text string
	// Final says that the page will not change any more.
	Final bool
}

// NoAnswer is the state of a page whose jobs may go on unseen. The script of the page has the same words.
const NoAnswer = "no answer"

// Unfinished replaces the phase of a job that has not ended, once the page no longer shows the present.
func (b Banner) Unfinished() string {
	if b.State == "" || b.State == NoAnswer {
		return "unknown"
	}
	return "stopped"
}

// Links are some with a name for all.
type Links struct {
	Name  string
	Links []JobLink
}

// Node is a process of the cluster.
type Node struct {
	Name                       string
	Alive                      bool
	Shards, Leads, Memory, CPU string
	Spent                      []Share
	// Trouble says that it is avoided, or how slow it is.
	Trouble string
}

// Share is a part of something.
type Share struct {
	Name, Class string
	Percent     int
}

// Shard is a shard with its replicas.
type Shard struct {
	ID, Leader, Step, Others string
	State                    string // behind or trouble; empty: all is well
	Listed                   bool
}

// JobLink leads to the page of a job.
type JobLink struct {
	Name, Phase, Link string
	Shown             bool
	// Active says that the job has not ended.
	Active bool
}

// Event is something that happened, in words.
type Event struct {
	Number int // from 1
	At     time.Time
	Text   string
	// Failure also marks the recovery from one.
	Failure bool
}

// Clock is when it happened, for people.
func (e Event) Clock() string { return e.At.Format(time.TimeOnly) }

// state is how a job is that goes on.
type state struct {
	Phase, Detail string
	Percent       float64 // of its steps
	Facts         []tile
	// Active says that the job has not ended. Only then does it have a Pace: its speed and the time left.
	Active   bool
	Pace     []tile
	Warnings []string
	Error    string
}

// RunOf is a job as the coordinator reports it, also one that goes on.
func RunOf(s *proto.JobStatus, moments []Moment, now time.Time) (*Run, error) {
	r, err := New(s)
	if err != nil {
		return nil, err
	}
	run := &Run{Result: r, Scores: StatusOf(s).Scores, Moments: moments, Spec: s.GetSpec()}
	if s.GetPhase() == proto.Phase_PHASE_DONE {
		return run, nil
	}
	run.state = &state{Phase: Phase(s.GetPhase()), Detail: s.GetDetail(), Percent: 100 * Fraction(s), Error: s.GetError()}
	run.state.Active = !control.Ended(s.GetPhase())
	add := func(to *[]tile, there bool, value, label string) {
		if there {
			*to = append(*to, tile{value, label})
		}
	}
	made, of := Steps(s)
	add(&run.state.Pace, s.GetEtaSeconds() > 0, show.Seconds(s.GetEtaSeconds()), strings.TrimSpace("left "+AtLeast(s)))
	add(&run.state.Pace, s.GetSamplesPerSecond() > 0, show.Rate(s.GetSamplesPerSecond()), "samples/s")
	add(&run.state.Facts, of > 0, show.Grouped(made), "of "+AtLeast(s)+show.Grouped(of)+" steps")
	add(&run.state.Facts, s.GetLoss() > 0, fmt.Sprintf("%.4f", s.GetLoss()), "training loss")
	if trouble := Trouble(s, now); trouble != "" {
		run.state.Warnings = append(run.state.Warnings, trouble)
	}
	return run, nil
}
