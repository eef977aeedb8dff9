package draft

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// catalogColumns reads those of the catalog as the job will.
func (d *Draft) catalogColumns(ctx context.Context) ([]*column, error) {
	data, err := dataset.Recognise(ctx, job.Data{Rules: d.data.Rules, Root: d.data.Root, Train: d.data.Catalog, Encoding: d.data.Encoding})
	if err != nil {
		return nil, err
	}
	t, err := dataset.Look(ctx, data)
	if err != nil {
		return nil, err
	}
	columns := withoutAdded(columnsOf(t, data.Format), t)
	shared := job.FormatNamed(d.data.Format).Delimiter != ""
	if data.Decimal = d.data.Decimal; !shared { // only a job that reads text has the setting
		data.Decimal = "."
	}
	if findDecimal(columns, &data); shared {
		d.data.Decimal = data.Decimal
	}
	if remark := findDates(columns, &d.data); remark != "" {
		d.warn("%s", remark)
	}
	return columns, nil
}

// findItemFields makes the fields of the item's tower, its id first. Their columns are typed like those of a table without labels.
func (d *Draft) findItemFields(ctx context.Context, types map[string]string) (err error) {
	id, columns := field{Field: job.Field{Name: d.data.Events.Item}}, []*column(nil)
	if len(d.data.Catalog) > 0 {
		if columns, err = d.catalogColumns(ctx); err != nil {
			return fmt.Errorf("--catalog: %w", err)
		}
		if id.of = cmp.Or(columnNamed(columns, id.Name), columnNamed(columns, "id"), idOf(columns, itemWords)); id.of == nil {
			return fault.Input(fmt.Errorf("the catalog needs a column %q with the ids of the items; its columns are %s", id.Name, names(columns)))
		}
		id.Name = id.of.name
	}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		if columnNamed(columns, name) == nil || types[name] == typeBoth || types[name] == typeTime {
			return fault.Input(fmt.Errorf("--type %s: with an event log, it makes a column of the catalog numeric, categorical or text, or drops it", name))
		}
	}
	for _, c := range slices.DeleteFunc(columns, func(c *column) bool { return c == id.of }) {
		fields, err := d.fieldsOf(c, types[c.name], &sample{rows: upTo(len(c.texts))})
		if err != nil {
			return fault.Input(err)
		}
		for _, f := range fields {
			d.fields = append(d.fields, f.ofItems())
		}
	}
	d.findMissing(nil)
	d.fields = append([]field{id}, d.fields...)
	return nil
}

// ofItems keeps a field of the catalog only if it says what items have in common.
func (f field) ofItems() field {
	c := f.of
	if f.Type == typeText {
		f = f.asTitle()
	}
	tagged := 5*len(slices.DeleteFunc(c.values(), func(t string) bool { return !strings.Contains(t, "|") })) > len(c.counts)
	switch {
	case f.given && f.left || c.unusable != "" || c.name == "":
	case f.Type == typeText && f.given:
	case c.lists() && !c.every(func(t string) bool { return !strings.Contains(t, "{") }):
		return f.leave("objects, or lists with weights")
	case c.lists() || f.Type == typeNumeric:
	case c.isTime() && !f.given:
		return f.asNumber().kept("the date of an item")
	case tagged:
		f.Type, f.Separator = "", "|"
		return f.kept("several values for an item")
	case c.separator() != "" && c.separator() != " ":
		f.Type, f.Separator = "", c.separator()
		return f.kept("several values for an item")
	case f.Type == typeText:
	case f.Separator == " " && 2*len(c.counts) > c.present && c.prose():
		f.Separator = ""
		return f.asText().asTitle()
	case !f.given && !f.left && 2*len(c.counts) > c.present:
		return f.leave("few items share a value")
	}
	return f
}

func (f field) kept(why string) field {
	f.left, f.why = false, why
	return f
}
