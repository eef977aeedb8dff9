// Package schema writes a first job for data that nobody has described: which column is
// the label, what becomes of the others, and which records are held out for validation.
// Every guess stands in the job with its reason. It looks at some records only.
package schema

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// Options are what the user has said.
//
// Followers have stored a digest of its JSON, so a new field must be left out of that unless it is set.
type Options struct {
	// Label names the column of the label, and Positive its positive values; empty: find out.
	Label, Positive string
	// MoreLabels name the columns of further tasks.
	MoreLabels []string
	// Types has one of Types for some columns.
	Types map[string]string
	// Data has the files, how to read them, and the columns of the weights and groups.
	Data job.Data
	// Events says that the data are an event log, and Columns names those of some Roles.
	Events  bool
	Columns map[string]string
	// Named has the training and validation files as the user has named them, before FindSplits.
	Named []string `json:"-"`
	// Follows says that the data are only the first files of a follower.
	Follows bool
	// LabelDelay is in days, and nil to find out.
	LabelDelay *float64
	// listed has the columns that a short job reads as features.
	listed []string
	// added has the columns that Examine is asked about.
	added []string
}

// Tables are looks at the files of the splits. Valid and Test are nil if those have none.
type Tables struct{ Train, Valid, Test *preview.Table }

// Draft is a proposed job.
type Draft struct {
	data    job.Data
	root    string    // of the data, as the job has it
	label   *label    // the first of labels
	columns []*column // of the training files
	labels  []*label
	fields  []field
	taken   map[string]bool  // the names of columns and fields
	clock   string           // the column with the time of a record
	holdout string           // why the splits are as they are
	remarks []string         // what the user should check
	repeats float64          // the share of an event log's choices that repeat an item of their user
	returns float64          // the share of its positive interactions that go back to an item within one visit
	actions map[string]int64 // how many events each of its actions has
	// questions must be answered before the job may be trained.
	questions []question
	// outcome is the label of an event log, or nil.
	outcome *outcome
	// follows and added are those of Options.
	follows bool
	added   []string
	// listwise says that the loss gets such a term.
	listwise bool
	// unpaired says that the model gets no factorization machine, and shallow that it gets no hidden layers either.
	unpaired, shallow bool
	// linearPrior is the penalty of the first-order weights, or 0 for the default.
	linearPrior float32
	// minCount is that of the embeddings, or 0 for the default.
	minCount int
}

func columnsOf(t *preview.Table, format string) []*column {
	columns := make([]*column, len(t.Columns))
	each(len(columns), func(i int) {
		columns[i] = columnOf(t.Columns[i], t.Stored[i], len(t.Rows), func(r int) string { return strings.TrimSpace(t.Rows[r][i]) })
		columns[i].json, columns[i].records = format == job.FormatJSONL, t.Estimated
		columns[i].joined = slices.Contains(t.Joined, t.Columns[i])
	})
	return columns
}

// New proposes a job for files with columns.
func New(tables Tables, o Options) (*Draft, error) {
	t := tables.Train
	pairs := preview.Reshape([]*preview.Table{t, tables.Valid, tables.Test}, func(column string) bool {
		return o.Types[column] != "" || column == o.Label || slices.Contains(o.MoreLabels, column)
	})
	columns := columnsOf(t, o.Data.Format)
	d := &Draft{columns: columns, data: o.Data, taken: map[string]bool{}, follows: o.Follows, added: o.added}
	if d.data.Header != nil && !*d.data.Header {
		d.data.Width = job.WidthOf(t.Columns)
	}
	findDecimal(columns, &d.data)
	if err := checkRoles(columns, o); err != nil {
		return nil, err
	}
	markListedMissing(columns, o.Data.Missing)
	d.takeWeight(columns, o)
	d.groupLists(columns, o.Types)
	d.skipTotals(columns, o.Types)
	if err := d.skipWeightless(columns); err != nil {
		return nil, err
	}
	d.findDates(columns)
	for _, c := range columns {
		c.time = o.Types[c.name] == typeTime && !c.isTimeOfDay()
	}
	if err := d.findLabel(columns, tables, o); err != nil {
		return nil, fmt.Errorf("%w%s", err, cause(t, o))
	}
	if err := d.checkPartial(t); err != nil {
		return nil, err
	}
	d.findAmounts(columns, o.Types, func(c *column) bool { return d.isLabel(c) || d.hasRole(c) })
	d.askOfWeights(columns, o.Types)
	d.skipDuplicates(columns, o.Types)
	d.findLeaks(columns, o.Types)
	s, err := d.divide(columns, tables, o)
	if err != nil {
		return nil, err
	}
	for _, l := range d.labels {
		d.checkLater(l, s.valid[l.name], o.Positive)
	}
	if err := d.findFields(columns, t, o, s); err != nil {
		return nil, err
	}
	d.nameTasks()
	d.dropUnknown(s)
	if err := d.accompanyVectors(); err != nil {
		return nil, err
	}
	if d.used() == 0 {
		var why []string
		for _, f := range d.fields {
			why = append(why, fmt.Sprintf("%q: %s", f.Name, f.why))
		}
		return nil, fmt.Errorf("no column is left to learn the label %q from (--type keeps one); %s%s", d.label.name, strings.Join(why, "; "), cause(t, o))
	}
	d.dropCopies(s)
	d.findOutcomes(s)
	d.choose(s)
	d.proposeMinCount(s)
	d.limit()
	if d.used() < job.FieldsMax && o.Types[s.clockName()] != typeDrop {
		d.markClock(s.clock)
		d.expectWeeks(s.clock, o.Follows)
		if o.Follows {
			d.expectDrift()
		}
	}
	d.findSequences()
	d.sizeLists()
	d.followRetrieval()
	d.proposeListwise(columnNamed(columns, d.data.Group))
	d.findMissing(s.valid)
	d.askOfLeaks(columns, o.Types)
	d.describeTable(t, columns)
	d.placeEntries(pairs)
	return d, nil
}

