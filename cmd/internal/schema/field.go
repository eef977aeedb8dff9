package schema

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// field is a field of the model, or a column that is left out.
type field struct {
	job.Field
	why  string
	left bool
	// unsure marks a numeric field whose values could be categories as well, and beatsBins one that alone predicts better so.
	unsure, beatsBins bool
	// given marks a field whose type the user has named.
	given bool
	// settled marks a number whose single values another field knows already.
	settled bool
	// free marks a text that stays only if its words help.
	free bool
	// firstOrder marks a field of a network that gets no embedding.
	firstOrder bool
	// dense marks a cross whose values are frequent enough to be learned in a part of the time.
	dense bool
	of    *column // nil if it reads none
}

const (
	// fewValues is how many different numbers lose nothing as categories, and manyValues how many may all be ids.
	fewValues, manyValues = 12, 100
	// enough is how many records are needed to say that a column differs in all.
	enough = 500
	// nameMax is the most bytes in the name of a field.
	nameMax = 128
)

// The types that a user can give a column.
const (
	typeNumeric     = "numeric"
	typeCategorical = "categorical"
	typeBoth        = "both"
	typeTime        = "time"
	typeText        = job.TypeText
	typeList        = "list"
	typeDrop        = "drop"
)

// Types lists the values of Options.Types. A colon and a separator may follow the type list.
func Types() []string {
	return []string{typeNumeric, typeCategorical, typeBoth, typeTime, typeText, typeList, typeDrop}
}

// leave returns the field as one that is left out.
func (f field) leave(format string, a ...any) field {
	f.left, f.why = true, fmt.Sprintf(format, a...)
	return f
}

func (f field) asNumber() field {
	f.Type, f.Transform, f.unsure = typeNumeric, job.TransformQuantile, false
	f.Forms = f.of.form
	f.why = fmt.Sprintf("%.8g to %.8g", f.of.min, f.of.max)
	return f
}

func (f field) asCategory() field {
	f.Type, f.Transform, f.Bins, f.unsure = "", "", 0, false
	f.Forms, f.EdgeWeight = "", 0
	f.why = fmt.Sprintf("%d different values", f.of.different)
	if f.of.numeric() && f.of.different > fewValues {
		f.why = fmt.Sprintf("%d different numbers, taken as ids", f.of.different)
	}
	return f
}

// several reports whether a record may have several values.
func (f field) several() bool {
	return f.Separator+f.Weights != "" || f.Type == typeText || f.of != nil && f.of.lists()
}

// text returns the value that the field makes of a text of its column.
func (f field) text(t string) string {
	if f.Part != "" {
		if at, ok := dataset.ParseTime(t, f.TimeFormat, ""); ok {
			return strconv.FormatInt(dataset.TimePart(f.Part, at), 10)
		}
	}
	return strings.TrimSuffix(t, ".0") // as pandas writes the ids of a column with gaps
}

// category returns a second field for the column of a numeric one.
func (d *Draft) category(f field) field {
	f = f.asCategory()
	f.Name, f.Column = d.freeName(f.Name+"_id"), f.of.name
	f.why = fmt.Sprintf("the same column as %d categories, as single values may matter", f.of.different)
	return f
}

// freeName returns a name like the given one that no field and no column has.
func (d *Draft) freeName(like string) string {
	like = strings.ToValidUTF8(like[:min(len(like), nameMax-8)], "")
	name := like
	for n := 2; d.taken[name]; n++ {
		name = fmt.Sprintf("%s_%d", like, n)
	}
	d.taken[name] = true
	return name
}

