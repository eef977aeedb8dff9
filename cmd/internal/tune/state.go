// Package tune tries models and settings for a job, one ordinary job after the other, and keeps the best and an ensemble.
// What is tried next, and what is ended early, follows from the validation scores alone.
package tune

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/filelock"
	"github.com/fathom-train/fathom/worker/trained"
)

// Names in the working directory, beside those of package train.
const (
	// BestJobFile is the job of the best trial.
	BestJobFile = "best.yaml"
	ensembleDir = trained.EnsembleDir
	stateFile   = trained.TuningFile
	trialsDir   = "trials"
)

// TrialsMin is the job itself, lr and fm. TrialsMax is as many finished jobs as a coordinator keeps.
const TrialsMin, TrialsMax = 3, 1000

// stateFormat is the version of stateFile.
const stateFormat = 1

// Budget ends a tuning when either limit is reached; 0 is none.
type Budget struct {
	Trials  int     `json:"trials,omitempty"`
	Seconds float64 `json:"seconds,omitempty"`
}

// State is all that a tuning needs to be resumed. It is stored after every trial.
type State struct {
	Format int `json:"format"`
	// ID is part of the names of the trials' jobs, which may share a cluster with those of other tunings.
	ID string `json:"id"`
	// Job is the text of the job file, with the user's changes and absolute paths. Name, Metric and Seed are from there.
	Job    string `json:"job"`
	Name   string `json:"name"`
	Metric string `json:"metric"`
	// Task is the one whose Metric counts, and Models says what replaces the models of the recipes (see modelsFor).
	Task   string            `json:"task,omitempty"`
	Models map[string]string `json:"models,omitempty"`
	Seed   uint64            `json:"seed,string"`
	Pinned []string          `json:"pinned,omitempty"`
	Budget Budget            `json:"budget"`
	// OtherOdds says that the job has a positive_weight.
	OtherOdds bool `json:"other_odds,omitempty"`
	// Rules are those of the job when the tuning began. Releases before job.RulesRecords did not note them.
	Rules int `json:"rules,omitempty"`
	// Members is the largest size of the ensemble.
	Members int `json:"members"`
	// Layout is the size of the local cluster whose data are in the working directory.
	Layout job.Cluster `json:"layout"`
	// DataDigest identifies the records of the trials. It is empty if only the cluster can read them.
	DataDigest string `json:"data_digest,omitempty"`

	Counts  Counts   `json:"counts"`
	Trials  []*Trial `json:"trials"`
	Seconds float64  `json:"seconds"` // that are spent
}

// New begins the tuning of the job j, which was read from a file's text and sets.
func New(j *job.Job, file string, text []byte, sets, pins []string) (*State, error) {
	d := j.Spec.Data
	switch {
	case d.Events != nil:
		return nil, errors.New("a job with an event log cannot be tuned, because trials would compare the towers and not the blend: compare runs with --set instead")
	case j.Spec.Search != nil:
		return nil, errors.New("a job with spec.search cannot be tuned: tune it with --set spec.search=null, and add the search to the best job")
	case j.Spec.Budget.Serves():
		return nil, errors.New("trials are compared as full models: tune the job with --set spec.budget.serving=null, and run the best job with --budget")
	case j.Spec.From != nil:
		return nil, errors.New("a job with spec.from keeps the model that it starts from: tune it from scratch, with --set spec.from=null")
	case len(d.Valid) == 0 && !d.Holdout.Validates() && d.Synthetic == nil:
		return nil, errors.New("the job has no validation split to compare trials on: name files in spec.data.valid, or hold out a tenth with --set spec.data.holdout.valid=0.1")
	case d.Synthetic != nil && d.Synthetic.ValidRows == 0:
		return nil, errors.New("the job has no validation split to compare trials on: set spec.data.synthetic.valid_rows")
	}
	s := &State{Format: stateFormat, ID: strings.ToLower(rand.Text()[:4]), Job: string(text), Name: j.Metadata.Name, Metric: j.Spec.Train.Monitor.Metric, Seed: j.Spec.Train.Seed, Members: EnsembleSize,
		Task: j.Spec.Train.Monitor.Task, Models: modelsFor(j), Rules: d.Rules}
	s.OtherOdds, sets = j.Spec.Train.PositiveWeight != 1, slices.Clone(sets)
	if seeds := j.Spec.Train.Seeds; len(seeds) > 0 {
		s.Seed = seeds[0]
		sets = append(sets, "spec.train.seeds=null", seedPath+"="+strconv.FormatUint(s.Seed, 10))
	}
	if d.Root != "" {
		sets = append(sets, "spec.data.root="+strconv.Quote(d.Root))
	}
	if dir := j.Spec.Checkpoint.Dir; dir != "" {
		sets = append(sets, "spec.checkpoint.dir="+strconv.Quote(dir))
	}
	edited, err := job.Edit(file, text, sets)
	if err != nil {
		return nil, err
	}
	s.Job = string(edited)
	s.Pinned, err = pinnedPaths(pins)
	return s, err
}

// Lock keeps other tunings out of a working directory until unlock is called or the process ends.
func Lock(dir string) (unlock func() error, err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fault.Input(fmt.Errorf("working directory: %w", err))
	}
	// Other errors are those of file systems that lock no directories. A local cluster has its own lock there.
	if errors.Is(filelock.TryLock(f), filelock.ErrLocked) {
		return nil, errors.Join(fault.Input(fmt.Errorf("another fathom tune is working in %s", dir)), f.Close())
	}
	return f.Close, nil
}

// Load reads the state in a working directory.
func Load(dir string) (*State, error) {
	path := filepath.Join(dir, stateFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fault.Input(fmt.Errorf("%s is not the working directory of a tuning: it has no %s", dir, stateFile))
	}
	if err != nil {
		return nil, err
	}
	s := new(State)
	if err := json.Unmarshal(text, s); err != nil {
		return nil, fault.Input(fmt.Errorf("%s is damaged: %w", path, err))
	}
	if s.Format != stateFormat {
		return nil, fault.Input(fmt.Errorf("%s has format %d, and this version of fathom reads only %d", path, s.Format, stateFormat))
	}
	for i, t := range s.Trials {
		if t == nil || t.Number != i+1 || t.Outcome == Done && (t.Valid == nil || len(t.Curve) == 0) {
			return nil, fault.Input(fmt.Errorf("%s is damaged: trial %d is incomplete", path, i+1))
		}
	}
	if j, _, err := s.JobWith(nil); err == nil && s.Rules == 0 && j.Spec.Data.Rules == job.RulesRecords { // all trials need one holdout
		return s, s.set(fmt.Sprint("spec.data.rules=", job.RulesPortable))
	}
	return s, nil
}

// MoveData says that the data are now in another directory.
func (s *State) MoveData(root string) error { return s.set("spec.data.root=" + strconv.Quote(root)) }

func (s *State) set(setting string) error {
	edited, err := job.Edit(BestJobFile, []byte(s.Job), []string{setting})
	if err == nil {
		s.Job = string(edited)
	}
	return err
}

// JobWith returns the job that is tuned, changed by sets.
func (s *State) JobWith(sets []string) (*job.Job, job.Given, error) {
	return job.ParseGiven(BestJobFile, []byte(s.Job), sets)
}

// jobName is the name of a trial's job on the cluster.
func (s *State) jobName(t *Trial) string {
	return fmt.Sprintf("%.48s-%s-%d", s.Name, s.ID, t.Number)
}
