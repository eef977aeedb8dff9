// Package predict scores records with an exported model, and exports its embeddings.
package predict

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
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

	"github.com/fathom-train/fathom/cmd/internal/inference/artifact"
	"github.com/fathom-train/fathom/cmd/internal/platform/show"
	"github.com/fathom-train/fathom/cmd/internal/reporting/report"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Options say how predictions are written.
type Options struct {
	JSON     bool     // instead of CSV
	Parquet  bool     // likewise
	Keep     []string // columns to write beside the predictions
	Formulas Formulas // of those columns, in CSV
	// Reported names the split of the job that is scored, whose score the model may
	// have; empty: other data.
	Reported string
	// Part is the share of the test files to score, or of their records if there are fewer files than parts.
	Part job.Share
	Log  *slog.Logger
	// metricsOnly leaves out the unknown values and the segments.
	metricsOnly bool
}

// Predictions scores the records of a split with a model, and computes their metrics.
type Predictions struct {
	Options
	models   *artifact.Models
	source   job.Data
	split    string
	data     *dataset.Set
	trainers []*trainer.Trainer // one for each member

	to *bufio.Writer
	// labelled says that records have labels; kept returns the values of the columns
	// to keep, record by record.
	labelled bool
	kept     func() ([]string, error, bool)
	met      *trainer.Unknown
	segments []segments // by field
	worst    []report.Segment
	rows     int64
	result   eval.Result
	line     []byte
	table    *parquetTable // nil for text
}

// scored names the records that are scored in messages.
const scored = "these data"

// New opens a split of the data d, to be scored with a model or an ensemble.
func New(ctx context.Context, models *artifact.Models, d job.Data, split string, o Options) (*Predictions, error) {
	gemm.SetThreads(runtime.GOMAXPROCS(0))
	if o.Part.Of > 1 {
		files, err := dataset.CountTestFiles(ctx, d)
		if err != nil {
			return nil, err
		}
		if files >= o.Part.Of { // each part then reads only its own
			d.TestShare, o.Part = o.Part, job.Share{}
		}
	}
	data, err := dataset.OpenScoring(ctx, d, split, o.Log)
	if err != nil {
		return nil, err
	}
	p := &Predictions{Options: o, models: models, source: d, split: split, data: data, labelled: data.Labelled()}
	for _, m := range models.Members {
		t, err := trainer.New(trainer.Config{Job: m.Job, Data: data, Weights: m.Artifact})
		if err != nil {
			return nil, errors.Join(err, data.Close())
		}
		p.trainers = append(p.trainers, t)
	}
	first := models.Members[0]
	if p.met, err = trainer.NewUnknown(first.Job, scored, first.Has); err != nil {
		return nil, errors.Join(err, data.Close())
	}
	return p, nil
}

// Close closes the data.
func (p *Predictions) Close() error { return p.data.Close() }

// Write writes one line for every record, in their order.
func (p *Predictions) Write(ctx context.Context, to *bufio.Writer) error {
	p.to = to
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
		if err := p.table.close(); err != nil {
			return err
		}
	}
	p.end()
	return to.Flush()
}

// scoresMemory is how many bytes of scores are held for the metrics. The others wait in a temporary file.
const scoresMemory = 64 << 20

