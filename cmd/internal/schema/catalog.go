package schema

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// takeCatalog makes the side table of an event log's items its catalog. The towers can read no other table.
func (d *Draft) takeCatalog() error {
	for _, t := range d.data.SideTables {
		if t.JoinedOn() != d.data.Events.Item || len(d.data.Catalog) > 0 {
			return fmt.Errorf("the data are an event log, whose model reads no side table but that of the items: leave out %s, or name a label with --label", t.Files[0])
		}
		d.data.Catalog = t.Files
	}
	d.data.SideTables = nil
	return nil
}

// catalogColumns reads those of the catalog as the job will. id is the one with the ids of the items, or nil. logged has those of the log.
func (d *Draft) catalogColumns(ctx context.Context, logged *column) (columns []*column, id *column, err error) {
	data, err := preview.Recognise(ctx, job.Data{Rules: d.data.Rules, Root: d.data.Root, Train: d.data.Catalog, Encoding: d.data.Encoding})
	if err != nil {
		return nil, nil, err
	}
	t, err := preview.Look(ctx, data)
	if err != nil {
		return nil, nil, err
	}
	if t.Broken != nil {
		return nil, nil, fault.Input(fmt.Errorf("%w; correct or remove such lines, because a catalog cannot skip any", t.Broken))
	}
	columns = withoutAdded(columnsOf(t, data.Format), t)
	if id, err = d.catalogID(ctx, keyedTable{data, columns}, logged); err != nil {
		return nil, nil, err
	}
	shared := job.FormatNamed(d.data.Format).Delimiter != ""
	if data.Decimal = d.data.Decimal; !shared { // only a job that reads text has the setting
		data.Decimal = "."
	}
	if findDecimal(columns, &data); shared {
		d.data.Decimal = data.Decimal
	}
	d.findDates(columns)
	return columns, id, nil
}

// catalogID returns the catalog's column with the ids of the items, or nil. Names decide only where the values do not.
func (d *Draft) catalogID(ctx context.Context, catalog keyedTable, logged *column) (*column, error) {
	if id := columnNamed(catalog.columns, logged.name); id != nil && (catalog.data.Header == nil || *catalog.data.Header) {
		return id, nil
	}
	found, err := catalog.findKey(ctx, []*column{logged}, true)
	if err != nil || len(found) == 0 {
		return cmp.Or(columnNamed(catalog.columns, "id"), idOf(catalog.columns, itemWords)), err
	}
	var keys []*column
	for _, m := range found {
		keys = append(keys, m.key)
	}
	best := found[0]
	if named := cmp.Or(idOf(keys, itemWords), columnNamed(keys, "id")); named != nil {
		best = found[slices.Index(keys, named)]
	}
	d.tell("the catalog: %s", best.describe())
	return best.key, nil
}

// checkCatalog reads all of the catalog as the job will, so that a job is not written only to fail.
func (d *Draft) checkCatalog(ctx context.Context) error {
	if len(d.data.Catalog) == 0 {
		return nil
	}
	j, err := job.Parse("job.yaml", d.YAML("catalog"), nil)
	if err != nil {
		return fault.Input(fmt.Errorf("these files and flags make no valid job: %w", err))
	}
	data := j.Spec.Data
	data.Root = d.data.Root
	items, err := dataset.ReadItemTable(ctx, data, false)
	if err != nil {
		return err
	}
	return items.CheckIDs(dataset.IDsOf(data))
}

// findItemFields makes the fields of the item's tower, its id first. Their columns are typed like those of a table without labels.
func (d *Draft) findItemFields(ctx context.Context, logged *column, types map[string]string) (err error) {
	id, columns := field{Name: d.data.Events.Item}, []*column(nil)
	if len(d.data.Catalog) > 0 {
		if columns, id.of, err = d.catalogColumns(ctx, logged); err != nil {
			return fmt.Errorf("--catalog: %w", err)
		}
		if id.of == nil {
			return fault.Input(fmt.Errorf("the catalog needs a column %q with the ids of the items; its columns are %s", id.Name, names(columns)))
		}
		id.Name = id.of.name
	}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		if columnNamed(columns, name) == nil || types[name] == typeBoth || types[name] == typeTime {
			return fault.Input(fmt.Errorf("--type %s: with an event log, it makes a column of the catalog numeric, categorical, text or a list, or drops it", name))
		}
	}
	d.findAmounts(columns, types, func(c *column) bool { return c == id.of })
	for _, c := range slices.DeleteFunc(columns, func(c *column) bool { return c == id.of }) {
		fields, err := d.fieldsOf(c, types[c.name], &sample{rows: upTo(len(c.codes))})
		if err != nil {
			return fault.Input(err)
		}
		for _, f := range fields {
			d.fields = append(d.fields, f.ofItems())
		}
	}
	d.sizeLists()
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
	tagged := 5*count(c.distinct, func(t string) bool { return strings.Contains(t, "|") }) > c.different
	switch {
	case f.given && f.left || c.unusable != "" || c.name == "":
	case f.given && (f.Type == typeText || f.Separator != ""):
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
	case f.Separator == " " && 2*c.different > c.present && c.prose():
		f.Separator = ""
		return f.asText().asTitle()
	case !f.given && !f.left && 2*c.different > c.present:
		return f.leave("few items share a value")
	}
	return f
}

func (f field) kept(why string) field {
	f.left, f.why = false, why
	return f
}
