package serve

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func fetched(s *Server, path string) (code int, answer string) {
	w := httptest.NewRecorder()
	s.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Code, w.Body.String()
}

// TestTensorFlowFormsHaveTheSameScores as the records that they stand for.
func TestTensorFlowFormsHaveTheSameScores(t *testing.T) {
	s := clicks(t)
	_, text := posted(s, "/v1/predict", `{"records": [{"user": 17, "tags": ["a", "b"], "age": 3}, {"user": 17, "tags": ["NaN Infinity"]}]}`)
	var want struct{ Predictions []float32 }
	if err := json.Unmarshal([]byte(text), &want); err != nil || len(want.Predictions) != 2 {
		t.Fatal(text)
	}
	p, q := want.Predictions[0], want.Predictions[1]
	scores := fmt.Sprintf("[%v,%v]}\n", p, q)
	const examples = `{"context": {"user": [17]}, "examples": [{"tags": ["a", "b"], "age": [3]}, {"tags": "NaN Infinity"}]}`
	for _, c := range []struct{ path, body, want string }{
		{":predict", `{"instances": [{"user": [17], "tags": ["a|b"], "age": [3]}, {"user": {"b64": "MTc="}, "tags": "NaN Infinity", "age": NaN}]}`, `{"predictions":` + scores},
		{"/versions/1:predict", `{"instances": [{"user": [{"b64": "MTc"}], "tags": [{"b64": "YQ=="}, "b"], "age": 3}, {"x": "\"", "y": -Infinity, "user": 17, "tags": "NaN Infinity", "age": [NaN]}]}`, `{"predictions":` + scores},
		{":predict", `{"inputs": {"user": [17, 17], "tags": [["a", "b"], ["NaN Infinity", ""]], "age": [[3], [NaN]], "x": [1]}}`, `{"outputs":` + scores},
		{":predict", `{"signature_name": "s", "inputs": {"user": 17, "tags": ["a|b", "NaN Infinity"], "age": [3, null]}}`, `{"outputs":` + scores},
		{":predict", `{"id": "r\u00e9", "inputs": {"tags": ["a|b", "NaN Infinity"], "user": [17], "age": [3, null]}}`, `{"id":"r\u00e9","outputs":` + scores},
		{":predict", `{"inputs": {"user": []}}`, `{"outputs":[]}` + "\n"},
		{":regress", examples, `{"results":` + scores},
		{":classify", examples, fmt.Sprintf(`{"results":[[["0",%v],["1",%v]],[["0",%v],["1",%v]]]}`+"\n", 1-p, p, 1-q, q)},
	} {
		if code, got := posted(s, "/v1/models/clicks"+c.path, c.body); code != http.StatusOK || got != c.want {
			t.Errorf("%s: %d %s, want %s", c.body, code, got, c.want)
		}
	}
	for body, want := range map[string]string{
		`{"inputs": {"user": [1, 2], "age": [1, 2, 3]}}`:     "has 3 records, others have 2",
		`{"inputs": {"user": [1], "user": [2]}}`:             "there twice",
		`{"inputs": [1, 2]}`:                                 "want an object",
		`{"inputs": {"user": [1]}, "instances": [{}]}`:       "several lists",
		`{"strict": true, "inputs": {"user": [17]}}`:         "has no column",
		`{"instances": [{"age": [1, 2]}]}`:                   "takes one number",
		`{"instances": [{"age": Infinity}]}`:                 "not a finite number",
		`{"instances": [{"user": {"b64": "?"}}]}`:            "illegal base64",
		`{"instances": [{"user": {"b64": "YQ==", "a": 1}}]}`: "cannot have other members",
		`{"instances": [{"tags": [{}]}]}`:                    "have only texts",
		`{"id": [1], "instances": [{}]}`:                     "id: want a string",
	} {
		if code, got := posted(s, "/v1/models/clicks:predict", body); code != http.StatusBadRequest || !strings.Contains(got, want) {
			t.Errorf("%s: %d %s, want %q", body, code, got, want)
		}
	}
}

func TestTensorFlowMetadata(t *testing.T) {
	s := clicks(t)
	for _, path := range []string{"/v1/models/clicks", "/v1/models/clicks/versions/1"} {
		var got struct {
			Spec     struct{ Name, Version string } `json:"model_spec"`
			Metadata map[string]map[string]map[string]struct {
				Inputs, Outputs map[string]struct {
					Dtype string
					Shape struct{ Dim []any } `json:"tensor_shape"`
				}
			}
		}
		_, text := fetched(s, path+"/metadata")
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			t.Fatal(err, text)
		}
		d := got.Metadata["signature_def"]["signature_def"]["serving_default"]
		if got.Spec.Version != "1" || d.Inputs["age"].Dtype != "DT_DOUBLE" || len(d.Inputs["tags"].Shape.Dim) != 2 || d.Outputs["prediction"].Dtype != "DT_FLOAT" {
			t.Errorf("%s: %s", path, text)
		}
		if code, text := fetched(s, path); code != http.StatusOK || !strings.Contains(text, `"version":"1"`) {
			t.Errorf("%s: %d %s", path, code, text)
		}
	}
	for _, path := range []string{"/v1/models/clicks/versions/2", "/v1/models/clicks/labels/stable/metadata"} {
		if code, text := fetched(s, path); code != http.StatusNotFound || !strings.Contains(text, "in service, but 1") {
			t.Errorf("%s: %d %s", path, code, text)
		}
	}
}
