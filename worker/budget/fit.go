package budget

import (
	"context"
	"errors"
	"math"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// table is one of a model's tables after the probes.
type table struct {
	coder
	*sensitivity
	// leftOut says why it gets no rows, if that is so.
	leftOut string
}

const (
	// probedRecords is how many records measure the sensitivity, and ablatedPieces how many pieces of them are scored without each table.
	probedRecords, ablatedPieces = 50_000, 6
	// ablatedLeast is how many records an update needs to leave out a table. With fewer, chance would do so now and then.
	ablatedLeast = 2000
	// smallTable is the number of rows up to which a table is not worth leaving out, and is not hashed in a baseline.
	smallTable = 256
	// leastKnown is the share of known values below which a field is nearly always unknown.
	leastKnown = 0.05
)

// newTables counts the rows of all tables, which are first those of the embeddings and then those of the counts.
func (m *full) newTables(ctx context.Context) (tables []*table, counts []*counters, err error) {
	embeddings := len(m.Plan.Tables)
	counts = make([]*counters, len(m.Plan.Counters))
	tables, err = eachTable(embeddings+len(counts), func(i int) (*table, error) {
		if i < embeddings {
			v, err := m.newVectors(ctx, i)
			if err != nil {
				return nil, err
			}
			return &table{coder: v, sensitivity: v.sensitivity}, nil
		}
		c, err := m.newCounters(ctx, i-embeddings)
		if counts[i-embeddings] = c; err != nil {
			return nil, err
		}
		return &table{coder: c, sensitivity: c.sensitivity}, nil
	})
	return tables, counts, err
}

// probe measures all tables, and returns the log loss of the model.
func (m *full) probe(ctx context.Context) (tables []*table, logLoss float64, err error) {
	tables, counts, err := m.newTables(ctx)
	if err != nil {
		return nil, 0, err
	}
	var measured []*sensitivity
	for _, t := range tables {
		measured = append(measured, t.sensitivity)
	}
	records, split, err := m.records(ctx, probedRecords, "valid")
	if err == nil {
		err = m.measure(ctx, records, measured, counts)
	}
	if err != nil {
		return nil, 0, err
	}
	forEachTable(len(tables), func(i int) {
		tables[i].settle(records.N, split == "valid", m.Job.Spec.From != nil)
		tables[i].prepare()
	})
	var pieces []*dataset.Batch
	for i, n := 0, min(ablatedPieces, len(records.Pieces)); i < n; i++ {
		pieces = append(pieces, records.Pieces[i*len(records.Pieces)/n])
	}
	score, err := probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, pieces)
	if err != nil {
		return nil, 0, err
	}
	quietDay := m.Job.Spec.From != nil && records.N < ablatedLeast
	if split == "valid" && m.trained == m && !quietDay {
		err = m.leaveOut(ctx, tables, pieces, score)
	}
	return tables, score.LogLoss, err
}

// leaveOut scores the model without each large table. A table stays out if it does harm, or if its values are nearly all
// unknown and it does no clear good. The next one is tried without it, so that two which say the same are not both lost.
func (m *full) leaveOut(ctx context.Context, tables []*table, pieces []*dataset.Batch, with *probe.Score) error {
	weights := replaced{m.Rows, make([]*artifact.CompactTable, len(tables))}
	for i, t := range tables {
		if m.table(i).Rows <= smallTable {
			continue
		}
		empty, err := m.store(ctx, i, emptyPlan(t.absent))
		if err != nil {
			return err
		}
		weights.tables[i] = empty.CompactTable
		without, err := probe.ScoreOf(ctx, m.Job, weights, m.Dense, pieces)
		if err != nil {
			return err
		}
		switch gain, chance := with.LogLoss-without.LogLoss, 2*with.LogLossError(without); {
		case t.known < leastKnown*t.reads && gain >= -chance:
			t.leftOut, with = report.LeftUnknown, without
		case gain > chance && noWorse(without, with): // else it may only have corrected the level of the scores
			t.leftOut, with = report.LeftHarmful, without
		default:
			weights.tables[i] = nil
		}
	}
	return nil
}

// choice has the plans of all tables at one price.
type choice struct {
	price       float64
	plans       []*plan
	bytes, loss float64
}

func (m *probed) choose(price float64) choice {
	c, _ := m.choices.of(price).get(func() (choice, error) { // which cannot fail
		c := choice{price: price, plans: make([]*plan, len(m.tables))}
		forEachTable(len(m.tables), func(i int) { c.plans[i] = m.tables[i].planAt(price) })
		for _, p := range c.plans {
			c.bytes, c.loss = c.bytes+float64(p.bits/8), c.loss+p.loss
		}
		return c, nil
	})
	return c
}

func (t *table) planAt(price float64) *plan {
	if t.leftOut != "" {
		return emptyPlan(t.absent)
	}
	return t.plan(price)
}

const (
	// The price of a bit is between these, in log loss. At the highest no table keeps a row.
	lowestPrice, highestPrice = 1e-18, 1
	// negligibleLoss is the share of the log loss that more bytes need not go below: a budget is a ceiling.
	negligibleLoss = 1e-4
	// filled is the share of the budget at which the search ends.
	filled = 0.98
	// attempts is how often the tables are encoded to get there, once they have fitted.
	attempts = 4
)

// within returns the lowest price's choice whose estimate fits some bytes, or a smaller one that loses next to nothing.
// tried has the choices so far, which it adds to.
func (m *probed) within(ctx context.Context, tried *[]choice, bytes, negligible float64) choice {
	for {
		best, low := (*tried)[0], float64(lowestPrice)
		for _, c := range *tried {
			if c.bytes <= bytes && c.loss >= negligible && c.price < best.price {
				best = c
			}
		}
		for _, c := range *tried {
			if c.price < best.price {
				low = max(low, c.price)
			}
		}
		if best.bytes > bytes*(1+filled)/2 || best.price < 1.01*low || best.loss < 1.2*negligible || ctx.Err() != nil {
			return best
		}
		*tried = append(*tried, m.choose(math.Sqrt(low*best.price)))
	}
}

// errTooSmall is the error of a limit that not even empty tables keep.
var errTooSmall = errors.New("the budget is too small")

// fit returns the tables in at most so many bytes, or in fewer that raise the loss by a share. The sizes of plans are estimates, so it
// encodes them and corrects its aim.
func (m *probed) fit(ctx context.Context, limit int64, share float64) (best []stored, err error) {
	tried, aim, most := []choice{m.choose(highestPrice)}, float64(limit)*(3+filled)/4, int64(0)
	for attempt, last := 1, 0.0; ; attempt++ {
		c := m.within(ctx, &tried, aim, share*frontier.Unit(m.logLoss, tried[0].loss))
		if c.price == last {
			break
		}
		all, err := eachTable(len(c.plans), func(i int) (stored, error) { return m.store(ctx, i, c.plans[i]) })
		if err != nil {
			return nil, err
		}
		bytes := bytesOf(all)
		switch {
		case bytes <= limit && bytes > most:
			best, most = all, bytes
		case bytes > limit && c.price == highestPrice:
			return nil, errTooSmall
		}
		if best != nil && (float64(most) >= filled*float64(limit) || attempt >= attempts) {
			break
		}
		aim, last = c.bytes*float64(limit)/float64(bytes)*(1-float64(attempt)/300), c.price
	}
	return best, ctx.Err()
}

func bytesOf(tables []stored) (bytes int64) {
	for _, s := range tables {
		bytes += s.bytes
	}
	return bytes
}
