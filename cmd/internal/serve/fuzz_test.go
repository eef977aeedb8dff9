package serve

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// FuzzRecords: no body takes the server down, and an accepted one has the scores that predict gives for the
// same values in a file.
func FuzzRecords(f *testing.F) {
	s := clicks(f)
	p := newPredicted(f, s)
	f.Add(`{"records": [{"user": 17, "tags": ["a", null, "b\n"], "age": 1e3}, {"tags": {"a": 0.5}}]}`)
	f.Add(`{"records": [{"user": "caf\u00e9", "tags": "a|b", "age": "0x1p-2"}, {"user": 1e5, "tags": [], "age": null}, {"USER": -0.0}]}`)
	f.Add(`{"records": [{}]}`)
	f.Add(`{"id": "r1", "records": [{"user": "NaN\"NaN", "age": NaN}]}`)
	f.Add(`{"inputs": {"user": [17, {"b64": "YQ=="}], "tags": [["a", "b"]], "age": 3}}`)
	f.Add(`{"strict": false, "context": {"user": "\ud800"}, "candidates": [{"age": true}, {}]}`)
	f.Add(`{"context": {"user": 17.0, "age": -2.5}, "candidates": [{"tags": ["a", "b"]}, {}]}`)
	f.Fuzz(func(t *testing.T, body string) {
		var code int
		var text string
		allocated(t, func() { code, text = posted(s, "/v1/predict", body) })
		var answer struct {
			Predictions []float32
			Error       string
		}
		if err := json.Unmarshal([]byte(text), &answer); err != nil || code != 200 && (code != 400 || answer.Error == "") {
			t.Fatalf("%d %s %v", code, text, err)
		}
		if code != 200 {
			return
		}
		q := s.models["clicks"].standing.Load().current.Request()
		defer q.Close()
		if rows, ok := recordsOf(t, q, body); ok {
			p.compare(t, answer.Predictions, q.Columns(), rows)
		}
	})
}

// recordsOf reads an accepted body as anybody's program would, unless it has values that no cell of a file can have.
func recordsOf(t *testing.T, q *engine.Request, body string) (rows [][]string, ok bool) {
	t.Helper()
	columns := q.Columns()
	var request map[string]any
	d := json.NewDecoder(bytes.NewReader(standardJSON([]byte(body))))
	d.UseNumber()
	if err := d.Decode(&request); err != nil {
		t.Fatalf("an accepted body is no JSON: %v", err)
	}
	context, _ := request["context"].(map[string]any)
	list, ok := request["records"]
	if !ok {
		list, ok = request["candidates"]
	}
	if !ok {
		return nil, false // TensorFlow Serving's forms
	}
	if one, ok := list.(map[string]any); ok {
		list = []any{one}
	}
	for _, record := range list.([]any) {
		row := make([]string, len(columns))
		for _, members := range []map[string]any{context, record.(map[string]any)} {
			for name, v := range members {
				c := q.Column([]byte(name))
				if c < 0 {
					continue
				}
				if _, has := members[columns[c]]; has && name != columns[c] {
					continue
				}
				if row[c], ok = cell(v, columns[c]); !ok {
					return nil, false
				}
			}
		}
		rows = append(rows, row)
	}
	return rows, true
}

// cell is a value as a file has it (docs/serving.md).
func cell(v any, column string) (text string, ok bool) {
	switch v := v.(type) {
	case nil:
		return "", true
	case bool:
		return map[bool]string{false: "false", true: "true"}[v], true
	case string:
		return v, true
	case json.Number:
		// A program writes 1e5, which may be a code in a file, as 1e+5.
		if i := strings.IndexAny(string(v), "eE"); i > 0 && !strings.ContainsAny(string(v[i+1]), "+-") {
			return string(v[:i+1]) + "+" + string(v[i+1:]), true
		}
		return string(v), true
	case []any:
		var items []string
		for _, of := range v {
			text, ok := cell(of, "")
			if !ok || strings.Contains(text, "|") {
				return "", false
			}
			items = append(items, text)
		}
		return strings.Join(items, "|"), column == "tags"
	}
	return "", false // weights
}
