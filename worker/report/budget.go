package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained"
)

// Budget compares a model that was fitted into a serving budget with the full one. The model's manifest has it.
type Budget struct {
	// Size is the budget as it was given, and Limit what it leaves for the tables.
	Size    string      `json:"budget"`
	Limit   int64       `json:"table_bytes_limit"`
	Full    BudgetModel `json:"full"`
	Compact BudgetModel `json:"exported"`
	// Difference is Compact minus Full.
	Difference Difference    `json:"difference"`
	Tables     []BudgetTable `json:"tables"`
	// Score is there if the main metric is not the AUC.
	Score frontier.Score `json:"score,omitzero"`
	// BeforeFinalStage says that the scores are those of the same shape and bits before the model's final stage.
	BeforeFinalStage bool `json:"before_final_stage,omitempty"`
	// Chose says that the records of the scores have had a part in choosing the model.
	Chose bool `json:"records_chose_it,omitempty"`
}

// BudgetModel is one of the two.
type BudgetModel struct {
	// TableBytes is the size of the tables' files, and FileBytes that with the network. ServeBytes is what they take in fathom serve.
	TableBytes int64 `json:"table_file_bytes"`
	FileBytes  int64 `json:"file_bytes"`
	ServeBytes int64 `json:"serve_bytes"`
	Quality
}

// BudgetTable is what a table has got.
type BudgetTable struct {
	Name  string `json:"name"`
	Rows  int64  `json:"rows"`
	Kept  int64  `json:"kept"`
	Bytes int64  `json:"bytes"`
	// Width is the dimension of its embeddings. Components is the most numbers that a row is stored with, and Bits what those take
	// on average. A manifest has the components as its width, which BudgetOf corrects.
	Width      int     `json:"width"`
	Components int     `json:"components,omitempty"`
	Bits       float32 `json:"bits"`
	// FalseMatches is the probability that a value without a row reads that of another.
	FalseMatches float32 `json:"false_match_rate"`
	LeftOut      string  `json:"left_out,omitempty"`
}

// The values of BudgetTable.LeftOut.
const (
	LeftHarmful = "harmful"
	LeftUnknown = "nearly always unknown"
)

// Difference is that of two models' scores on the same records. The margins are those of 95 % confidence intervals.
type Difference struct {
	Split         string  `json:"split"`
	AUC           Measure `json:"auc"`
	AUCMargin     Measure `json:"auc_margin"`
	LogLoss       float64 `json:"logloss"`
	LogLossMargin Measure `json:"logloss_margin"`
}

// SizesOf returns those of an artifact.
func SizesOf(m *artifact.Manifest) BudgetModel {
	s := BudgetModel{ServeBytes: m.Dense.Bytes}
	for _, t := range m.Tables {
		s.TableBytes, s.ServeBytes = s.TableBytes+t.File.Bytes, s.ServeBytes+t.ServedBytes()
	}
	s.FileBytes = s.TableBytes + m.Dense.Bytes
	if m.Compact() {
		s.ServeBytes = s.TableBytes + decodedBytes(m)
	}
	return s
}

// BudgetOf returns what a manifest says of its budget, or nil if it has none.
func BudgetOf(m *artifact.Manifest) (b *Budget, err error) {
	if len(m.Budget) > 0 {
		err = json.Unmarshal(m.Budget, &b)
	}
	for i := 0; b != nil && i < min(len(b.Tables), len(m.Tables)); i++ {
		t := &b.Tables[i]
		t.Components = t.Width
		_, t.Width = trained.VectorIn(m.Tables[i].Schema)
	}
	return b, err
}

// AddArtifact adds the exported model in dir to a result.
func (r *Result) AddArtifact(dir string, m *artifact.Manifest) (err error) {
	r.Artifact = ArtifactOf(dir, m)
	if r.Budget, err = BudgetOf(m); r.Budget.Warning() != "" {
		r.Warnings = append(r.Warnings, r.Budget.Warning())
	}
	return err
}

// tolerableAUC is what a budget may cost without a warning.
const tolerableAUC = 0.002

// Warning says if the budget, which may be nil, clearly costs accuracy.
func (b *Budget) Warning() string {
	if b == nil || b.Difference.Split == "train" {
		return ""
	}
	metric, worse, tolerable := eval.AUC, -float64(b.Difference.AUC), max(tolerableAUC, float64(b.Difference.AUCMargin))
	if s := b.Score; s.Metric != "" {
		metric, worse, tolerable = s.Metric, s.Worse(), max(s.Tolerance(), s.Margin)
	}
	if !(worse > tolerable) {
		return ""
	}
	return fmt.Sprintf("the budget of %s costs %.4f %s; fathom export --checkpoint DIR --serving-budget SIZE tries a larger one without training again", b.Size, worse, MetricTitle(metric))
}

