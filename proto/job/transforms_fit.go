package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
)

// Fit is what the training split gives the transform of a field, a task or a dense input.
type Fit struct {
	Field           string
	Edges           []float32
	Mean, Deviation float32
	// Shares are those of a task's classes, or the one of the records that lack a dense input.
	Shares []float32 `json:",omitempty"`
	// Identity is Identity.Chosen, in a fit without a field.
	Identity string `json:",omitempty"`
	// Events is Events.Digest, likewise.
	Events string `json:",omitempty"`
	// SideTables has the digest of each side table, likewise.
	SideTables []string `json:",omitempty"`
}

// NeedsFit reports whether the field's transform still lacks its edges, or its mean and deviation.
func (f Field) NeedsFit() bool {
	return f.Transform == TransformQuantile && len(f.Edges) == 0 || f.Transform == TransformStandard && f.Deviation == 0
}

// NeedsFit reports whether any field, task or dense input does, or the identity of the records.
func (d Data) NeedsFit() bool {
	return d.ChoosesIdentity() && d.Identity.Chosen == "" || d.Events != nil && d.Events.Digest == "" || d.SideTablesOpen() ||
		slices.ContainsFunc(d.Fields, Field.NeedsFit) || slices.ContainsFunc(d.moments(), func(m moments) bool { return *m.deviation == 0 })
}

// moments points to what is fitted for a task or a dense input. It holds only for the same kind of numbers.
type moments struct {
	name, kind      string
	mean, deviation *float32
	task            *Task // nil for a dense input
}

func (d Data) moments() (all []moments) {
	for i := range d.Tasks {
		t := &d.Tasks[i]
		all = append(all, moments{t.Name, t.Type, &t.Mean, &t.Deviation, t})
	}
	for i := range d.Dense {
		if in := &d.Dense[i]; in.Standardized() {
			all = append(all, moments{in.Name, in.Transform, &in.Mean, &in.Deviation, nil})
		}
	}
	return all
}

// apart returns a copy whose fields, tasks and dense inputs may be changed.
func (d Data) apart() Data {
	d.Fields, d.Tasks, d.Dense = slices.Clone(d.Fields), slices.Clone(d.Tasks), slices.Clone(d.Dense)
	d.SideTables = slices.Clone(d.SideTables)
	if d.Events != nil {
		d.Events = new(*d.Events)
	}
	return d
}

// WithFits returns the data with the fits of those fields that need one.
func (d Data) WithFits(fits []Fit) Data {
	d = d.apart()
	for _, fit := range fits {
		if d.Events != nil {
			setDefault(&d.Events.Digest, fit.Events)
		}
		for i := range min(len(fit.SideTables), len(d.SideTables)) {
			setDefault(&d.SideTables[i].Digest, fit.SideTables[i])
		}
		if fit.Identity != "" {
			d.Identity.Chosen = fit.Identity
		}
		if i := denseNamed(d.Dense, fit.Field); i >= 0 && len(fit.Shares) == 1 {
			setDefault(&d.Dense[i].Trained, TrainedNumbers{fit.Shares[0], fit.Mean, fit.Deviation})
		}
		if i := fieldNamed(d.Fields, fit.Field); i >= 0 && d.Fields[i].NeedsFit() {
			f := &d.Fields[i]
			f.Edges, f.Mean, f.Deviation = fit.Edges, fit.Mean, fit.Deviation
		}
	}
	for _, m := range d.moments() {
		if i := slices.IndexFunc(fits, func(f Fit) bool { return f.Field == m.name }); i >= 0 && *m.deviation == 0 {
			if *m.mean, *m.deviation = fits[i].Mean, fits[i].Deviation; m.task != nil {
				m.task.Shares = completeShares(m.task.Shares, fits[i].Shares)
			}
		}
	}
	return d
}

// WithoutFits returns the data with nothing fitted. Files are decoded in the same way with and without fits.
func (d Data) WithoutFits() Data {
	d = d.apart()
	d.Identity.Chosen, d.Learned, d.Seen = "", nil, nil
	d.FeedbackUntil, d.Width = 0, 0
	for i := range d.Fields {
		f := &d.Fields[i]
		f.Edges, f.Mean, f.Deviation = nil, 0, 0
	}
	for _, m := range d.moments() {
		*m.mean, *m.deviation = 0, 0
	}
	for i := range d.Dense {
		d.Dense[i].Trained = TrainedNumbers{}
	}
	for i := range d.Tasks {
		d.Tasks[i].Slope, d.Tasks[i].Offset, d.Tasks[i].Shares = 0, 0, nil
	}
	return d
}

