package serve

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

// cells are the elements of a tensor as a text file has them.
type cells struct {
	name  string
	shape []int64
	texts []string
}

// exact reports whether an input has the very name of a column. Others may be skipped unchecked, whatever they have.
func exact(name string) bool { return name == "user" || name == "tags" || name == "age" }

// compareTensors wants the scores of predict for an accepted request, unless it has lists that no cell can have.
func (p *predicted) compareTensors(t *testing.T, s *Server, got []float32, all []cells) {
	t.Helper()
	if len(got) == 0 {
		return // of an input of no records
	}
	q := s.models["clicks"].standing.Load().current.Request()
	defer q.Close()
	rows := make([][]string, len(got))
	for i := range rows {
		rows[i] = make([]string, len(q.Columns()))
	}
	for _, of := range all {
		c, records := q.Column([]byte(of.name)), 1
		if len(of.shape) > 1 && of.shape[1] == ragged {
			return // its records are not evenly long
		}
		if len(of.shape) > 0 {
			records = int(of.shape[0])
		}
		if slices.ContainsFunc(of.texts, func(text string) bool { return strings.HasPrefix(text, "[") }) {
			return // a list as Python prints it
		}
		each := len(of.texts) / records
		for i := range rows {
			items := of.texts[i%records*each:][:each]
			if rows[i][c] = strings.Join(items, "|"); each > 1 && (q.Columns()[c] != "tags" || strings.Count(rows[i][c], "|") >= each) {
				return
			}
		}
	}
	p.compare(t, got, q.Columns(), rows)
}

// text is a value of a typed column in a text file.
func text(v any) string {
	number := func(x float64, bits int) string {
		if math.IsNaN(x) {
			return "" // a missing value
		}
		return strconv.FormatFloat(x, 'f', -1, bits)
	}
	switch v := v.(type) {
	case float32:
		return number(float64(v), 32)
	case float64:
		return number(v, 64)
	case []byte:
		return string(v)
	}
	return fmt.Sprint(v)
}

func textsOf[T any](values []T) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = text(v)
	}
	return all
}

// binaryTexts are the elements of a tensor in the binary form.
func binaryTexts(datatype, data string) []string {
	switch datatype {
	case "BYTES":
		var all []string
		for len(data) > 0 {
			n := 4 + binary.LittleEndian.Uint32([]byte(data))
			all, data = append(all, data[4:n]), data[n:]
		}
		return all
	case "BOOL":
		return decoded[bool](data)
	case "INT8":
		return decoded[int8](data)
	case "INT16":
		return decoded[int16](data)
	case "INT32":
		return decoded[int32](data)
	case "INT64":
		return decoded[int64](data)
	case "UINT8":
		return decoded[uint8](data)
	case "UINT16":
		return decoded[uint16](data)
	case "UINT32":
		return decoded[uint32](data)
	case "UINT64":
		return decoded[uint64](data)
	case "FP32":
		return decoded[float32](data)
	case "FP64":
		return decoded[float64](data)
	}
	return nil // floats of 16 bits, which Go does not have
}

func decoded[T any](data string) []string {
	values := make([]T, len(data)/binary.Size(*new(T)))
	if err := binary.Read(bytes.NewReader([]byte(data)), binary.LittleEndian, values); err != nil {
		panic(err) // the request was accepted
	}
	return textsOf(values)
}

// listedTexts are the elements of a tensor in the lists of its types.
func listedTexts(datatype string, c *proto.InferTensorContents) []string {
	switch datatype {
	case "BOOL":
		return textsOf(c.GetBoolContents())
	case "INT8", "INT16", "INT32":
		return textsOf(c.GetIntContents())
	case "INT64":
		return textsOf(c.GetInt64Contents())
	case "UINT8", "UINT16", "UINT32":
		return textsOf(c.GetUintContents())
	case "UINT64":
		return textsOf(c.GetUint64Contents())
	case "FP32":
		return textsOf(c.GetFp32Contents())
	case "FP64":
		return textsOf(c.GetFp64Contents())
	}
	return textsOf(c.GetBytesContents())
}

// jsonTexts are the elements of a tensor as JSON, in lists of any depth.
func jsonTexts(datatype string, v any) (all []string) {
	switch v := v.(type) {
	case nil:
		return []string{""}
	case []any:
		for _, of := range v {
			all = append(all, jsonTexts(datatype, of)...)
		}
		return all
	case json.Number:
		x, _ := v.Float64() // the request was accepted
		switch datatype {
		case "FP16", "BF16", "FP32":
			x, _ := strconv.ParseFloat(string(v), 32) // rounded once
			return []string{text(float32(x))}
		case "FP64", "BOOL":
			return []string{text(x)}
		}
		return []string{string(v)}
	}
	return []string{text(v)}
}
