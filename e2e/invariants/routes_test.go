//go:build linux

package invariants

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/apache/arrow/go/v17/parquet/pqarrow"

	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// TestOneRecordOneScore: a record has the score of the CSV file by every other route, for known, unknown and missing values.
// The other routes have typed values, which are spelled differently from those of the file.
func TestOneRecordOneScore(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	drawn.Each(t, func(t *testing.T, j *drawn.Job) {
		budget := [][]string{nil, {"spec.budget.serving=8%"}}[j.Number%2]
		workdir, _ := train(t, j, budget...)
		model, file := workdir, filepath.Join(j.Dir, drawn.TestFile)
		if sizes := [][]string{nil, nil, {"--precision", "int4"}, {"--precision", "f16"}}; j.Parsed.Spec.Search == nil && budget == nil {
			if flags := sizes[drawn.Pick(j.Number, 600, len(sizes))]; flags != nil {
				small := filepath.Join(workdir, "small")
				process.CLI(t, 0, append([]string{"export", "--model", model, "--out", small}, flags...)...)
				model = small
			}
		}
		want, records, s := predict(t, model, file), typedRecords(t, file), serve(t, model)
		width := len(want) / len(records)
		sameScores(t, "Go", goScores(t, model, records), want, 0)
		sameScores(t, "Parquet", predict(t, model, writeParquet(t, records)), want, 0)
		sameScores(t, "JSON", s.scores(t, "/v1/predict", marshal(t, map[string]any{"records": records})), want, 0)
		sameScores(t, "a context", s.scores(t, "/v1/predict", marshal(t, map[string]any{"context": records[0], "candidates": []struct{}{{}, {}}})), slices.Repeat(want[:width], 2), 0)

		tensors, request := tensorsOf(j, records)
		sameScores(t, "tensors", s.scores(t, "/v2/models/drawn/infer", marshal(t, map[string]any{"inputs": tensors})), want, 0)
		answer, err := s.grpc.ModelInfer(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		var outputs [][]float32
		for _, raw := range answer.GetRawOutputContents() {
			outputs = append(outputs, arrow.Float32Traits.CastFromBytes(raw))
		}
		var got []float64
		for _, p := range byRecord(outputs) {
			got = append(got, float64(p))
		}
		sameScores(t, "gRPC", got, want, 0)

		byField := make([]map[string]any, onnxRecords)
		for i := range byField {
			byField[i] = map[string]any{}
			for _, f := range inputsOf(j) {
				byField[i][f.Name] = records[i][f.Column]
			}
		}
		values := []string{"--values", file, "--values", filepath.Join(j.Dir, drawn.TrainFile)}
		sameScores(t, "ONNX", onnxScores(t, model, byField, values...), want[:onnxRecords*width], onnxTolerance)
	})
}

// inputsOf lists the fields of a job, and its dense inputs and the second times of its ages as if they were fields.
func inputsOf(j *drawn.Job) []job.Field {
	all := slices.Clone(j.Parsed.Spec.Data.ResolvedFields())
	for _, f := range all {
		if f.Until != "" {
			all = append(all, job.Field{Name: f.Name + ".until", Column: f.Until})
		}
	}
	for _, in := range j.Parsed.Spec.Data.Dense {
		all = append(all, job.Field{Name: in.Name, Column: in.Column})
	}
	return all
}

// onnxRecords is how many records the slow interpreter of ONNX files gets.
const onnxRecords = 40

// columnTypes are those of the drawn columns that are not plain text.
var columnTypes = map[string]arrow.DataType{
	"tags": arrow.ListOf(arrow.BinaryTypes.String), "seen": arrow.ListOf(arrow.BinaryTypes.String),
	"price": arrow.PrimitiveTypes.Float64, "age": arrow.PrimitiveTypes.Float32, "tier": arrow.PrimitiveTypes.Float32,
	"slot": arrow.FixedWidthTypes.Timestamp_ms, "shown": arrow.FixedWidthTypes.Timestamp_us,
	"member": arrow.FixedWidthTypes.Boolean, "look": arrow.ListOf(arrow.PrimitiveTypes.Float32),
}

// typedRecords reads a drawn file without its first label, as a client would have the records.
func typedRecords(t *testing.T, file string) (records []map[string]any) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	for _, row := range rows[1:] {
		r := map[string]any{}
		for i, name := range rows[0][:len(row)-1] {
			if r[name] = nil; row[i] == "" || err != nil {
				continue
			}
			switch columnTypes[name].(type) {
			case nil:
				r[name] = row[i]
			case *arrow.ListType:
				if r[name] = strings.Split(row[i], "|"); name == "look" {
					var x, y float32
					_, err = fmt.Sscanf(row[i], "%g|%g", &x, &y)
					r[name] = []any{x, y}
				}
			case *arrow.BooleanType:
				r[name], err = strconv.ParseBool(row[i])
			case *arrow.TimestampType:
				var when time.Time
				when, err = time.Parse(time.DateTime, row[i])
				r[name] = when.Format(time.RFC3339)
			default:
				r[name], err = strconv.ParseFloat(row[i], 64)
			}
		}
		records = append(records, r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func marshal(t *testing.T, v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeParquet(t *testing.T, records []map[string]any) (path string) {
	var fields []arrow.Field
	for _, name := range slices.Sorted(maps.Keys(records[0])) {
		f := arrow.Field{Name: name, Type: columnTypes[name], Nullable: true}
		if f.Type == nil {
			f.Type = arrow.BinaryTypes.String
		}
		fields = append(fields, f)
	}
	schema := arrow.NewSchema(fields, nil)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(marshal(t, records)))
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if err := pqarrow.WriteTable(array.NewTableFromRecords(schema, []arrow.Record{batch}), &file, 100, nil, pqarrow.DefaultWriterProps()); err != nil {
		t.Fatal(err)
	}
	return process.WriteFile(t, "test.parquet", file.String())
}

// tensorsOf returns the columns that a job reads as tensors of the Open Inference Protocol, for JSON and for gRPC.
func tensorsOf(j *drawn.Job, records []map[string]any) (tensors []map[string]any, request *proto.ModelInferRequest) {
	request = &proto.ModelInferRequest{ModelName: "drawn"}
	for _, f := range inputsOf(j) {
		if f.Crossed() || slices.ContainsFunc(tensors, func(t map[string]any) bool { return t["name"] == f.Column }) {
			continue
		}
		in := &proto.ModelInferRequest_InferInputTensor{Name: f.Column, Datatype: "BYTES", Shape: []int64{int64(len(records)), 1}, Contents: &proto.InferTensorContents{}}
		if f.Separator != "" {
			in.Shape[1] = listLength
		}
		if kind := columnTypes[f.Column]; kind != nil && arrow.IsFloating(kind.ID()) {
			in.Datatype = "FP32"
		}
		if f.Column == "look" {
			in.Datatype, in.Shape[1] = "FP32", 2
		}
		var data []any
		for _, r := range records {
			for _, v := range elements(r[f.Column], in.Datatype == "BYTES", int(in.Shape[1])) {
				if x, ok := v.(float32); !ok {
					in.Contents.BytesContents = append(in.Contents.BytesContents, fmt.Append(nil, v))
				} else if in.Contents.Fp32Contents = append(in.Contents.Fp32Contents, x); math.IsNaN(float64(x)) {
					v = nil
				}
				data = append(data, v)
			}
		}
		request.Inputs = append(request.Inputs, in)
		tensors = append(tensors, map[string]any{"name": in.Name, "datatype": in.Datatype, "shape": in.Shape, "data": data})
	}
	return tensors, request
}
