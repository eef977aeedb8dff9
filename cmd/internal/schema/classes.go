package schema

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/worker/dataset"
)

// meansClass reports whether a text that usually marks a missing value is a class of this column. Among words, None is one
// more. The others are classes only if --type says that the column has classes.
func (c *column) meansClass(text, kind string) bool {
	return text != "" && !c.numeric() && (kind == typeCategorical || text == "None" && !c.flag())
}

// spellClasses prepares a column that may have classes. It restores those that were taken for missing values, and gives
// one spelling to those that training cannot tell apart, such as 1 and 1.0.
func (c *column) spellClasses(kind string) {
	if c.different > 2*model.ClassesMax {
		return
	}
	first, spelling := map[string]string{}, map[string]string{}
	for _, t := range c.values() {
		normal := dataset.NormalText(t)
		first[normal] = cmp.Or(first[normal], t)
		spelling[t] = first[normal]
	}
	var words []string // among numbers that name classes
	if c.strays != nil && (kind == typeCategorical || c.classCodes()) {
		words, c.odd, c.strays = c.odd, nil, nil
	}
	if c.marks == nil && len(first) == len(spelling) { // nothing would change
		return
	}
	c.setTexts(len(c.codes), func(r int) string {
		if c.marks == nil || !c.meansClass(c.marks[r], kind) && !slices.Contains(words, c.marks[r]) {
			return spelling[c.textOf(r)]
		}
		class := c.marks[r]
		c.marks[r] = ""
		return class
	})
}

// checkClasses asks about classes that may be one.
func (d *Draft) checkClasses(l *label) {
	lower := map[string]string{}
	for _, class := range l.task.Classes {
		if other, ok := lower[strings.ToLower(class)]; ok {
			const alike = "has classes that differ only in case, such as %q and %q. If they mean the same, spell them alike. If they differ: %s"
			d.askAbout(l.name, alike, other, class, typeFlag(l.name, typeCategorical))
		}
		lower[strings.ToLower(class)] = class
	}
}

// scannedMax is the most records whose classes are read.
const scannedMax = 20_000_000

// completeClasses adds the classes that the sample lacks, because a single record of an unlisted class ends the training.
func (d *Draft) completeClasses(ctx context.Context, l *label, kind string) error {
	all := d.data
	all.Test = slices.Concat(all.Valid, all.Test, all.Train)
	found, records := map[string]bool{}, 0
	for row, err := range dataset.Texts(ctx, all, []string{l.name}) {
		if err != nil {
			return err
		}
		if !found[row[0]] {
			found[strings.Clone(row[0])] = true
		}
		if records++; records > scannedMax || len(found) > 10*model.ClassesMax {
			break // training names any other class
		}
	}
	known := map[string]bool{}
	for _, class := range l.task.Classes {
		known[dataset.NormalText(class)] = true
	}
	var added []string
	for _, t := range slices.Sorted(maps.Keys(found)) {
		t = dataset.NormalText(t)
		if !known[t] && (!slices.Contains(missing, t) && !slices.Contains(l.odd, t) || l.meansClass(t, kind)) {
			known[t], added, l.task.Classes = true, append(added, fmt.Sprintf("%.40q", t)), append(l.task.Classes, t)
		}
	}
	if len(l.task.Classes) > model.ClassesMax {
		return &dataset.InputError{Msg: fmt.Sprintf("the label %q has more than %d classes: merge the rare ones, or name the positive one with --positive-label", l.name, model.ClassesMax)}
	}
	if slices.SortStableFunc(l.task.Classes, l.order); len(added) > 0 {
		d.tell("%s has classes that the sampled training records lack: %s; the job lists them, but the model will hardly predict them", quote(l.name), some(added, 5))
	}
	return nil
}
