package job

import (
	"regexp"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet"
)

// defaultEvents is the default of MaxValues in a sequence.
const defaultEvents = 1000

// HasSequences reports whether any field is part of a sequence.
func (d Data) HasSequences() bool {
	return slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Sequence != "" })
}

// TypicalValues is the number of values that estimates assume for a record.
func (d Data) TypicalValues() (n int) {
	for _, f := range d.ResolvedFields() {
		if n++; f.Sequence != "" {
			n += min(f.MaxValues, model.DefaultEvents) - 1
		}
	}
	return n
}

var sequenceName = regexp.MustCompile(`^[A-Za-z_][\w-]{0,63}$`)

func (c *checker) sequences(j *Job) {
	d := &j.Spec.Data
	if len(d.Fields) > fieldsMax {
		return
	}
	for i, f := range d.Fields {
		if f.Padding != "" && (f.Sequence == "" || f.Type == "numeric" || slices.ContainsFunc(d.Fields[:i], func(other Field) bool { return other.Sequence == f.Sequence })) {
			c.fault(at("spec.data.fields", i)+".padding", "belongs on the first field of a sequence, which must be categorical: move or remove it")
		}
	}
	if !d.HasSequences() {
		return
	}
	c.needsColumns("spec.data.fields", d)
	for i, f := range d.Fields {
		first := d.Fields[slices.IndexFunc(d.Fields, func(other Field) bool { return other.Sequence == f.Sequence })]
		switch path := at("spec.data.fields", i); {
		case f.Sequence == "":
		case !sequenceName.MatchString(f.Sequence):
			c.fault(path+".sequence", "%q cannot name a sequence; use up to 64 letters, digits, _ and - with a letter first", short(f.Sequence))
		case !f.byValue() || f.Crossed() || f.Statistic != "" || f.Part != "":
			c.fault(path+".sequence", "an event is a category, or a number with transform: bucket; it cannot be a cross, a statistic or a part of a time")
		case slices.ContainsFunc(d.Fields, func(other Field) bool { return slices.Contains(other.Cross, f.Name) }):
			c.fault(path+".sequence", "a sequence cannot be a member of a cross")
		case f.KeepValues != KeepLast:
			c.fault(path+".keep_values", "a sequence is written oldest first, and keeps its last events: remove it")
		case f.MaxValues != first.MaxValues:
			c.fault(path+".max_values", "is %d, and that of %s in the same sequence is %d: make them equal", f.MaxValues, first.Name, first.MaxValues)
		}
	}
	c.plainSearch(j, "sequences")
}

// plainSearch refuses the searches that need one embedding per field and one loss per record.
func (c *checker) plainSearch(j *Job, with string) {
	switch s := j.Spec.Search; {
	case j.Spec.Embedding.Selector != nil:
		c.fault("spec.embedding.selector", "does not go with %s, because it chooses dimensions for each whole record", with)
	case s == nil:
	case s.HeldGates() || s.sampleGates():
		c.fault("spec.search.strategy", "%s does not go with %s, because its gates need one embedding per field and one logit per record; use the default", s.Strategy, with)
	case supernet.Sampling(s.Sampling) == supernet.EveryWidth:
		c.fault("spec.search.sampling", "%s does not go with %s; use sample or batch", s.Sampling, with)
	}
}

var historyRules = map[string]rule{
	"spec.data.fields[].sequence": means("Makes the field an ordered list of events, oldest first. Fields with the same sequence lie side by side. See [histories](histories.md).").byDefault("none"),
	"spec.data.fields[].padding":  means("The value with which the lists of a sequence are filled up, such as `\"0\"`. Set it on the sequence's first field. Events with this value are dropped.").byDefault("none"),
	"spec.model.history": means("How the sequences are encoded.\n`pool`: a mean that is weighted by recency.\n`din`: attention to the candidate.\n`bst`: a transformer layer.\n" +
		"`sim`: attention to the newest events, and to those of the candidate's category.\n`sasrec`: a causal transformer.").
		of(append([]string{""}, model.HistoryEncoders()...)...).byDefault("their plain mean; `pool` for `two_tower`"),
	"spec.model.history_length": means("How many of the newest events the encoder reads.").in(0, model.EventsMax).byDefault("`50`"),
}
