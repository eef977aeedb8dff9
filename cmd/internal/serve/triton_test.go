package serve

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fathom-train/fathom/cmd/internal/serve/triton"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

func TestTritonOverHTTP(t *testing.T) {
	s := clicks(t)
	posted(s, "/v1/predict", `{"records": [{}, {}, {}]}`)
	for path, want := range map[string]string{
		"/v2/health/ready":                   `"ready":true`,
		"/v2/models/clicks":                  `{"name":"tags","datatype":"BYTES","shape":[-1,-1]},{"name":"age","datatype":"FP64","shape":[-1]}`,
		"/v2/models/clicks/config":           `"max_batch_size":0,"input":[{"name":"user","data_type":"TYPE_STRING","dims":[-1],"optional":true}`,
		"/v2/models/clicks/versions/1/stats": `"inference_count":3,"execution_count":1,"inference_stats":{"success":{"count":1,`,
		"/v2/models/stats":                   `"fail":{"count":0,"ns":0}`,
		"/v2/models/clicks/versions/2/stats": `no version \"2\"`,
	} {
		if _, got := fetched(s, path); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	if _, got := posted(s, "/v2/repository/index", ""); got != `[{"name":"clicks","version":"1","state":"READY"}]`+"\n" {
		t.Error(got)
	}
}

func TestAnArtifactOutsideAStoreIsVersionOne(t *testing.T) {
	place := t.TempDir()
	for location, want := range map[string]int{publish(t, place, "000002", 20, 0.5): 200, place: 404} {
		if code, text := fetched(replica(t, location), "/v2/models/clicks/versions/1/ready"); code != want {
			t.Errorf("%s: %d %s", location, code, text)
		}
	}
}

func TestTritonOverGRPC(t *testing.T) {
	_, address := clicks(t).Addresses()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.UseCompressor("deflate")))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	d := service()
	calls := "/" + d.ServiceName + "/"
	for _, m := range append(d.Methods, grpc.MethodDesc{MethodName: d.Streams[0].StreamName}) {
		if !identity.Allowed(calls+m.MethodName, identity.Client) {
			t.Errorf("clients may not call %s", m.MethodName)
		}
	}
	stream, err := conn.NewStream(t.Context(), &d.Streams[0], calls+"ModelStreamInfer")
	if err != nil {
		t.Fatal(err)
	}
	// The first field of a response is the error, or else the scores.
	for i, name := range []string{"nobody", "user"} {
		var response emptypb.Empty
		if err := stream.SendMsg(&proto.ModelInferRequest{Inputs: []*proto.ModelInferRequest_InferInputTensor{
			{Name: name, Datatype: "INT64", Shape: []int64{2}, Contents: &proto.InferTensorContents{Int64Contents: []int64{17, 5}}}}}); err != nil {
			t.Fatal(err)
		}
		err := stream.RecvMsg(&response)
		if first, _, _ := protowire.ConsumeTag(response.ProtoReflect().GetUnknown()); err != nil || int(first) != i+1 {
			t.Errorf("%s: field %d, %v", name, first, err)
		}
	}
	var config triton.ConfigResponse
	if err := conn.Invoke(t.Context(), calls+"ModelConfig", &triton.ModelRequest{Name: "clicks"}, &config); err != nil || config.Config.Input[2].DataType != triton.DataType_TYPE_FP64 {
		t.Error(&config, err)
	}
	var stats triton.StatisticsResponse
	if err := conn.Invoke(t.Context(), calls+"ModelStatistics", &triton.ModelRequest{}, &stats); err != nil || stats.ModelStats[0].GetInferenceCount() != 2 {
		t.Error(&stats, err)
	}
	if err := conn.Invoke(t.Context(), calls+"ModelConfig", &triton.ModelRequest{Name: "other"}, &config); status.Code(err) != codes.NotFound {
		t.Error(err)
	}
}

// TestShapesAreScoredRightOrRefused compares tensors with the records that they stand for.
func TestShapesAreScoredRightOrRefused(t *testing.T) {
	s := clicks(t)
	tags := func(shape, data string) string {
		return `{"name": "tags", "datatype": "BYTES", "shape": ` + shape + `, "data": ` + data + `}`
	}
	const unread = `{"name": "x", "datatype": "?", "shape": [7], "data": [{}]}, {"name": "TAGS", "datatype": "BYTES", "shape": [2], "data": ["b", "b"]}, `
	for inputs, records := range map[string]string{
		tags("[4]", `["['a', 'b']", "[]", "['b']", "[a]"]`): `{"tags": "a|b"}, {}, {"tags": "b"}, {"tags": "[a]"}`,
		tags("[2, 0]", "[]"):                                               `{}, {}`,
		tags("[2, 0]", "[[], []]"):                                         `{}, {}`,
		tags("[3, -1]", `[["a", "b"], [], ["b"]]`):                         `{"tags": "a|b"}, {}, {"tags": "b"}`,
		tags("[2, 1, 2]", `[[["a", "b"]], [["a", NaN]]]`):                  `{"tags": "a|b"}, {"tags": "a"}`,
		unread + tags("[2]", `["a", "a|b"]`):                               `{"tags": "a"}, {"tags": "a|b"}`,
		`{"name": "User", "datatype": "INT8", "shape": [1], "data": [17]}`: `{"user": 17}`,
	} {
		_, text := posted(s, "/v1/predict", `{"records": [`+records+`]}`)
		want := `"data":` + strings.TrimSuffix(strings.TrimPrefix(text, `{"predictions":`), "}\n")
		if _, got := posted(s, "/v2/models/clicks/infer", `{"inputs": [`+inputs+`]}`); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", inputs, got, want)
		}
	}
	asText := `], "parameters": {"binary_data_output": true}, "outputs": [{"name": "prediction", "parameters": {"binary_data": false}}]}`
	if _, got := posted(s, "/v2/models/clicks/infer", `{"inputs": [`+tags("[1]", `["a"]`)+asText); !strings.Contains(got, `"data":[`) {
		t.Errorf("an output that is not to be binary: %s", got)
	}
	for inputs, want := range map[string]string{
		tags("[2, 2]", `[["a", "b", "c"], ["d"]]`): "record 0 has 3 values",
		tags("[2, 1]", `[["a", "b"]]`):             "one list for each record",
		tags("[2, -1]", `["a", "b"]`):              "one list for each record",
		tags("[1]", `["[b'a']"]`):                  "must have str, not bytes",
		tags("[2, 0]", `["a"]`):                    "not as many elements",
		tags("[1, 2, 2]", `["a", "b", "c", "d"]`):  "want [records], or [records, values]",
		`{"name": "tags", "datatype": "BYTES", "shape": [0, -1], "parameters": {"binary_data_size": 0}}`: "need nested JSON data",
		`{"name": "usr", "datatype": "INT8", "shape": [1], "data": [1]}`:                                 "reads no such column",
		unread + tags("[1]", `["a"]`) + `], "parameters": {"strict": true}, "outputs": [`:                `input \"x\": the model reads no such column`,
	} {
		if code, got := posted(s, "/v2/models/clicks/infer", `{"inputs": [`+inputs+`]}`); code != 400 || !strings.Contains(got, want) {
			t.Errorf("%s: %d %s, want %s", inputs, code, got, want)
		}
	}
}
