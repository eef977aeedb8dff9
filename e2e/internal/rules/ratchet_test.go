package rules

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const ratchetFile = "e2e/internal/rules/testdata/ratchet.txt"

var update = flag.Bool("update", false, "write today's numbers to "+ratchetFile)

// followerAndGate are the packages that decide what becomes of a day's data, with those below them.
var followerAndGate = []string{
	"coordinator/follower/chain", "coordinator/follower", "worker/publish/history", "worker/gate",
}

// The rows of the tables in the reference pages, which are generated from the code.
var (
	namedRow   = regexp.MustCompile("(?m)^\\| `")
	defaultRow = regexp.MustCompile("(?m)^\\| (`| \\|)")
)

// What users must learn and what has to stay for ever is counted, so that a change shows its cost as a diff.
func TestGrowthShowsAsADiff(t *testing.T) {
	_, rules, _ := strings.Cut(readText(t, "docs/defaults.md"), "\n## The rules\n")
	public := sourcesOf(t, isPublic)
	deciding := sourcesOf(t, isFollowerOrGate)
	now := fmt.Sprintf(`settings of a job: %d
flags: %d
exported Go names: %d
rules for defaults: %d
conditions of the follower and the gate: %d
named numbers of the follower and the gate: %d
`,
		len(namedRow.FindAllString(readText(t, "docs/job.md"), -1)),
		len(namedRow.FindAllString(readText(t, "docs/cli.md"), -1)),
		countIn(public, exportedNames),
		len(defaultRow.FindAllString(rules, -1)),
		countIn(deciding, conditions),
		countIn(deciding, namedNumbers))
	if *update {
		if err := os.WriteFile(filepath.Join(root, ratchetFile), []byte(now), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if stored := readText(t, ratchetFile); stored != now {
		t.Errorf("the tree has\n%s\nbut %s has\n%s\nRun `go test ./e2e/internal/rules -run Growth -update`. If a number rises, say why in the commit.",
			now, ratchetFile, stored)
	}
}

func TestCommitsThatRaiseANumberSayWhy(t *testing.T) {
	for commit := range strings.FieldsSeq(git(t, "rev-list", "--no-merges", *since+"..HEAD", "--", ratchetFile)) {
		raised := raisedNumbers(git(t, "show", "--format=", "--unified=0", "--no-color", commit, "--", ratchetFile))
		body := git(t, "show", "--no-patch", "--format=%b", commit)
		if len(raised) > 0 && strings.TrimSpace(body) == "" {
			t.Errorf("commit %.8s raises the %s: give its message a body that says why", commit, strings.Join(raised, " and the "))
		}
	}
}

var changedNumber = regexp.MustCompile(`(?m)^([-+])(\w.*): (\d+)$`)

// raisedNumbers names those that a diff of the ratchet's file raises.
func raisedNumbers(diff string) (names []string) {
	before := map[string]int{}
	for _, m := range changedNumber.FindAllStringSubmatch(diff, -1) {
		n, _ := strconv.Atoi(m[3]) // the pattern has only digits
		if m[1] == "-" {
			before[m[2]] = n
		} else if n > before[m[2]] {
			names = append(names, m[2])
		}
	}
	return names
}

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func isPublic(name string) bool { return !slices.Contains(strings.Split(name, "/"), "internal") }

func isFollowerOrGate(name string) bool {
	return slices.ContainsFunc(followerAndGate, func(top string) bool { return strings.HasPrefix(name+"/", top+"/") })
}

// sourcesOf parses some packages without their tests. It reads the files of all platforms, so that all count alike.
func sourcesOf(t *testing.T, wanted func(name string) bool) (files []*ast.File) {
	t.Helper()
	for _, p := range listPackages(t) {
		if !wanted(p.name()) {
			continue
		}
		entries, err := os.ReadDir(p.Dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, entry := range entries {
			if !strings.HasSuffix(entry.Name(), ".go") || strings.HasSuffix(entry.Name(), "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, entry.Name()), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
	}
	return files
}

func countIn(files []*ast.File, count func(*ast.File) int) (n int) {
	for _, file := range files {
		n += count(file)
	}
	return n
}

// exportedNames counts the declarations that other programs can use, with the fields and methods of exported types.
func exportedNames(file *ast.File) (n int) {
	count := func(names ...*ast.Ident) {
		for _, name := range names {
			if name.IsExported() {
				n++
			}
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch d := node.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil || ast.IsExported(strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*")) {
				count(d.Name)
			}
			return false
		case *ast.ValueSpec:
			count(d.Names...)
			return false
		case *ast.TypeSpec:
			count(d.Name)
			return d.Name.IsExported()
		case *ast.Field:
			count(d.Names...)
			return false
		}
		return true
	})
	return n
}

var errorCheck = regexp.MustCompile(`^\w*[eE]rr [!=]= nil$`)

// conditions counts the tests in if and case, and each further one behind && or ||. Checks for an error decide nothing.
func conditions(file *ast.File) (n int) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch d := node.(type) {
		case *ast.IfStmt:
			if !errorCheck.MatchString(types.ExprString(d.Cond)) {
				n++
			}
		case *ast.CaseClause:
			if d.List != nil {
				n++
			}
		case *ast.BinaryExpr:
			if d.Op == token.LAND || d.Op == token.LOR {
				n++
			}
		}
		return true
	})
	return n
}

// namedNumbers counts the constants that are defined with a number: the thresholds, and the limits and waits beside them.
func namedNumbers(file *ast.File) (n int) {
	ast.Inspect(file, func(node ast.Node) bool {
		d, ok := node.(*ast.GenDecl)
		if !ok || d.Tok != token.CONST {
			return true
		}
		for _, spec := range d.Specs {
			for _, value := range spec.(*ast.ValueSpec).Values {
				if hasNumber(value) {
					n++
				}
			}
		}
		return false
	})
	return n
}

func hasNumber(value ast.Expr) bool {
	for node := range ast.Preorder(value) {
		if literal, ok := node.(*ast.BasicLit); ok && (literal.Kind == token.INT || literal.Kind == token.FLOAT) {
			return true
		}
	}
	return false
}

func TestTheRatchetCounts(t *testing.T) {
	const source = `package p
const Days, share, name, weeks = 3, 0.5, "n", 2 * Days
type Open struct{ A, B, c int }
type closed struct{ D int }
func (*Open) Do(E int) {}
func (closed) Do() {}
func f(a, b bool, err error) {
	if err != nil {
	}
	if a && b || err != nil {
	}
	switch {
	case a:
	default:
	}
}`
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	got := []int{exportedNames(file), conditions(file), namedNumbers(file)}
	if want := []int{5, 4, 3}; !slices.Equal(got, want) {
		t.Errorf("names, conditions and numbers: got %v, want %v", got, want)
	}
	raised := raisedNumbers("--- a/r\n+++ b/r\n-flags: 9\n-rules: 4\n+flags: 10\n+rules: 3\n")
	if !slices.Equal(raised, []string{"flags"}) {
		t.Errorf("raised: got %v, want only flags", raised)
	}
}
