package follower

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/internal/tracetest"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// tracedWorld is the Cluster and the Storage of a trace, and prints what the follower does to them. Checkpoints and the list
// of files are real files. Commands change it only while the follower sleeps, so it needs no lock.
type tracedWorld struct {
	t           *testing.T
	script      *tracetest.Script
	etcdRecords tracetest.Records
	tracedTable
	plainStorage
	manager *Manager
	stop    func() // ends Manager.Run

	// What the user follows.
	sets []string
	keep int

	// The cluster.
	etcd     store.Store
	rights   store.Leadership
	identity string
	jobs     []*Job
	written  string // the last checkpoint

	// The storage. held has the files that the gate rejects, and away makes the model store fail.
	files         []chain.File
	sideTable     chain.File
	models        map[string]*tracedModel
	held          map[string]bool
	matured       []chain.File // of earlier jobs, which fail in the next verdict
	retrainedWins bool
	away          bool

	// What was last printed: the checkpoints on disk, the list of files, and the follower's status.
	onDisk []string
	list   string
	told   string
}

type tracedModel struct{ withdrawn, labelled, damaged bool }

func (w *tracedWorld) say(format string, a ...any) {
	w.printDisk()
	w.script.Printf(format, a...)
}

// printDisk prints what the follower has done to the disk since the last line.
func (w *tracedWorld) printDisk() {
	if w.brief {
		return
	}
	manifests, err := filepath.Glob(w.checkpoints() + "/*/*/manifest.json")
	w.must(err)
	for _, was := range w.onDisk {
		if !slices.Contains(manifests, was) {
			w.script.Printf("disk: checkpoint %s is deleted", short(filepath.Dir(was)))
		}
	}
	w.onDisk = manifests
	list, err := os.ReadFile(filepath.Join(w.script.Dir, ListName))
	if !errors.Is(err, os.ErrNotExist) {
		w.must(err)
	}
	if string(list) != w.list {
		w.list = string(list)
		w.script.Printf("disk: %s is saved", ListName)
	}
}

func (w *tracedWorld) checkpoints() string { return checkpoint.Join(w.script.Dir, checkpointsFolder) }

const tracedRun = "000000000000000a"

var tracedCheckpoint = regexp.MustCompile(`[^"]*/([\w-]+)-` + tracedRun + `/0*(\d+)`)

// short names the checkpoints in a text by their job and their step, as in m-000001@1.
func short(text string) string { return tracedCheckpoint.ReplaceAllString(text, "$1@$2") }

func (w *tracedWorld) writeCheckpoint(e *Job, step int) string {
	const rows = "rows"
	file := checkpoint.File{Name: "shard", Hi: 1<<64 - 1, Bytes: int64(len(rows)), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(rows)))}
	m := &checkpoint.Manifest{Job: e.Job, Run: tracedRun, Step: uint64(step), Files: []checkpoint.File{file}}
	w.must(checkpoint.With(w.t.Context(), w.checkpoints(), func(b checkpoint.Bucket) error { return checkpoint.Commit(w.t.Context(), b, m) }))
	location := checkpoint.Join(w.checkpoints(), m.Name())
	w.must(os.WriteFile(location+"/shard", []byte(rows), 0o600))
	w.written = location
	w.printDisk()
	return location
}

// warnings prints the messages of warnings and errors.
type warnings struct {
	slog.Handler // the follower derives no loggers
	w            *tracedWorld
}

func (warnings) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (h warnings) Handle(_ context.Context, r slog.Record) error {
	if !h.w.brief {
		h.w.say("log: %s", r.Message)
	}
	return nil
}

// The Cluster.

func (w *tracedWorld) Commit(ctx context.Context, decide func(Jobs) (*Write, error)) error {
	write, err := decide(w)
	if write == nil || err != nil {
		return err
	}
	w.printDisk()
	if len(write.Ops) > 0 { // this cluster does not store its jobs
		if err := w.rights.Write(ctx, write.Ops...); err != nil {
			return err
		}
	}
	entries, err := w.etcd.Range(ctx, "c/follow/")
	if !w.brief {
		w.etcdRecords.Print(entries)
	}
	write.Apply()
	return err
}