// score goes over the split in the blocks in which workers evaluate it.
func (p *Predictions) score(ctx context.Context) (err error) {
	records, _ := p.data.Split(p.split) // OpenScoring has opened it
	first, end := p.Part.Range(records.Rows())
	for i := int64(0); i < first && len(p.Keep) > 0; i++ {
		if _, err := p.nextKept(); err != nil {
			return err
		}
	}
	blocks := &eval.Collector{Memory: scoresMemory, Create: func() (eval.Scratch, error) { return newfile.Scratch() }, Warn: func(err error) {
		p.Log.Warn("scores are kept in memory, because their temporary file cannot be written", "error", err)
	}}
	for lo, block := first, 0; lo < end; lo, block = lo+job.EvaluationBlockRows, block+1 {
		acc := &eval.Accumulator{}
		hi := min(lo+job.EvaluationBlockRows, end)
		err := p.predict(ctx, lo, hi, func(_ int64, probabilities []float32, b *dataset.Batch) error {
			for i, v := range probabilities {
				if err := p.add(v, b.Labels[i]); err != nil {
					return err
				}
			}
			if addLabelled(acc, probabilities, b); p.metricsOnly {
				return nil
			}
			if err := p.met.Add(b); err != nil || !p.labelled {
				return err
			}
			p.addSegments(probabilities, b)
			return nil
		})
		if err != nil {
			return err
		}
		blocks.Add(block, acc)
	}
	if p.result, err = blocks.Result(); err != nil {
		return err
	}
	p.worst, err = p.worstSegments(ctx)
	return err
}

// addLabelled takes in the samples that have a label.
func addLabelled(acc *eval.Accumulator, probabilities []float32, b *dataset.Batch) {
	for i := 0; i < b.N; {
		n := i
		for n < b.N && b.Labels[n] == b.Labels[n] {
			n++
		}
		groups := b.Groups
		if len(groups) > 0 {
			groups = groups[i:n]
		}
		acc.Add(probabilities[i:n], b.Labels[i:n], groups)
		for i = n; i < b.N && b.Labels[i] != b.Labels[i]; i++ { // NaN: none
		}
	}
}

func (p *Predictions) begin() (err error) {
	if p.JSON {
		p.to.WriteString("{\"predictions\": [")
		return nil
	}
	names := append(append([]string(nil), p.Keep...), "prediction")
	if p.labelled {
		names = append(names, "label")
	}
	if p.Parquet {
		p.table, err = newParquetTable(p.to, names, len(p.Keep))
		return err
	}
	p.line = appendCSV(p.line[:0], p.Formulas.cells(names))
	p.to.Write(append(p.line, '\n')) // Flush tells its error
	return nil
}

// nextKept returns the columns to keep of the next record.
func (p *Predictions) nextKept() ([]string, error) {
	if len(p.Keep) == 0 {
		return nil, nil
	}
	values, err, ok := p.kept()
	if err != nil || !ok {
		return nil, cmp.Or(err, errors.New("the columns to keep have fewer records than the data"))
	}
	return values, nil
}

// appendCSV appends a record without its line break.
func appendCSV(dst []byte, values []string) []byte {
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	w.Write(values) // into memory
	w.Flush()
	return append(dst, bytes.TrimSuffix(b.Bytes(), []byte("\n"))...)
}

// add writes one record: the shortest text that reads back as the same float32.
func (p *Predictions) add(probability, label float32) error {
	values, err := p.nextKept()
	if err != nil {
		return err
	}
	if p.rows++; p.table != nil {
		return p.table.add(values, probability, label)
	}
	b := p.line[:0]
	if p.JSON {
		if p.rows > 1 {
			b = append(b, ',')
		}
		b = append(b, "\n  {"...)
	}
	if len(p.Keep) > 0 {
		b = p.appendKept(b, values)
	}
	if p.JSON {
		b = append(b, "\"prediction\": "...)
	}
	b = strconv.AppendFloat(b, float64(probability), 'g', -1, 32)
	b = p.appendLabel(b, label)
	if p.JSON {
		b = append(b, '}')
	} else {
		b = append(b, '\n')
	}
	p.line = b
	_, err = p.to.Write(b)
	return err
}

// appendKept writes the columns that stand beside a prediction.
func (p *Predictions) appendKept(b []byte, values []string) []byte {
	if !p.JSON {
		return append(appendCSV(b, p.Formulas.cells(values)), ',')
	}
	named := make(map[string]string, len(values))
	for i, v := range values {
		named[p.Keep[i]] = v
	}
	text, err := json.Marshal(named)
	if err != nil {
		panic(fmt.Sprintf("fathom: BUG: %v", err)) // texts can always be written
	}
	return append(append(append(b, "\"keep\": "...), text...), ", "...)
}

