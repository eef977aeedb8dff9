package schema

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
)

// rowsOf returns a header and n rows.
func rowsOf(header string, n int, row func(i int) string) string {
	lines := []string{header}
	for i := range n {
		lines = append(lines, row(i))
	}
	return strings.Join(lines, "\n") + "\n"
}

func TestSideTablesAndTheirKeysAreFound(t *testing.T) {
	draw := func(stream, i, n int) int { return int(random.Below(uint64(stream), uint64(i), uint64(n))) }
	clicks := func(header string, users, items int) string { // the ids of the items are among those of the users
		return rowsOf(header, 3000, func(i int) string {
			return fmt.Sprintf("%d,%d,%d,%d", 1+draw(1, i, users), 1+draw(2, i, items), draw(3, i, 24), draw(4, i, 2))
		})
	}
	numbered := func(header string, n int) string {
		return rowsOf(header, n, func(i int) string { return fmt.Sprintf("%d,v%d", 1+i, draw(5, i, 6)) })
	}
	shop := map[string]string{"clicks.csv": clicks("user_id,item_id,hour,label", 200, 60), "users.csv": numbered("user_id,city", 200), "items.csv": numbered("id,brand", 60)}
	with := func(more map[string]string) map[string]string {
		all := maps.Clone(shop)
		maps.Copy(all, more)
		return all
	}
	const users, items = "{files: [users.csv], key: user_id}", "{files: [items.csv], key: id, column: item_id}"
	three := []string{"users.csv", "clicks.csv", "items.csv"}
	flights := map[string]string{
		"flights.csv": rowsOf("origin,dest,carrier,label", 900, func(i int) string {
			return fmt.Sprintf("A%d,A%d,c%d,%d", draw(1, i, 30), draw(2, i, 30), i%3, draw(3, i, 2))
		}),
		"airports.csv": rowsOf("faa,zone", 30, func(i int) string { return fmt.Sprintf("A%d,z%d", i, i%4) }),
	}
	join := func(column, file, key string) job.SideTable {
		return job.SideTable{Files: []string{file}, Column: column, Key: key}
	}
	for name, c := range map[string]struct {
		files map[string]string
		named []string
		joins []job.SideTable
		want  []string
	}{
		"three files": {shop, three, nil, []string{"train: [clicks.csv]", users, items, "{name: city}", "{name: brand}", "id has the item_id of 100% of the records"}},
		"a folder":    {shop, []string{"."}, nil, []string{users, items}},
		"folders": {map[string]string{"all/clicks/day=1/a.csv": shop["clicks.csv"], "all/users/a.csv": shop["users.csv"]}, []string{"all"}, nil,
			[]string{"train: [all/clicks]", "{files: [all/users], key: user_id}"}},
		"beside splits": {map[string]string{"d/train.csv": shop["clicks.csv"], "d/test.csv": shop["clicks.csv"], "d/users.csv": shop["users.csv"], "d/README": "text\n",
			"d/terms.csv": "term,meaning\nhour,of the day\n"}, []string{"d"}, nil,
			[]string{"train: [d/train.csv]", "test: [d/test.csv]", "d/users.csv], key: user_id", "left out d/terms.csv: it has no key"}},
		"no names in common": {map[string]string{"a.csv": clicks("p,q,hour,label", 200, 60), "b.csv": numbered("n,city", 200), "c.csv": numbered("m,brand", 60)},
			[]string{"a.csv", "b.csv", "c.csv"}, nil, []string{`{files: [b.csv], key: "n", column: p}`, "{files: [c.csv], key: m, column: q}"}},
		"a row number beside the key": {with(map[string]string{"items.csv": rowsOf("id,product,brand", 50, func(i int) string { return fmt.Sprintf("%d,%d,b%d", i-20, 60-i, i%3) })}),
			three, nil, []string{"key: product, column: item_id"}},
		"the values cannot tell": {map[string]string{"a.csv": clicks("p,q,hour,label", 60, 60), "b.csv": numbered("n,city", 60)}, []string{"a.csv", "b.csv"}, nil,
			[]string{"refused: b.csv can be joined in several ways", "--join 'p=b.csv:n'", "--join 'q=b.csv:n'"}},
		"a table for two columns": {flights, []string{"flights.csv", "airports.csv"}, []job.SideTable{join("origin", "airports.csv", ""), join("dest", "airports.csv", "faa")},
			[]string{"key: faa, column: origin}", "key: faa, column: dest, rename: {zone: dest_zone}}", "{name: dest_zone}"}},
		"a chain": {with(map[string]string{"brands.csv": rowsOf("brand,origin", 6, func(i int) string { return fmt.Sprintf("v%d,o%d", i, i%2) })}),
			[]string{"clicks.csv", "brands.csv", "items.csv"}, nil, []string{items + "\n      - {files: [brands.csv], key: brand}"}},
		"a repeated key": {with(map[string]string{"users.csv": shop["users.csv"] + strings.TrimPrefix(shop["users.csv"], "user_id,city\n")}), three, nil,
			[]string{"refused: ", `users.csv:202: the key "1" in column "user_id" is repeated`}},
		"a wrong key": {flights, []string{"flights.csv"}, []job.SideTable{join("carrier", "airports.csv", "faa")}, []string{"refused: no value of carrier is a key of airports.csv"}},
		"no key":      {with(map[string]string{"items.csv": flights["airports.csv"]}), three, nil, []string{"refused: items.csv has other columns than clicks.csv", "--join COLUMN=items.csv:KEY"}},
		"a leak": {map[string]string{"a.csv": rowsOf("order,shop,hour,label", 900, func(i int) string { return fmt.Sprintf("o%d,s%d,%d,%d", i, i%7, i%24, draw(1, i, 2)) }),
			"b.csv": rowsOf("order,refund", 900, func(i int) string { return fmt.Sprintf("o%d,%d", i, draw(1, i, 2)*(100+i)+i%3) })}, []string{"a.csv", "b.csv"}, nil,
			[]string{"refused: ", "refund", "almost perfectly"}},
		"parts with a new column": {with(map[string]string{"later.csv": rowsOf("user_id,item_id,hour,label,slot", 300, func(i int) string { return fmt.Sprintf("1,2,3,%d,s%d", i%2, i%3) })}),
			[]string{"clicks.csv", "later.csv"}, nil, []string{"train: [clicks.csv, later.csv]", "!side_tables"}},
		"an event log": {with(map[string]string{"clicks.csv": rowsOf("user_id,item_id,timestamp", 3000, func(i int) string {
			return fmt.Sprintf("%d,%d,%d", draw(1, i, 200), 1+draw(2, i, 60), 1_700_000_000+600*i)
		})}), []string{"clicks.csv", "items.csv"}, nil, []string{"catalog: [items.csv]", "!side_tables"}},
	} {
		checkSaid(t, name, proposed(t, Options{Data: job.Data{Train: c.named, SideTables: c.joins}}, c.files), c.want...)
	}
}
