package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

// fileScorer runs fathom predict on texts.
type fileScorer struct {
	t           *testing.T
	work, model string
}

// newFileScorer trains on the file "train" among some, with further settings of the data.
func newFileScorer(t *testing.T, files map[string]string, data string) fileScorer {
	s := fileScorer{t: t, work: t.TempDir()}
	for name, text := range files {
		s.write(name, text)
	}
	s.model = exported(t, "spec.data={root: "+s.work+", train: [train], test: [train], "+data+"}")
	return s
}

func (s fileScorer) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.work, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s fileScorer) predict(text string, flags ...string) (code int, out, errs string) {
	s.write("new", text)
	return command(s.t, nil, append([]string{"predict", "--model", s.model, "--root", s.work, "--data", "new"}, flags...)...)
}

// scores returns the first column of the output, which must have a line for each of n records.
func (s fileScorer) scores(n int, text string, flags ...string) (scores string) {
	s.t.Helper()
	code, out, errs := s.predict(text, flags...)
	if code != 0 || strings.Count(out, "\n") != 1+n {
		s.t.Errorf("%.80q: code %d, %d lines for %d records, errors %q", text, code, strings.Count(out, "\n"), n, errs)
	}
	for line := range strings.Lines(out) {
		score, _, _ := strings.Cut(strings.TrimSpace(line), ",")
		scores += score + " "
	}
	return scores
}

// same checks that a text gets the scores of a plainer one.
func (s fileScorer) same(n int, plain, text string, flags ...string) {
	s.t.Helper()
	if got, want := s.scores(n, text, flags...), s.scores(n, plain); got != want {
		s.t.Errorf("%q has %s, and %q has %s", text, got, plain, want)
	}
}

func (s fileScorer) refuses(text, advice string) {
	s.t.Helper()
	if code, out, errs := s.predict(text); code != app.ExitInput || out != "" || !strings.Contains(errs, advice) {
		s.t.Errorf("%.80q: code %d, output %.40q, errors %q, want %q", text, code, out, errs, advice)
	}
}

func linesOf(n int, line func(i int) string) (text string) {
	for i := range n {
		text += line(i) + "\n"
	}
	return text
}

func TestFilesToScoreMayWriteValuesOtherwise(t *testing.T) {
	t.Parallel()
	const header = "label,user,price,day\n"
	train := header + linesOf(300, func(i int) string { return fmt.Sprintf("%d,u%d,%d,2026-04-%02d", i*i%7%2, i%13, i%17, 1+i%28) })
	s := newFileScorer(t, map[string]string{"train": train},
		"format: csv, fields: [{name: user}, {name: price, type: numeric, transform: log}, {name: day, part: weekday}]")
	s.same(3, header+"1,u1,3,\n,NULL,,\n0,u2,4,\n", header+"1,u1,3,\n,,,\n\n0,u2,4,\n")
	if _, out, errs := s.predict("id,user,price,day\n,,,\nb,u1,3,\n", "--keep", "id"); !strings.Contains(out, "\n,0.") || !strings.Contains(out, "\nb,0.") {
		t.Errorf("kept ids: %q, errors %q", out, errs)
	}
	s.same(2, header+",u1,,\n1,u2,,\n", header+"?,u1,NA,NA\n1,u2,?,\n")
	s.refuses(header+"1,u1,-,\n", "--missing")
	s.same(1, header+"1,u1,,\n", header+"1,u1,-,NULL\n", "--missing", "-")
	s.refuses(header+"1,u1,3,04/08/2026\n", "--date-order")
	s.same(1, header+"1,u1,3,2026-08-04\n", header+"1,u1,3,04/08/2026\n", "--date-order", "dmy")
	s.refuses(header+"yes,u1,3,\n", "--positive-label")
	s.same(1, header+"1,u1,3,\n", header+"yes,u1,3,\n", "--positive-label", "yes")
}

func TestAFileWithoutAHeaderMayLackItsLabel(t *testing.T) {
	t.Parallel()
	train := linesOf(300, func(i int) string { return fmt.Sprintf("%d,%d,u%d,i%d,x", i*i%7%2, i%2, i%13, i%5) })
	const fields = `format: csv, header: false, label: "0", fields: [{name: "1"}, {name: "2"}, {name: "3"}]`
	const whole = "0,NULL,,,\n0,1,u1,i2,x\n1,0,u2,i3,x\n"
	s := newFileScorer(t, map[string]string{"train": train}, fields+", width: 5")
	s.same(3, whole, ",,,\n1,u1,i2,x\n0,u2,i3,x\n") // the flag would pass for the label
	s.refuses("1,u1,i2\n", "unclear which it lacks")
	newFileScorer(t, map[string]string{"train": train}, fields).same(3, whole, ",,\n1,u1,i2\n0,u2,i3\n")
}

func TestAnEmptyLineOfLibsvmWithoutLabelsIsARecord(t *testing.T) {
	t.Parallel()
	train := linesOf(300, func(i int) string { return fmt.Sprintf("%d %d:1", i*i%7%2, i%13) })
	newFileScorer(t, map[string]string{"train": train}, "format: libsvm, fields: [{name: all}]").same(3, "1 3:1\n0\n\n1 4:1\n", "3:1\n\n4:1\n")
}
