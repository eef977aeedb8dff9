package job

// An update is a warm start on newer records. These lie beyond the bounds of the first training's holdout, so it needs
// splits of its own. Every command reaches them through holdOutForUpdate.

// splitOverrides says which parts of a holdout the user wants in a warm start too.
type splitOverrides struct {
	// noFiles: the validation share replaces the validation files.
	noFiles bool
	// bounds, valid and test: that part wins over Holdout.Updates.
	bounds, valid, test bool
}

// splitOverrides is the only reader of the order of the sets: one wins over the file and over an earlier one.
func (d *decoder) splitOverrides() splitOverrides {
	if d.splits != nil {
		return *d.splits
	}
	later := func(a, b string) bool { return d.given["spec.data."+a].set > d.given["spec.data."+b].set }
	overrules := func(member string) bool { return later("holdout."+member, "holdout.updates") }
	return splitOverrides{
		noFiles: later("holdout.valid", "valid"),
		bounds:  overrules("valid_from") || overrules("test_from") || overrules("newest"),
		valid:   overrules("valid"),
		test:    overrules("test"),
	}
}

// holdOutForUpdate gives a warm start its splits.
func (j *Job) holdOutForUpdate(user splitOverrides) {
	data, h := &j.Spec.Data, j.Spec.Data.Holdout
	if j.Spec.From == nil || h == nil {
		return
	}
	if h.Valid > 0 && user.noFiles {
		data.Valid = nil
	}
	if h.Updates > 0 && h.Updates <= holdoutMax && !user.bounds {
		if data.InTime() || len(data.Valid) > 0 { // in time order, each file is scored before it is trained on
			data.Holdout = nil
			return
		}
		drawn := Holdout{Valid: h.Updates, Group: h.Group}
		if user.valid {
			drawn.Valid = h.Valid
		}
		if user.test {
			drawn.Test = h.Test
		}
		*h = drawn
	}
	if h.Random() && j.Spec.Train.Listwise > 0 {
		setDefault(&h.Group, data.Group)
	}
}

// splitEdits write the result of holdOutForUpdate into a job file, which cannot hold splitOverrides.
func (j *Job) splitEdits() []edit {
	h := j.Spec.Data.Holdout
	if h != nil {
		h = new(*h)
		h.Updates = 0
	}
	edits := []edit{{"spec.data.holdout", h}}
	if len(j.Spec.Data.Valid) == 0 {
		edits = append(edits, edit{"spec.data.valid", nil})
	}
	return edits
}