// FittedLike returns the data with the fits that other data have for the same fields, where it has none. A field that
// asks for another number of bins is left to be fitted again.
func (d Data) FittedLike(of Data) Data {
	d = d.apart()
	for i := range d.Fields {
		f := &d.Fields[i]
		if !f.NeedsFit() {
			continue
		}
		k := fieldNamed(of.Fields, f.Name)
		if k < 0 || of.Fields[k].Transform != f.Transform || of.Fields[k].NeedsFit() {
			continue
		}
		if was := of.Fields[k]; was.Bins == f.Bins || was.Bins == 0 && f.Bins == DefaultBins {
			f.Bins, f.Edges, f.Mean, f.Deviation = was.Bins, was.Edges, was.Mean, was.Deviation
		}
	}
	for i, in := range d.Dense {
		if k := denseNamed(of.Dense, in.Name); k >= 0 && of.Dense[k].Transform == in.Transform {
			setDefault(&d.Dense[i].Trained, of.Dense[k].Trained)
		}
	}
	fitted := of.moments()
	for _, m := range d.moments() {
		if i := slices.IndexFunc(fitted, func(was moments) bool { return was.name == m.name && was.kind == m.kind }); i >= 0 && *m.deviation == 0 {
			*m.mean, *m.deviation = *fitted[i].mean, *fitted[i].deviation
			if m.task != nil {
				keepShares(m.task, fitted[i].task)
			}
		}
	}
	return d
}

// shareOpen stands for the share of a new class until the training split has been read. No fitted share is that large.
const shareOpen = 2

// keepShares gives each class its earlier share, to which the network's logits are relative. A task with a new class needs a fit.
func keepShares(t, was *Task) {
	if t.Shares = was.Shares; slices.Equal(t.Classes, was.Classes) {
		return
	}
	t.Shares = nil
	for _, class := range t.Classes {
		switch k := slices.Index(was.Classes, class); {
		case k < 0:
			t.Shares, t.Mean, t.Deviation = append(t.Shares, shareOpen), 0, 0
		case len(was.Shares) == 0:
			t.Shares = append(t.Shares, 1/float32(len(was.Classes)))
		default:
			t.Shares = append(t.Shares, was.Shares[k])
		}
	}
}

// completeShares gives the new classes their fitted shares. The others keep their proportions, and divide the rest.
func completeShares(kept, fitted []float32) []float32 {
	if !slices.Contains(kept, shareOpen) || len(kept) != len(fitted) {
		return fitted
	}
	var before, rest float32
	for k, share := range kept {
		if share != shareOpen {
			before, rest = before+share, rest+fitted[k]
		}
	}
	shares := slices.Clone(fitted)
	for k, share := range kept {
		if share != shareOpen {
			shares[k] = share / before * rest
		}
	}
	return shares
}

// Constants lists the fields and dense inputs that were fitted on a column with one number, or with none.
func (d Data) Constants() (names []string) {
	// Such a column gets a deviation of exactly 1. So may one that came standardized, but its mean is a rounding error.
	constant := func(mean, deviation float32) bool { return deviation == 1 && (mean == 0 || max(mean, -mean) > 1e-5) }
	for _, f := range d.Fields {
		if len(f.Edges) == 1 || constant(f.Mean, f.Deviation) {
			names = append(names, f.Name)
		}
	}
	for _, in := range d.Dense {
		if constant(in.Mean, in.Deviation) {
			names = append(names, in.Name)
		}
	}
	return names
}

// withoutConstants leaves the Constants out, so that a warm start fits them again. Nothing was learned from their numbers.
func (d Data) withoutConstants() Data {
	names := d.Constants()
	d = d.apart()
	d.Fields = slices.DeleteFunc(d.Fields, func(f Field) bool { return slices.Contains(names, f.Name) })
	d.Dense = slices.DeleteFunc(d.Dense, func(in DenseInput) bool { return slices.Contains(names, in.Name) })
	return d
}

// keepBins exempts the tables of quantile fields from min_count and expire_steps. They have few rows, and a lost one
// would leave a hole in the curve.
func keepBins(plan *embedding.Plan, fields []Field) {
	for i := range plan.Tables {
		t := &plan.Tables[i]
		if !t.ComesAndGoes() || slices.ContainsFunc(t.Fields, func(f int) bool { return fields[f].Transform != TransformQuantile }) {
			continue
		}
		t.OOV = t.OOV || slices.Contains(t.Common, embedding.OOVKey)
		t.MinCount, t.ExpireSteps, t.Common = 0, 0, nil
		for _, f := range t.Fields {
			for p := range plan.Fields[f] {
				if part := &plan.Fields[f][p]; part.Table == i {
					part.Common = 0
				}
			}
		}
	}
}
