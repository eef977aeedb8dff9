package serve

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// The engine returns the predictions record by record. Every protocol wants them by output.

// tensorOf describes an output for n records, or for any number if n is -1.
func tensorOf(o model.Output, n int) metadataTensor {
	t := metadataTensor{o.Name, "FP32", []int64{int64(n)}}
	if o.Size > 1 {
		t.Shape = append(t.Shape, int64(o.Size))
	}
	return t
}

func outputsOf(q *engine.Request) (all []metadataTensor) {
	for _, o := range q.Model().Head.Outputs {
		all = append(all, tensorOf(o, -1))
	}
	return all
}

// requested returns the named outputs, each once, or all if none is named.
func requested(head *model.Head, names []string) (outputs []model.Output, err error) {
	for _, name := range names {
		i := head.Named(name)
		if i < 0 {
			var known []string
			for _, o := range head.Outputs {
				known = append(known, strconv.Quote(o.Name))
			}
			return nil, fmt.Errorf("there is no output %q, only %s", show.Clip(name, 40), strings.Join(known, ", "))
		}
		if !slices.ContainsFunc(outputs, func(o model.Output) bool { return o.Name == name }) {
			outputs = append(outputs, head.Outputs[i])
		}
	}
	if len(names) == 0 {
		return head.Outputs, nil
	}
	return outputs, nil
}

// valuesOf returns one output for all records of a scored request.
func valuesOf(q *engine.Request, o model.Output) []float32 {
	width := q.Model().Head.Width
	if o.Size == width {
		return q.Scores()
	}
	values := make([]float32, 0, q.N*o.Size)
	for record := range slices.Chunk(q.Scores(), width) {
		values = append(values, o.Of(record)...)
	}
	return values
}

// appendEach appends a JSON list with an element for every so many values.
func appendEach(dst []byte, values []float32, size int, element func(dst []byte, values []float32) []byte) []byte {
	dst = append(dst, '[')
	for at := 0; at < len(values); at += size {
		if at > 0 {
			dst = append(dst, ',')
		}
		dst = element(dst, values[at:at+size])
	}
	return append(dst, ']')
}

// appendValue appends a list of numbers, or a single one as it is. They are the shortest that read back as the same float32.
func appendValue(dst []byte, values []float32) []byte {
	if len(values) == 1 {
		return strconv.AppendFloat(dst, float64(values[0]), 'g', -1, 32)
	}
	return appendEach(dst, values, 1, appendValue)
}

// appendNamed appends an object with a member for each output. As in TensorFlow Serving, a single output stands without its name.
func appendNamed(dst []byte, outputs []model.Output, member func(dst []byte, o *model.Output) []byte) []byte {
	if len(outputs) == 1 {
		return member(dst, &outputs[0])
	}
	for i := range outputs {
		dst = member(append(strconv.AppendQuote(append(dst, "{,"[min(i, 1)]), outputs[i].Name), ':'), &outputs[i])
	}
	return append(dst, '}')
}

// appendRows appends the predictions of a request as a list of records, and appendColumns as a list for each output.
func appendRows(dst []byte, q *engine.Request) []byte {
	head := q.Model().Head
	return appendEach(dst, q.Scores(), head.Width, func(dst []byte, record []float32) []byte {
		return appendNamed(dst, head.Outputs, func(dst []byte, o *model.Output) []byte { return appendValue(dst, o.Of(record)) })
	})
}

func appendColumns(dst []byte, q *engine.Request) []byte {
	return appendNamed(dst, q.Model().Head.Outputs, func(dst []byte, o *model.Output) []byte {
		return appendEach(dst, valuesOf(q, *o), o.Size, appendValue)
	})
}
