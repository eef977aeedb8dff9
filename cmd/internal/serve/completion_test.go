package serve

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The items come from a catalog, or from a newer version of the model's side table.
func TestTheCatalogCompletesRecords(t *testing.T) {
	t.Run("catalog", func(t *testing.T) { checkCompletion(t, clicks(t), "age,sku\n5,1\n", "first column") })
	t.Run("side table", func(t *testing.T) {
		trainedOn := filepath.Join(t.TempDir(), "old.csv")
		if err := os.WriteFile(trainedOn, []byte("age,tags,sku\n9,b,1\n8,a,9\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		plain := clicks(t, "spec.data.side_tables=[{files: ["+trainedOn+"], key: sku}]")
		_, byID := posted(plain, "/v1/predict", `{"records": [{"user": 17, "sku": 9}, {"user": 17, "sku": 1, "age": null}]}`)
		if _, whole := posted(plain, "/v1/predict", `{"records": [{"user": 17, "age": 8, "tags": "a"}, {"user": 17, "age": 9, "tags": "b"}]}`); byID != whole {
			t.Errorf("ids get %s, and whole records %s", byID, whole)
		}
		checkCompletion(t, plain, "age,sku\n5,1\n", `add "tags"`)
		checkCompletion(t, plain, "age,sku,tags\n5,1,a\nold,2,b\n", `the row with the key "2"`)
	})
}

// checkCompletion serves the model of a server with a catalog, which is then replaced by a good one and by a bad one.
func checkCompletion(t *testing.T, plain *Server, bad, refusal string) {
	file := filepath.Join(t.TempDir(), "items.csv")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("sku,tags,age\n1,a|b,3\n2,b,0.5\n")
	c := Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Catalog: []string{file}, Log: slog.New(slog.DiscardHandler)}
	c.Models = plain.Models
	s, err := New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	scores := func(s *Server, path, body string) []float32 {
		var answer struct {
			Predictions []float32
			Outputs     []struct{ Data []float32 }
		}
		code, text := posted(s, path, body)
		if err := json.Unmarshal([]byte(text), &answer); err != nil || code != http.StatusOK {
			t.Fatalf("%s: %s", body, text)
		}
		if answer.Outputs != nil {
			return answer.Outputs[0].Data
		}
		return answer.Predictions
	}
	same := func(path, short, whole string) {
		t.Helper()
		want := scores(plain, "/v1/predict", `{"context": {"user": 17}, "candidates": `+whole+`}`)
		if got := scores(s, path, short); !slices.Equal(got, want) || want[0] == want[1] {
			t.Errorf("%s gets %v, want %v", short, got, want)
		}
	}
	const both = `[{"tags": "a|b", "age": 3}, {"tags": "b", "age": 0.5}]`
	const ids = `{"context": {"user": 17}, "candidates": [{"sku": 1}, {"sku": "2"}]}`
	same("/v1/predict", ids, both)
	same("/v2/models/clicks/infer", `{"inputs": [{"name": "user", "datatype": "INT64", "shape": [1], "data": [17]},
{"name": "sku", "datatype": "INT64", "shape": [2], "data": [1, 2]}]}`, both)
	same("/v1/predict", `{"candidates": [{"sku": 1}, {}, {"sku": 9}, {"age": 7, "sku": 2}], "context": {"user": 17}}`,
		`[{"tags": "a|b", "age": 3}, {}, {}, {"tags": "b", "age": 7}]`)
	if code, text := posted(s, "/v1/predict", `{"strict": true, "records": [{"user": 17, "sku": 9}]}`); code != http.StatusBadRequest {
		t.Errorf("a strict request for an unlisted item gets %s", text)
	}

	f := s.models["clicks"]
	update := func(text string) error {
		write(text)
		files, err := f.catalogFiles(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return f.updateCatalogs(t.Context(), files)
	}
	if err := update("sku,age,tags\n2,0.25,b\n1,40,a\n"); err != nil {
		t.Fatal(err)
	}
	if err := update(bad); err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("%q gets %v", bad, err)
	}
	same("/v1/predict", ids, `[{"tags": "a", "age": 40}, {"tags": "b", "age": 0.25}]`)
}

func TestACatalogIsReadInItsEncoding(t *testing.T) {
	file := filepath.Join(t.TempDir(), "items.csv")
	if err := os.WriteFile(file, []byte("sku,tags,age\n1,a,3\n2,caf\xe9,0.5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Catalog: []string{file}, Log: slog.New(slog.DiscardHandler)}
	c.Models = clicks(t).Models
	if _, err := New(t.Context(), c); err == nil || !strings.Contains(err.Error(), "items.csv:3: the text is not UTF-8") {
		t.Errorf("without an encoding: %v", err)
	}
	c.Encoding = "windows-1252"
	s, err := New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	for _, f := range s.models {
		if got := f.items().Cell(1, 1); got != "café" {
			t.Errorf("the item has the tag %q", got)
		}
	}
}
