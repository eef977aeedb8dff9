// Package predict scores records with an exported model, and exports its embeddings.
package predict

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Options say how predictions are written.
type Options struct {
	Format   string   // json, parquet or arrow; anything else is CSV
	Keep     []string // columns to write beside the predictions
	Formulas Formulas // of those columns, in CSV
	// Reported names the split of the job that is scored, whose score the model may
	// have; empty: other data.
	Reported string
	// Part is the share of the test files to score, or of their records if there are fewer files than parts.
	Part job.Share
	// Explain adds the contribution of every column to each prediction. Background has test files to compare with, or is nil.
	Explain    bool
	Background *job.Data
	Log        *slog.Logger
	// RefusesEmpty makes a column that has gone empty an error, unless AllowEmpty has it or "*".
	RefusesEmpty bool
	AllowEmpty   []string
	// Before may be closed Predictions of the same models, whose networks and buffers are taken over.
	Before *Predictions
	// Complete, unless it is nil, returns the same records with all columns of the model, and a warning or "".
	Complete func(context.Context, job.Data) (job.Data, string, error)
	// metricsOnly leaves out the unknown values and the segments.
	metricsOnly bool
}

// Predictions scores the records of a split with a model, and computes their metrics.
type Predictions struct {
	Options
	models  *trained.Models
	head    *model.Head
	source  job.Data
	split   string
	data    *dataset.Set
	records *dataset.Split
	scorer  *network.Scorer

	to *bufio.Writer
	// labelled says that records have labels; kept returns the values of the columns
	// to keep, record by record.
	labelled   bool
	kept       func() ([]string, error, bool)
	copier     *dataset.Copier // takes the place of kept for Parquet and Arrow
	misfits    []dataset.Notice
	met        *network.Unknown
	evaluation explain.Evaluation
	asking     *asking // nil except in Answer
	worst      []report.Segment
	rows       int64
	result     eval.Result
	table      *columnar   // nil for text
	explaining *explaining // nil without Explain
}

// scored names the records that are scored in messages.
const scored = "these data"

// New opens a split of the data d, to be scored with a model or an ensemble.
func New(ctx context.Context, models *trained.Models, d job.Data, split string, o Options) (*Predictions, error) {
	parallel.SetThreads(runtime.GOMAXPROCS(0))
	if o.Part.Of > 1 {
		files, err := discovery.CountTestFiles(ctx, d)
		if err != nil {
			return nil, err
		}
		if files >= o.Part.Of { // each part then reads only its own
			d.TestShare, o.Part = o.Part, job.Share{}
		}
	}
	data, notices, err := o.open(ctx, d, split)
	if err != nil {
		return nil, err
	}
	p := &Predictions{Options: o, models: models, head: models.Members[0].Job.Head(), source: d, split: split, data: data, labelled: data.Labelled(), misfits: notices}
	p.records, _ = data.Split(split) // OpenScoring has opened it
	if p.Before = nil; o.Before != nil && o.Before.models == models {
		p.scorer = o.Before.scorer
	} else if p.scorer, err = models.Scorer(); err != nil {
		return nil, errors.Join(err, data.Close())
	}
	if p.met, err = newUnknown(models.Members[0]); err != nil {
		return nil, errors.Join(err, data.Close())
	}
	p.evaluation = explain.Evaluation{Head: p.head, Data: d, Split: split, Unknown: p.met}
	return p, nil
}

// open opens a split to be scored, and returns what Complete has to say about it.
func (o *Options) open(ctx context.Context, d job.Data, split string) (data *dataset.Set, notices []dataset.Notice, err error) {
	if o.Complete != nil {
		var warning string
		if d, warning, err = o.Complete(ctx, d); err != nil {
			return nil, nil, err
		}
		if warning != "" {
			notices = []dataset.Notice{{Text: warning}}
		}
	}
	data, err = dataset.OpenScoring(ctx, d, split, o.Log)
	return data, notices, err
}

