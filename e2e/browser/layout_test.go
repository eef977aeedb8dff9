//go:build linux && external

package browser

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// long has no place at which a line would break by itself.
var long = strings.Repeat("long_", 30)

// saved opens a page from a file.
func (c *chromium) saved(write func(io.Writer) error) {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "page.html")
	if err := newfile.Write(path, write); err != nil {
		c.t.Fatal(err)
	}
	c.open("file://" + path)
}

// none fails for the elements of a selector for which a script's function returns true.
func (c *chromium) none(what, selector, faulty string) {
	c.t.Helper()
	if c.eval(fmt.Sprintf("document.querySelector(%q) == null", selector)) == true {
		c.t.Errorf("the page has no %s", selector)
	}
	if found := c.eval(fmt.Sprintf("[...document.querySelectorAll(%q)].filter(%s).map(e => e.textContent).join(', ')", selector, faulty)); found != "" {
		c.t.Errorf("%s: %s", what, found)
	}
}

// readable checks that each table has its second column in view on a phone, and all columns on a desktop.
func (c *chromium) readable(name string) {
	c.t.Helper()
	const hidden = `e => e.getBoundingClientRect().right > e.closest(".wide").getBoundingClientRect().right`
	c.resize(1100)
	c.none("out of view on a desktop", "td", hidden)
	c.resize(390)
	c.none("out of view on a phone", "td:nth-child(2)", hidden)
	c.screens(name)
}

func TestLongValuesLeaveAnEvaluationReadable(t *testing.T) {
	c := openChromium(t)
	all := report.Evaluated{Task: "click", Records: 2000, Metric: "auc", Value: 0.8, Low: 0.79, High: 0.81}
	segment := all
	segment.By, segment.Segment = long, long
	c.saved((&report.Evaluation{Job: "small", Records: 2000, Rows: []report.Evaluated{all, segment}}).WritePage)
	c.readable("evaluation")
}

func TestAReportOfManyEpochsAndLongNamesIsReadable(t *testing.T) {
	c := openChromium(t)
	r, err := report.New(jobtest.Done())
	if err != nil {
		t.Fatal(err)
	}
	r.Fields = []report.Field{{Name: long, Values: 5, Step: 200, Norm: 1.5, Gradient: 0.5}}
	r.Tables[0].Name = long
	run := &report.Run{Result: r}
	for epoch := uint64(1); epoch <= 20; epoch++ {
		q := report.Quality{AUC: 0.7 + report.Measure(epoch)/1000, LogLoss: 0.5}
		run.Scores = append(run.Scores, report.Score{Epoch: epoch, Split: "valid", Version: 10 * epoch, Best: true, Quality: q})
		run.Fields = append(run.Fields, report.FieldNorms{Step: 10 * epoch, Norms: []float32{1}, Gradients: []float32{1}})
	}
	c.saved((&report.Page{Title: "small", Runs: []*report.Run{run}}).Write)
	c.shows("Kept: epoch 2 of 2")
	c.shows("A large dot is")
	c.readable("report")
	c.none("sparklines leave their cells", ".trend", `e => e.getBoundingClientRect().right > e.parentNode.getBoundingClientRect().right + 1`)
	c.none("labels of epochs merge", ".epoch + text", `e => e.textContent && [...e.parentNode.querySelectorAll(".epoch + text")].some(other =>
		other != e && other.textContent && other.getBBox().x <= e.getBBox().x && other.getBBox().x + other.getBBox().width + 4 > e.getBBox().x)`)
}

func TestTheOutcomeOfADayIsReadable(t *testing.T) {
	c := openChromium(t)
	day := report.Day{Name: long, Records: 1000, Outcome: report.DayHeldBack, Why: strings.Repeat("its labels are scrambled ", 9)}
	c.saved((&report.Page{Title: "days", Days: []report.Day{day}}).Write)
	c.readable("days")
	c.none("the outcome is not the second column", ".odd td:nth-child(2)", `e => e.textContent != "held back"`)
	c.none("remarks are out of view", ".long p", `e => e.getBoundingClientRect().right > innerWidth`)
	// WCAG 2 asks for a contrast of 4.5 to 1. The card is white.
	c.none("too little contrast", ".odd td", `e => {
		const [r, g, b] = getComputedStyle(e).color.match(/\d+/g).map(v => ((v / 255 + 0.055) / 1.055) ** 2.4);
		return 1.05 / (0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05) < 4.5;
	}`)
}
