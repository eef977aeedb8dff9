package predict

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
)

// explaining explains records side by side.
type explaining struct {
	// Explainer names the columns. Each thread gets another, and a scorer.
	*network.Explainer
	another    func() *network.Explainer
	explainers []*network.Explainer
	scorers    network.Team
}

// prepareExplanations reads the background.
func (p *Predictions) prepareExplanations(ctx context.Context) (err error) {
	background, err := p.records.Raw(ctx, 0, 0, 1)
	if err != nil {
		return err
	}
	background = background.Blank()
	if p.Background != nil {
		if background, err = p.readBackground(ctx); err != nil {
			return err
		}
	}
	x := &explaining{another: func() *network.Explainer { return network.NewExplainer(p.head, background) }, scorers: p.scorer.Team()}
	x.Explainer, x.explainers = x.another(), make([]*network.Explainer, x.scorers.Threads())
	p.explaining = x
	return nil
}

func (p *Predictions) readBackground(ctx context.Context) (*request.Raw, error) {
	data, _, err := p.open(ctx, *p.Background, "test")
	if err != nil {
		return nil, err
	}
	records, _ := data.Split("test")
	background, err := records.Raw(ctx, 0, records.Rows(), network.BackgroundMax)
	return background, errors.Join(err, data.Close())
}

// explain sets the explanations of a piece.
func (x *explaining) explain(ctx context.Context, split *dataset.Split, c *piece) error {
	records, err := split.Raw(ctx, c.rows.Lo, c.rows.Hi, int64(c.N))
	if err != nil {
		return err
	}
	c.explanations = make([][]network.Explanation, c.N)
	return parallel.Ordered[struct{}]{Threads: x.scorers.Threads(), Pieces: c.N, Work: func(ctx context.Context, thread, i int, _ *struct{}) error {
		scorer, err := x.scorers.Of(thread)
		if err != nil {
			return err
		}
		if x.explainers[thread] == nil {
			x.explainers[thread] = x.another()
		}
		c.explanations[i], err = x.explainers[thread].Explain(ctx, scorer.Score, records, i)
		return err
	}}.Run(ctx)
}

// numberColumns names the predictions, and behind them their explanations.
func (p *Predictions) numberColumns() []string {
	names := p.head.Columns()
	if p.explaining == nil {
		return names
	}
	for _, prediction := range p.head.Columns() {
		of := "." + prediction
		if p.head.Width == 1 {
			of = ""
		}
		names = append(names, "base"+of)
		for _, column := range p.explaining.Columns {
			names = append(names, "contribution"+of+"."+column)
		}
	}
	return names
}