// tell notes how the job deals with something in the data.
func (d *Draft) tell(format string, a ...any) {
	d.remarks = append(d.remarks, fmt.Sprintf(format, a...))
}

// warn notes a fault of the data that the job cannot correct. Where a wrong guess would ruin the model, ask instead.
func (d *Draft) warn(format string, a ...any) { d.tell("warning: "+format, a...) }

// used counts the fields that are not left out.
func (d *Draft) used() int {
	return count(d.fields, func(f field) bool { return !f.left })
}

// findLabel sets the label, and remarks on the records and files that lack it.
func (d *Draft) findLabel(columns []*column, tables Tables, o Options) (err error) {
	if o.Label == "" {
		columns = slices.DeleteFunc(slices.Clone(columns), func(c *column) bool { return o.Types[c.name] != "" || d.hasRole(c) || c.isIndex() || c.joined })
	}
	for _, name := range append([]string{o.Label}, o.MoreLabels...) {
		l, err := findLabel(columns, name, o.Positive, o.Types[name], d.data.Group != "")
		if err != nil {
			return err
		}
		if l.joined {
			return fmt.Errorf("the label %q is in a side table, which gives only features: join that table to the records beforehand", l.name)
		}
		if listed := slices.Contains(d.data.MissingIsNegative, l.name); listed && l.task.Type == model.Binary {
			l.filled = true
			l.fillNegatives()
		} else if l.filled {
			d.data.MissingIsNegative = append(d.data.MissingIsNegative, l.name)
		}
		d.labels, o.Positive = append(d.labels, l), ""
	}
	d.label = d.labels[0]
	d.data.Label, d.data.PositiveLabel = d.label.name, d.label.positive
	t := tables.Train
	if t.Broken != nil {
		d.warn("%v; correct such records, or set max_bad_records", t.Broken)
	}
	for _, l := range d.labels {
		if d.checkLabel(l, o.Types[l.name] != ""); len(d.data.Test) > 0 && tables.Test != nil && !slices.Contains(tables.Test.Columns, l.name) {
			d.tell("%s has no label, so it is not the test split; score it with fathom predict", d.data.Test[0])
			d.data.Test = nil
		}
	}
	return nil
}

