package predict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Question is what fathom evaluate asks about a model.
type Question struct {
	// By are the columns whose values are segments.
	By         []string
	Thresholds []float64
	// Other has the predictions of a second model for the same records, and Name says which that is. Instead, Scores may name
	// a column for each prediction.
	Other  *Predictions
	Name   string
	Scores []string
	// FeedbackDelay asks for the scores of a server whose labels come so late, against the frozen ones. It may be nil.
	FeedbackDelay *time.Duration
	// Warnings are about the terms of the question.
	Warnings []string
}

// Columns returns those that the data must show (job.Data.Shown).
func (q *Question) Columns() []string { return slices.Concat(q.By, q.Scores) }

// asking is the state of a Question.
type asking struct {
	*Question
	records *dataset.Split
	texts   func() ([]string, error, bool)
	source  job.Data
	// corrected has the scores of a replay, or is nil.
	corrected []float32
}

// CheckEvaluable refuses a model that Answer is not for.
func CheckEvaluable(models *trained.Models) error {
	if models.Members[0].Job.Spec.Data.Retrieval() != nil {
		return fault.Input(fmt.Errorf("model %s recommends items, so it is judged by its lists: use fathom recommend --measure", models.Name))
	}
	return nil
}

// Answer scores all records and measures the predictions.
func (p *Predictions) Answer(ctx context.Context, q *Question) (_ *report.Evaluation, err error) {
	if err := p.check(q); err != nil {
		return nil, fault.Input(err)
	}
	details, err := p.survey(ctx, q)
	if err != nil {
		return nil, err
	}
	p.evaluation.Detail(details)
	defer func() { err = errors.Join(err, p.evaluation.Close()) }()
	p.met.Reset()
	next, stop := iter.Pull2(p.records.Texts(ctx))
	defer stop()
	p.asking = &asking{Question: q, records: p.records, texts: next, source: p.source}
	if q.FeedbackDelay != nil {
		if p.asking.corrected, err = p.replay(ctx, q); err != nil {
			return nil, err
		}
	}
	if err := p.score(ctx); err != nil {
		return nil, err
	}
	r, err := p.evaluation.Result()
	if err != nil {
		return nil, err
	}
	if len(r.Rows) == 0 {
		return nil, fault.Input(errors.New("no record has both a label and a weight above 0"))
	}
	r.Job, r.StateHash = p.models.Name, p.models.Hash
	if warning := p.learned(); warning != "" {
		r.Learned = true
		r.Warnings = append(r.Warnings, warning)
	}
	if q.Other != nil && q.Other.learned() != "" {
		r.Learned = true
		r.Warnings = append(r.Warnings, q.Name+": "+q.Other.learned())
	}
	r.Warnings = slices.Concat(r.Warnings, q.Warnings, report.Measured(p.result).Faults(scored), report.SegmentLines(p.worst))
	if p.source.Weight != "" && r.Weight == "" {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the records lack the column %q, so the metrics have no weights", p.source.Weight))
	}
	for _, n := range p.notices() {
		r.Warnings = append(r.Warnings, n.String())
	}
	return r, nil
}

// check refuses a question that the data or the other model cannot answer.
func (p *Predictions) check(q *Question) error {
	if !p.labelled {
		return fmt.Errorf("the records have no labels, which all metrics need: add the column %s", strings.Join(p.source.LabelColumns(), " or "))
	}
	if len(q.Scores) > 0 && len(q.Scores) != p.head.Width {
		return fmt.Errorf("--against-column: name one column for each prediction of the model, in this order: %s", strings.Join(p.head.Columns(), ", "))
	}
	if q.Other == nil {
		return nil
	}
	own, other := p.head, q.Other.head
	renamed := own.Width == 1 && other.Width == 1
	sameTypes := slices.EqualFunc(own.Outputs, other.Outputs, func(a, b model.Output) bool { return a.Type == b.Type })
	if !sameTypes || !renamed && !slices.Equal(own.Columns(), other.Columns()) {
		return fmt.Errorf("--against: the two models must have the same tasks, and they predict %s and %s", described(own), described(other))
	}
	if theirs := q.Other.records; theirs.Rows() != p.records.Rows() {
		return fmt.Errorf("--against: the two models read %d and %d records: %s", p.records.Rows(), theirs.Rows(), sameRecords(p.source, q.Other.source))
	}
	return nil
}

