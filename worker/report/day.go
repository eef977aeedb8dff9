package report

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Day is an entry of a follower's history: the records of one day, or of a shorter period, how well the served model
// predicted them before it was trained on them, and what became of them. docs/formats/models.md describes its members.
type Day struct {
	Part
	// Time is that of its newest records, if it is known.
	Time time.Time `json:"time,omitzero"`
	// Files counts its files. The day has the outcome of File, which is one of them.
	Files uint64 `json:"files"`
	File  string `json:"file,omitempty"`
	Late  bool   `json:"late,omitempty"`
	// LabelRate is nil if the gate has not measured it, if the labels are not binary, and while the labels are Pending.
	LabelRate *float64 `json:"label_rate,omitempty"`
	Pending   bool     `json:"labels_pending,omitempty"`
	// Split is where the scores are from: train, or without the gate a held-out split that the new model has scored.
	Split string `json:"split,omitempty"`
	// OfFullModel says that the scores are those of the trained model, of which a budget serves a smaller copy.
	OfFullModel bool `json:"of_full_model,omitempty"`
	// Link is the number of the link that has its files, and ScoredIn that of the link whose job has measured it.
	Link     uint64 `json:"link"`
	ScoredIn uint64 `json:"scored_in,omitempty"`
	// Trained is when its job ended.
	Trained time.Time  `json:"trained,omitzero"`
	Outcome DayOutcome `json:"outcome"`
	// Model is the first one that has learned it, or empty.
	Model string `json:"model"`
	Why   string `json:"why,omitempty"`
	Note  string `json:"note,omitempty"`
	// Unusual is what stands out from the days before it.
	Unusual []string `json:"unusual,omitempty"`
}

// DayOutcome is what has become of a Day.
type DayOutcome string

// The outcomes.
const (
	DayPublished  DayOutcome = "published"
	DayWaiting    DayOutcome = "waiting"
	DayHeldBack   DayOutcome = "held_back"
	DayUnusual    DayOutcome = "unusual"
	DaySetAside   DayOutcome = "set_aside"
	DayLeftOut    DayOutcome = "left_out"
	DayRolledBack DayOutcome = "rolled_back"
)

// DaysOf returns the history that a coordinator has told, oldest first. One of an earlier release tells none.
func DaysOf(f *proto.Follower) ([]Day, error) {
	days := []Day{}
	if len(f.GetHistory()) == 0 {
		return days, nil
	}
	if err := json.Unmarshal(f.GetHistory(), &days); err != nil {
		return nil, fmt.Errorf("history of %s from the coordinator: %w", f.GetName(), err)
	}
	return days, nil
}

// Served reports whether the day has scores of the model that was served then.
func (d Day) Served() bool { return d.Quality != nil && d.Split == "train" }

// Label names the day with the number of its files.
func (d Day) Label() string {
	if d.Files > 1 {
		return fmt.Sprintf("%s (%s files)", d.Name, show.Grouped(d.Files))
	}
	return d.Name
}

// Figures puts the measurements into words.
func (d Day) Figures() string {
	var words []string
	if d.Records > 0 {
		words = append(words, show.Grouped(d.Records)+" records")
	}
	if d.LabelRate != nil {
		words = append(words, fmt.Sprintf("label rate %.4f", *d.LabelRate))
	}
	if d.Pending {
		words = append(words, "labels still to come")
	}
	if d.Quality != nil {
		who := "served"
		if !d.Served() {
			who = "held-out"
		}
		metric, _ := d.Headline()
		words = append(words, fmt.Sprintf("%s %s %s", who, MetricTitle(metric), d.Cell(metric)))
	}
	if d.Calibration > 0 {
		words = append(words, fmt.Sprintf("calibration ratio %.2f", d.Calibration))
	}
	if len(d.Unusual) > 0 {
		return fmt.Sprintf("%s (%s)", strings.Join(words, ", "), strings.Join(d.Unusual, ", "))
	}
	return strings.Join(words, ", ")
}

// outcome is the Outcome for people.
func (d Day) outcome() string {
	switch d.Outcome {
	case DayPublished:
		return "model " + d.Model
	case DaySetAside: // for people, days that are held back or left out are set aside too
		return "failed"
	}
	return strings.ReplaceAll(string(d.Outcome), "_", " ")
}

// remarks are all that the figures and the outcome do not say.
func (d Day) remarks() string {
	var all []string
	if d.Note != "" {
		all = append(all, "NOTE: "+d.Note)
	}
	if d.Why != "" {
		all = append(all, d.Why)
	}
	if d.Late {
		all = append(all, "came late")
	}
	if d.Pending {
		all = append(all, "labels still to come")
	}
	if d.Quality != nil && !d.Served() {
		all = append(all, "scores of the new model on held-out records")
	}
	return strings.Join(append(all, d.Unusual...), "; ")
}

// daysShown is how many days a table has.
const daysShown = 30

// mainMetric is the headline of the newest day that has one.
func mainMetric(days []Day) string {
	metric, _ := Quality{}.Headline()
	for _, d := range days {
		if d.Quality != nil {
			metric, _ = d.Headline()
		}
	}
	return metric
}

// meanLabel is that of the scored records if the first task is a regression, and otherwise nil.
func (d Day) meanLabel() *float64 {
	if d.Quality == nil || d.LabelRate != nil || len(d.Tasks) == 0 {
		return nil
	}
	if _, regression := d.Tasks[0].Values[eval.RMSE]; !regression {
		return nil
	}
	return d.Tasks[0].MeanLabel
}

// dayRows is a table of the newest days, with a head.
func dayRows(days []Day) [][]string {
	metric := mainMetric(days)
	rows := [][]string{{"day", "records", "label rate", metric, "log loss", "calibration", "outcome", ""}}
	if slices.ContainsFunc(days, func(d Day) bool { return d.meanLabel() != nil }) {
		rows[0][2], rows[0][4] = "mean label", "loss"
	}
	for _, d := range days[max(0, len(days)-daysShown):] {
		row := []string{d.Label(), "-", "-", "-", "-", "-", d.outcome(), d.remarks()}
		if d.Records > 0 {
			row[1] = show.Grouped(d.Records)
		}
		if d.LabelRate != nil {
			row[2] = fmt.Sprintf("%.4f", *d.LabelRate)
		}
		if mean := d.meanLabel(); mean != nil {
			row[2] = fmt.Sprintf("%.5g", *mean)
		}
		if d.Quality != nil {
			row[3] = d.Cell(metric)
		}
		if d.Quality != nil && d.LogLoss != 0 { // an event log has none, and earlier releases have kept none
			row[4] = fmt.Sprintf("%.4f", d.LogLoss)
		}
		if d.Calibration > 0 {
			row[5] = fmt.Sprintf("%.2f", d.Calibration)
		}
		rows = append(rows, row)
	}
	return rows
}

// dayLegend explains the table of the days.
func dayLegend(days []Day) string {
	model := "served model"
	if slices.ContainsFunc(days, func(d Day) bool { return d.OfFullModel }) {
		model = "full model, which the budget shrinks for serving"
	}
	return "The scores are those of the " + model + ", before it was trained on the day. The calibration ratio is its mean prediction over the label rate."
}

// DayLines is the table of the newest days, with one line for each. It is empty without any.
func DayLines(days []Day) []string {
	if len(days) == 0 {
		return nil
	}
	return append(show.Columns("lrrrrrll", dayRows(days)), dayLegend(days))
}

// NarrowDayLines is DayLines for about 80 columns. The days lose the parts of their paths that all share. Remarks stand below
// their day, and a note only below the first day that has it.
func NarrowDayLines(days []Day) (lines []string) {
	if len(days) == 0 {
		return nil
	}
	days = slices.Clone(days[max(0, len(days)-daysShown):])
	shortenNames(days)
	rows := dayRows(days)
	for i, row := range rows {
		rows[i] = row[:len(row)-1]
	}
	rows[0][5] = "ratio" // "calibration" would make the table too wide
	table := show.Columns("lrrrrrl", rows)
	lines = append(lines, table[0])
	noted := map[string]bool{}
	for i, d := range days {
		lines = append(lines, table[1+i])
		if noted[d.Note] {
			d.Note = ""
		}
		noted[d.Note] = true
		if remarks := d.remarks(); remarks != "" {
			lines = append(lines, "  "+text.Line(remarks))
		}
	}
	return append(lines, dayLegend(days))
}

// shortenNames drops the name of the file and the leading folders, as far as all days have the same.
func shortenNames(days []Day) {
	drop := func(cut func(name, part string) (string, bool), part string) bool {
		for _, d := range days {
			if _, has := cut(d.Name, part); !has {
				return false
			}
		}
		for i := range days {
			days[i].Name, _ = cut(days[i].Name, part)
		}
		return true
	}
	if first := days[0].Name; first != days[len(days)-1].Name {
		drop(strings.CutSuffix, "/"+path.Base(first))
		for more := true; more; {
			folder, _, _ := strings.Cut(days[0].Name, "/")
			more = drop(strings.CutPrefix, folder+"/")
		}
	}
}