// fieldsOf decides what becomes of a column. kind is what the user has said, or empty.
func (d *Draft) fieldsOf(c *column, kind string, s *sample) ([]field, error) {
	f := field{Name: c.name, of: c, given: kind != ""}
	different := c.different
	switch {
	case kind == typeDrop:
		f = f.leave("by --type")
	case c.name == "" || len(c.name) > nameMax || strings.ContainsFunc(c.name, func(r rune) bool { return !unicode.IsPrint(r) }):
		f = f.leave("its name is not 1 to %d bytes of printable text", nameMax)
	case c.held != nil && len(c.held.unpacked) > 0:
		return c.held.tagFields(f), nil
	case f.given:
		return d.givenFields(f, kind, s)
	case c.isIndex():
		f = f.leave("it is the index of a pandas DataFrame; --type keeps it")
	case c.ofAnswer():
		f = f.leave("written by fathom serve --log-requests")
	case c.unusable != "":
		f = d.leaveUnread(f, c.unusable)
	case different == 0:
		f = f.leave("it has no values")
	case different == 1 && c.present == len(c.codes):
		f = f.leave("it is always %s", c.values()[0])
	case c.unreadable() != "":
		f = d.leaveUnread(f, c.unreadable())
	case c.container(false).size > 0:
		return d.addVector(c), nil
	case c.restates:
		f = f.leave("it gives the label away, so it is probably known only afterwards")
	case d.data.Events == nil && c.hasTags():
		return c.held.tagFields(f), nil
	case c.form != "":
		f = f.asNumber()
	case c.lists():
		f = d.asLists(f)
	case c.isTime():
		return d.timeFields(f, s), nil
	case c.isTimeOfDay():
		return d.tryTimeOfDay(f, s), nil
	case !c.numeric():
		f = c.textField(f).tryLists(s)
		if (f.Separator != "" || f.Type == typeText) && c.nearlyAll(inBrackets) {
			const why = "its values, such as %.40q, are in brackets, but are no lists or objects that can be read: write them as JSON, or as columns"
			f = d.leaveUnread(field{Name: c.name, of: c}, fmt.Sprintf(why, c.values()[0]))
		}
		d.checkText(c)
	case c.spreadsheetDates():
		f = f.asNumber()
		d.tell("%s has a spreadsheet's day numbers, such as %.8g, and is read as plain numbers; write dates such as 2026-04-08 to get weekdays too", quote(c.name), c.max)
	case c.roundedAmount(s):
		f = f.asNumber()
	case different <= 2:
		f = f.asCategory()
	case c.whole:
		return d.tryNumber(c.wholeField(f, s), s), nil
	default:
		f = f.asNumber()
	}
	return []field{f}, nil
}

// leaveUnread leaves out a column of numbers or containers that no field can read. The model may need it, so the user must agree.
func (d *Draft) leaveUnread(f field, why string) field {
	d.askOfUnread(f.of, "cannot be read, because "+why)
	return f.leave("%s", why)
}

// askOfUnread asks about a column whose values are not read as what they seem to be.
func (d *Draft) askOfUnread(c *column, finding string) {
	d.askAboutFeature(c.name, typeCategorical, "%s. To leave it out: %s. To read its texts as categories", finding, typeFlag(c.name, typeDrop))
}

// givenFields makes fields of the type that the user has named.
func (d *Draft) givenFields(f field, kind string, s *sample) ([]field, error) {
	c := f.of
	kind, separator, _ := strings.Cut(kind, ":")
	switch {
	case kind == typeNumeric && c.container(true).size > 0:
		return d.addVector(c), nil
	case kind == typeText:
		return []field{f.asText()}, nil
	case (kind == typeCategorical || kind == typeList && separator == "") && c.lists():
		return []field{d.asLists(f)}, nil
	case kind == typeList:
		f, err := f.givenList(separator, s)
		return []field{f}, err
	case kind == typeCategorical:
		f.why = "by --type"
		return []field{f}, nil
	case kind == typeTime && c.dayNumbers():
		return nil, fmt.Errorf("--type: column %q seems to have a spreadsheet's day numbers, such as %.8g, which would be read as seconds of 1970: write dates such as 2026-04-08, or make it numeric", c.name, c.max)
	case kind == typeTime:
		if t := c.failing(func(t string) bool { _, ok := dataset.ParseTime(t, "", ""); return ok }); t != "" || c.present == 0 {
			return nil, fmt.Errorf("--type: column %q has the value %.40q, which is no date or time", c.name, t)
		}
		return d.timeFields(f, s), nil
	case !c.numeric() && !c.isTime() && !c.isTimeOfDay() && c.present > 0:
		return nil, fmt.Errorf("--type: column %q has the value %.40q, which is no number: correct it, or make the column categorical", c.name, c.notNumber())
	}
	f = f.asNumber()
	if f.why = "by --type"; kind == typeBoth {
		return []field{f, d.category(f)}, nil
	}
	return []field{f}, nil
}