// appendLabel writes the label; a record may have none where others have one.
func (p *Predictions) appendLabel(b []byte, label float32) []byte {
	has := label == label
	switch {
	case !p.labelled:
	case p.JSON && has:
		b = strconv.AppendInt(append(b, ", \"label\": "...), int64(label), 10)
	case !p.JSON && has:
		b = strconv.AppendInt(append(b, ','), int64(label), 10)
	case !p.JSON:
		b = append(b, ',')
	}
	return b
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
	AsReported  *bool                   `json:"as_reported,omitempty"`
	Unknown     []dataset.UnknownValues `json:"unknown,omitempty"`
	Notices     []dataset.Notice        `json:"notices,omitempty"`
}

// end writes what follows the records; Flush tells the writer's error.
func (p *Predictions) end() {
	if !p.JSON {
		return
	}
	e := predictionsEnd{Job: p.models.Name, StateHash: p.models.Hash, Samples: p.rows, Unknown: p.met.Shares(), Notices: p.notices()}
	if p.labelled {
		q := p.quality()
		e.AUC, e.LogLoss, e.GAUC, e.Values, e.Prediction, e.Label = &q.AUC, &q.LogLoss, q.GAUC, q.Values, q.MeanPrediction, q.MeanLabel
		e.Calibration = &report.Calibrated{Reliability: report.ReliabilityOf(p.result.Reliability), Segments: p.worst}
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

// quality is the score of the records that have labels.
func (p *Predictions) quality() report.Quality {
	r := p.result
	q := report.Quality{AUC: report.Measure(r.AUC), LogLoss: r.LogLoss, Samples: r.Samples, Values: r.Values}
	q.Calibrate(r.MeanScore, float64(r.Positives)/float64(max(r.Samples, 1)))
	if r.GroupedSamples > 0 {
		q.GAUC = r.GAUC
	}
	if r.OneLabel() {
		q.AUC = report.Undefined
	}
	return q
}

// notices adds the values that the model has no row for to what the data say.
func (p *Predictions) notices() []dataset.Notice {
	return append(p.data.Notices(), p.met.Notices()...)
}

// compare looks for the reported score of a split and reports whether this is it, to
// the last bit.
func (p *Predictions) compare() (reported checkpoint.Score, same, ok bool) {
	if i := slices.IndexFunc(p.models.Scores, func(s checkpoint.Score) bool { return s.Split == p.Reported }); i >= 0 {
		reported, ok = p.models.Scores[i], true
	}
	same = reported.Samples == p.result.Samples && math.Float64bits(reported.AUC) == math.Float64bits(p.result.AUC) &&
		math.Float64bits(reported.LogLoss) == math.Float64bits(p.result.LogLoss) && math.Float64bits(reported.GAUC) == math.Float64bits(p.result.GAUC) &&
		maps.Equal(reported.Values, p.result.Values)
	return reported, same, ok && p.labelled
}

// Summary returns the metrics and warnings as lines of text.
func (p *Predictions) Summary() (lines []string) {
	line := fmt.Sprintf("%s: %s records", p.models.Name, show.Grouped(uint64(p.rows)))
	if !p.labelled {
		lines = append(lines, line+", no labels")
	} else {
		q := p.quality()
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
		lines = append(append(lines, q.Faults(scored)...), report.SegmentLines(p.worst)...)
	}
	for _, n := range p.notices() {
		lines = append(lines, "data: "+n.String())
	}
	if warning := p.Formulas.Warning(); warning != "" {
		lines = append(lines, warning)
	}
	switch reported, same, ok := p.compare(); {
	case ok && same:
		lines = append(lines, "the score that was reported when it was trained, to the last bit")
	case ok:
		lines = append(lines, fmt.Sprintf("not the score reported when it was trained: %s records, AUC %s, log loss %s; are the data the same?",
			show.Grouped(reported.Samples), digits(reported.AUC), digits(reported.LogLoss)))
	}
	return lines
}

// digits is a float64 in full.
func digits(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }
