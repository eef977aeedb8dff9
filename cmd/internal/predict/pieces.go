package predict

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// scoresMemory is how many bytes of scores are held for the metrics. The others wait in a temporary file.
const scoresMemory = 64 << 20

// piece is some records on their way from the files to the output.
type piece struct {
	rows network.Range
	// kept has the columns to keep of each record, for output as text. texts and other are those of explain.Scored.
	kept, texts [][]string
	other       []float64

	network.Scored
	theirs       network.Scored // by the model that is compared
	lookup       network.Lookup
	explanations [][]network.Explanation // by record
	output
}

func (c *piece) scored() explain.Scored {
	return explain.Scored{Batch: &c.Batch, Predictions: c.Predictions, Lookup: &c.lookup, Other: c.other, Texts: c.texts}
}

// scoring is a pass over some rows of a split. Its threads each read, score, look up and format whole pieces. What depends on the
// order of the records follows in stages.
type scoring struct {
	*Predictions
	first, end int64
	// own are the scorers of the model, and others those of the one that is compared.
	own, others network.Team
	// blocks has the metrics of the blocks in which workers evaluate a split, and block those of the one under way.
	blocks *eval.Collector
	block  *eval.Accumulator
}

// score goes over the split, or its part.
func (p *Predictions) score(ctx context.Context) (err error) {
	if err := p.checkNumbers(ctx); err != nil {
		return err
	}
	s := &scoring{Predictions: p, own: p.scorer.Team(), block: &eval.Accumulator{}}
	s.first, s.end = p.Part.Range(p.records.Rows())
	s.blocks = &eval.Collector{Memory: scoresMemory, Create: func() (eval.Scratch, error) { return newfile.Scratch("") }, Warn: func(err error) {
		p.Log.Warn("scores are kept in memory, because their temporary file cannot be written", "error", err)
	}}
	if p.asking != nil && p.asking.Other != nil {
		s.others = p.asking.Other.scorer.Team()
	}
	if err := p.skipKept(s.first); err != nil {
		return err
	}
	if err := s.run(ctx); err != nil {
		return err
	}
	if p.head.Retrieval != nil && p.labelled {
		if err := s.measureRanks(ctx); err != nil {
			return err
		}
	}
	if p.result, err = p.head.Result(s.blocks); err != nil {
		return err
	}
	p.worst, err = p.evaluation.Worst(ctx, p.result.Samples)
	return err
}

// segmentThreads is for how many threads one stage can add up the segments.
const segmentThreads = 8

func (s *scoring) run(ctx context.Context) error {
	pieces := (s.end - s.first + probe.PieceRows - 1) / probe.PieceRows
	m := parallel.Ordered[piece]{Threads: int(min(int64(s.own.Threads()), pieces)), Work: s.work}
	if s.explaining != nil { // a single record is then work enough for a thread
		m.Threads = 1
	}
	m.Read = func(i int, c *piece) error { return s.read(ctx, i, c) }
	if s.head.Retrieval == nil {
		m.Stages = append(m.Stages, s.measure)
	}
	if s.labelled && s.head.Plain && !s.metricsOnly {
		for _, add := range s.evaluation.Parts(1 + m.Threads/segmentThreads) {
			m.Stages = append(m.Stages, func(_ int, c *piece) error {
				add(c.scored())
				return nil
			})
		}
	}
	m.Stages = append(m.Stages, s.finish)
	return m.Run(ctx)
}

// read begins a piece with the columns that are read as text, which is only possible in the order of the files.
func (s *scoring) read(ctx context.Context, i int, c *piece) (err error) {
	c.rows.Lo = s.first + int64(i)*probe.PieceRows
	c.rows.Hi = min(c.rows.Lo+probe.PieceRows, s.end)
	if c.rows.Lo >= s.end {
		return io.EOF
	}
	if s.asking != nil {
		return s.asking.readTexts(ctx, c)
	}
	c.kept = c.kept[:0]
	for row := c.rows.Lo; row < c.rows.Hi && len(s.Keep) > 0 && s.copier == nil; row++ {
		values, err := s.nextKept()
		if err != nil {
			return err
		}
		c.kept = append(c.kept, values)
	}
	return nil
}

