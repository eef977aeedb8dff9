package job

import (
	"cmp"
	"slices"
	"strings"
)

// Identity says what tells a record from all others. Its hash decides the record's split in a random holdout, and its fold in
// target statistics.
type Identity struct {
	// Columns are empty for all that the model reads.
	Columns []string `json:"columns,omitempty"`
	// By is one of the constants By..., or empty: the first pass then chooses one, and Chosen records it.
	By     string `json:"by,omitempty"`
	Chosen string `json:"chosen,omitempty"`
}

// The values of Identity.By. Each tells more equal records apart than the one before, and survives fewer changes of the files.
const (
	ByContent   = "content"
	ByNeighbors = "neighbors"
	ByPosition  = "position"
)

// HasStatistics reports whether any field is a count or a target statistic.
func (d Data) HasStatistics() bool {
	return slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Statistic != "" })
}

// draws reports whether the identities of the records affect the model.
func (d Data) draws() bool { return d.Holdout.Random() || d.HasStatistics() }

// ChoosesIdentity reports whether the first pass chooses the value of IdentifiedBy.
func (d Data) ChoosesIdentity() bool {
	return d.Identity.By == "" && d.Rules >= RulesRecords && d.draws()
}

// IdentifiedBy returns the one of the constants By... that is in effect, or that the first pass tries first.
func (d Data) IdentifiedBy() string {
	if d.ChoosesIdentity() {
		return cmp.Or(d.Identity.Chosen, ByContent)
	}
	return cmp.Or(d.Identity.By, ByPosition)
}

// IdentityColumns returns the columns of a record's identity, sorted.
func (d Data) IdentityColumns() []string {
	if len(d.Identity.Columns) == 0 {
		return d.inputColumns()
	}
	return slices.Compact(slices.Sorted(slices.Values(d.Identity.Columns)))
}

func (d Data) inputColumns() (all []string) {
	for _, f := range slices.Concat(d.Fields, d.Removed) {
		if !f.Crossed() {
			all = append(all, cmp.Or(f.Column, f.Name))
		}
	}
	for _, in := range d.Dense {
		all = append(all, cmp.Or(in.Column, in.Name))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// IdentityFields returns the fields whose values make up a record's identity. A field that is named like its column stands
// for all that read it, so that adding a statistic moves no record.
func (d Data) IdentityFields() []Field {
	if d.DrawnBy != nil {
		return d.DrawnBy
	}
	fields, columns, named := append(d.ResolvedFields(), d.Removed...), d.IdentityColumns(), map[string]bool{}
	for _, f := range fields {
		named[f.Name] = f.Name == f.Column && f.Key == "" && len(f.WithoutKeys) == 0
	}
	return slices.DeleteFunc(fields, func(f Field) bool {
		_, listed := slices.BinarySearch(columns, f.Column)
		return !listed || named[f.Column] && f.Name != f.Column
	})
}

// ReadAs returns the data with the fields and dense inputs of another model. A random holdout keeps its records, unless a
// dense input that the other model lacks has drawn them.
func (d Data) ReadAs(other Data) Data {
	if d.Holdout.Random() {
		d.Identity.Columns, d.DrawnBy = d.IdentityColumns(), d.IdentityFields()
	}
	d = d.withTablesOf(other)
	d.Fields, d.Dense = other.Fields, other.Dense
	return d
}

// keepIdentity leaves the records in the splits and folds that they had for the earlier model, also if columns are added. The
// earlier model can then read the held-out records of an update.
func (d *Data) keepIdentity(was Data) {
	if d.Identity.Chosen = ""; !was.draws() && !d.draws() || d.Format == FormatSynthetic || was.Format == FormatSynthetic {
		return
	}
	if d.Identity.By == "" && was.draws() && (d.Rules >= RulesRecords || was.Identity.By != "") {
		d.Identity.By = was.IdentifiedBy()
	}
	before, now := was.inputColumns(), d.inputColumns()
	kept := slices.DeleteFunc(was.IdentityColumns(), func(c string) bool { return slices.Contains(before, c) && !slices.Contains(now, c) })
	if len(d.Identity.Columns) == 0 && d.IdentifiedBy() != ByPosition && !slices.Equal(kept, now) {
		d.Identity.Columns = kept
	}
}

// movesRecords reports whether a warm start names files of the earlier job, and draws other splits or folds for their records.
func (d Data) movesRecords(was Data) bool {
	if !d.draws() || !was.draws() || !slices.ContainsFunc(d.Train, func(file string) bool { return slices.Contains(was.Train, file) }) {
		return false
	}
	if d.IdentifiedBy() == ByPosition && was.IdentifiedBy() == ByPosition {
		return d.Holdout.Random() && d.Holdout.Group == "" && d.Train[0] != was.Train[0]
	}
	return d.IdentifiedBy() != was.IdentifiedBy() || !slices.Equal(d.identityParts(), was.identityParts())
}

// identityParts lists what the hash of a record's content depends on.
func (d Data) identityParts() []string {
	parts := d.IdentityColumns()
	for _, f := range d.IdentityFields() {
		if f.Transform == TransformQuantile || f.Transform == TransformStandard {
			f.Transform = "none" // they are read alike
		}
		if f.Type == TypeText {
			f.Transform = TypeText
		}
		parts = append(parts, strings.Join([]string{f.KeyName(), f.Transform, f.Part, f.Until, f.Separator, f.Key, f.Weights}, "\x00"))
	}
	slices.Sort(parts)
	return parts
}

func (c *checker) identity(d *Data) {
	if d.Format == FormatSynthetic && (d.Identity.By != "" || len(d.Identity.Columns) > 0) {
		c.fault("spec.data.identity", "generated records are told apart by their position: remove it")
	}
	for i, column := range d.Identity.Columns {
		if column == d.Weight || slices.Contains(d.LabelColumns(), column) {
			c.fault(at("spec.data.identity.columns", i), "%q has labels or weights, which must not decide the split of a record: remove it", short(column))
		} else if d.format().Sparse() && !slices.Contains(d.inputColumns(), column) {
			c.fault(at("spec.data.identity.columns", i), "no field reads %q, and format %s has no other columns: remove it", short(column), d.Format)
		}
	}
}

var identityRules = map[string]rule{
	"spec.data.identity":         means("What [tells a record from all others](splits.md#the-identity-of-a-record). It decides the record's split in a random holdout and its fold in target statistics. A warm start inherits it.").byDefault("see below"),
	"spec.data.identity.columns": means("The columns that identify a record, such as an event id. They need not be features.").byDefault("all columns that the model reads"),
	"spec.data.identity.by":      means("`content` hashes these columns, so that equal records stay together. `neighbors` also hashes the 15 records before, for logs in which equal records are natural. `position` uses the place in the files.").of("", ByContent, ByNeighbors, ByPosition).byDefault("the first that suits the data; `position` up to `rules: 3`"),
	"spec.data.identity.chosen":  means("What fathom has chosen for `by`. It is filled in; leave it out.").of("", ByContent, ByNeighbors, ByPosition).byDefault("none"),
}