// newUnknown returns a counter of the values that a model has no row for.
func newUnknown(m trained.Member) (*network.Unknown, error) {
	met, err := network.NewUnknown(m.Job, scored, m.Has)
	if err != nil {
		return nil, err
	}
	budget, err := report.BudgetOf(m.Manifest)
	if budget != nil {
		met.Kept = map[string]float64{}
		for _, t := range budget.Tables {
			met.Kept[t.Name] = float64(t.Kept) / float64(max(1, t.Rows))
		}
	}
	return met, err
}

// Evaluate returns the metrics that fathom predict finds on a split of the data d.
func Evaluate(ctx context.Context, models *trained.Models, d job.Data, split string) (eval.Result, error) {
	p, err := New(ctx, models, d, split, Options{Log: slog.New(slog.DiscardHandler), metricsOnly: true})
	if err != nil {
		return eval.Result{}, err
	}
	err = p.score(ctx)
	return p.result, errors.Join(err, p.Close())
}

// Close closes the data.
func (p *Predictions) Close() error { return p.data.Close() }

// Write writes one line for every record, in their order.
func (p *Predictions) Write(ctx context.Context, to *bufio.Writer) (err error) {
	p.to = to
	if p.Explain {
		if err := p.prepareExplanations(ctx); err != nil {
			return err
		}
	}
	if p.typed() && len(p.Keep) > 0 {
		if p.copier, err = dataset.NewCopier(ctx, p.source, p.Keep); err != nil {
			return err
		}
		defer p.copier.Close()
	}
	next, stop := iter.Pull2(dataset.Texts(ctx, p.source, p.Keep))
	defer stop()
	p.kept = next
	if err := p.begin(); err != nil {
		return err
	}
	if err := p.score(ctx); err != nil {
		return err
	}
	if p.table != nil {
		if err := p.table.Close(); err != nil {
			return err
		}
	}
	p.end()
	return to.Flush()
}

func (p *Predictions) typed() bool { return p.Format == "parquet" || p.Format == "arrow" }

func (p *Predictions) begin() (err error) {
	if p.Format == "json" {
		p.to.WriteString("{\"predictions\": [")
		return nil
	}
	names := slices.Concat(p.Keep, p.numberColumns(), p.labelColumns())
	if p.typed() {
		p.table, err = newColumnar(p.to, p.Format, names, len(p.numberColumns()), p.copier, p.head)
		return err
	}
	p.to.Write(append(appendCSV(nil, p.Formulas.cells(names)), '\n')) // Flush tells its error
	return nil
}

// predictionsEnd is what follows the records in JSON.
type predictionsEnd struct {
	Job         string                  `json:"job"`
	StateHash   string                  `json:"state_hash"`
	Samples     int64                   `json:"samples"`
	AUC         *report.Measure         `json:"auc,omitempty"`
	LogLoss     *float64                `json:"logloss,omitempty"`
	GAUC        float64                 `json:"gauc,omitempty"`
	Values      map[string]float64      `json:"values,omitempty"`
	Prediction  *float64                `json:"mean_prediction,omitempty"`
	Label       *float64                `json:"mean_label,omitempty"`
	Calibration *report.Calibrated      `json:"calibration,omitempty"`
	Tasks       []report.Quality        `json:"tasks,omitempty"`
	AsReported  *bool                   `json:"as_reported,omitempty"`
	Unknown     []dataset.UnknownValues `json:"unknown,omitempty"`
	Notices     []dataset.Notice        `json:"notices,omitempty"`
}

// end writes what follows the records; Flush tells the writer's error.
func (p *Predictions) end() {
	if p.Format != "json" {
		return
	}
	e := predictionsEnd{Job: p.models.Name, StateHash: p.models.Hash, Samples: p.rows, Unknown: p.met.Shares(), Notices: p.notices()}
	if p.labelled {
		q := report.Measured(p.result)
		e.AUC, e.LogLoss, e.GAUC, e.Values, e.Prediction, e.Label = &q.AUC, &q.LogLoss, q.GAUC, q.Values, q.MeanPrediction, q.MeanLabel
		if e.Tasks = q.Tasks; p.head.Plain {
			e.Calibration = &report.Calibrated{Reliability: report.ReliabilityOf(p.result.Reliability), Segments: p.worst}
		}
	}
	if warning := p.learned(); warning != "" {
		e.Notices = append(e.Notices, dataset.Notice{Text: warning})
	}
	if _, same, ok := p.compare(); ok {
		e.AsReported = &same
	}
	text, err := json.MarshalIndent(e, "", "")
	if err != nil {
		panic(fmt.Sprintf("fathom: BUG: %v", err)) // no number is infinite
	}
	// One line with a blank behind every comma and colon; line breaks of users are escaped.
	line := strings.NewReplacer("{\n", "{", "[\n", "[", "\n}", "}", "\n]", "]", "\n", " ").Replace(string(text))
	p.to.WriteString("\n], " + line[1:] + "\n")
}

