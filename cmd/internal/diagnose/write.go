package diagnose

import (
	"fmt"
	"io"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// lineWidth is that of a terminal.
const lineWidth = 100

// percent formats a share; a negligible one is shown as 0.
func percent(share float64) string {
	if share < leastShare/2 {
		return "0 %"
	}
	return fmt.Sprintf("%.1f %%", 100*share)
}

// of says how many records were looked at.
func of(n, total int64) string {
	if n == total {
		return show.Grouped(n) + " records"
	}
	return fmt.Sprintf("%s of %s records", show.Grouped(n), show.Grouped(total))
}

func writeTable(w io.Writer, align string, rows [][]string) {
	for _, l := range show.Columns(align, rows) {
		fmt.Fprintln(w, l)
	}
}

// advice groups the names of fields and layers by the advice that they get, in order of appearance.
type advice struct {
	texts []string
	names map[string][]string
}

func (a *advice) add(name, sentence string) {
	if sentence == "" {
		return
	}
	if a.names == nil {
		a.names = map[string][]string{}
	}
	if a.names[sentence] == nil {
		a.texts = append(a.texts, sentence)
	}
	a.names[sentence] = append(a.names[sentence], name)
}

func (a *advice) write(w io.Writer) {
	if len(a.texts) > 0 {
		fmt.Fprintln(w)
	}
	for _, t := range a.texts {
		for i, part := range show.Wrap(strings.Join(a.names[t], ", ")+": "+t, lineWidth-2) {
			if i > 0 {
				part = "  " + part
			}
			fmt.Fprintln(w, part)
		}
	}
}

// Write writes for people what the fields tell.
func (i *Information) Write(w io.Writer) {
	fmt.Fprintf(w, "Information about the label, from %s (100 %% is the entropy of the label):\n\n", of(i.Records, i.Total))
	rows := [][]string{{"field", "values", "alone", "adds to those above"}}
	var todo advice
	for _, f := range i.Fields {
		name := show.Clip(text.Line(f.Name), 30)
		rows = append(rows, []string{name, show.Grouped(f.Values), percent(f.Alone), percent(f.Adds)})
		todo.add(name, f.Advice)
	}
	writeTable(w, "lrrr", append(rows, []string{"together", "", percent(i.Together), ""}))
	for _, p := range i.Pairs {
		todo.add(show.Clip(text.Line(p.Fields[0]+" x "+p.Fields[1]), 62)+" +"+percent(p.Adds), "these fields interact, which every model but lr can learn")
	}
	todo.write(w)
}

// Write writes for people what a model makes of its parts.
func (u *Use) Write(w io.Writer) {
	var todo advice
	first, metric := "table", "AUC"
	if u.Score != nil {
		first, metric = "field", report.MetricTitle(u.Score.Metric())
		fmt.Fprintf(w, "%s: %s, on %s\n\n", text.Line(u.Job), report.Measured(u.Score.Result).Title(), of(u.Records, u.Total))
	}
	rows := [][]string{{first, "dimension", "used", "effective rank", metric + " when shuffled"}}
	for _, f := range u.Fields {
		name := show.Clip(text.Line(f.Name), 30)
		row := []string{name, "-", "-", "-", "-"}
		if d := f.Dimensions; d != nil {
			row[1], row[2], row[3] = fmt.Sprint(d.Width), fmt.Sprint(d.Used), fmt.Sprintf("%.1f", d.Effective)
		}
		if f.Shuffled != nil {
			row[4] = f.Shuffled.text()
		}
		rows = append(rows, row)
		todo.add(name, f.Advice)
	}
	writeTable(w, "lrrrr", rows)
	if len(u.Layers) > 0 {
		fmt.Fprintln(w)
		rows = [][]string{{"layer", metric + " without it"}}
		for _, l := range u.Layers {
			change := "cannot be skipped"
			if l.Skipped != nil {
				change = l.Skipped.text()
			}
			rows = append(rows, []string{l.Name, change})
			todo.add(l.Name, l.Advice)
		}
		writeTable(w, "ll", rows)
	}
	todo.write(w)
	if u.Score == nil {
		fmt.Fprintln(w, "\nAdd --data FILE or --split valid to measure the importance of each field and layer.")
	}
}

// text is the change of the metric.
func (c *Change) text() string {
	if c.Metric == eval.AUC {
		return fmt.Sprintf("%+.4f", c.AUC)
	}
	return fmt.Sprintf("%+.4f", c.Importance)
}

// Write writes for people what lies between two models.
func (v *Valley) Write(w io.Writer) {
	fmt.Fprintf(w, "Linear interpolation between the weights of the two models, on %s:\n\n", of(v.Records, v.Total))
	rows := [][]string{{"share of the second", "AUC", "log loss"}}
	for _, p := range v.Line {
		rows = append(rows, []string{fmt.Sprintf("%.0f %%", 100*p.Share), fmt.Sprintf("%.4f", p.AUC), fmt.Sprintf("%.4f", p.LogLoss)})
	}
	writeTable(w, "rrr", rows)
	if v.Matched {
		fmt.Fprintln(w, "\nThe hidden units and embeddings of the second model were first aligned with those of the first.")
	}
	fmt.Fprintln(w)
	for _, l := range show.Wrap(v.Advice, lineWidth) {
		fmt.Fprintln(w, l)
	}
}
