package job

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
)

// Purpose says what a job that follows another one is for.
type Purpose int

const (
	// ForUpdate trains on later files under a standing job file, as a follower does. Its validation and test files stay.
	ForUpdate Purpose = iota + 1
	// ForSingleUpdate continues an earlier run, as fathom run DATA --from does. The validation files, the test files and the
	// spec.from of that run are left behind.
	ForSingleUpdate
	// ForRetraining trains from scratch on recent files, shuffled, and validates on the newest records.
	ForRetraining
)

// Input is what the next job gets. Whatever is empty stays as the earlier job has it.
type Input struct {
	Name string
	// Data has the files. Only its Train, Valid, Test, Catalog, SideTables, Label and PositiveLabel are read.
	Data Data
	// Unlearned are the files of an event log that an update stores without training on them.
	Unlearned []string
	// Model is the location of the model that an update continues. A follower's first job has none.
	Model string
	// Steady turns on spec.updates for an update.
	Steady bool
	// Accepts turns on spec.gate.accept_lasting for an update, unless the job decides that itself.
	Accepts bool
	// Unshared keeps the settings of a named optimizer from the network, as releases up to 0.10 did.
	Unshared bool
	// Shuffled gives up the order of time.
	Shuffled bool
	// Window is the label delay of an update whose job has none: see Since.
	Window *LabelDelay
	// Shift is the last lasting change of the label, for a retraining.
	Shift LabelShift
}

// Next derives the job that follows an earlier one. That job keeps a checkpoint of its model, for the one after it.
func Next(earlier *Source, purpose Purpose, in Input) (_ *Source, err error) {
	if in.Unshared {
		if earlier, err = earlier.unshared(); err != nil {
			return nil, err
		}
	}
	switch purpose {
	case ForUpdate:
		return earlier.update(in)
	case ForSingleUpdate:
		return earlier.singleUpdate(in)
	case ForRetraining:
		return earlier.retraining(in)
	}
	return nil, fmt.Errorf("the next job has the unknown purpose %d", purpose)
}

func (s *Source) update(in Input) (*Source, error) {
	was, err := s.Job()
	if err != nil {
		return nil, err
	}
	warm := in.Model != "" || was.Spec.From != nil
	if warm && was.boundsGiveWay() {
		if s, err = s.drawing(was.Spec.Data.Holdout); err != nil {
			return nil, err
		}
	}
	return s.with(slices.Concat(in.edits(), in.warmStartEdits(was))...)
}

func (s *Source) singleUpdate(in Input) (*Source, error) {
	was, err := s.Job()
	if err != nil {
		return nil, err
	}
	d := &was.Spec.Data
	if s, err = s.with(edit{"spec.from", nil}, edit{"spec.data.valid", nil}, edit{"spec.data.test", nil}); err != nil {
		return nil, err
	}
	if d.Holdout.bounded() || len(d.Valid)+len(in.Data.Valid) > 0 {
		if s, err = s.drawing(d.Holdout); err != nil {
			return nil, err
		}
	}
	var edits []edit
	if d.Root != "" { // the new file lies elsewhere
		edits = append(edits, edit{"spec.data.root", d.Root})
	}
	return s.with(slices.Concat(edits, in.edits(), in.warmStartEdits(was))...)
}

func (s *Source) retraining(in Input) (*Source, error) {
	s, err := s.with(append(in.edits(), edit{"spec.from", nil}, edit{"spec.data.order", nil})...)
	if err != nil {
		return nil, err
	}
	fresh, err := s.Job() // as a warm start, the earlier job may have lost its holdout by time
	if err != nil {
		return nil, err
	}
	edits := append(fresh.newestEdits(), in.Shift.edits(fresh)...)
	if fresh.Spec.Data.Holdout != nil && fresh.Spec.Train.FinalStage == nil {
		edits = append(edits, edit{"spec.train.final_stage", struct{}{}}) // the updates have learned the newest records
	}
	return s.with(edits...)
}

