package rules

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"math"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var since = flag.String("rules.since", "HEAD", "check the style of the lines that were added after this `commit`")

// Older code is left as it is, so only added lines count.
func TestAddedLinesHaveOneStatementEach(t *testing.T) {
	added := addedLines(git(t, "diff", "--unified=0", "--find-renames", "--no-color", "--no-ext-diff", "--no-prefix", *since, "--", "*.go"))
	for name := range strings.Lines(git(t, "ls-files", "--others", "--exclude-standard", "--", "*.go")) {
		added[strings.TrimSpace(name)] = []span{{1, math.MaxInt}}
	}
	for _, name := range slices.Sorted(maps.Keys(added)) {
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, filepath.Join(root, name), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if ast.IsGenerated(file) {
			continue
		}
		for _, f := range crowded(file) {
			line := set.Position(f.at).Line
			if slices.ContainsFunc(added[name], func(s span) bool { return s.first <= line && line <= s.last }) {
				t.Errorf("%s:%d: %s", name, line, f.advice)
			}
		}
	}
}

// span is a range of line numbers.
type span struct{ first, last int }

var hunk = regexp.MustCompile(`^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// addedLines reads a diff without context, and returns the new lines of each file.
func addedLines(diff string) map[string][]span {
	added := map[string][]span{}
	file := ""
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			file = strings.TrimSpace(name)
		}
		m := hunk.FindStringSubmatch(line)
		if m == nil || m[2] == "0" {
			continue
		}
		first, _ := strconv.Atoi(m[1]) // the expression admits only digits
		count, _ := strconv.Atoi(m[2]) // git leaves out a count of one
		added[file] = append(added[file], span{first, first + max(count, 1) - 1})
	}
	return added
}

type finding struct {
	at     token.Pos
	advice string
}

// crowded finds the places where unrelated statements share a line.
func crowded(file *ast.File) (found []finding) {
	headers := map[ast.Stmt]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ForStmt: // its header has no room for a second statement
			headers[n.Init] = true
			headers[n.Post] = true
		case *ast.IfStmt:
			headers[n.Init] = true
			if n.Init != nil && !prepares(n.Init, n.Cond) {
				found = append(found, finding{n.Pos(), "the condition does not use what this if header computes: give that statement a line of its own"})
			}
		case *ast.AssignStmt:
			if !headers[n] && !belongTogether(n) {
				found = append(found, finding{n.Pos(), "this assignment does unrelated things at once: give each a line of its own"})
			}
		}
		return true
	})
	return found
}

// prepares reports whether a statement only computes values for a condition.
func prepares(s ast.Stmt, condition ast.Expr) bool {
	assignment, ok := s.(*ast.AssignStmt)
	if !ok {
		return false
	}
	used := 0
	for _, target := range assignment.Lhs {
		if mentions(condition, target) {
			used++
		}
	}
	return used >= len(assignment.Rhs) // one result of a call is enough
}

// belongTogether allows a swap, plain values, and one operation on several values.
func belongTogether(a *ast.AssignStmt) bool {
	for i, target := range a.Lhs[:len(a.Rhs)] {
		if slices.ContainsFunc(a.Rhs[i+1:], func(value ast.Expr) bool { return mentions(value, target) }) {
			return true // on separate lines, the later value would change
		}
	}
	return !slices.ContainsFunc(a.Rhs, func(value ast.Expr) bool { return operation(value) != operation(a.Rhs[0]) })
}

// operation names the first function that an expression calls. It is empty for a plain value.
func operation(e ast.Expr) string {
	for n := range ast.Preorder(e) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			continue
		}
		if method, ok := call.Fun.(*ast.SelectorExpr); ok {
			return method.Sel.Name
		}
		if name := types.ExprString(call.Fun); name != "len" {
			return name
		}
	}
	return ""
}

func mentions(whole, part ast.Expr) bool {
	for n := range ast.Preorder(whole) {
		if e, ok := n.(ast.Expr); ok && types.ExprString(e) == types.ExprString(part) {
			return true
		}
	}
	return false
}

func TestCrowdedLinesAreRecognized(t *testing.T) {
	for code, want := range map[string]int{
		"p.pool, last.Item = append(p.pool, *last), item": 1,
		"dir, model := t.TempDir(), load(name)":           1,
		"if byUser[user] = events; len(events) == 0 {}":   1,
		"if slices.Sort(all); len(all) > 0 {}":            1,
		"if n, err := count(), check(); err != nil {}":    1,
		"if n, err := read(); err != nil {}":              0,
		"if got, want := f(), g(); got != want {}":        0,
		"a[i], a[j] = a[j], a[i]":                         0,
		"now, before = next(now), now":                    0,
		"low, high := 0, len(all)":                        0,
		"x, y := a.Sum(), b.Sum()":                        0,
		"for i, end := 0, limit(); i < end; i++ {}":       0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := crowded(file); len(got) != want {
			t.Errorf("%s: found %v, want %d", code, got, want)
		}
	}
}

func TestAddedLinesAreReadFromADiff(t *testing.T) {
	got := addedLines("+++ a.go\n@@ -1 +1 @@\n@@ -5,2 +4,0 @@\n@@ -9,0 +8,3 @@ func f() {\n+++ /dev/null\n@@ -1,9 +0,0 @@\n")
	if want := map[string][]span{"a.go": {{1, 1}, {8, 10}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
