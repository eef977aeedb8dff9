package serve

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
)

// FuzzTensors is FuzzRecords for the Open Inference Protocol, with tensors as JSON and in the binary form
// behind it.
func FuzzTensors(f *testing.F) {
	s := clicks(f)
	p := newPredicted(f, s)
	f.Add(`{"inputs": [{"name": "user", "datatype": "INT64", "shape": [1, 2], "data": [[1, 2]]}, {"name": "age", "datatype": "FP16", "shape": [1], "parameters": {"binary_data_size": 2}}]}`, "ab")
	f.Add(`{"inputs": [{"name": "tags", "datatype": "BYTES", "shape": [2, 1], "parameters": {"binary_data_size": 11}}]}`, "\x02\x00\x00\x00a|\x01\x00\x00\x00b")
	f.Add(`{"inputs": [{"name": "user", "datatype": "UINT64", "shape": [2], "data": [17, 18446744073709551615]}, {"name": "tags", "datatype": "BYTES", "shape": [1, 2], "data": ["a", null]}]}`, "")
	f.Add(`{"inputs": [{"name": "x", "datatype": "BYTES", "shape": [3], "data": ["a"]}, {"name": "tags", "datatype": "BYTES", "shape": [2, -1], "data": [["a", "b"], []]}]}`, "")
	f.Add(`{"inputs": [{"name": "user", "datatype": "FP32", "shape": [3], "data": [17, 0.1, 1e20]}, {"name": "age", "datatype": "FP64", "shape": [3, 1], "parameters": {"binary_data_size": 24}}]}`, "01234567\x00\x00\x00\x00\x00\x00\xf8\x7f\x00\x00\x00\x00\x00\x00\x08\x40")
	f.Fuzz(func(t *testing.T, head, data string) {
		var code int
		var text string
		allocated(t, func() {
			code, text = posted(s, "/v2/models/clicks/infer", head+data, binaryHeader, strconv.Itoa(len(head)))
		})
		if code != http.StatusOK {
			if code != http.StatusBadRequest || !strings.Contains(text, `"error"`) {
				t.Fatalf("%d %s", code, text)
			}
			return
		}
		var answer struct{ Outputs []struct{ Data []float32 } }
		var request struct {
			Inputs []struct {
				Name, Datatype string
				Shape          []int64
				Data           any
				Parameters     struct {
					Size *int `json:"binary_data_size"`
				}
			}
		}
		d := json.NewDecoder(strings.NewReader(head))
		d.UseNumber()
		if err := d.Decode(&request); err != nil {
			t.Fatalf("an accepted request is no JSON: %v", err)
		}
		if json.Unmarshal([]byte(text), &answer) != nil || len(answer.Outputs) != 1 || answer.Outputs[0].Data == nil {
			return // in the binary form
		}
		var all []cells
		for _, in := range request.Inputs {
			if !exact(in.Name) {
				return
			}
			c := cells{name: in.Name, shape: in.Shape}
			if size := in.Parameters.Size; size != nil {
				c.texts, data = binaryTexts(in.Datatype, data[:*size]), data[*size:]
			} else {
				c.texts = jsonTexts(in.Datatype, in.Data)
			}
			if all = append(all, c); c.texts == nil {
				return
			}
		}
		p.compareTensors(t, s, answer.Outputs[0].Data, all)
	})
}

// FuzzCalls is FuzzTensors for messages of gRPC.
func FuzzCalls(f *testing.F) {
	s := clicks(f)
	p := newPredicted(f, s)
	add := func(r *proto.ModelInferRequest) {
		text, err := protobuf.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	type tensor = proto.ModelInferRequest_InferInputTensor
	add(&proto.ModelInferRequest{Inputs: []*tensor{{Name: "user", Datatype: "INT32", Shape: []int64{2}}, {Name: "tags", Datatype: "BYTES", Shape: []int64{1, 2}}},
		RawInputContents: [][]byte{[]byte("\x11\x00\x00\x00\x05\x00\x00\x00"), []byte("\x01\x00\x00\x00a\x00\x00\x00\x00")}})
	add(&proto.ModelInferRequest{ModelName: "clicks", Inputs: []*tensor{
		{Name: "user", Datatype: "INT64", Shape: []int64{2}, Contents: &proto.InferTensorContents{Int64Contents: []int64{17, -1}}},
		{Name: "age", Datatype: "FP32", Shape: []int64{1}, Contents: &proto.InferTensorContents{Fp32Contents: []float32{0.5}}}}})
	f.Add([]byte("\x3a\x04\x11\x00\x00\x00\x2a\x12\x1a\x01\x01\x0a\x04user\x12\x05INT32\x18\x01"))             // in another order than usual
	f.Add([]byte("\x2a\x1b\x0a\x04user\x12\x05INT64\x18\x03\x2a\x02\x18\x07\x2a\x06\x1a\x02\x01\x02\x08\x01")) // lists in parts
	f.Add([]byte("\x2a\x0f\x0a\x04user\x12\x05INT64\x18\x00\x80\x80\x80\x80\x10\x00"))                         // a field with a number that none may have
	f.Fuzz(func(t *testing.T, sent []byte) {
		answer, err := inferred(t, s, sent)
		r := new(proto.ModelInferRequest)
		if protobuf.Unmarshal(sent, r) != nil {
			if err == nil {
				t.Fatal("the generated code does not read this")
			}
			return
		}
		usual, errUsual := protobuf.Marshal(r)
		if errUsual != nil {
			t.Fatal(errUsual)
		}
		if same, errSame := inferred(t, s, usual); status.Code(err) != status.Code(errSame) || !protobuf.Equal(answer, same) {
			t.Fatalf("%v, %v\nas the generated code writes the request: %v, %v", answer, err, same, errSame)
		}
		if err != nil {
			if code := status.Code(err); code != codes.InvalidArgument && code != codes.NotFound {
				t.Fatal(err)
			}
			return
		}
		var all []cells
		for i, in := range r.Inputs {
			if !exact(in.Name) {
				return
			}
			c := cells{name: in.Name, shape: in.Shape}
			if len(r.RawInputContents) > 0 {
				c.texts = binaryTexts(in.Datatype, string(r.RawInputContents[i]))
			} else {
				c.texts = listedTexts(in.Datatype, in.Contents)
			}
			if all = append(all, c); c.texts == nil {
				return
			}
		}
		raw := answer.RawOutputContents[0]
		scores := make([]float32, len(raw)/4)
		for i := range scores {
			scores[i] = math.Float32frombits(binary.LittleEndian.Uint32(raw[4*i:]))
		}
		p.compareTensors(t, s, scores, all)
	})
}

// inferred is the answer to a message.
func inferred(t *testing.T, s *Server, sent []byte) (*proto.ModelInferResponse, error) {
	t.Helper()
	var written encoded
	var err error
	allocated(t, func() { written, err = inference{s: s}.infer(t.Context(), &message{data: sent}) })
	answer := new(proto.ModelInferResponse)
	if err := protobuf.Unmarshal(written, answer); err != nil {
		t.Fatal(err)
	}
	return answer, err
}