// edits are those of every purpose.
func (in Input) edits() []edit {
	edits := []edit{{"spec.checkpoint.at_end", true}}
	if in.Name != "" {
		edits = append(edits, edit{"metadata.name", in.Name})
	}
	for _, name := range proposedSettings {
		if value := valueAt(reflect.ValueOf(in.Data), name); name != "root" && !value.IsZero() {
			edits = append(edits, edit{"spec.data." + name, value.Interface()})
		}
	}
	return edits
}

// warmStartEdits are those that a retraining goes without.
func (in Input) warmStartEdits(was *Job) (edits []edit) {
	if len(in.Unlearned) > 0 {
		edits = append(edits, edit{"spec.data.events.unlearned", in.Unlearned})
	}
	if in.Steady && was.Spec.Updates == nil {
		edits = append(edits, edit{"spec.updates", struct{}{}})
	}
	if in.Accepts && was.Spec.Gate.Filled().AcceptLasting == nil {
		edits = append(edits, edit{"spec.gate.accept_lasting", true})
	}
	if in.Shuffled {
		edits = append(edits, edit{"spec.data.order", nil})
	}
	if in.Window != nil && was.Spec.Data.LabelDelay == nil {
		edits = append(edits, edit{"spec.data.label_delay", in.Window})
	}
	if in.Model != "" {
		edits = append(edits, edit{"spec.from.model", in.Model})
	}
	return edits
}

// drawing returns the job with a holdout that a warm start draws at random. The user's overrides were for the earlier files.
func (s *Source) drawing(was *Holdout) (*Source, error) {
	drawn, err := s.with(was.drawnEdit())
	if err != nil {
		return nil, err
	}
	drawn.splits = splitOverrides{noFiles: s.splits.noFiles}
	return drawn, nil
}

// boundsGiveWay reports whether a follower's updates draw their holdout in place of the job's bounds. They also do without
// Holdout.Updates, if a final stage makes sure that no record is lost.
func (j *Job) boundsGiveWay() bool {
	h := j.Spec.Data.Holdout
	return h.bounded() && (h.Updates > 0 || j.Spec.Train.FinalStage != nil)
}

// bounded reports whether the splits begin at values of a column. h may be nil.
func (h *Holdout) bounded() bool { return h != nil && !h.Random() }

// laterShare is the share of later files that is held out for validation. h may be nil.
func (h *Holdout) laterShare() float64 {
	const byDefault = 0.1
	if h == nil {
		return byDefault
	}
	return cmp.Or(h.Updates, byDefault)
}

// drawnEdit lets Holdout.Updates apply. h may be nil.
func (h *Holdout) drawnEdit() edit { return edit{"spec.data.holdout.updates", h.laterShare()} }

// newestEdits replace the dates of a holdout, which do not fit later files, by a share of the newest records.
func (j *Job) newestEdits() []edit {
	switch h := j.Spec.Data.Holdout; {
	case !h.bounded() || h.Newest > 0:
		return nil
	case len(j.Spec.Data.Valid) > 0:
		return []edit{{"spec.data.holdout", nil}}
	default:
		return []edit{{"spec.data.holdout", Holdout{Column: h.Column, Newest: h.laterShare()}}}
	}
}

// Update returns the text of an earlier job file for the files that a short job names: see ForSingleUpdate. It is a proposal
// for Complete.
func Update(file string, earlier []byte, given Data) ([]byte, error) {
	source, err := NewSource(file, earlier, nil)
	if err != nil {
		return nil, err
	}
	next, err := Next(source, ForSingleUpdate, Input{Data: given})
	if err != nil {
		return nil, err
	}
	return writeTree(next.root)
}

// Retraining returns the holdout that Next gives a retraining, as arguments of --set.
func (j *Job) Retraining() (sets []string) {
	for _, e := range j.newestEdits() {
		sets = append(sets, e.set())
	}
	return sets
}
