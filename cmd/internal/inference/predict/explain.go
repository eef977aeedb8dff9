package predict

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// explaining has the explanations of the records that are being written.
type explaining struct {
	*trainer.Explainer
	// scorer is its own, because that of the predictions still has these in its buffers.
	scorer  *trainer.Scorer
	records *dataset.Raw
	latest  []trainer.Explanation
}

// prepareExplanations reads the background.
func (p *Predictions) prepareExplanations(ctx context.Context) (err error) {
	records, _ := p.data.Split(p.split)
	background, err := records.Raw(ctx, 0, 0, 1)
	if err != nil {
		return err
	}
	background = background.Blank()
	if p.Background != nil {
		if background, err = p.readBackground(ctx); err != nil {
			return err
		}
	}
	p.explaining = &explaining{Explainer: trainer.NewExplainer(p.head, background)}
	p.explaining.scorer, err = p.models.Scorer()
	return err
}

func (p *Predictions) readBackground(ctx context.Context) (*dataset.Raw, error) {
	data, err := dataset.OpenScoring(ctx, *p.Background, "test", p.Log)
	if err != nil {
		return nil, err
	}
	records, _ := data.Split("test")
	background, err := records.Raw(ctx, 0, records.Rows(), trainer.BackgroundMax)
	return background, errors.Join(err, data.Close())
}

// explain sets the explanations of record i of a batch of n, which begins at a row of the split.
func (x *explaining) explain(ctx context.Context, split *dataset.Split, first int64, i, n int) (err error) {
	if i == 0 {
		x.records, err = split.Raw(ctx, first, first+int64(n), int64(n))
	}
	if err == nil {
		x.latest, err = x.Explain(ctx, x.scorer.Score, x.records, i)
	}
	return err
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

// numbers returns the values of numberColumns for the latest record.
func (p *Predictions) numbers(predictions []float32) []float32 {
	if p.explaining == nil {
		return predictions
	}
	all := append([]float32{}, predictions...)
	for _, x := range p.explaining.latest {
		all = append(append(all, x.Base), x.Contributions...)
	}
	return all
}
