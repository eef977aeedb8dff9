package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// explanations returns those of a scored request as a JSON list, or nil if it has not asked for them.
func (d *reader) explanations(ctx context.Context, q *engine.Request) ([]byte, error) {
	if !d.explain && len(d.background) > 0 {
		return nil, errors.New(`the request has a background, which is only for explanations: add "explain": true`)
	}
	if !d.explain {
		return nil, nil
	}
	var against *engine.Request
	if len(d.background) > 0 {
		against = q.Model().Request() // q keeps the model open
		defer against.Close()
		body := slices.Concat([]byte(`{"records":`), d.background, []byte("}"))
		read := func() error { return new(reader).read(against, bytes.NewBuffer(body), d.tensors) }
		if err := against.Read(nil, read); err != nil {
			return nil, fmt.Errorf("the background: %w", err)
		}
	}
	explainer, err := q.Explainer(against)
	if err == nil {
		err = explainer.CheckCost()
	}
	if err != nil {
		return nil, err
	}
	all := make([]any, q.N)
	for record := range all {
		found, err := explainer.Of(ctx, record)
		if err != nil {
			return nil, err
		}
		explanation := explainer.JSON(found)
		if len(q.Shifts) > 0 { // the model has one prediction, and the sum must stay its logit
			explanation.(map[string]any)["contributions"].(map[string]float32)["fathom_feedback"] = q.Shifts[record]
		}
		all[record] = explanation
	}
	return marshal(all), nil
}
