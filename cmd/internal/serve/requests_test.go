package serve

import (
	"encoding/json"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/untrained"
)

// clicks answers with a model of a user, tags and an age until the test ends.
func clicks(tb testing.TB, sets ...string) *Server {
	tb.Helper()
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks}, spec: {defaults: none, model: {name: fm, embedding_dim: 2},
data: {format: csv, train: [t.csv], fields: [{name: user}, {name: tags, separator: "|"}, {name: age, type: numeric}]}}}`), sets)
	if err != nil {
		tb.Fatal(err)
	}
	v, err := request.NewValues(j.Spec.Data)
	if err != nil {
		tb.Fatal(err)
	}
	var known request.Records
	for c, x := range []request.Value{request.Int(17), request.Text([]byte("a|b")), request.Int(3)} {
		if err := v.Add(c, x); err != nil {
			tb.Fatal(err)
		}
	}
	v.Take(&known, 1)
	dir := filepath.Join(tb.TempDir(), "artifact")
	if _, err := untrained.Write(tb.Context(), dir, j, slices.Values([]*dataset.Batch{&known.Batch})); err != nil {
		tb.Fatal(err)
	}
	s, err := New(tb.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: dir}}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		tb.Fatal(err)
	}
	done, ctx := make(chan error, 1), tb.Context()
	go func() { done <- s.Run(ctx) }()
	tb.Cleanup(func() { // the context has ended
		if err := <-done; err != nil {
			tb.Error(err)
		}
	})
	return s
}

// posted returns the answer to a body.
func posted(s *Server, path, body string, header ...string) (code int, answer string) {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	s.http.Handler.ServeHTTP(w, r)
	text, _ := io.ReadAll(w.Body) // from memory
	return w.Code, string(text)
}

// TestBadRequestsAreToldWhatIsWrong, with record and column.
func TestBadRequestsAreToldWhatIsWrong(t *testing.T) {
	s := clicks(t)
	const infer = "/v2/models/clicks/infer"
	for _, c := range []struct {
		path, body string
		code       int
		want       string
	}{
		{"/v1/predict", `{"records": [{"user": 17}, {"age": "old"}]}`, 400, `records[1]: column \"age\": \"old\" of numeric field`},
		{"/v1/predict", `{"records": [{"user": 17}, {"age": [1, 2]}]}`, 400, `records[1]: column \"age\": numeric field \"age\" takes one number`},
		{"/v1/predict", `{"records": [{"user": {"a": {}}}]}`, 400, `the weight of a value is {}, want a number`},
		{"/v1/predict", `{"records": [{"user": [[1]]}]}`, 400, `records[0]: lists and objects have only`},
		{"/v1/predict", `{"records": [{"tags": [0` + strings.Repeat(",0", listMax) + `]}]}`, 400, `records[0]: column \"tags\": a list has at most 65536 values`},
		{"/v1/predict", `{"records": [{"tags": {"a": 1` + strings.Repeat(`,"a":1`, listMax) + `}}]}`, 400, `records[0]: column \"tags\": a list has at most 65536 values`},
		{"/v1/predict", `{"records": [{"user": 1, "user": 2}]}`, 400, `records[0]: column \"user\" is there twice`},
		{"/v1/predict", `{"context": {"user": 1}, "candidates": [{"user": 2}]}`, 400, `candidates[0]: column \"user\" is in the context`},
		{"/v1/predict", `{"candidates": [{"user": 2}], "context": {"user": 1}}`, 400, `context: column \"user\" is in the context and`},
		{"/v1/predict", `{"records": [{"user": 1}], "strict": true}`, 400, `record 0 has no column \"tags\"`},
		{"/v1/predict", `{"records": [{"usr": 1}], "strict": true}`, 400, `record 0 has no column \"user\", and the model reads no column \"usr\"`},
		{"/v1/predict", `{"records": [{"note": 1}], "strict": true}`, 400, `records[0]: the model reads no column \"note\"`},
		{"/v1/predict", `{"records": [{"user": 17, "tags": "b|a", "age": 99}, {"user": 17, "tags": null, "age": null}], "strict": true}`, 200, `predictions`},
		{"/v1/predict", `{"records": [{"user": 17, "tags": "a", "age": 3}, {"user": 17, "tags": ["a", "c"], "age": 3}], "strict": true}`, 400, `record 1: the model does not know the value of column \"tags\"`},
		{"/v1/predict", `{"context": {"user": 5}, "candidates": [{"tags": "a", "age": 3}], "strict": true}`, 400, `record 0: the model does not know the value of column \"user\"`},
		{infer, `{"parameters": {"strict": true}, "inputs": [{"name": "user", "datatype": "INT8", "shape": [2], "data": [17, 5]}, {"name": "tags", "datatype": "BYTES", "shape": [1], "data": ["a"]}, {"name": "age", "datatype": "INT8", "shape": [1], "data": [1]}]}`, 400, `record 1: the model does not know the value of column \"user\"`},
		{"/v1/predict", `{"records": [{"user": 1}, {"user"`, 400, `not valid JSON`},
		{"/v1/predict", `{"records": []} {"records": []}`, 400, `not valid JSON: something follows`},
		{"/v1/predict", `{"rows": []}`, 400, `no member \"rows\": want records`},
		{"/v1/predict", `{}`, 400, `the request has no records`},
		{"/v1/predict", ``, 400, `not valid JSON`},
		{"/v1/predict?model=other", `{"records": []}`, 404, `no model \"other\": name one of clicks`},
		{"/v1/predict", `{"records": []}`, 200, `{"predictions":[]}`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT64", "shape": [2], "data": [1]}]}`, 400, `input \"user\": it has not as many elements`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT64", "shape": [1], "data": [1, 2]}]}`, 400, `input \"user\": it has not as many elements`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT64", "shape": [-1], "data": [1]}]}`, 400, `input \"user\": shape [-1]`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT64", "shape": [1], "data": [1.5]}]}`, 400, `1.5 is no INT64`},
		{infer, `{"inputs": [{"name": "user", "datatype": "FLOAT", "shape": [1], "data": [1]}]}`, 400, `datatype \"FLOAT\" is not one of the protocol`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT8", "shape": [2], "data": [1, 2]}, {"name": "age", "datatype": "FP32", "shape": [3], "data": [1, 2, 3]}]}`, 400, `input \"age\": it has 3 records, others have 2`},
		{infer, `{"inputs": [{"name": "age", "datatype": "BYTES", "shape": [2], "data": ["1", "old"]}]}`, 400, `record 1: column \"age\": \"old\" of numeric field`},
		{infer, `{"inputs": [{"name": "age", "datatype": "INT8", "shape": [1], "data": [1]}, {"name": "user", "datatype": "INT64", "shape": [0], "data": []}]}`, 200, `"shape":[0],"data":[]`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT64", "shape": [0], "data": []}, {"name": "age", "datatype": "INT8", "shape": [2], "data": [1, 2]}]}`, 400, `input \"age\": it has 2 records, others have 0`},
		{infer, `{"parameters": {"strict": true}, "inputs": [{"name": "user", "datatype": "INT64", "shape": [0], "data": []}]}`, 200, `"shape":[0],"data":[]`},
		{infer, `{"inputs": []}`, 400, `the request has no inputs`},
		{infer, `{"inputs": [{"name": "user", "datatype": "INT8", "shape": [1], "data": [1]}], "outputs": [{"name": "x"}]}`, 400, `no output \"x\", only \"prediction\"`},
	} {
		if code, got := posted(s, c.path, c.body); code != c.code || !strings.Contains(got, c.want) {
			t.Errorf("%s %.200s: %d %s\nwant %d %s", c.path, c.body, code, got, c.code, c.want)
		}
	}
}