func (w *tracedWorld) Admit(_ context.Context, j *job.Job, _ []byte) (*Admission, error) {
	line := fmt.Sprintf("job %s: train=%v", j.Metadata.Name, j.Spec.Data.Train)
	if from := j.Spec.From; from != nil {
		line += " from=" + short(from.Model)
		if from.Replaces != "" {
			line += " replaces=" + short(from.Replaces)
		}
	}
	if delay := j.Spec.Data.LabelDelay; delay != nil && len(delay.Window.Without) > 0 {
		line += fmt.Sprintf(" without=%v", delay.Window.Without)
	}
	if delay := j.Spec.Data.LabelDelay; delay != nil && !delay.Waits() {
		line += fmt.Sprintf(" since=%d", delay.Window.From/tracedDay-dayZero)
	}
	e := &Job{Number: uint64(len(w.jobs) + 1), JobStatus: &proto.JobStatus{Job: j.Metadata.Name, Phase: proto.Phase_PHASE_TRAINING, Spec: j.JSON()}}
	e.Runs = func() []string { return []string{e.Job + "-" + tracedRun} }
	submit := func(_, resumes bool) (uint64, *Write, error) {
		if resumes {
			line += " resumes"
		}
		return e.Number, &Write{Apply: func() {
			w.jobs = append(w.jobs, e)
			w.say("%s", line)
		}}, nil
	}
	for _, earlier := range slices.Backward(w.jobs) { // a model cannot continue with other hidden sizes
		if from := j.Spec.From; from == nil || earlier == nil || !strings.HasPrefix(short(from.Model), earlier.Job+"@") || j.LeavesOpen("model.hidden") {
			continue
		}
		if was, err := job.FromJSON(earlier.Spec); err == nil && !slices.Equal(was.Spec.Model.Hidden, j.Spec.Model.Hidden) {
			return nil, job.ErrNewLayers
		}
		break
	}
	return &Admission{From: &checkpoint.Source{}, Submit: submit}, nil
}

func (w *tracedWorld) ReadModel(_ context.Context, location string) (*checkpoint.Source, error) {
	if w.models[filepath.Base(location)] == nil {
		return nil, checkpoint.ErrNone
	}
	return &checkpoint.Source{}, nil
}

// Checkpoint succeeds for the last job, whose model the servers still hold.
func (w *tracedWorld) Checkpoint(_ context.Context, number uint64, _ string) (string, error) {
	if number == 0 || int(number) != len(w.jobs) {
		return "", ErrNotHeld
	}
	e := w.Numbered(number)
	w.say("job %s: its checkpoint is written again", e.Job)
	return w.writeCheckpoint(e, len(e.Checkpoints)), nil
}

// The Jobs. One that is forgotten is nil.

func (w *tracedWorld) active() *Job {
	at := slices.IndexFunc(w.jobs, func(e *Job) bool { return e.underWay() })
	if at < 0 {
		w.t.Fatal("no job is under way")
	}
	return w.jobs[at]
}

func (w *tracedWorld) Numbered(number uint64) *Job {
	if number == 0 || int(number) > len(w.jobs) {
		return nil
	}
	return w.jobs[number-1]
}

func (w *tracedWorld) Named(name string) *Job {
	for _, e := range slices.Backward(w.jobs) {
		if e != nil && e.Job == name {
			return e
		}
	}
	return nil
}

func (w *tracedWorld) Status(number uint64) (*proto.JobStatus, error) {
	return w.Numbered(number).JobStatus, nil
}

func (w *tracedWorld) Cancel(number uint64) *Write {
	return &Write{Apply: func() {
		e := w.Numbered(number)
		e.Phase = proto.Phase_PHASE_CANCELLED
		w.say("job %s: cancelled", e.Job)
	}}
}

func (w *tracedWorld) Forget(names map[string]bool) *Write {
	return &Write{Apply: func() {
		for i, e := range w.jobs {
			if e != nil && names[e.Job] {
				w.jobs[i] = nil
				w.say("job %s: forgotten", e.Job)
			}
		}
	}}
}

func (w *tracedWorld) Published(uint64, *proto.Publication) *Write {
	panic("only a Publication records where a model is")
}

