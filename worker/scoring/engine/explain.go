package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
)

// Explainer prepares the explanations of a request that has been scored. They compare with the records of another one of the
// same model, or with a record of missing values if that is nil.
func (r *Request) Explainer(background *Request) (*Explainer, error) {
	x := &Explainer{request: r, records: r.Raw(r.N)}
	against := x.records.Blank()
	if background != nil {
		if background.N < 1 || background.N > network.BackgroundMax {
			return nil, fmt.Errorf("the background has %d records: give from 1 to %d", background.N, network.BackgroundMax)
		}
		if err := background.complete(); err != nil {
			return nil, fmt.Errorf("the background: %w", err)
		}
		if background.Take(&background.records, background.N); background.records.Fault != nil {
			return nil, fmt.Errorf("the background: %w", background.records.Fault)
		}
		against = background.Raw(background.N)
	}
	x.Explainer = network.NewExplainer(r.model.Head, against)
	x.values = x.records.Largest() + against.Largest() + r.model.Head.Width
	return x, nil
}

// Explainer explains the predictions of a request.
type Explainer struct {
	*network.Explainer
	request *Request
	records *request.Raw
	// values is the most that a mixed record has, with its predictions.
	values int
	scores []float32
}

// CheckCost refuses explanations that would score more values than the largest request has.
func (x *Explainer) CheckCost() error {
	switch most := request.ValuesMax / (x.Cost() * x.values); {
	case most == 0:
		return errors.New("the record has too many columns or values for a request to explain it: use fathom predict --explain")
	case x.request.N > most:
		return fmt.Errorf("explain takes at most %d such records, each of which costs %d predictions, and the request has %d: send fewer", most, x.Cost(), x.request.N)
	}
	return nil
}

// Of returns an explanation for each prediction of a record.
func (x *Explainer) Of(ctx context.Context, record int) ([]network.Explanation, error) {
	return x.Explain(ctx, x.score, x.records, record)
}

// score holds a scorer only for one batch, so that other requests get their turn.
func (x *Explainer) score(ctx context.Context, records *request.Records) ([]float32, error) {
	m := x.request.model
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	s, err := m.scorer(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { m.scorers <- s }()
	scores, err := m.guard(func() ([]float32, error) { return s.Score(context.Background(), records) })
	errors.As(err, &x.request.Fault)
	x.scores = append(x.scores[:0], scores...)
	return slices.Clip(x.scores), err
}