// findFields gives every column but the label its type.
func (d *Draft) findFields(columns []*column, t *preview.Table, o Options, s *sample) error {
	for _, c := range columns {
		d.taken[c.name] = true
	}
	columns = d.unpackAll(columns, o.Types)
	for _, c := range t.Unusable {
		d.taken[c.Name] = d.taken[c.Name] || o.Types[c.Name] == typeDrop
	}
	for _, name := range slices.Sorted(maps.Keys(o.Types)) {
		if !d.taken[name] {
			return fmt.Errorf("--type names the column %q, but the columns that can be read are %s", name, names(columns))
		}
	}
	each(len(columns), func(i int) { // the sample keeps these for wholeField
		if c := columns[i]; c.numeric() && c.whole && c.different > 2 && !d.isLabel(c) && o.Types[c.name] == "" {
			s.effects(c)
		}
	})
	s.columns = slices.DeleteFunc(slices.Clone(columns), func(c *column) bool { return d.isLabel(c) || o.Types[c.name] == typeDrop })
	group := columnNamed(columns, d.data.Group)
	spare := spareTimes(columns, t, columnNamed(columns, d.clock))
	for _, c := range columns {
		if c.name == job.QueryFile {
			continue
		}
		if c == group && o.Types[c.name] == "" {
			d.fields = append(d.fields, d.groupField(c, s))
		}
		if d.isLabel(c) || (d.hasRole(c) || slices.Contains(spare, c.name)) && o.Types[c.name] == "" {
			continue
		}
		if d.clock == preview.PartitionTime && slices.Contains(t.TimeParts, c.name) && o.Types[c.name] == "" {
			d.fields = append(d.fields, field{Name: c.name, of: c}.leave("it is a part of %s", d.clock))
			continue
		}
		fields, err := d.fieldsOf(c, o.Types[c.name], s)
		if err != nil {
			return err
		}
		if len(fields) == 1 && fields[0].of != nil && c.within == nil {
			fields[0] = d.fixPosition(fields[0], group, s)
		}
		d.fields = append(d.fields, fields...)
	}
	for _, c := range t.Unusable {
		d.fields = append(d.fields, field{Name: c.Name}.leave("%s", c.Why))
	}
	return nil
}

// divide decides the holdout, and returns the records that training will see.
func (d *Draft) divide(columns []*column, tables Tables, o Options) (*sample, error) {
	s := &sample{rows: make([]int, 0, len(d.label.codes)), valid: map[string]*column{}}
	later := d.validationColumns(tables.Valid)
	clock, err := d.clockOf(columns, later, o)
	if err != nil {
		return nil, err
	}
	if clock != nil {
		d.clock = clock.name
		d.checkTimes(clock)
	}
	s.now = ageClock(clock, o.Types)
	if err := d.delayLabels(columns, clock, o.LabelDelay); err != nil {
		return nil, err
	}
	s.records = d.label.records
	cut := d.holdOut(columns, clock, s.records)
	h := d.data.Holdout
	var valid []int
	for r := range d.label.codes {
		switch {
		case !slices.ContainsFunc(d.labels, func(l *label) bool { return l.has(r) }):
		case !cut || !clock.has(r) || clock.order(clock.textOf(r), h.ValidFrom) < 0:
			s.rows = append(s.rows, r)
		case h.TestFrom == "" || clock.order(clock.textOf(r), h.TestFrom) < 0:
			valid = append(valid, r)
		}
	}
	for _, l := range d.labels {
		s.targets = append(s.targets, l.targets(s.rows, d.weights(columns))...)
	}
	if h != nil {
		s.group = columnNamed(columns, h.Group)
	}
	if cut { // there are no validation files
		later = make([]*column, len(columns))
		each(len(columns), func(i int) {
			c := columns[i]
			later[i] = columnOf(c.name, c.stored, len(valid), func(r int) string { return c.textOf(valid[r]) })
		})
	}
	for _, c := range later {
		s.valid[c.name] = c
	}
	if cut || clock != nil && clock.precedes(s.valid[clock.name]) {
		s.clock = clock
	}
	return s, nil
}

// validationColumns returns those of the validation files, which may be nil.
func (d *Draft) validationColumns(t *preview.Table) []*column {
	if t == nil {
		return nil
	}
	columns := columnsOf(t, d.data.Format)
	if w := columnNamed(columns, d.data.Weight); w != nil {
		keepRecords(columns, func(r int) bool { return weightOf(w.textOf(r)) != 0 })
	}
	for i, c := range columns {
		if slices.Contains(d.data.MissingIsNegative, c.name) {
			c.markMissing([]string{"NA"})
			c.fillNegatives()
		}
		columns[i] = cmp.Or(c.asDates(d.data.DateOrder), c)
	}
	return columns
}

// clockOf returns the column that the user has named as the time, or else the one that findClock finds.
func (d *Draft) clockOf(columns, later []*column, o Options) (*column, error) {
	name, named := o.Columns["time"]
	if !named {
		skip := func(c *column) bool { return d.isLabel(c) || c.name == d.data.Weight || c.joined }
		found, remark := findClock(columns, later, skip)
		if found == nil && remark == "" {
			found = dayClock(columns, skip)
		}
		if remark != "" {
			d.remarks = append(d.remarks, remark)
		}
		return found, nil
	}
	switch c := columnNamed(columns, name); {
	case name == "":
		return nil, nil
	case c == nil:
		return nil, fmt.Errorf("--clock: there is no column %q; the columns are %s", name, names(columns))
	case c.isTimeOfDay():
		return nil, fmt.Errorf("--clock: the column %q has times of day, which do not order the records of several days: name the column with the date", name)
	case !c.numeric() && !c.isTime():
		return nil, fmt.Errorf("--clock: the column %q has the value %.40q, which is no number, date or time", name, cmp.Or(c.failing(dateLike), c.notNumber()))
	default:
		return c, nil
	}
}

