package dataset

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

var itemColumns = []arrow.Field{
	{Name: "brand", Type: arrow.BinaryTypes.String, Nullable: true},
	{Name: "price", Type: arrow.PrimitiveTypes.Float32, Nullable: true},
	{Name: "tags", Type: arrow.ListOf(arrow.PrimitiveTypes.Int64), Nullable: true},
	{Name: "vector", Type: arrow.ListOf(arrow.PrimitiveTypes.Float32), Nullable: true},
	{Name: "added", Type: &arrow.TimestampType{Unit: arrow.Millisecond, TimeZone: "UTC"}, Nullable: true},
	{Name: "new", Type: arrow.FixedWidthTypes.Boolean, Nullable: true},
}

// itemMembers returns the itemColumns of an item as members of a JSON object. The prices are too many for a dictionary.
func itemMembers(item int) string {
	brand := fmt.Sprintf(`"brand %d"`, item%7)
	if item%5 == 0 {
		brand = "null"
	}
	return fmt.Sprintf(`"brand": %s, "price": %v, "tags": %s, "vector": [%v, 0.3], "added": %q, "new": %t`, brand, 0.1*float64(item),
		[]string{"[]", "[3]", "[4, 5]", "null"}[item%4], 1/float64(1+item), time.Unix(int64(1_700_000_000+5000*item), 0).UTC().Format(time.RFC3339), item%3 == 0)
}

// writeTyped writes JSON objects as a Parquet file.
func writeTyped(t *testing.T, path string, columns []arrow.Field, objects []string) {
	t.Helper()
	rec, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(columns, nil), strings.NewReader("["+strings.Join(objects, ",")+"]"))
	if err != nil {
		t.Fatal(err)
	}
	writeParquet(t, path, cut(rec, 5000))
}

