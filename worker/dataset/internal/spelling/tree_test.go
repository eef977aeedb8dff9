package spelling

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestAPathLeadsToOneValueInEverySpelling(t *testing.T) {
	for _, text := range []string{
		`{"os": "mac os", "screen": {"dpi": 2.5}, "tags": ["a", "b"], "gone": null}`,
		`{'os': np.str_('mac os'), 'screen': {'dpi': np.float64(2.5)}, 'tags': array(['a', 'b'], dtype=object), 'gone': None}`,
		`{'os': mac os, 'screen': {'dpi': 2.5}, 'tags': [a, b], 'gone': NULL}`,
		`{os=mac os, screen={dpi=2.5}, tags=[a, b]}`,
		`{os -> mac os, screen -> {dpi -> 2.5}, tags -> [a, b]}`,
		`[["os", "mac os"], ["screen", [["dpi", 2.5]]], ["tags", ["a", "b"]]]`,
		`[('os', 'mac os'), ('screen.dpi', 2.5), ('tags', ['a' 'b'])]`,
		`[{"value": "mac os", "key": "OS"}, {"key": "screen", "value": {"dpi": 2.5}}, {"key": "tags", "value": ["a", "b"]}]`,
	} {
		n, ok := ParseTree(text)
		got := []string{n.At("os").Cell(), n.At("screen.dpi").Cell(), n.At("tags").Cell(), n.At("gone").Cell()}
		if !ok || !reflect.DeepEqual(got, []string{"mac os", "2.5", `["a","b"]`, ""}) {
			t.Errorf("%s has %q", text, got)
		}
	}
}

func TestPairsAreReadByTheNamesOfTheirMembers(t *testing.T) {
	for _, text := range []string{`[{"score": 0.5, "tag": 7}]`, `[{"tag": 7, "score": 0.5}]`, `[{"value": 0.5, "key": 7}]`, `[{7, 0.5}]`, `{"7": 0.5}`} {
		if got, ok := entries(text, "tag", "score"); !ok || !reflect.DeepEqual(got, []Entry{{"7", 0.5}}) {
			t.Errorf("%s has %v", text, got)
		}
	}
}

func TestPostgreSQLArraysAreLists(t *testing.T) {
	if got, ok := ParseList(`{drama,"film noir",NULL,2001 odyssey}`); !ok || !reflect.DeepEqual(got.Texts(), []string{"drama", "film noir", "", "2001 odyssey"}) {
		t.Errorf("the items are %q", got.Texts())
	}
	if got, ok := ParseList(`{"a": 1}`); ok {
		t.Errorf("an object has the items %q", got.Texts())
	}
}

func TestAWordInAStructMayHaveParentheses(t *testing.T) {
	n, _ := ParseTree(`{'title': Heat (1995), 'seen': [Up (2009), Cars]}`)
	if got := n.Cell(); got != `{"title":"Heat (1995)","seen":["Up (2009)","Cars"]}` {
		t.Errorf("the tree is %s", got)
	}
}

// FuzzTree: every tree is written as valid JSON, and JSON keeps its meaning.
func FuzzTree(f *testing.F) {
	for _, seed := range []string{`{"a": [1, "b\n", {"c": null}], "d": true}`, `{a=1, b=[x y, (1, 2)]}`, `[np.float32(1) 2.]`, `[[[[`, `{a:b:c}`, `{"a"`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, ok := ParseTree(text)
		if !ok {
			return
		}
		var got, want any
		if err := json.Unmarshal(n.AppendJSON(nil), &got); err != nil && !json.Valid(n.AppendJSON(nil)) {
			t.Fatalf("%q becomes %s", text, n.AppendJSON(nil))
		}
		if json.Unmarshal([]byte(text), &want) == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%q becomes %s", text, n.AppendJSON(nil))
		}
	})
}