// notices adds the values that the model has no row for to what the data say.
func (p *Predictions) notices() []dataset.Notice {
	return dataset.Noteworthy(slices.Concat(p.data.Notices(), p.misfits, p.met.Notices()))
}

// learned is a warning if the model has trained on the records, and otherwise empty.
func (p *Predictions) learned() string {
	return p.data.LearnedWarning(p.models.Members[0].Job, p.split, p.Reported != "")
}

// compare looks for the reported score of a split and reports whether this is it, to
// the last bit.
func (p *Predictions) compare() (reported checkpoint.Score, same, ok bool) {
	if i := slices.IndexFunc(p.models.Scores, func(s checkpoint.Score) bool { return s.Split == p.Reported }); i >= 0 {
		reported, ok = p.models.Scores[i], true
	}
	same = reported.Samples == p.result.Samples && math.Float64bits(reported.AUC) == math.Float64bits(p.result.AUC) &&
		math.Float64bits(reported.LogLoss) == math.Float64bits(p.result.LogLoss) && math.Float64bits(reported.GAUC) == math.Float64bits(p.result.GAUC) &&
		sameValues(reported.Values, p.result.Values)
	return reported, same, ok && p.labelled
}

// sameValues compares the other metrics. Releases up to 0.4 have reported no NDCG within groups.
func sameValues(reported, found map[string]float64) bool {
	if _, has := reported[eval.NDCG]; !has {
		found = maps.Clone(found)
		delete(found, eval.NDCG)
	}
	return maps.Equal(reported, found)
}

// Summary returns the metrics as lines of text.
func (p *Predictions) Summary() (lines []string) {
	line := fmt.Sprintf("%s: %s records", p.models.Name, show.Grouped(uint64(p.rows)))
	if !p.labelled {
		lines = append(lines, line+", no labels")
	} else if q := report.Measured(p.result); len(q.Tasks) > 0 {
		lines = append([]string{line}, q.TaskLines()...)
	} else {
		if q.Samples < uint64(p.rows) {
			line += fmt.Sprintf(", %s with a label", show.Grouped(q.Samples))
		}
		if q.AUC.Defined() {
			line += ", AUC " + digits(p.result.AUC)
		}
		line += ", log loss " + digits(q.LogLoss)
		if p.result.GroupedSamples > 0 {
			line += ", AUC within groups " + digits(p.result.GAUC)
		}
		line += q.Others(digits)
		prediction, label := q.Calibration()
		lines = append(lines, line, fmt.Sprintf("mean prediction %s, mean label %s", prediction, label))
		lines = append(lines, report.SegmentLines(p.worst)...)
	}
	if _, same, ok := p.compare(); ok && same {
		lines = append(lines, "the score that was reported when it was trained, to the last bit")
	}
	return lines
}

// Warnings returns what is wrong with the metrics, and what is unusual in the data.
func (p *Predictions) Warnings() (all []string) {
	if p.labelled {
		all = report.Measured(p.result).Faults(scored)
	}
	if warning := p.learned(); warning != "" {
		all = append(all, warning)
	}
	for _, n := range p.notices() {
		all = append(all, n.String())
	}
	if reported, same, ok := p.compare(); ok && !same {
		all = append(all, fmt.Sprintf("not the score reported when it was trained: %s records, AUC %s, log loss %s; are the data the same?",
			show.Grouped(reported.Samples), digits(reported.AUC), digits(reported.LogLoss)))
	}
	return all
}

// digits is a float64 in full.
func digits(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }
