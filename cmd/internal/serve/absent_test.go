package serve

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

func TestANeededColumnCannotBeLeftOut(t *testing.T) {
	t.Parallel()
	model := described(t, checkpoint.Field{Name: "user"}, checkpoint.Field{Name: "tags", Missing: 0.1}, checkpoint.Field{Name: "age", MissingBefore: true})
	s, _ := serving(t, Config{Models: []Source{{Location: model}}})
	const predict, flow, infer = "/v1/predict", "/v1/models/clicks:predict", "/v2/models/clicks/infer"
	const needed, misspelled = `no column \"user\", which every training record had`, `no column \"tags\", and the model reads no column`
	tensors := func(names ...string) string {
		for i, name := range names {
			names[i] = `{"name": "` + name + `", "datatype": "INT8", "shape": [1], "data": [1]}`
		}
		return `{"inputs": [` + strings.Join(names, ",") + `]}`
	}
	for _, c := range []struct{ path, body, refusal string }{
		{predict, `{"records": [{"user": 17}, {"user": null}]}`, ""},
		{predict, `{"context": {"user": 17}, "candidates": [{}, {"age": 3}]}`, ""},
		{predict, `{"records": [{"user": 17, "tags2": 1, "ago": 1, "note": 1}]}`, ""},
		{predict, `{"records": [{"user": 17, "tags": null, "tag": 1}]}`, ""},
		{predict, `{"records": [{}]}`, "record 0 has " + needed},
		{predict, `{"records": [{"user": 17}, {"age": 3}, {"user": 17}]}`, "record 1 has " + needed},
		{predict, `{"context": {"age": 3}, "candidates": [{"user": 17}, {}]}`, "record 1 has " + needed},
		{predict, `{"records": [{"user": 17}], "explain": true, "background": [{"age": 3}]}`, needed},
		{predict, `{"records": [{"user": 17, "tag": "a"}]}`, misspelled},
		{predict, `{"records": [{"user": 17, "Tgas": "a"}]}`, misspelled},
		{flow, `{"instances": [{"age": 3}]}`, needed},
		{flow, `{"inputs": {"age": [3]}}`, needed},
		{infer, tensors("user"), ""},
		{infer, tensors("age", "visitor"), needed},
		{infer, tensors("user", "t_ags"), misspelled},
	} {
		code, text := posted(s, c.path, c.body)
		if (code == http.StatusOK) != (c.refusal == "") || !strings.Contains(text, c.refusal) {
			t.Errorf("%s: %d %s, want %q", c.body, code, text, c.refusal)
		}
	}
}

func TestTheCatalogSuppliesANeededColumn(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "items.csv")
	if err := os.WriteFile(file, []byte("sku,age\n1,3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, _ := serving(t, Config{Models: []Source{{Location: described(t, checkpoint.Field{Name: "age"})}}, Catalog: []string{file}})
	for body, want := range map[string]int{`{"records": [{"sku": 1}, {"sku": 9}]}`: http.StatusOK, `{"records": [{"user": 17}]}`: http.StatusBadRequest} {
		if code, text := posted(s, "/v1/predict", body); code != want {
			t.Errorf("%s: %d %s", body, code, text)
		}
	}
}