func (w *tracedWorld) Needs(string) bool    { return false }
func (w *tracedWorld) ChainedTo() string    { return "" }
func (w *tracedWorld) Stranded(uint64) bool { return false }

// The Storage.

func (w *tracedWorld) Arrivals(context.Context, job.Data) ([]chain.File, error) {
	return slices.Clone(w.files), nil
}

func (w *tracedWorld) TableFiles(context.Context, job.Data) ([]chain.File, error) {
	return []chain.File{w.sideTable}, nil
}

func (w *tracedWorld) Last(context.Context, string) (last uint64, err error) {
	for name := range w.models {
		last = max(last, uint64(w.number(name)))
	}
	return last, nil
}

func (*tracedWorld) TakeNumber(_ context.Context, _ string, least uint64) (uint64, error) {
	return least, nil
}

func (w *tracedWorld) Publish(_ context.Context, _, name, location string, _ []byte) error {
	if w.away {
		return errors.New("the store does not answer")
	}
	if w.models[name] != nil {
		w.say("store: point to %s", name)
		return nil
	}
	w.models[name] = &tracedModel{}
	w.say("store: publish %s from %s", name, short(location))
	return nil
}

func (w *tracedWorld) Remove(_ context.Context, _, name string) error {
	if m := w.models[name]; m != nil && m.labelled {
		w.say("store: %s has a label, and is not removed", name)
		return ErrModelInUse
	}
	delete(w.models, name)
	w.say("store: remove %s", name)
	return nil
}

func (w *tracedWorld) Withdrawn(_ context.Context, _, name string) (bool, error) {
	return w.models[name] != nil && w.models[name].withdrawn, nil
}

func (w *tracedWorld) Repair(_ context.Context, _ string, kept map[string]string) (repaired []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		if m := w.models[name]; m != nil && m.damaged {
			m.damaged = false
			repaired = append(repaired, fmt.Sprintf("model %s is exported again from %s", name, short(kept[name])))
		}
	}
	return repaired, nil
}

func (w *tracedWorld) Judge(_ context.Context, s *proto.JobStatus, _ string) (*chain.Rejection, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, err
	}
	r := &chain.Rejection{Files: map[string]string{}, Matured: w.matured, Short: map[string]bool{}, Plausible: map[string]bool{}}
	w.matured = nil
	for _, name := range j.Spec.Data.Train {
		if w.held[name] {
			r.Files[name] = "it has no clicks"
		}
	}
	w.judgeDays(j, r)
	if w.sideTable.Version == "shrunk" {
		r.Tables = "the side table users.csv has shrunk"
	}
	if len(r.Files)+len(r.Matured)+len(r.Tables) == 0 {
		w.say("gate: %s passes", s.GetJob())
		return nil, nil
	}
	w.say("gate: %s fails", s.GetJob())
	return r, nil
}

func (w *tracedWorld) Compare(_ context.Context, _ string, update *job.Job, location string) (bool, string, error) {
	w.say("referee: compare %s with %s on %v", short(location), short(update.Spec.From.Model), update.Spec.Data.Train)
	return w.retrainedWins, "the scores", nil
}

func (w *tracedWorld) Merge(_ context.Context, order MergeOrder) (changed bool, err error) {
	for _, m := range order.Merges {
		merged, _ := job.ParseServed(m.Files[len(m.Files)-1]) // only such files are merged
		merged.Follower = order.Follower
		merged.Model = m.Model
		w.files = slices.DeleteFunc(w.files, func(f chain.File) bool { return slices.Contains(m.Files, f.Name) })
		w.arrive([]string{merged.Name("csv")})
		w.say("data: merge %v, which model %d has", m.Files, m.Model)
	}
	return len(order.Merges) > 0, nil
}

func (w *tracedWorld) Observe(*proto.JobStatus) {}

func (w *tracedWorld) Report(_ context.Context, e *proto.RemoteTask) error {
	if !w.brief {
		w.say("store: report on %s", e.GetName())
	}
	return nil
}

func (w *tracedWorld) Findings(context.Context, string) ([]byte, error) {
	panic("only a Publication reads findings")
}