// dropUnknown leaves out the categories whose values in validation training hardly ever has.
func (d *Draft) dropUnknown(s *sample) {
	shares, inside := make([]float64, len(d.fields)), make([]bool, len(d.fields))
	each(len(d.fields), func(i int) {
		f := d.fields[i]
		if f.left || f.given || f.Part != "" || f.Type == typeNumeric && !f.unsure || f.several() {
			return
		}
		var values []string
		if c := s.valid[f.of.name]; c != nil {
			values = mapped(c, nil, f.text)
		}
		shares[i] = s.unknown(f, values)
		inside[i] = shares[i] >= unknownMax && f.unsure && !s.outside(f, values)
	})
	for i, f := range d.fields {
		switch share := shares[i]; {
		case share < unknownMax:
		case inside[i]:
			d.fields[i].unsure = false
		default:
			d.fields[i] = f.leave("%.0f%% of its values in validation are unknown to training", math.Floor(100*share))
			d.warnOfNewIDs(d.fields[i], s)
		}
	}
}

// warnOfNewIDs remarks on an id that is left out for its new values, although it says much about the label while they last.
func (d *Draft) warnOfNewIDs(f field, s *sample) {
	if s.clock == nil || len(s.targets) == 0 || f.of.different <= rateValues || f.of.name == d.data.Group || f.of.present < rareCount*f.of.different {
		return
	}
	m := newAdditive(s.targets, s.timelessFolds(d.fields)) // folds by time would have only new values too
	if gain, _ := m.gain(s.categories(f)); gain > max(gainMin, 5*gainShare*m.constant) {
		d.warn("%s is important, but %s; %s", quote(f.Name), f.why, dataset.NewIDsAdvice)
	}
}

// limit leaves out the fields that are too many for a job.
func (d *Draft) limit() {
	used := 0
	for _, second := range []bool{false, true} { // every column comes before the second field of any
		for i, f := range d.fields {
			if !f.left && second == (f.of == nil || f.Name != f.of.name) {
				if used++; used > job.FieldsMax {
					d.fields[i] = f.leave("a job has at most %d fields", job.FieldsMax)
				}
			}
		}
	}
}

// findMissing lists the texts that stand for missing numbers in the job.
func (d *Draft) findMissing(later map[string]*column) {
	var read []*column
	for i := 0; i < len(d.labels) && d.hasTasks(); i++ {
		read = append(read, d.labels[i].column)
	}
	for _, f := range d.fields {
		if !f.left && f.of != nil && !slices.Contains(read, f.of) && (f.Type == typeNumeric || f.Part != "" || f.of.strays == nil) {
			read = append(read, f.of)
		}
		if !f.left && f.Until != "" {
			read = append(read, slices.DeleteFunc(slices.Clone(f.of.between), func(c *column) bool { return slices.Contains(read, c) })...)
		}
	}
	var odd []string
	for _, c := range read {
		if !c.numeric() && c.strays == nil {
			continue
		}
		other := cmp.Or(later[c.name], c)
		odd = slices.Concat(odd, c.odd, other.odd)
		if strays := slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.strays, other.strays)))); len(strays) > 0 {
			d.warn("%s has numbers, but also %.24q; the job reads these as missing values, so correct them if they are amounts", quote(c.name), strays)
		}
	}
	if slices.Sort(odd); len(odd) > 0 {
		d.data.Missing = append(job.MissingTexts(), slices.Compact(odd)...)
	}
}

// cause names what may be behind columns that make no sense, after a semicolon, or is empty.
func cause(t *preview.Table, o Options) string {
	for _, c := range t.Unusable {
		if c.Name == o.Label || o.Label == "" && slices.Contains(slices.Concat(labelNames, outcomes), strings.ToLower(c.Name)) {
			return fmt.Sprintf("; column %q cannot be read: %s", c.Name, c.Why)
		}
	}
	switch {
	case len(t.Rows) == 0 || job.FormatNamed(o.Data.Format).Delimiter == "":
	case len(t.Columns) == 1:
		return fmt.Sprintf("; no delimiter was found in lines such as %.40q: name it with --delimiter", t.Rows[0][0])
	case o.Data.Header != nil && !*o.Data.Header:
		return fmt.Sprintf("; they are numbered because the first line is not read as their names: %.60q; if it has them, pass --no-header=false", strings.Join(t.Rows[0], o.Data.Delimiter))
	}
	return ""
}