// withCopies returns data that read copies of their side tables, whose own files are deleted.
func withCopies(t *testing.T, d job.Data) job.Data {
	t.Helper()
	copies, err := CopySideTables(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	d.SideTables, d.Copies = slices.Clone(d.SideTables), job.Copies{Location: t.TempDir()}
	for i, file := range copies {
		write(t, d.Copies.Location, job.SideTableFile(i), string(file))
		d.SideTables[i].Digest = fmt.Sprintf("%x", sha256.Sum256(file))
		if err := os.Remove(filepath.Join(d.Root, d.SideTables[i].Files[0])); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func sameNumbers(a, b []float32) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool { return math.Float32bits(x) == math.Float32bits(y) })
}

func TestSideTablesGiveTheRecordsOfTheirJoin(t *testing.T) {
	const items, records = 18_000, 10_000
	dir := t.TempDir()
	var listed, joined, keyed []string
	for item := range items {
		listed = append(listed, fmt.Sprintf(`{"sku": %d, "email": "private", %s}`, item, itemMembers(item)))
	}
	facts := "label,item,shown\n"
	for r := range records {
		item, shown := int(random.Below(1, uint64(r), items+items/10)), 1_900_000_000+r
		own := fmt.Sprintf(`"label": %d, "item": %d, "shown": %d`, r%2, item, shown)
		facts, keyed = facts+fmt.Sprintf("%d,%d.0,%d\n", r%2, item, shown), append(keyed, "{"+own+"}") // pandas has made the ids floats
		if item < items {
			own += ", " + itemMembers(item)
		}
		joined = append(joined, "{"+own+"}")
	}
	whole := func(name string) arrow.Field { return arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Int64} }
	own := []arrow.Field{whole("label"), whole("item"), whole("shown")}
	writeTyped(t, filepath.Join(dir, "items.parquet"), append([]arrow.Field{{Name: "email", Type: arrow.BinaryTypes.String}, whole("sku")}, itemColumns...), listed)
	writeTyped(t, filepath.Join(dir, "joined.parquet"), slices.Concat(own, itemColumns), joined)
	writeTyped(t, filepath.Join(dir, "facts.parquet"), own, keyed)
	write(t, dir, "facts.csv", facts)
	write(t, dir, "facts.jsonl", strings.Join(keyed, "\n"))

	d := job.Data{Rules: job.RulesDefault, Root: dir, Format: job.FormatParquet, Train: []string{"joined.parquet"},
		Dense: []job.DenseInput{{Name: "vector", Column: "vector", Size: 2, Transform: "none"}},
		Fields: append(fields("brand", "tags", "new"), job.Field{Name: "price", Type: "numeric", Transform: "log"}, job.Field{Name: "hour", Column: "added", Part: "hour"},
			job.Field{Name: "age", Column: "added", Until: "shown", Type: "numeric", Transform: "log"})}
	want := all(t, open(t, d), "train")
	d.SideTables = []job.SideTable{{Files: []string{"items.parquet"}, Key: "sku", Column: "item"}}
	check := func(what string, d job.Data) {
		for _, format := range []string{"parquet", "csv", "jsonl"} {
			d.Format, d.Train = format, []string{"facts." + format}
			set := open(t, d)
			if got := all(t, set, "train"); !same(got, want) || !sameNumbers(got.Dense, want.Dense) {
				t.Errorf("%s with %s differs from the join", format, what)
			}
			unlisted := int64(len(slices.DeleteFunc(slices.Clone(joined), func(r string) bool { return strings.Contains(r, "brand") })))
			if !slices.ContainsFunc(set.Notices(), func(n Notice) bool { return n.Count == unlisted && strings.Contains(n.Text, "items.parquet lacks") }) {
				t.Errorf("%s: no notice counts %d keys without a row: %v", format, unlisted, set.Notices())
			}
		}
	}
	check("the table", d)
	d = withCopies(t, d)
	check("its copy", d)
	if file, _ := os.ReadFile(filepath.Join(d.Copies.Location, job.SideTableFile(0))); len(file) == 0 || strings.Contains(string(file), "email") {
		t.Error("the copy has a column that the model does not read")
	}

	values, err := request.NewValues(d)
	tables, lookupErr := Lookups(t.Context(), d, values)
	if err = errors.Join(err, lookupErr); err != nil {
		t.Fatal(err)
	}
	values = values.WithExtra([]string{"item"})
	values.LookUp(tables...)
	for r := range records {
		err = errors.Join(err, values.Add(values.Column([]byte("item")), request.Uint(random.Below(1, uint64(r), items+items/10))),
			values.Add(values.Column([]byte("shown")), request.Int(int64(1_900_000_000+r))))
	}
	_, _, incomplete := values.Complete(records)
	var got request.Records
	values.Take(&got, records)
	if err = errors.Join(err, incomplete); err != nil || !slices.Equal(got.Keys, want.Keys) || !slices.Equal(got.Weights, want.Weights) || !sameNumbers(got.Dense, want.Dense) {
		t.Errorf("a request with the keys differs from the join (error: %v)", err)
	}
}

// tablesIn writes files, and returns data that train on facts.csv.
func tablesIn(t *testing.T, files map[string]string, read []job.Field, tables ...job.SideTable) job.Data {
	d := job.Data{Rules: job.RulesDefault, Root: t.TempDir(), Format: job.FormatCSV, Train: []string{"facts.csv"}, Fields: read, SideTables: tables}
	for name, text := range files {
		write(t, d.Root, name, text)
	}
	return d
}

func sideTable(file, key, column string) job.SideTable {
	return job.SideTable{Files: []string{file}, Key: key, Column: column}
}

