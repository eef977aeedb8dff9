package report

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/newfile"
)

// PageFile is the page of a run beside its result.json.
const PageFile = "report.html"

//go:embed page.html.tmpl
var pageText string

var pageTemplate = template.Must(template.New(PageFile).Parse(pageText))

// Run is a training with what is kept of its course.
type Run struct {
	Result  *Result         `json:"result"`
	Scores  []Score         `json:"scores"`
	Moments []Moment        `json:"moments"`
	Fields  []FieldNorms    `json:"fields,omitempty"`
	Spec    json.RawMessage `json:"spec"` // of the job, resolved
	// ID names a run that is kept: the beginning of its file's name.
	ID string `json:"-"`
	// Name is how the user knows the run, if its job's name does not tell it from others.
	Name string `json:"-"`
	// Outcome replaces "done" on the page, for a job of a follower whose model is not used.
	Outcome string `json:"-"`
	// state is how a job is that goes on; nil: it is done.
	state *state
}

func (r *Run) name() string { return cmp.Or(r.Name, r.Result.Job) }

// Page is what a browser shows: a section for every run.
type Page struct {
	Title string
	Runs  []*Run
	// Live is there while the page goes on.
	Live *Live
	// Days is the history of a follower.
	Days []Day
}

// Write writes the page.
func (p *Page) Write(w io.Writer) error {
	page := struct {
		Title    string
		Live     *Live
		Compared *comparison
		Days     *daysSection
		Sections []section
	}{Title: p.Title, Live: p.Live, Days: newDaysSection(p.Days)}
	if len(p.Runs) > 1 {
		page.Compared = compare(p.Runs)
	}
	for _, r := range p.Runs {
		page.Sections = append(page.Sections, newSection(r))
	}
	return pageTemplate.Execute(w, page)
}

// WriteFile writes the page to a file.
func (p *Page) WriteFile(path string) error { return newfile.Write(path, p.Write) }

// section is one trained model. Tables are rows of cells, the first row being
// the head.
type section struct {
	// Small has the tables of a budget and of a comparison.
	Small      [][][]string
	SmallNotes []string
	Frontier   *plot

	ID       string // by which the page links to it
	Name     string
	Phase    string
	Tiles    []tile
	Warnings []string
	Notes    []string
	Scores   [][]string
	// Tasks has a table for each split in the place of Scores.
	Tasks   [][][]string
	Network *drawing
	// Groups has the metrics within groups.
	Groups [][]string
	// Simple compares the model with the simple baselines.
	Simple      [][]string
	SimpleNotes []string
	Importance  *importanceChart
	Tables      [][]string
	IDs         [][]string
	Costs       [][]string
	State       *state // of a job that goes on
	Curves      []*plot
	Fields      [][]fieldLine // in tables beside each other
	Has         columns       // of Fields
	// Reliability and Segments show the calibration.
	Reliability *plot
	Segments    [][]string
	// FieldNote says which fields are left out.
	FieldNote string
	// What follows is of a job in the order of time.
	Parts     [][]string
	PartNote  string
	PartPlots []*plot
	// What follows is of a search.
	Budget    []string
	Pareto    *plot
	Baselines [][]string
	Widths    *bars
	Clusters  [][][]string // tables with a head
	Kept      []keptField
	// Counted is how many training records the values were counted in.
	Counted string
}

// keptField is how many values of a field are kept, by how often they occur.
type keptField struct {
	Name   string
	Kept   string // of all rows
	Shares []keptShare
}

// keptShare is one group of values.
type keptShare struct {
	Label   string // how often they occur
	Percent float64
	Text    string
}

// tile is a number that matters.
type tile struct{ Value, Label string }

func newSection(run *Run) section {
	r := run.Result
	s := section{ID: cmp.Or(run.ID, run.name()), Name: run.name(), Phase: cmp.Or(run.Outcome, "done"), Tiles: run.tiles(), State: run.state, Scores: r.measured().scoreRows(), Tables: r.tableRows(), IDs: idRows(r.IDs), Costs: r.costRows(), Curves: curves(run.Scores, run.Moments)}
	if s.Tasks, s.Network = r.measured().taskTables(), networkOf(run.Spec); len(s.Tasks) > 0 {
		s.Scores = nil
	}
	s.Groups = r.measured().groupRows()
	if note := r.finalNote(); note != "" {
		s.Notes = append(s.Notes, "The "+strings.TrimPrefix(note, "final stage: the ")+".")
	}
	s.addExported(r)
	for _, p := range s.Curves {
		p.ID = s.ID + "/" + p.ID
	}
	if run.state != nil {
		s.Phase = run.state.Phase
		s.Warnings = append(s.Warnings, run.state.Warnings...)
	} else {
		s.Notes = append(s.Notes, "model hash "+r.ModelHash)
	}
	if kept := r.keptModel(); kept != "" && run.state == nil {
		s.Notes = append(s.Notes, "Kept: "+kept+".")
	}
	if r.Stopped != "" {
		s.Notes = append(s.Notes, "Stopped early: "+r.Stopped+".")
	}
	if share, ok := r.teacherShare(); ok {
		s.Notes = append(s.Notes, fmt.Sprintf("The hidden model of the data reaches a test AUC of %.4f; this is %.0f %% of the way from 0.5 to there.", r.TeacherAUC, 100*share))
	}
	if len(r.Restarts) > 0 {
		s.Warnings = append(s.Warnings, "Processes ended and were started again: "+restartList(r.Restarts)+".")
	}
	s.Warnings = append(s.Warnings, r.Warnings...)
	if r.Gate != nil {
		for _, reason := range r.Gate.Reasons() {
			s.Warnings = append(s.Warnings, "Publishing gate: "+reason)
		}
	}
	for _, n := range r.Notices {
		if n.Field+n.Split+n.File == "" { // it sums up
			s.Notes = append(s.Notes, "Data: "+n.String())
		} else {
			s.Warnings = append(s.Warnings, "Data: "+n.String())
		}
	}
	if run.state == nil {
		s.Simple, s.SimpleNotes, s.Importance = r.comparisonRows(), r.comparisonNotes(), r.Importance.chart(featuresShown)
	}
	if c := r.Recommender; c != nil {
		s.Scores, s.Tasks, s.SimpleNotes = nil, c.tables(), append(c.notes(), "the curves are those of the towers alone")
	}
	if b := r.Budget; b != nil {
		s.Small, s.SmallNotes = [][][]string{b.modelRows(r.Frontier == nil), b.tableRows()}, b.notes()
		if !r.shrunk() { // release 0.9 has kept the run
			s.SmallNotes = append(s.SmallNotes, "All other scores on this page are those of the full model.")
		}
	}
	if r.Frontier != nil {
		s.addFrontier(r.Frontier)
	}
	if rows := r.comparedRows(); rows != nil {
		s.Small = append(s.Small, rows)
	}
	s.SmallNotes = append(s.SmallNotes, r.comparedNotes()...)
	s.addFields(run)
	if c := r.Calibration; c != nil && len(c.Reliability) > 1 {
		s.Reliability, s.Segments = c.diagram(), c.segmentRows()
		s.Reliability.ID = s.ID + "/reliability"
	}
	if r.Artifact != nil {
		s.Notes = append(s.Notes, "Exported: "+r.Artifact.Sizes()+" in "+r.Artifact.Dir+".")
	}
	rows, earlier := partRows(r.Parts, partsShown)
	if s.Parts, s.PartPlots = rows, partPlots(r.Parts); earlier > 0 {
		s.PartNote = fmt.Sprintf("These are the last; result.json has the %s before them, too.", show.Grouped(uint64(earlier)))
	}
	if r.Search != nil && r.Search.Best != nil {
		s.Budget, s.Widths = append(budgetLines(r.Search), r.verdicts()...), widthBars(r.Search)
		if !r.Search.ByRule {
			s.Pareto = paretoPlot(r.Search)
			s.Pareto.ID = s.ID + "/front"
		}
		s.Baselines, s.Kept, s.Clusters = baselineRows(r), r.keptFields(), clusterTables(r.Search)
		if len(s.Kept) > 0 && len(r.Kept) > 0 {
			s.Counted = show.Grouped(uint64(r.Kept[0].Records))
		}
	}
	return s
}

// tiles are the numbers that people look at first.
func (r *Run) tiles() (all []tile) {
	add := func(there bool, label, format string, args ...any) {
		if there {
			all = append(all, tile{fmt.Sprintf(format, args...), label})
		}
	}
	for _, split := range splitOrder {
		if c := r.Result.Recommender; c != nil {
			label := fmt.Sprint("recall@", c.K)
			if c.Methods[0].Method == FullModel {
				label += " of the " + FullModel
			}
			add(true, label, "%.4f", c.Methods[0].Recall)
			break
		}
		q, ok := r.Result.Metrics[split]
		for _, t := range q.Tasks[:min(len(q.Tasks), 3)] {
			metric, v := t.Headline()
			add(v.Defined(), split+" "+metric+" of "+t.Task, "%s", Figure(float64(v)))
		}
		ok = ok && len(q.Tasks) == 0
		add(ok && q.AUC.Defined(), split+" AUC", "%s", q.AUC)
		add(ok, split+" log loss", "%.4f", q.LogLoss)
	}
	if r.state != nil {
		return append(r.state.Facts, all...)
	}
	add(r.Result.Steps > 0, "steps", "%s", show.Grouped(r.Result.Steps))
	add(r.Result.SamplesPerSecond > 0, "samples/s", "%s", show.Rate(r.Result.SamplesPerSecond))
	add(r.Result.WallSeconds > 0, "from start to end", "%s", show.Seconds(r.Result.WallSeconds))
	return all
}

// scoreRows and tableRows have a head; the tables on the terminal are made of them,
// too.
func (r *Result) scoreRows() [][]string {
	rows := [][]string{{"split", "records", "auc", "log loss", "mean prediction", "mean label"}}
	for _, split := range splitOrder {
		if q, ok := r.Metrics[split]; ok {
			prediction, label := q.Calibration()
			rows = append(rows, []string{split, show.Grouped(q.Samples), q.AUC.String(), fmt.Sprintf("%.4f", q.LogLoss), prediction, label})
		}
	}
	return rows
}

func (r *Result) tableRows() [][]string {
	rows := [][]string{{"table", "rows", "parameters", "bytes", "in training"}}
	var parameters, size, state uint64
	for _, t := range r.Tables {
		count := ""
		if t.Rows > 0 {
			count = show.Grouped(t.Rows)
		}
		rows = append(rows, []string{t.Name, count, show.Grouped(t.Parameters), show.Bytes(t.Bytes), show.Bytes(t.StateBytes)})
		parameters, size, state = parameters+t.Parameters, size+t.Bytes, state+t.StateBytes
	}
	if len(r.Tables) > 1 {
		rows = append(rows, []string{"all", "", show.Grouped(parameters), show.Bytes(size), show.Bytes(state)})
	}
	return rows
}

// costRows are processor times: by role, and of a search by what was done.
func (r *Result) costRows() [][]string {
	rows := [][]string{{"what", "processor time"}}
	for _, role := range slices.Sorted(maps.Keys(r.CPUSeconds)) {
		rows = append(rows, []string{role, show.Seconds(r.CPUSeconds[role])})
	}
	if r.Search == nil || len(r.Search.CPUSeconds) == 0 {
		return rows
	}
	rest := r.CPUSeconds["ps"] + r.CPUSeconds["worker"]
	for _, phase := range []string{"supernet", "search"} {
		if t, ok := r.Search.CPUSeconds[phase]; ok {
			rows = append(rows, []string{"servers and workers: " + phase, show.Seconds(t)})
			rest -= t
		}
	}
	return append(rows, []string{"servers and workers: the rest, with retraining", show.Seconds(max(0, rest))})
}