// failing returns the most frequent value that does not pass a test, or "".
func (c *column) failing(test func(string) bool) string {
	for _, t := range c.values() {
		if !test(t) {
			return t
		}
	}
	return ""
}

func (c *column) notNumber() string {
	return c.failing(func(t string) bool { return !math.IsNaN(number(t)) && !math.IsInf(number(t), 0) })
}

// textField decides what becomes of a column that has other texts than numbers.
func (c *column) textField(f field) field {
	separator := ""
	if !c.unique() || historyName.MatchString(c.name) { // a history may matter only together with the item, which tryLists cannot see
		separator = c.separator()
	}
	switch {
	case separator == " " && c.punctuated():
		f = f.asText()
	case separator != "":
		f = f.asList(separator)
	case 2*c.different > c.present && c.different > rateValues && c.hint() != idHint && c.prose():
		f = f.asText()
		f.free = true
	case c.unique():
		f = f.leave("a different value in nearly every record")
	case c.bytes > 40*c.present && 2*c.different > c.present && c.failing(func(t string) bool { return !strings.Contains(t, " ") }) != "":
		f = f.leave("free text")
	default:
		f = f.asCategory()
	}
	return f
}

func inBrackets(text string) bool {
	bracketed := strings.ContainsAny(text[:1], "[{") && strings.ContainsAny(text[len(text)-1:], "]}")
	return bracketed || sparseLike.MatchString(text)
}

// checkText asks about a column that is read as text, although most of its values are numbers or dates.
func (d *Draft) checkText(c *column) {
	if remark := c.ambiguity(); remark != "" {
		d.askOfUnread(c, strings.TrimPrefix(remark, quote(c.name)+" "))
		return
	}
	if c.different <= fewValues || c.hint() == idHint {
		return
	}
	var numbers, amounts, dates int
	first := c.distinct[:min(len(c.distinct), enough)]
	for _, t := range first {
		switch {
		case dateLike(t):
			dates++
		case decorated.MatchString(t):
			amounts++
		case !math.IsNaN(number(t)):
			numbers++
		}
	}
	switch {
	case 10*(numbers+amounts+dates) < 9*len(first):
	case amounts > 0:
		d.askOfUnread(c, "has amounts in several currencies, or without a sure decimal point ("+c.examples()+"): write plain numbers in one unit")
	case dates == 0 && c.hint() == amountHint:
		d.askOfUnread(c, fmt.Sprintf("has numbers, but also texts such as %.24q: write plain numbers, and leave the other cells empty", c.notNumber()))
	case dates == 0: // codes, such as those of tickets, look like this too
		d.warn("%s is read as text, not as numbers, because of values such as %.24q; if it has amounts, write them as plain numbers", quote(c.name), c.notNumber())
	case !c.every(dateLike):
		d.askOfUnread(c, fmt.Sprintf("has dates, but also values such as %.24q: write all as dates, also a spreadsheet's day numbers", c.failing(dateLike)))
	}
}

func dateLike(text string) bool {
	return math.IsNaN(number(text)) && slices.ContainsFunc([]string{job.DayFirst, job.MonthFirst}, func(order string) bool {
		iso, _ := dataset.SortableDate(text, order)
		return iso != ""
	})
}
