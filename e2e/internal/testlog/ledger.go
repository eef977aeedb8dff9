package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// ledger has the results of a run, and the tests that it need not have.
type ledger struct {
	results []event
	passed  map[test]bool
	excuses []excuse
}

// excuse is a line of the list. Its Test is a pattern of path.Match.
type excuse struct {
	test
	long bool
}

func (e excuse) covers(t test) bool {
	matches, _ := path.Match(e.Test, t.Test) // a bad pattern covers nothing, which the audit reports
	return matches && e.Package == t.Package
}

func newLedger(log, list string) (*ledger, error) {
	l := &ledger{passed: map[test]bool{}}
	for line := range strings.Lines(log) {
		var e event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			return nil, fmt.Errorf("read the log of the tests: %w", err)
		}
		l.results = append(l.results, e)
		if e.Action == "pass" {
			l.passed[e.test] = true
		}
	}
	for line := range strings.Lines(list) {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(words) < 4 || words[0] != "long" && words[0] != "skip" {
			return nil, fmt.Errorf("the list of skips has %q: write long or skip, the package, the test and the reason", line)
		}
		l.excuses = append(l.excuses, excuse{test{words[1], words[2]}, words[0] == "long"})
	}
	return l, nil
}

// owes reports whether a test has yet to pass.
func (l *ledger) owes(t test) bool {
	return !l.passed[t] && !slices.ContainsFunc(l.excuses, func(e excuse) bool { return e.covers(t) })
}

// skipped returns the skipped tests and subtests that have yet to pass.
func (l *ledger) skipped() (all []test) {
	for _, r := range l.results {
		if r.Action == "skip" && l.owes(r.test) && !slices.Contains(all, r.test) {
			all = append(all, r.test)
		}
	}
	return all
}

// audit compares the run with the tests that are written in the source.
func (l *ledger) audit(written []test) error {
	var faults []error
	missing := l.skipped()
	for _, t := range written {
		if l.owes(t) && !slices.Contains(missing, t) {
			missing = append(missing, t)
		}
	}
	for _, t := range missing {
		faults = append(faults, fmt.Errorf("%s has passed in no step: let one run it, or add it to .ci/skips.txt with the reason", t))
	}
	for _, e := range l.excuses {
		if !slices.ContainsFunc(written, excuse{test: e.top()}.covers) {
			faults = append(faults, fmt.Errorf("%s does not exist: remove it from .ci/skips.txt", e.test))
		}
	}
	return errors.Join(faults...)
}

// auditLong fails unless the tests of the long tier have passed, with all their subtests.
func (l *ledger) auditLong() error {
	var faults []error
	for _, e := range l.excuses {
		if e.long && !l.passed[e.test] {
			faults = append(faults, fmt.Errorf("%s belongs to the long tier, and has not passed", e.test))
		}
	}
	for _, t := range l.skipped() {
		faults = append(faults, fmt.Errorf("%s was skipped: let it run, or add it to .ci/skips.txt with the reason", t))
	}
	return errors.Join(faults...)
}

// summarize prints the slowest tests, and counts the results. Go leaves parallel subtests out of the time of their
// parent, so subtests are listed too.
func (l *ledger) summarize(to io.Writer) {
	slowest := slices.SortedStableFunc(slices.Values(l.results), func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	fmt.Fprintln(to, "The slowest tests, by the clock and beside other tests:")
	for _, r := range slowest[:min(20, len(slowest))] {
		fmt.Fprintf(to, "%7.1f s  %s\n", r.Elapsed, r.test)
	}
	failed := 0
	skipped := map[test]bool{}
	for _, r := range l.results {
		if r.Action == "fail" {
			failed++
		} else if !l.passed[r.test] {
			skipped[r.test] = true
		}
	}
	fmt.Fprintf(to, "%d passed, %d failed, %d skipped\n", len(l.passed), failed, len(skipped))
}

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w* ?\*testing\.[TF]\)`)

// testsIn lists the tests of a source tree, whatever their build tags.
func testsIn(tree fs.FS) (all []test, err error) {
	err = fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(tree, name)
		for _, m := range testFunction.FindAllStringSubmatch(string(source), -1) {
			all = append(all, test{path.Dir(name), m[1]})
		}
		return err
	})
	return all, err
}
