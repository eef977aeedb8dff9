package predict

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/worker/network"
)

// labelColumns names the labels that are written beside the predictions.
func (p *Predictions) labelColumns() (names []string) {
	switch {
	case !p.labelled:
	case p.head.Plain:
		names = []string{"label"}
	default:
		for _, task := range p.head.Tasks() {
			names = append(names, "label."+task.Name)
		}
	}
	return names
}

// record is what is written of one. Only the predictions are always there.
type record struct {
	kept                []string
	predictions, labels []float32
	explanations        []network.Explanation
}

// numbers returns the values of numberColumns.
func (r record) numbers() []float32 {
	all := slices.Clip(r.predictions)
	for _, x := range r.explanations {
		all = append(append(all, x.Base), x.Contributions...)
	}
	return all
}

// appendNumber writes the shortest text that reads back as the same float32.
func appendNumber(b []byte, v float32) []byte { return strconv.AppendFloat(b, float64(v), 'g', -1, 32) }

// appendLine writes a record as CSV. A missing label is an empty cell.
func (p *Predictions) appendLine(b []byte, r record) []byte {
	if len(r.kept) > 0 {
		b = append(appendCSV(b, p.Formulas.cells(r.kept)), ',')
	}
	for _, v := range r.numbers() {
		b = append(appendNumber(b, v), ',')
	}
	for k, y := range r.labels {
		switch classes := p.head.Outputs[k].Classes; {
		case y != y:
		case len(classes) > 0:
			b = appendCSV(b, p.Formulas.cells([]string{classes[int(y)]}))
		default:
			b = appendNumber(b, y)
		}
		b = append(b, ',')
	}
	return append(b[:len(b)-1], '\n')
}

// appendObject writes a record as JSON. With tasks, the prediction and the label are objects by task.
func (p *Predictions) appendObject(b []byte, r record) []byte {
	kept, predictions, labels := r.kept, r.predictions, r.labels
	if b = append(b, "\n  {"...); len(kept) > 0 {
		b = append(appendJSON(append(b, `"keep": `...), byName(p.Keep, kept)), ", "...)
	}
	if x := p.explaining; x != nil {
		b = append(appendJSON(append(b, `"explanation": `...), x.JSON(r.explanations)), ", "...)
	}
	if b = append(b, `"prediction": `...); p.head.Plain {
		if b = appendNumber(b, predictions[0]); len(labels) > 0 && labels[0] == labels[0] {
			b = appendNumber(append(b, `, "label": `...), labels[0])
		}
		return append(b, '}')
	}
	predicted, labelled := map[string]any{}, map[string]any{}
	for k, o := range p.head.Outputs {
		if predicted[o.Name] = predictions[o.At]; len(o.Classes) > 0 {
			predicted[o.Name] = byName(o.Classes, o.Of(predictions))
		}
		if k >= len(labels) || labels[k] != labels[k] {
			continue
		}
		if labelled[o.Name] = labels[k]; len(o.Classes) > 0 {
			labelled[o.Name] = o.Classes[int(labels[k])]
		}
	}
	if b = appendJSON(b, predicted); len(labelled) > 0 {
		b = appendJSON(append(b, `, "label": `...), labelled)
	}
	return append(b, '}')
}

func byName[T any](names []string, values []T) map[string]T {
	named := make(map[string]T, len(values))
	for i, v := range values {
		named[names[i]] = v
	}
	return named
}

func appendJSON(b []byte, v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("fathom: BUG: %v", err)) // texts and finite numbers can always be written
	}
	return append(b, text...)
}
