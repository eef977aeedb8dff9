package schema

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/text"
)

// checkRoles checks the columns that --weight and --group name.
func checkRoles(columns []*column, o Options) error {
	for _, role := range [][2]string{{"--weight", o.Data.Weight}, {"--group", o.Data.Group}} {
		flag, name := role[0], role[1]
		switch c := columnNamed(columns, name); {
		case name == "":
		case c == nil:
			return fmt.Errorf("%s names the column %q, but the columns that can be read are %s", flag, name, names(columns))
		case name == o.Label || slices.Contains(o.MoreLabels, name):
			return fmt.Errorf("%s and --label both name the column %q: give it one role", flag, name)
		case c.lists():
			return fmt.Errorf("%s names the column %q, which has lists: name one with a single value in each record", flag, name)
		}
	}
	if kind := o.Types[o.Data.Weight]; o.Data.Weight != "" && kind != "" && kind != typeDrop {
		return fmt.Errorf("--type names the column %q of the weights, which cannot be a feature as well", o.Data.Weight)
	}
	return nil
}

// hasRole reports whether a column has the weights or the groups.
func (d *Draft) hasRole(c *column) bool {
	return c.name != "" && (c.name == d.data.Weight || c.name == d.data.Group)
}

// skipWeightless removes the records that training learns nothing from.
func (d *Draft) skipWeightless(columns []*column) error {
	c := columnNamed(columns, d.data.Weight)
	if c == nil {
		return nil
	}
	if t := cmp.Or(c.failing(func(t string) bool { return weightOf(t) >= 0 }), cmp.Or(c.strays...)); t != "" {
		return fmt.Errorf("--weight: column %q has the value %.40q, but a weight is a finite number of at least 0", c.name, t)
	}
	if c.failing(func(t string) bool { return weightOf(t) == 0 }) == "" {
		return fmt.Errorf("--weight: column %q has no weight above 0 in the records looked at", c.name)
	}
	if lack := len(c.codes) - c.present; lack > 0 {
		d.warn("%d of the %d records looked at have no weight; give them one, or set max_bad_records", lack, len(c.codes))
	}
	keepRecords(columns, func(r int) bool { return weightOf(c.textOf(r)) > 0 })
	return nil
}

func weightOf(text string) float64 {
	if is := strings.EqualFold(text, "true"); is || strings.EqualFold(text, "false") {
		return indicator(is)
	}
	return number(text)
}

// weights returns that of each record, relative to the largest.
func (d *Draft) weights(columns []*column) []float64 {
	if c := columnNamed(columns, d.data.Weight); c != nil && c.numeric() {
		return mapped(c, nil, func(t string) float64 { return number(t) / c.max })
	}
	return slices.Repeat([]float64{1}, len(columns[0].codes))
}

var (
	// weightName matches the words of a name that sample weights may have, and sureWeightName those that nothing else has.
	weightName     = regexp.MustCompile(`^((sample|sampling|row|record|instance|example|case|class|importance|survey|obs|ips|loss|train|label) ?)?(w|wt|wgt|weights?)$|^ipw$`)
	sureWeightName = regexp.MustCompile(`^(sample|sampling|instance|example|importance|survey|ips) ?(w|wt|wgt|weights?)$|^ipw$`)
)

// likeWeights returns the columns without a type that look like sample weights. Beside a height or a size, a plain weight is a measurement.
func likeWeights(columns []*column, types map[string]string) []*column {
	measured := slices.ContainsFunc(columns, func(c *column) bool { return c.named("height", "h", "width", "length", "bmi") })
	return slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
		words := wordsOf(c.name)
		named := weightName.MatchString(strings.Join(words, " ")) && !strings.ContainsAny(c.name, "0123456789") && (len(words) > 1 || !measured)
		return !named || types[c.name] != "" || !c.numeric() || c.min < 0 || c.different < 2
	})
}

// takeWeight makes a column the sample weights if it alone has a name that says so, and every record has one.
func (d *Draft) takeWeight(columns []*column, o Options) {
	taken := slices.Concat([]string{o.Label, o.Data.Group}, o.MoreLabels, o.listed)
	sure := slices.DeleteFunc(likeWeights(columns, o.Types), func(c *column) bool {
		return slices.Contains(taken, c.name) || !sureWeightName.MatchString(strings.Join(wordsOf(c.name), " "))
	})
	if d.data.Weight == "" && len(sure) == 1 && sure[0].present == len(sure[0].codes) {
		d.data.Weight = sure[0].name
	}
}

// askOfWeights asks about the columns that may be sample weights, if the job has none.
func (d *Draft) askOfWeights(columns []*column, types map[string]string) {
	for _, c := range likeWeights(columns, types) {
		if d.data.Weight == "" && !d.isLabel(c) && !d.hasRole(c) {
			d.askAboutFeature(c.name, typeNumeric, "is named like sample weights. If it says how much a record counts: --weight %s. If it is a feature", text.Shell(c.name))
		}
	}
}
