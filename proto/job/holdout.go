package job

import "slices"

// Holdout takes validation and test samples out of the training files: at random, or
// those with the largest values of a column, such as a time.
type Holdout struct {
	// Valid and Test are shares of the records, drawn at random.
	Valid float64 `json:"valid,omitempty"`
	Test  float64 `json:"test,omitempty"`
	// Group is a column whose values are drawn instead of the records, so that each is in one split.
	Group string `json:"group,omitempty"`
	// Column orders the records: from ValidFrom on they are the validation split, from
	// TestFrom on the test split. Numbers are compared as numbers, dates as dates, and all else as text.
	Column    string `json:"column,omitempty"`
	ValidFrom string `json:"valid_from,omitempty"`
	TestFrom  string `json:"test_from,omitempty"`
	// Newest is the share of the records by which the workers find ValidFrom.
	Newest float64 `json:"newest,omitempty"`
	// Updates is the share that a warm start draws for validation, in place of the shares and bounds above.
	Updates float64 `json:"updates,omitempty"`
}

// holdoutMax is the largest share of a split.
const holdoutMax = 0.9

// Validates and Tests tell whether a split is held out; nil holds out none.
func (h *Holdout) Validates() bool {
	return h != nil && (h.Valid > 0 || h.ValidFrom != "" || h.Newest > 0)
}
func (h *Holdout) Tests() bool { return h != nil && (h.Test > 0 || h.TestFrom != "") }

// Random reports whether records or groups are drawn.
func (h *Holdout) Random() bool { return h != nil && h.Column == "" }

// AwaitsBound reports whether it is still open where the newest records begin.
func (h *Holdout) AwaitsBound() bool { return h != nil && h.Newest > 0 && h.ValidFrom == "" }

// WithHoldoutFrom returns the data with the bound that their holdout awaits, if it does.
func (d Data) WithHoldoutFrom(bound string) Data {
	if d.Holdout.AwaitsBound() {
		d.Holdout = new(*d.Holdout)
		d.Holdout.ValidFrom = bound
	}
	return d
}

// validates reports whether there is a validation split.
func (d *Data) validates() bool {
	return len(d.Valid) > 0 || d.Holdout.Validates() || d.Synthetic != nil && d.Synthetic.ValidRows > 0 || d.Events != nil
}

// holdout checks that every split comes from one place.
func (c *checker) holdout(d *Data) {
	h := d.Holdout
	if h == nil {
		return
	}
	const path = "spec.data.holdout"
	shares, bounds := h.Valid > 0 || h.Test > 0, h.ValidFrom != "" || h.TestFrom != "" || h.Newest > 0
	switch {
	case d.Format == FormatSynthetic:
		c.fault(path, "generated data have splits of their own: set spec.data.synthetic.valid_rows and test_rows")
	case h.Column != "" && !d.format().Columns:
		c.fault(path+".column", "format %s has no named columns: hold out a share at random (valid, test)", d.Format)
	case h.Group != "" && !d.format().Columns && (h.Group != d.Group || h.Group != QueryColumn && h.Group != QueryFile):
		c.fault(path+".group", "format %s has no named columns: remove it, or set it and spec.data.group to %s", d.Format, QueryColumn)
	case h.Group != "" && slices.Contains(d.LabelColumns(), h.Group):
		c.fault(path+".group", "%q has labels, which must not decide the split of a record", short(h.Group))
	case h.Group != "" && bounds:
		c.fault(path+".group", "keeps groups whole in a random holdout: give shares (valid, test), or remove it")
	case h.Column == "" && bounds:
		c.fault(path+".column", "is required with valid_from and test_from")
	case h.Column != "" && !bounds:
		c.fault(path+".column", "needs valid_from or test_from: where in the column the split begins")
	case h.Newest > 0 && h.TestFrom != "":
		c.fault(path+".newest", "leaves no later records for test_from: remove one of the two")
	case shares && bounds:
		c.fault(path, "either shares (valid, test) or bounds in a column (valid_from, test_from)")
	case !shares && !bounds:
		c.fault(path, "holds out nothing: give valid or test, a share such as 0.1")
	case h.Valid+h.Test >= 1:
		c.fault(path, "leaves nothing to train on: valid and test are %v together", h.Valid+h.Test)
	}
	if h.Validates() && len(d.Valid) > 0 {
		c.fault(path+".valid", "spec.data.valid names files already")
	}
	if h.Tests() && len(d.Test) > 0 {
		c.fault(path+".test", "spec.data.test names files already")
	}
}

// Has reports whether the data have the split valid or test, with records that no earlier model has trained on.
func (d Data) Has(split string) bool {
	if slices.Contains(d.Seen, split) {
		return false
	}
	if split == "valid" {
		return d.validates() && (d.Events == nil || !d.Events.Continues)
	}
	return len(d.Test) > 0 || d.Holdout.Tests() || d.Synthetic != nil && d.Synthetic.TestRows > 0
}
