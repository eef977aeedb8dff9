package predict

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"strconv"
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

// appendNumber writes the shortest text that reads back as the same float32.
func appendNumber(b []byte, v float32) []byte { return strconv.AppendFloat(b, float64(v), 'g', -1, 32) }

// appendLine writes a record as CSV. A missing label is an empty cell.
func (p *Predictions) appendLine(b []byte, kept []string, predictions, labels []float32) []byte {
	if len(kept) > 0 {
		b = append(appendCSV(b, p.Formulas.cells(kept)), ',')
	}
	for _, v := range predictions {
		b = append(appendNumber(b, v), ',')
	}
	for k, y := range labels {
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
func (p *Predictions) appendObject(b []byte, kept []string, predictions, labels []float32) []byte {
	if p.rows > 1 {
		b = append(b, ',')
	}
	if b = append(b, "\n  {"...); len(kept) > 0 {
		b = append(appendJSON(append(b, `"keep": `...), byName(p.Keep, kept)), ", "...)
	}
	if x := p.explaining; x != nil {
		b = append(appendJSON(append(b, `"explanation": `...), x.JSON(x.latest)), ", "...)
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

// appendCSV appends a record without its line break.
func appendCSV(dst []byte, values []string) []byte {
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	w.Write(values) // into memory
	w.Flush()
	return append(dst, bytes.TrimSuffix(b.Bytes(), []byte("\n"))...)
}
