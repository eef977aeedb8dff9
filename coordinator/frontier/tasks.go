package frontier

import "github.com/fathom-train/fathom/ps/checkpoint"

// A large model is searched on a sample of its rows, and only the chosen point is encoded. These two passes over all rows are
// divided by the files of the checkpoint, which are ranges of keys. What a range yields does not depend on the other ranges,
// and merging them in their order gives the same for any division.

// SampledRows is above how many rows a model is large.
const SampledRows = 500_000

// The values of Task.Pass.
const (
	// Keys lists those that the search's records read. It has no ranges.
	Keys = "keys"
	// Sample takes the rows of these keys from a range, and some rows of each frequency.
	Sample = "sample"
	// Encode takes the rows that a candidate keeps from a range.
	Encode = "encode"
)

// Task is a piece of work for one worker: scoring a candidate, or one range of a pass. A worker makes up for the passes that it
// finds missing, so they are tasks of their own only to share the work.
type Task struct {
	Candidate
	Pass  string `json:"pass,omitempty"`
	Range int    `json:"range,omitempty"`
}

// Order is what a worker is sent: a task, and candidates that no other worker is idle for. It may begin these on idle cores.
type Order struct {
	Task
	// The search waits for the Needed candidates, and expects to propose the Likely ones. The most urgent are first.
	Needed []Candidate `json:"needed,omitempty"`
	Likely []Candidate `json:"likely,omitempty"`
	// Workers is how many take part in the search.
	Workers int `json:"workers,omitempty"`
}

// Divide returns the compute function of Store.Scorer for a checkpoint. run does some tasks, which do not depend on each other.
func Divide(of *checkpoint.Manifest, run func([]Task) error) func([]Candidate) error {
	pass := func(name string, c Candidate) error {
		var all []Task
		for i := range of.Files {
			all = append(all, Task{c, name, i})
		}
		return run(all)
	}
	unsampled := of.Rows() > SampledRows
	return func(all []Candidate) error {
		if unsampled {
			if err := run([]Task{{Pass: Keys}}); err != nil {
				return err
			}
			if err := pass(Sample, Candidate{}); err != nil {
				return err
			}
			unsampled = false
		}
		var tasks []Task
		for _, c := range all {
			tasks = append(tasks, Task{Candidate: c})
			if !c.Encoded {
				continue
			}
			if err := pass(Encode, c); err != nil {
				return err
			}
		}
		return run(tasks)
	}
}
