package job

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/fathom-train/fathom/proto/text"
)

// nameBytesMax bounds the names of fields and columns.
const nameBytesMax = 128

// fields checks what the fields are and how they refer to each other.
func (c *checker) fields(d *Data) {
	if len(d.Fields) == 0 {
		c.fault("spec.data.fields", "is required: list the columns the model is to see, each as {name: COLUMN}; fathom data inspect shows the columns, and fathom init writes a whole job for the files")
	}
	if len(d.Fields) > fieldsMax {
		c.fault("spec.data.fields", "%d fields, at most %d", len(d.Fields), fieldsMax)
		return
	}
	c.transforms(d)
	first := map[string]int{}
	for i, f := range d.Fields {
		path := at("spec.data.fields", i)
		if f.Name == "" || len(f.Name) > nameBytesMax || strings.ContainsFunc(f.Name, unprintable) {
			c.fault(path+".name", "%q is not a name: 1 to %d bytes of printable text", short(f.Name), nameBytesMax)
		} else if k, twice := first[f.Name]; twice {
			c.fault(path+".name", "%q is the name of spec.data.fields[%d] already", f.Name, k)
		} else if t := taskNamed(d.Tasks, f.Name); t >= 0 && d.Tasks[t].Column != f.Column {
			c.fault(path+".name", "%q is the name of a task: rename one of the two", f.Name)
		} else {
			first[f.Name] = i
		}
		if !f.Crossed() {
			c.column(path, d, f)
		}
		c.kind(path, f)
		c.container(path, d, f)
		c.transform(path, f)
		if f.Type == TypeText {
			c.needsColumns(path+".type", d)
		}
		if f.ScoringValue != "" {
			c.scoringValue(path, d, f)
		}
		if f.Until != "" {
			c.age(path+".until", d, f)
		}
	}
	for i, f := range d.Fields {
		if f.Share != "" {
			c.share(at("spec.data.fields", i)+".share", d, f, first)
		}
		if f.Crossed() {
			c.cross(at("spec.data.fields", i), d, f)
		}
	}
	c.statistics(d)
}

func unprintable(r rune) bool { return !unicode.IsPrint(r) }

// column checks that a field's column can exist.
func (c *checker) column(path string, d *Data, f Field) {
	path += ".column"
	switch {
	case len(f.Column) > nameBytesMax:
		c.fault(path, "more than %d bytes", nameBytesMax)
	case d.format().Columns && slices.Contains(d.LabelColumns(), f.Column):
		c.fault(path, "%q is the label: the model would see the answer", short(f.Column))
	case d.format().column != nil:
		if wrong := d.format().column(d, f.Column); wrong != "" {
			c.fault(path, "%s", wrong)
		}
	}
}

// generates reports whether the generator has a column.
func (s *Synthetic) generates(column string) bool {
	if column == "" {
		return false
	}
	count := map[byte]int{'i': s.Numeric, 'c': s.Categorical}[column[0]]
	n, err := strconv.Atoi(column[1:])
	return err == nil && n >= 1 && n <= count && strconv.Itoa(n) == column[1:]
}

// kind checks the options of a field against its type.
func (c *checker) kind(path string, f Field) {
	if f.Pooling == PoolingTFIDF && f.Type != TypeText {
		c.fault(path+".pooling", "tfidf is for the words of a text: add type: text")
	}
	if f.CommonWords != "" && f.Pooling != PoolingTFIDF {
		c.fault(path+".common_words", "needs pooling: tfidf")
	}
	if f.ValueWeight != 0 && (f.Type == "numeric" || f.Crossed() || f.Sequence+f.Statistic+f.Part+f.Key != "") {
		c.fault(path+".value_weight", "it is for a list or a text, and not for a number, cross, sequence, statistic, part or key: remove it")
	}
	switch f.Type {
	case "numeric":
		if f.Sequence != "" {
			return
		}
		if f.Separator != "" {
			c.fault(path+".separator", "a numeric field has one value")
		}
		if f.Pooling != "" {
			c.fault(path+".pooling", "a numeric field has one value")
		}
		if f.MaxValues > 1 {
			c.fault(path+".max_values", "a numeric field has one value")
		}
	case "categorical", TypeText:
		if f.Type == TypeText && f.Separator+f.Sequence+f.Forms != "" {
			c.fault(path+".type", "a text is split into its words: remove separator, sequence and forms, or the type")
		}
		if f.Transform != "" {
			c.fault(path+".transform", "only numeric fields have a transform; add type: numeric")
		}
		if f.MaxValues < 1 {
			c.fault(path+".max_values", "%d is not in [1, 65535]", f.MaxValues)
		}
	}
}

// byValue reports whether every value of the field has a row of its own.
func (f Field) byValue() bool { return f.Type != "numeric" || f.Transform == "bucket" }

func (c *checker) share(path string, d *Data, f Field, first map[string]int) {
	i, ok := first[f.Share]
	if !ok {
		c.noField(path, d, f, f.Share)
		return
	}
	switch owner := d.Fields[i]; {
	case owner.Name == f.Name:
		c.fault(path, "a field cannot share its own rows: remove it")
	case owner.Share != "":
		c.fault(path, "field %s has no rows of its own: share %s", owner.Name, owner.Share)
	case !f.byValue() || !owner.byValue():
		c.fault(path, "only fields with a row per value (categorical or bucket) can share rows")
	}
}

// noField reports that f refers to a field that does not exist.
func (c *checker) noField(path string, d *Data, f Field, name string) {
	names := make([]string, len(d.Fields))
	for k, other := range d.Fields {
		names[k] = other.Name
	}
	hint := ""
	if near := text.Nearest(name, names); near != "" && near != f.Name {
		hint = "; did you mean " + near + "?"
	}
	c.fault(path, "there is no field %q%s", short(name), hint)
}
