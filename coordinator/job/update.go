package job

import (
	"fmt"
	"reflect"
)

// An update is a warm start on newer records. These lie beyond the bounds of the first training's holdout, so it needs
// splits of its own. Every command reaches them through Parse and holdOutForUpdate.

// holdOutForUpdate gives a warm start its splits. A --set wins over the file and over an earlier --set.
func (d *decoder) holdOutForUpdate(j *Job) {
	data, h := &j.Spec.Data, j.Spec.Data.Holdout
	if j.Spec.From == nil || h == nil {
		return
	}
	later := func(a, b string) bool { return d.given["spec.data."+a].set > d.given["spec.data."+b].set }
	overrules := func(member string) bool { return later("holdout."+member, "holdout.updates") }
	if h.Valid > 0 && later("holdout.valid", "valid") {
		data.Valid = nil
	}
	if h.Updates > 0 && h.Updates <= holdoutMax && !overrules("valid_from") && !overrules("test_from") && !overrules("newest") {
		if data.InTime() || len(data.Valid) > 0 { // in time order, each file is scored before it is trained on
			data.Holdout = nil
			return
		}
		drawn := Holdout{Valid: h.Updates, Group: h.Group}
		if overrules("valid") {
			drawn.Valid = h.Valid
		}
		if overrules("test") {
			drawn.Test = h.Test
		}
		*h = drawn
	}
	if h.Random() && j.Spec.Train.Listwise > 0 {
		setDefault(&h.Group, data.Group)
	}
}

// HoldoutOfLaterFiles returns the settings with which a follower trains on new files. A holdout by a column also gives way
// without Holdout.Updates, if a final stage makes sure that no record is lost.
func (j *Job) HoldoutOfLaterFiles() []string {
	h := j.Spec.Data.Holdout
	if h == nil || h.Random() || h.Updates == 0 && j.Spec.Train.FinalStage == nil {
		return nil
	}
	return []string{h.updatesSet()}
}

// updatesSet is the --set that lets Holdout.Updates apply, with a tenth by default. h may be nil.
func (h *Holdout) updatesSet() string {
	share := 0.1
	if h != nil && h.Updates > 0 {
		share = h.Updates
	}
	return fmt.Sprint("spec.data.holdout.updates=", share)
}

// Update returns the text of an earlier job file for the files that a short job names. It is a proposal for Complete. The earlier
// validation and test files are left behind, and the update keeps a checkpoint for the next one.
func Update(file string, earlier []byte, given Data) ([]byte, error) {
	j, err := Parse(file, earlier, nil)
	if err != nil {
		return nil, err
	}
	was := j.Spec.Data
	sets := []string{"spec.from=null", "spec.data.valid=null", "spec.data.test=null", "spec.checkpoint.at_end=true"}
	if was.Holdout != nil && !was.Holdout.Random() || len(was.Valid)+len(given.Valid) > 0 {
		sets = append(sets, was.Holdout.updatesSet())
	}
	given.Root = was.Root
	for _, name := range proposedSettings {
		if value := valueAt(reflect.ValueOf(given), name); !value.IsZero() {
			sets = append(sets, "spec.data."+name+"="+string(encode(value.Interface())))
		}
	}
	return Edit(file, earlier, sets)
}