// work does all that does not depend on other pieces.
func (s *scoring) work(ctx context.Context, thread, _ int, c *piece) error {
	scorer, err := s.own.Of(thread)
	if err != nil {
		return err
	}
	if err := scorer.ScoreRows(ctx, s.records, c.rows, &c.Scored); err != nil {
		return err
	}
	if s.metricsOnly {
		return nil
	}
	if s.asking != nil && s.asking.corrected != nil {
		s.asking.correct(c)
	}
	if s.explaining != nil {
		if err := s.explaining.explain(ctx, s.records, c); err != nil {
			return err
		}
	}
	if s.to != nil && s.table == nil {
		s.format(c)
	}
	if err := s.met.Look(&c.Batch, &c.lookup); err != nil {
		return err
	}
	if s.asking == nil || s.asking.Other == nil {
		return nil
	}
	other, err := s.others.Of(thread)
	if err != nil {
		return err
	}
	return s.asking.scoreOther(ctx, other, c)
}

// format sets the text of a piece.
func (s *scoring) format(c *piece) {
	c.reset()
	for i := range c.N {
		r := s.record(c, i)
		if s.Format == "json" {
			if c.rows.Lo+int64(i) > s.first {
				c.text = append(c.text, ',')
			}
			c.text = s.appendObject(c.text, r)
		} else {
			c.text = s.appendLine(c.text, r)
		}
	}
}

// record returns what is written of a record of a piece.
func (s *scoring) record(c *piece, i int) (r record) {
	r.predictions = c.Predictions[i*s.head.Width:][:s.head.Width]
	if s.labelled {
		r.labels = c.Truth(i, i+1)
	}
	if len(c.kept) > 0 {
		r.kept = c.kept[i]
	}
	if s.explaining != nil {
		r.explanations = c.explanations[i]
	}
	return r
}

// measure adds a piece to the metrics.
func (s *scoring) measure(_ int, c *piece) error {
	s.head.Measure(s.block, c.Predictions, c.Truth(0, c.N), c.Samples, c.Groups)
	if done := c.rows.Hi - s.first; done%job.EvaluationBlockRows == 0 || c.rows.Hi == s.end {
		s.blocks.Add(int((done-1)/job.EvaluationBlockRows), s.block)
		s.block = &eval.Accumulator{}
	}
	return nil
}

// finish counts a piece, and writes it or hands it to the evaluation.
func (s *scoring) finish(_ int, c *piece) error {
	s.rows += int64(c.N)
	if s.metricsOnly {
		return nil
	}
	s.met.Count(&c.lookup)
	switch {
	case s.to == nil:
		return s.evaluation.AddDetails(c.scored())
	case s.table == nil:
		return c.writeText(s.to)
	}
	for i := range c.N {
		r := s.record(c, i)
		if err := s.table.add(r.numbers(), r.labels); err != nil {
			return err
		}
	}
	return nil
}

// measureRanks measures a retrieval model on the records of each block that Trainer.EvaluateBlocks takes.
func (s *scoring) measureRanks(ctx context.Context) error {
	for lo, block := s.first, 0; lo < s.end; lo, block = lo+job.EvaluationBlockRows, block+1 {
		hi := min(lo+job.EvaluationBlockRows, s.end)
		if s.split == "train" {
			hi = lo + min(hi-lo, s.data.Rankable(1<<26))
		}
		acc, err := s.rankRows(ctx, lo, hi)
		if err != nil {
			return err
		}
		s.blocks.Add(block, acc)
	}
	return nil
}

func (s *scoring) rankRows(ctx context.Context, lo, hi int64) (*eval.Accumulator, error) {
	var batches []*dataset.Batch
	for at := lo; at < hi; at += probe.PieceRows {
		b := new(dataset.Batch)
		if err := s.records.Read(ctx, b, at, min(at+probe.PieceRows, hi)); err != nil {
			return nil, err
		}
		batches = append(batches, b)
	}
	ranks, err := s.scorer.MeasuredAll(ctx, batches)
	if err != nil {
		return nil, err
	}
	acc, width := &eval.Accumulator{}, len(ranks)/max(1, int(hi-lo))
	for _, b := range batches {
		s.head.Measure(acc, ranks[:b.N*width], b.Truth(0, b.N), b.Samples, nil)
		ranks = ranks[b.N*width:]
	}
	return acc, nil
}

// nextKept returns the columns to keep of the next record, for output as text.
func (p *Predictions) nextKept() ([]string, error) {
	values, err, ok := p.kept()
	if err != nil || !ok {
		return nil, cmp.Or(err, errors.New("the columns to keep have fewer records than the data"))
	}
	return slices.Clone(values), nil
}

// skipKept passes over the columns to keep of the records before a part.
func (p *Predictions) skipKept(records int64) (err error) {
	for i := int64(0); i < records && len(p.Keep) > 0 && err == nil; i++ {
		if p.copier != nil {
			_, err = p.copier.Next()
		} else {
			_, err = p.nextKept()
		}
	}
	return err
}