// String sums it up in one line.
func (b *Budget) String() string {
	full, compact := b.Full.Quality, b.Compact.Quality
	if len(full.Tasks) == 1 {
		full, compact = full.Tasks[0], compact.Tasks[0]
	}
	metric, _ := full.Headline()
	line := fmt.Sprintf("budget %s: files of %s instead of %s, %s %s %s instead of %s", b.Size,
		show.Bytes(b.Compact.FileBytes), show.Bytes(b.Full.FileBytes), b.Difference.Split, MetricTitle(metric), compact.Cell(metric), full.Cell(metric))
	if b.Chose {
		line += " " + choseCaveat
	}
	return line
}

// choseCaveat follows a score that is not independent.
const choseCaveat = "(on records that helped to choose this model)"

// modelRows compare the two models. A frontier has their sizes, so only a budget without one needs withSizes.
func (b *Budget) modelRows(withSizes bool) [][]string {
	size := func(name string, full, compact int64) []string {
		return []string{name, show.Bytes(full), show.Bytes(compact), fmt.Sprintf("%.1f %%", 100*float64(compact)/float64(full)), ""}
	}
	d := b.Difference
	rows := [][]string{{"budget " + b.Size, "full model", "exported", "compared", "95 % interval"},
		size("memory in serve", b.Full.ServeBytes, b.Compact.ServeBytes),
		{d.Split + " auc", precise("%.5f", b.Full.AUC), precise("%.5f", b.Compact.AUC), precise("%+.5f", d.AUC), precise("+- %.5f", d.AUCMargin)},
		{d.Split + " log loss", fmt.Sprintf("%.5f", b.Full.LogLoss), fmt.Sprintf("%.5f", b.Compact.LogLoss), fmt.Sprintf("%+.5f", d.LogLoss), precise("+- %.5f", d.LogLossMargin)}}
	if withSizes {
		rows = slices.Insert(rows, 1, size("tables", b.Full.TableBytes, b.Compact.TableBytes))
	}
	for _, t := range b.Full.Tasks {
		metric, full := t.Headline()
		_, compact := b.Compact.Of(t.Task).Headline()
		rows = append(rows, []string{"  " + show.Clip(t.Task, 14) + " " + metric, precise("%.5g", full), precise("%.5g", compact), precise("%+.2g", compact-full), ""})
	}
	return rows
}

func precise(format string, m Measure) string {
	if !m.Defined() {
		return "-"
	}
	return fmt.Sprintf(format, float64(m))
}

// tableRows lists the largest tables.
func (b *Budget) tableRows() [][]string {
	const most, nameWidth = 20, 60
	rows := [][]string{{"largest tables", "rows", "kept", "dimension", "bits a row", "size"}}
	sorted := slices.SortedStableFunc(slices.Values(b.Tables), func(x, y BudgetTable) int { return cmp.Compare(y.Bytes, x.Bytes) })
	for _, t := range sorted[:min(most, len(sorted))] {
		rows = append(rows, []string{show.Clip(text.Line(t.Name), nameWidth), show.Grouped(t.Rows), show.Grouped(t.Kept), fmt.Sprint(t.Width),
			fmt.Sprintf("%.0f", 8*float64(t.Bytes)/float64(max(1, t.Kept))), show.Bytes(t.Bytes)})
	}
	return rows
}

func (b *Budget) notes() (notes []string) {
	var most float32
	if b.BeforeFinalStage {
		notes = append(notes, "The sizes are those after the final stage, and the scores those before it.")
	}
	if b.Chose {
		notes = append(notes, "These records have helped to choose the model, so later ones may show a larger loss. Test files give an independent score.")
	}
	if b.Difference.Split == "train" {
		notes = append(notes, "The model has trained on the records of these scores, so they only compare the two models. After a final stage, the run's working directory has the checkpoint that held-out records can judge.")
	}
	for _, t := range b.Tables {
		if most = max(most, t.FalseMatches); t.LeftOut != "" {
			notes = append(notes, fmt.Sprintf("%s keeps no rows: on the validation split it is %s.", text.Line(t.Name), t.LeftOut))
		}
	}
	return append(notes, fmt.Sprintf("Keys are shortened, so up to %.2g %% of unknown values match another value's row.", 100*most))
}

// Lines is the report for a terminal, after an empty line. The budget may be nil.
func (b *Budget) Lines() []string { return b.lines(true) }

// SmallLines show a budget and its frontier in a terminal, after an empty line. Either may be nil. fields bounds the listed fields.
func SmallLines(b *Budget, f *frontier.Frontier, fields int) []string {
	return append(b.lines(f == nil), frontierLines(f, fields)...)
}

func (b *Budget) lines(withSizes bool) []string {
	if b == nil {
		return nil
	}
	lines := append([]string{""}, show.Columns("lrrrr", b.modelRows(withSizes))...)
	for _, note := range b.notes() {
		lines = append(lines, show.Wrap(note, 80)...)
	}
	return lines
}
