package dataset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	protofault "github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/internal/change"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// Replacement is the check that a new version of a side table or a catalog must pass to replace the version in service. Every
// such table that reaches a score has passed it, unless a user has overruled it.
type Replacement struct {
	// Forced lets any table pass.
	Forced bool
	// Gate has the thresholds and the checks to skip. With nil, they are the defaults.
	Gate *job.Gate
	// Readers are the data of the models that read the table. The values of other columns are not compared.
	Readers []job.Data
	// Selects says that the new version is meant to have only some of the rows.
	Selects bool
}

// TableFault is a way in which the new version of a table looks broken. Check is one of the publishing gate's.
type TableFault struct{ Table, Check, Reason string }

// TableFaults is the error of a table that has failed its Replacement.
type TableFaults []TableFault

func (all TableFaults) Error() string {
	var reasons []string
	for _, f := range all {
		reasons = append(reasons, f.Reason)
	}
	return strings.Join(reasons, "; ") + ": repair the table, or if it is right, accept it with --force-catalog"
}

// Err returns nil if there is no fault, and otherwise an error of the input.
func (all TableFaults) Err() error {
	if len(all) == 0 {
		return nil
	}
	return protofault.Input(all)
}

// OfSideTables compares each new table with the one in service that has the same key, in the columns that both have.
func (r Replacement) OfSideTables(inService, next SideTables) (all TableFaults) {
	for i, now := range next.joins {
		for _, was := range inService.joins {
			shared := slices.DeleteFunc(slices.Clone(was.Names[1:]), func(name string) bool { return !schema.HasColumn(now.Names, name) })
			if was.On == now.On && was.SideTable != now.SideTable && len(shared) > 0 {
				all = append(all, r.compare("side table", next.specs[i].Files[0], versionOf(was), versionOf(now), shared)...)
			}
		}
	}
	return all
}

// OfData is OfSideTables for the tables that two data name.
func (r Replacement) OfData(ctx context.Context, inService, next job.Data) (TableFaults, error) {
	was, err := ReadSideTables(ctx, inService)
	if err != nil {
		return nil, err
	}
	now, err := ReadSideTables(ctx, next)
	return r.OfSideTables(was, now), err
}

// OfCatalog compares a new catalog, which has a name for messages, with the one in service.
func (r Replacement) OfCatalog(name string, inService, next *Catalog) TableFaults {
	version := func(c *Catalog) tableVersion { return tableVersion{c.Len(), c.Columns, c.WithPoint, c.ids} }
	return r.compare("catalog", name, version(inService), version(next), inService.Columns[1:])
}

// tableVersion is a side table or a catalog. Its first column has the keys.
type tableVersion struct {
	rows    int
	columns []string
	cell    func(row, column int) string
	ids     IDs
}

func versionOf(j source.Joined) tableVersion { return tableVersion{j.Len(), j.Names, j.Cell, j.IDs()} }

// cells returns those of a column in some rows. A column that the table lacks has missing values.
func (t tableVersion) cells(column string, rows []int) []string {
	cells := make([]string, len(rows))
	if c := schema.ColumnIndex(t.columns, column); c >= 0 {
		for i, row := range rows {
			cells[i] = t.cell(row, c)
		}
	}
	return cells
}

// comparedRows bounds the rows whose values are compared.
const comparedRows = 1 << 13

// compare is the one comparison of two versions of a table. Values are compared only for the keys that both have, so a table may
// grow by any rows.
func (r Replacement) compare(kind, name string, was, now tableVersion, columns []string) (all TableFaults) {
	if r.Forced {
		return nil
	}
	gate := r.Gate.Filled()
	name = timespan.BareName(name)
	fail := func(check, format string, args ...any) {
		if !gate.Skips(check) {
			all = append(all, TableFault{name, check, fmt.Sprintf("the %s %s ", kind, show.Clip(name, 200)) + fmt.Sprintf(format, args...)})
		}
	}
	fewer := min(was.rows, now.rows)
	if !r.Selects && fell(fewer, was.rows, was.rows, gate.PresentDrop) {
		fail(job.CheckMissing, "has shrunk from %s rows to %s", show.Grouped(was.rows), show.Grouped(now.rows))
	}
	before, after := sharedRows(was, now)
	if fell(len(before), fewer, fewer, gate.KnownDrop) {
		fail(job.CheckUnknown, "shares only %s of its %s keys with the one in service: it has keys such as %s, and that one such as %s",
			show.Grouped(len(before)), show.Grouped(now.rows), fault.Clip(now.cell(0, 0)), fault.Clip(was.cell(0, 0)))
	}
	before, after = someOf(before), someOf(after)
	for _, column := range columns {
		if use := useOf(r.Readers, column); use != unread {
			c := columnVersions{was.cells(column, before), now.cells(column, after), now.ids, use}
			if check, how := c.fault(gate); check != "" {
				fail(check, "has changed in column %q: %s", column, how)
			}
		}
	}
	return all
}

// fell reports whether a count among n rows has fallen by more than a fraction, and by more than chance.
func fell(now, was, n int, fraction float64) bool {
	size := float64(n)
	a, b := float64(now)/size, float64(was)/size
	return change.Dropped(a, b, fraction) && change.Differ(a, size, b, size)
}

// sharedRows returns the rows of the keys that both versions have, in pairs.
func sharedRows(was, now tableVersion) (before, after []int) {
	var keys numbering.Keys
	var rows []int32 // by the number of the key
	for row := range was.rows {
		if int(keys.Add(shard.Key(now.ids.Key(was.cell(row, 0))))) == len(rows) {
			rows = append(rows, int32(row))
		}
	}
	for row := range now.rows {
		if number := keys.Find(shard.Key(now.ids.Key(now.cell(row, 0)))); number >= 0 {
			before, after = append(before, int(rows[number])), append(after, row)
		}
	}
	return before, after
}

// someOf draws up to comparedRows, from places that depend only on the number of rows.
func someOf(rows []int) []int {
	some := make([]int, min(len(rows), comparedRows))
	for i := range some {
		some[i] = rows[random.Permute(0, uint64(len(rows)), uint64(i))]
	}
	return some
}