func TestOwnValuesRenamedColumnsAndChainsOfTables(t *testing.T) {
	to := sideTable("airports.tsv", "code", "to")
	to.Rename = map[string]string{"country": "to_country"}
	d := tablesIn(t, map[string]string{
		"facts.csv":       "label,from,to,country\n1,AMS,OSL,\n0,OSL,XXX,SE\n1,,AMS,NULL\n0,OSL,OSL,N/A\n",
		"airports.tsv":    "country\tcode\nNL\tAMS\nNO\tOSL\nZZ\t\n",
		"countries.jsonl": `{"iso": "NO", "languages": ["nb", "nn"]}` + "\n" + `{"iso": "SE", "languages": ["sv"]}`,
		"joined.jsonl": `{"label": 1, "country": "NL", "to_country": "NO"}` + "\n" + `{"label": 0, "country": "SE", "languages": ["sv"]}` + "\n" +
			`{"label": 1, "to_country": "NL"}` + "\n" + `{"label": 0, "country": "NO", "to_country": "NO", "languages": ["nb", "nn"]}`,
	}, fields("country", "to_country", "languages"), sideTable("airports.tsv", "code", "from"), to, sideTable("countries.jsonl", "iso", "country"))
	got := all(t, open(t, d), "train")
	d.Format, d.Train, d.SideTables = job.FormatJSONL, []string{"joined.jsonl"}, nil
	if want := all(t, open(t, d), "train"); !same(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestASideTableInTheFolderOfTheRecordsIsNotTrainedOn(t *testing.T) {
	d := tablesIn(t, map[string]string{"a.csv": "label,user\n1,7\n", "b.csv": "label,user\n0,8\n", "users.csv": "user,city\n7,Oslo\n8,Rome\n"},
		fields("city"), sideTable("./users.csv", "user", ""))
	d.Train = []string{"."}
	if got := all(t, open(t, d), "train"); !slices.Equal(got.Keys, keys("city", "Oslo", "Rome")) {
		t.Errorf("got %+v", got)
	}
}

func TestRecordsWhoseNameBeginsLikeASideTableAreTrainedOn(t *testing.T) {
	d := tablesIn(t, map[string]string{"users_clicks.csv": "label,user\n1,7\n0,8\n"}, fields("city"), sideTable("users", "user", ""))
	if err := os.Mkdir(filepath.Join(d.Root, "users"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, d.Root, "users/a.csv", "user,city\n7,Oslo\n8,Rome\n")
	d.Train = []string{"*.csv"}
	if got := all(t, open(t, d), "train"); !slices.Equal(got.Keys, keys("city", "Oslo", "Rome")) {
		t.Errorf("got %+v", got)
	}
}

func TestASideTableThatIsRewrittenAtTheSameSizeIsReadAgain(t *testing.T) {
	d := tablesIn(t, map[string]string{"facts.csv": "label,user\n1,7\n"}, fields("city"), sideTable("users.csv", "user", ""))
	for day, city := range []string{"Oslo", "Rome"} {
		file := write(t, d.Root, "users.csv", "user,city\n7,"+city+"\n")
		if err := os.Chtimes(file, time.Time{}, time.Date(2026, time.April, 1+day, 0, 0, 0, 0, time.UTC)); err != nil {
			t.Fatal(err)
		}
		if got := all(t, open(t, d), "train"); !slices.Equal(got.Keys, keys("city", city)) {
			t.Errorf("the records lack the city %s: %+v", city, got)
		}
	}
}

func TestDecimalCommasChangeOnlyTheNumbersOfASideTable(t *testing.T) {
	d := tablesIn(t, map[string]string{
		"facts.csv":  "label;item\n1;7\n0;8\n",
		"items.csv":  "item;size;price\n7;1,5;2,5\n8;v1.5;0,25\n",
		"joined.csv": "label;size;price\n1;1,5;2,5\n0;v1.5;0,25\n",
	}, append(fields("size"), job.Field{Name: "price", Type: "numeric", Transform: "log"}), sideTable("items.csv", "item", ""))
	d.Delimiter, d.Decimal = ";", ","
	got := all(t, open(t, d), "train")
	d.Train, d.SideTables = []string{"joined.csv"}, nil
	if want := all(t, open(t, d), "train"); !same(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestARequestFollowsAChainOfTables(t *testing.T) {
	d := tablesIn(t, map[string]string{"users.csv": "user,city\n7,Oslo\n8,Rome\n", "cities.csv": "city,country\nRome,IT\nOslo,NO\n"},
		fields("country"), sideTable("users.csv", "user", ""), sideTable("cities.csv", "city", ""))
	values, err := request.NewValues(d)
	if err != nil {
		t.Fatal(err)
	}
	tables, err := Lookups(t.Context(), d, values)
	if err != nil {
		t.Fatal(err)
	}
	values = values.WithExtra([]string{"user", "city"})
	values.LookUp(tables...)
	user := values.Column([]byte("user"))
	err = errors.Join(values.Add(user, request.Uint(7)), values.Add(user, request.Uint(8)))
	unlisted, _, incomplete := values.Complete(2)
	var got request.Records
	values.Take(&got, 2)
	if err = errors.Join(err, incomplete); err != nil || unlisted > 0 || !slices.Equal(got.Keys, keys("country", "NO", "IT")) {
		t.Errorf("got %+v with %d unlisted keys: %v", got, unlisted, err)
	}
}

func TestFaultsOfSideTablesAreRefused(t *testing.T) {
	const facts = "label,user\n1,7\n0,8\n"
	read := []job.Field{{Name: "age", Type: "numeric"}}
	for users, want := range map[string]string{
		"user,age\n7,30\n8,40\n7.0,31\n": `users.csv:4: the key "7.0" in column "user" is repeated`,
		"id,age\n7,30\n":                 `its key: `,
		"user,age\n":                     "it has no rows",
		"user,age\n7,30\n9,old\n":        `users.csv: the row with the key "9": column "age"`,
		"user,age\nu7,30\nu8,40\n":       `no value in column "user" is in column "user" of the side table users.csv`,
		"user,years\n7,30\n":             `column "age"`,
	} {
		d := tablesIn(t, map[string]string{"facts.csv": facts, "users.csv": users}, read, sideTable("users.csv", "user", ""))
		_, err := CopySideTables(t.Context(), d)
		if err == nil {
			var set *Set
			if set, err = Open(t.Context(), d, quiet()); err == nil {
				err = errors.Join(set.CheckNotices(new(job.Job)), set.Close())
			}
		}
		if !errors.As(err, new(*InputError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gets %v, want %s", users, err, want)
		}
	}

	d := tablesIn(t, map[string]string{"facts.csv": facts, "a.csv": "user,age\n7,30\n", "b.csv": "user,age\n8,30\n"}, read,
		sideTable("a.csv", "user", ""), sideTable("b.csv", "user", ""))
	if _, err := Open(t.Context(), d, quiet()); err == nil || !strings.Contains(err.Error(), "rename: {age: other_age}") {
		t.Errorf("a column in two tables gets %v", err)
	}
	d.SideTables = d.SideTables[:1]
	d = withCopies(t, d)
	d.SideTables[0].Digest = strings.Repeat("0", 64)
	if _, err := Open(t.Context(), d, quiet()); err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("another copy gets %v", err)
	}
}

func TestASideTableHasABoundInMemory(t *testing.T) {
	var users strings.Builder
	for user := range 3000 {
		fmt.Fprintf(&users, "%d,%s\n", user, strings.Repeat("words ", 2000))
	}
	d := tablesIn(t, map[string]string{"users.csv": "user,about\n" + users.String()}, fields("about"), sideTable("users.csv", "user", ""))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(128 << 20))
	if _, err := CopySideTables(t.Context(), d); err == nil || !strings.Contains(err.Error(), "a quarter of the memory, which is 32 MiB") {
		t.Errorf("got %v", err)
	}
}

func TestNewerFilesReplaceTheTablesWhoseColumnsTheyHave(t *testing.T) {
	d := tablesIn(t, map[string]string{
		"facts.csv": "label,user,item\n1,7,7\n", "users.csv": "id,city\n7,Oslo\n", "items.csv": "id,brand,size\n7,acme,S\n",
		"newer.tsv": "size\tcolor\tid\tbrand\nM\tred\t7\tapex\n", "narrow.csv": "id,brand\n7,apex\n", "other.csv": "id,weather\n7,rain\n",
	}, []job.Field{{Name: "city", Column: "city"}, {Name: "brand", Column: "brand"}, {Name: "size", Column: "size"}},
		sideTable("users.csv", "id", "user"), sideTable("items.csv", "id", "item"))
	d = withCopies(t, d)
	newer, unused, err := WithNewerTables(t.Context(), d, []string{"other.csv", "newer.tsv"})
	if err != nil || !slices.Equal(unused, []string{"other.csv"}) {
		t.Fatal(unused, err)
	}
	if got := all(t, open(t, newer), "train"); !slices.Equal(got.Keys, slices.Concat(keys("city", "Oslo"), keys("brand", "apex"), keys("size", "M"))) {
		t.Errorf("got %+v", got)
	}
	if _, _, err := WithNewerTables(t.Context(), d, []string{"narrow.csv"}); err == nil || !strings.Contains(err.Error(), `add "size"`) {
		t.Errorf("a table without a column gets %v", err)
	}
}