// TestSharedRowsHaveNoUnknownValues: a strict request cannot be refused for them.
func TestSharedRowsHaveNoUnknownValues(t *testing.T) {
	s := clicks(t, "spec.embedding.method=hash", "spec.embedding.buckets=10")
	if code, text := posted(s, "/v1/predict", `{"records": [{"user": 5, "tags": "c", "age": 3}], "strict": true}`); code != 200 {
		t.Error(code, text)
	}
}

// TestProtocolsAgree: one record has one score, whichever way and type it comes in.
func TestProtocolsAgree(t *testing.T) {
	s := clicks(t)
	_, text := posted(s, "/v1/predict", `{"records": [{"user": 17, "tags": "a|b", "age": 3}, {"user": 5, "tags": ["b"], "age": 0.5}]}`)
	var want struct{ Predictions []float32 }
	if err := json.Unmarshal([]byte(text), &want); err != nil || len(want.Predictions) != 2 || want.Predictions[0] == want.Predictions[1] {
		t.Fatal(text, err)
	}
	_, text = posted(s, "/v2/models/clicks/infer", `{"inputs": [{"name": "user", "datatype": "FP32", "shape": [2, 1], "data": [[17.0], [5]]},
{"name": "tags", "datatype": "BYTES", "shape": [2, 2], "data": ["a", "b", "b", ""]}, {"name": "age", "datatype": "FP64", "shape": [2], "data": [3, 0.5]}]}`)
	var rest struct{ Outputs []struct{ Data []float32 } }
	if err := json.Unmarshal([]byte(text), &rest); err != nil || len(rest.Outputs) != 1 || !slices.Equal(rest.Outputs[0].Data, want.Predictions) {
		t.Errorf("%s, want %v", text, want.Predictions)
	}
	_, address := s.Addresses()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c := proto.NewGRPCInferenceServiceClient(conn)
	in := func(name, datatype string, contents *proto.InferTensorContents) *proto.ModelInferRequest_InferInputTensor {
		return &proto.ModelInferRequest_InferInputTensor{Name: name, Datatype: datatype, Shape: []int64{2}, Contents: contents}
	}
	call := &proto.ModelInferRequest{Id: "7", Inputs: []*proto.ModelInferRequest_InferInputTensor{
		in("user", "UINT32", &proto.InferTensorContents{UintContents: []uint32{17, 5}}),
		in("tags", "BYTES", &proto.InferTensorContents{BytesContents: [][]byte{[]byte("a|b"), []byte("b")}}),
		in("age", "FP32", &proto.InferTensorContents{Fp32Contents: []float32{3, 0.5}}),
	}}
	answer, err := c.ModelInfer(t.Context(), call)
	if err != nil || answer.Id != "7" || string(answer.RawOutputContents[0]) != string(appendRaw(nil, want.Predictions)) {
		t.Errorf("%v %v, want %v", answer, err, want.Predictions)
	}
	call.Inputs[2].Contents.Fp32Contents[1] = float32(math.Inf(1))
	if _, err := c.ModelInfer(t.Context(), call); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), `column "age"`) {
		t.Error(err)
	}
	call.Inputs[2].Contents.Fp32Contents[1] = 0.5
	call.Parameters = map[string]*proto.InferParameter{"strict": {ParameterChoice: &proto.InferParameter_StringParam{StringParam: "true"}}}
	if _, err := c.ModelInfer(t.Context(), call); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "strict: want true or false") {
		t.Error(err)
	}
	call.ModelVersion = "2"
	if _, err := c.ModelInfer(t.Context(), call); status.Code(err) != codes.NotFound {
		t.Error(err)
	}
}
