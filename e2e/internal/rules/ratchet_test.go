package rules

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const ratchetFile = "e2e/internal/rules/testdata/ratchet.txt"

const lineStep = 500

var update = flag.Bool("update", false, "write today's numbers to "+ratchetFile)

// The rows of the tables in the reference pages, which are generated from the code.
var (
	namedRow   = regexp.MustCompile("(?m)^\\| `")
	settingRow = regexp.MustCompile("(?m)^\\| `\\w+` \\|")
	defaultRow = regexp.MustCompile("(?m)^\\| (`| \\|)")
)

// What users must learn and what maintainers must read is counted, so that a change shows its cost as a diff.
func TestGrowthShowsAsADiff(t *testing.T) {
	_, rules, _ := strings.Cut(readText(t, "docs/defaults.md"), "\n## The rules\n")
	now := fmt.Sprintf("settings of a job: %d\nflags: %d\nrules for defaults: %d\n",
		len(settingRow.FindAllString(readText(t, "docs/job.md")+readText(t, "docs/search-methods.md"), -1)),
		len(namedRow.FindAllString(readText(t, "docs/cli.md"), -1)),
		len(defaultRow.FindAllString(rules, -1)))
	lines := map[string]int{}
	for _, p := range listPackages(t) {
		top, _, _ := strings.Cut(p.name(), "/")
		lines[top] += sourceLines(t, p.Dir)
	}
	for _, top := range folders { // rounded up, so that most edits leave the file alone
		now += fmt.Sprintf("lines of Go source in %s: %d\n", top, (lines[top]+lineStep-1)/lineStep*lineStep)
	}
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

// sourceLines counts the lines of a folder's Go files for all platforms, without tests and generated messages.
func sourceLines(t *testing.T, dir string) (n int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || strings.HasSuffix(file, ".pb.go") {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		n += bytes.Count(text, []byte("\n"))
	}
	return n
}

func TestTheRatchetCounts(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.go", "a_arm64.go", "a_test.go", "a.pb.go", "a.md"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("package p\n\n// A comment.\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := sourceLines(t, dir); got != 6 {
		t.Errorf("got %d lines, want 6", got)
	}
	raised := raisedNumbers("--- a/r\n+++ b/r\n-flags: 9\n-rules: 4\n+flags: 10\n+rules: 3\n")
	if !slices.Equal(raised, []string{"flags"}) {
		t.Errorf("raised: got %v, want only flags", raised)
	}
}