// sameRecords says how two models can be compared whose splits differ.
func sameRecords(own, other job.Data) string {
	const onFile = "compare them on one file, with --data"
	columns, theirs := own.IdentityColumns(), other.IdentityColumns()
	shared := slices.DeleteFunc(slices.Clone(columns), func(c string) bool { return !slices.Contains(theirs, c) })
	if !own.Holdout.Random() || !other.Holdout.Random() || slices.Equal(columns, theirs) || len(shared) == 0 {
		return onFile
	}
	return fmt.Sprintf("a random holdout goes by the columns that a model reads, so each has trained on the other's. "+
		"Train a model that reads further columns again with --set 'data.identity.columns=[%s]', or %s", strings.Join(shared, ", "), onFile)
}

func described(h *model.Head) string {
	var tasks []string
	for _, o := range h.Tasks() {
		tasks = append(tasks, o.Name+" ("+o.Type+")")
	}
	return strings.Join(tasks, ", ")
}

// survey finds the values of the columns and the fields with new ids.
func (p *Predictions) survey(ctx context.Context, q *Question) (*explain.Details, error) {
	d := &explain.Details{Thresholds: q.Thresholds, Against: q.Name}
	if len(q.Scores) > 0 {
		d.Against = "column " + strings.Join(q.Scores, ", ")
	}
	if q.FeedbackDelay != nil {
		d.Against = "the model without feedback"
	}
	const pieces, pieceRows = 16, 1024
	var b dataset.Batch
	for lo := int64(0); lo < p.records.Rows(); lo += max(pieceRows, p.records.Rows()/pieces) {
		if err := p.records.Read(ctx, &b, lo, min(lo+pieceRows, p.records.Rows())); err != nil {
			return nil, err
		}
		if err := p.met.Add(&b); err != nil {
			return nil, err
		}
	}
	if len(b.Groups) > 0 {
		d.Group = p.source.Group
	}
	if len(b.Samples) > 0 {
		d.Weight = p.source.Weight
	}
	if len(q.By) == 0 {
		return d, nil
	}
	for _, column := range q.By {
		d.By = append(d.By, explain.NewDivision(column, p.source))
	}
	for row, err := range p.records.Texts(ctx) {
		if err != nil {
			return nil, err
		}
		for i, by := range d.By {
			by.Count(row[i])
		}
	}
	return d, nil
}

// readTexts sets the texts of a piece, and the scores that are among them.
func (a *asking) readTexts(ctx context.Context, c *piece) error {
	c.texts, c.other = c.texts[:0], c.other[:0]
	for at := c.rows.Lo; at < c.rows.Hi && len(a.By)+len(a.Scores) > 0; at++ {
		row, err, ok := a.texts()
		if err != nil || !ok {
			return cmp.Or(err, dataset.ErrChanged)
		}
		for k, text := range row[len(a.By):][:len(a.Scores)] {
			score, ok := explain.Number(text, a.source.Decimal)
			if !ok || !(math.Abs(score) <= math.MaxFloat32) {
				where, err := a.records.LocateRow(ctx, at)
				return cmp.Or(err, fault.Input(fmt.Errorf("%s: column %q has %.40q, but a comparison needs a finite score for every record", where, a.Scores[k], text)))
			}
			c.other = append(c.other, score)
		}
		c.texts = append(c.texts, row)
	}
	return nil
}

// scoreOther adds the other model's predictions to a piece. Equal labels show that it has read the same records.
func (a *asking) scoreOther(ctx context.Context, scorer *network.Scorer, c *piece) error {
	if err := scorer.ScoreRows(ctx, a.Other.records, c.rows, &c.theirs); err != nil {
		return err
	}
	if !slices.EqualFunc(c.Truth(0, c.N), c.theirs.Truth(0, c.theirs.N), func(x, y float32) bool { return cmp.Compare(x, y) == 0 }) {
		return fault.Input(errors.New("--against: the two models read different labels: they must predict the same, and if their holdouts differ, " + sameRecords(a.source, a.Other.source)))
	}
	for _, x := range c.theirs.Predictions {
		c.other = append(c.other, float64(x))
	}
	return nil
}
