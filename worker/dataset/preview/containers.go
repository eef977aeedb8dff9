package preview

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// What is a column, a path or a pair depends on what the containers of a table hold, and not on who has written them.

// membersMax is the most names that the objects of a column may have for each to become a column. More are keys such as ids.
const membersMax = 200

// Reshape gives each of some tables the columns that suit the records of the first. Objects with words in them, and lists of structs
// that are no pairs, become their paths. A struct of which each record has a few numbers becomes one map. Pairs get a map's names.
// It returns the names of their own members by column, the key's first. whole says which columns stay as they are.
func Reshape(tables []*Table, whole func(column string) bool) (pairs map[string][]string) {
	tables = slices.DeleteFunc(slices.Clone(tables), func(t *Table) bool { return t == nil })
	first := tables[0]
	for _, name := range first.sparseStructs(whole) {
		for _, t := range tables {
			t.joinMembers(name)
		}
	}
	pairs = map[string][]string{}
	for _, name := range slices.Clone(first.Columns) {
		trees := first.trees(name)
		if whole(name) || trees == nil {
			continue
		}
		pair, isPair := pairOf(trees)
		// Of typed pairs whose number is a time or an id, init reads only the first member.
		isPair = isPair && (pair != nil || strings.Contains(first.Stored[slices.Index(first.Columns, name)], "list<"))
		paths := pathsOf(trees, 0)
		for _, t := range tables {
			switch {
			case isPair && pair != nil:
				pairs[name] = pair
				t.renamePairs(name, pair)
			case !isPair && len(paths) > 0:
				t.splitColumn(name, paths)
			}
		}
	}
	return pairs
}

// trees returns those of the cells of a column, if nearly all are objects or lists of them.
func (t *Table) trees(column string) (trees []spelling.Node) {
	c := slices.Index(t.Columns, column)
	spare := max(1, len(t.Rows)/50)
	missing := append(job.MissingTexts(), "")
	for _, row := range t.Rows[:min(len(t.Rows), rowsWanted)] {
		n, ok := spelling.ParseTree(row[c])
		switch {
		case len(n.Items) > 0 && (n.Kind == spelling.Object || n.Items[0].Nested()):
			trees = append(trees, n)
		case ok && len(n.Items) == 0, slices.Contains(missing, strings.TrimSpace(row[c])):
		case spare == 0:
			return nil
		default:
			spare--
		}
	}
	if len(trees) < 2 {
		return nil
	}
	return trees
}

// membersOf returns the values that some objects, maps or lists of structs have under each name, and the names in their order.
func membersOf(trees []spelling.Node) (names []string, values map[string][]spelling.Node) {
	values = map[string][]spelling.Node{}
	for _, n := range trees {
		objects := []spelling.Node{n}
		if n.IsMap() {
			objects[0], _ = n.AsObject(nil)
		} else if n.Kind == spelling.Array {
			objects = n.Items
		}
		for _, object := range objects {
			for _, m := range object.Items {
				if object.Kind != spelling.Object || m.Kind == spelling.Null {
					continue
				}
				if values[m.Name] == nil {
					names = append(names, m.Name)
				}
				values[m.Name] = append(values[m.Name], m)
			}
		}
	}
	return names, values
}

// numbersAmong reports whether nearly all of some values are numbers, and whether one has a fraction.
func numbersAmong(values []spelling.Node) (numbers, fractions bool) {
	others := 0
	for _, v := range values {
		x, ok := v.Number(decimal.Parse)
		if !ok {
			others++
		}
		fractions = fractions || math.Abs(x-math.Trunc(x)) > 0
	}
	return others <= len(values)/50, fractions
}

func isListOfStructs(n spelling.Node) bool { return n.Kind == spelling.Array && !n.IsMap() }

// pairOf reports whether lists of structs are keys with numbers. It returns the names of the two members, the key's first, unless
// the second is a time or an id, of which init reads nothing.
func pairOf(trees []spelling.Node) (pair []string, ok bool) {
	names, values := membersOf(trees)
	if len(names) != 2 || !slices.ContainsFunc(trees, isListOfStructs) {
		return nil, false
	}
	// The member that is more like a weight is the number.
	likeness := func(name string) int {
		numbers, fractions := numbersAmong(values[name])
		lower := strings.ToLower(name)
		switch {
		case !numbers || strings.HasSuffix(name, "Id") || lower == "id" || strings.HasSuffix(lower, "_id"):
			return 0
		case fractions:
			return 3
		case slices.ContainsFunc(weightWords, func(word string) bool { return strings.HasSuffix(lower, word) }):
			return 2
		}
		return 1
	}
	first, second := likeness(names[0]), likeness(names[1])
	if first > second {
		slices.Reverse(names)
	}
	large := func(v spelling.Node) bool {
		x, _ := v.Number(decimal.Parse)
		return x*x >= weightMax*weightMax
	}
	if slices.ContainsFunc(values[names[1]], large) {
		return nil, first <= second && second > 0
	}
	named := max(first, second) > 1 || max(first, second) > 0 && slices.Contains(keyWords, strings.ToLower(names[0]))
	return names, named && min(first, second) < 3 && !slices.ContainsFunc(values[names[0]], spelling.Node.Nested)
}

var (
	weightWords = strings.Fields("weight score count value quantity qty rating")
	keyWords    = strings.Fields("name key k tag")
)

// weightMax is the size from which on a number is no weight, but a time or an id.
const weightMax = 1e6

// pathsOf returns the paths of some containers, or nil if they are better read as a whole, as maps of numbers are.
func pathsOf(trees []spelling.Node, depth int) (paths []string) {
	const deepest = 4
	names, values := membersOf(trees)
	words := func(name string) bool {
		numbers, _ := numbersAmong(values[name])
		return !numbers
	}
	listed := slices.ContainsFunc(trees, isListOfStructs)
	if len(names) > membersMax || depth > deepest || !listed && !slices.ContainsFunc(names, words) {
		return nil
	}
	for _, name := range names {
		var below []string
		if !listed && !slices.ContainsFunc(values[name], isListOfStructs) {
			below = pathsOf(values[name], depth+1)
		}
		if below == nil {
			paths = append(paths, name)
		}
		for _, path := range below {
			paths = append(paths, name+"."+path)
		}
	}
	return paths
}

// replace puts other columns in the place of some, where the first of those was. cells returns theirs from a record.
func (t *Table) replace(old []int, names []string, stored string, cells func(row []string) []string) {
	with := func(all, more []string) (next []string) {
		for c, v := range all {
			if c == old[0] {
				next = append(next, more...)
			} else if !slices.Contains(old, c) {
				next = append(next, v)
			}
		}
		return next
	}
	for r, row := range t.Rows {
		t.Rows[r] = with(row, cells(row))
	}
	t.Partial = slices.DeleteFunc(t.Partial, func(p PartialColumn) bool { return slices.Contains(old, slices.Index(t.Columns, p.Name)) })
	t.Columns = with(t.Columns, names)
	t.Stored = with(t.Stored, slices.Repeat([]string{stored}, len(names)))
}

func (t *Table) splitColumn(name string, paths []string) {
	c := slices.Index(t.Columns, name)
	if c < 0 {
		return
	}
	paths = slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return slices.Contains(t.Columns, name+"."+path) })
	var names []string
	for _, path := range paths {
		names = append(names, name+"."+path)
	}
	stored := "utf8"
	if strings.Contains(t.Stored[c], "list<") && !strings.Contains(t.Stored[c], "struct<key") { // the file has the paths as lists
		stored = "list<item: utf8>"
	}
	t.replace([]int{c}, names, stored, func(row []string) (cells []string) {
		n, _ := spelling.ParseTree(row[c])
		for _, path := range paths {
			cells = append(cells, n.At(path).Cell())
		}
		return cells
	})
}

func (t *Table) renamePairs(name string, pair []string) {
	c := slices.Index(t.Columns, name)
	for r := 0; c >= 0 && r < len(t.Rows); r++ {
		n, _ := spelling.ParseTree(t.Rows[r][c])
		if object, ok := n.AsObject(pair); ok {
			t.Rows[r][c] = object.Cell()
		}
	}
}

// fieldsOf returns the numbers of the columns that are the fields of a struct.
func (t *Table) fieldsOf(name string) (fields []int) {
	for c, column := range t.Columns {
		if strings.HasPrefix(column, name+".") {
			fields = append(fields, c)
		}
	}
	return fields
}

// sparseStructs returns the structs of which each record has a few of many numbers, as pandas and Polars store dictionaries.
func (t *Table) sparseStructs(whole func(string) bool) (names []string) {
	for _, name := range t.structs {
		fields := t.fieldsOf(name)
		objects, entries, numbers := 0, 0, true
		for _, row := range t.Rows {
			before := entries
			for _, c := range fields {
				if row[c] != "" {
					_, ok := spelling.ParseNumber(row[c], decimal.Parse)
					entries++
					numbers = numbers && ok
				}
			}
			objects += min(1, entries-before)
		}
		named := slices.ContainsFunc(fields, func(c int) bool { return whole(t.Columns[c]) })
		if numbers && !named && spelling.AreKeys(len(fields), entries, objects) {
			names = append(names, name)
		}
	}
	return names
}

func (t *Table) joinMembers(name string) {
	fields := t.fieldsOf(name)
	if len(fields) == 0 {
		return
	}
	columns := t.Columns
	t.replace(fields, []string{name}, "map<utf8, float64>", func(row []string) []string {
		n := spelling.Node{Kind: spelling.Object}
		for _, c := range fields {
			if row[c] != "" {
				n.Items = append(n.Items, spelling.Node{Kind: spelling.Bare, Name: columns[c][len(name)+1:], Text: row[c]})
			}
		}
		return []string{n.Cell()}
	})
}

// keyedRows is how many records tell which keys the containers of some files have.
const keyedRows = 2000

// KeyColumns returns the keys of the containers whose entries a job reads one by one, as paths.
func KeyColumns(ctx context.Context, d job.Data, stored []string) ([]string, error) {
	containers := map[string]bool{}
	for _, f := range d.Fields {
		column := cmp.Or(f.Column, f.Name)
		holder, _, _ := strings.Cut(column, ".")
		if f.Key != "" && f.Size == 0 {
			containers[column] = true
		} else if !slices.Contains(stored, column) && slices.Contains(stored, holder) {
			containers[holder] = true
		}
	}
	for _, f := range d.Fields {
		if f.Weights != "" { // it reads every other key
			delete(containers, cmp.Or(f.Column, f.Name))
		}
	}
	if len(containers) == 0 {
		return nil, nil
	}
	t, err := LookAt(ctx, d, "train", keyedRows)
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, column := range slices.Sorted(maps.Keys(containers)) {
		if !slices.Contains(t.Columns, column) {
			continue
		}
		names, _ := membersOf(t.trees(column))
		for _, name := range names[:min(len(names), membersMax)] {
			paths = append(paths, column+"."+name)
		}
	}
	return paths, nil
}
