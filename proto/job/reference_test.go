package job

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

func walkFile(visit func(path string, t reflect.Type)) {
	walkTypes(reflect.TypeFor[Job](), "", visit)
	walkTypes(reflect.TypeFor[Resource](), "", visit)
}

func TestEveryFieldHasOneRule(t *testing.T) {
	var paths []string
	walkFile(func(path string, typ reflect.Type) {
		paths = append(paths, path)
		r, ok := rules[path]
		if !ok || !strings.HasSuffix(r.doc, ".") {
			t.Errorf("%s: no description", path)
		}
		switch typ.Kind() {
		case reflect.Int, reflect.Int64:
			if !r.ranged {
				t.Errorf("%s: a number without a range", path)
			}
		}
	})
	for path := range rules {
		if !slices.Contains(paths, path) {
			t.Errorf("%s: a rule without a field", path)
		}
	}
}

// accepts checks value against the parts of JSON Schema that JSONSchema uses,
// and fails on any other part, so that nothing in the schema goes unchecked.
func accepts(schema map[string]any, value any, path string) (faults []string) {
	fault := func(format string, args ...any) {
		faults = append(faults, path+": "+fmt.Sprintf(format, args...))
	}
	number, isNumber := value.(float64)
	for key, want := range schema {
		ok := true
		switch key {
		case "$schema", "title", "description", "default":
		case "type":
			switch fmt.Sprint(want) {
			case "[integer string]":
				_, ok = value.(string)
				ok = ok || isNumber
			case "object":
				_, ok = value.(map[string]any)
			case "array":
				_, ok = value.([]any)
			case "string":
				_, ok = value.(string)
			case "boolean":
				_, ok = value.(bool)
			case "number":
				ok = isNumber
			case "integer":
				ok = isNumber && number == math.Trunc(number)
			default:
				ok = false
			}
		case "enum":
			ok = slices.Contains(want.([]any), value)
		case "minimum":
			ok = !isNumber || number >= want.(float64)
		case "maximum":
			ok = !isNumber || number <= want.(float64)
		case "items":
			items, _ := value.([]any)
			for i, item := range items {
				faults = append(faults, accepts(want.(map[string]any), item, at(path, i))...)
			}
		case "properties":
			object, _ := value.(map[string]any)
			for name, v := range object {
				if property, known := want.(map[string]any)[name]; known {
					faults = append(faults, accepts(property.(map[string]any), v, join(path, name))...)
				}
			}
		case "required":
			object, _ := value.(map[string]any)
			for _, name := range want.([]any) {
				if _, given := object[name.(string)]; !given {
					fault("%s is missing", name)
				}
			}
		case "additionalProperties":
			object, _ := value.(map[string]any)
			for name := range object {
				if _, known := schema["properties"].(map[string]any)[name]; !known && want == false {
					fault("%s is unknown", name)
				}
			}
		default:
			fault("the schema says %s, which this test does not know", key)
		}
		if !ok {
			fault("%v is not of %s %v", value, key, want)
		}
	}
	return faults
}

func jsonValue(t *testing.T, b []byte) map[string]any {
	t.Helper()
	var v map[string]any
	if err := json.Unmarshal(b, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestSchemaHasTheTypesOfTheFields(t *testing.T) {
	schema := jsonValue(t, JSONSchema())
	if !bytesEqual(JSONSchema(), JSONSchema()) {
		t.Error("the schema is not the same every time")
	}
	want := map[string]string{}
	walkFile(func(path string, typ reflect.Type) {
		kinds := map[reflect.Kind]string{reflect.Struct: "object", reflect.Map: "object", reflect.Slice: "array", reflect.String: "string",
			reflect.Bool: "boolean", reflect.Float32: "number", reflect.Float64: "number",
			reflect.Int: "integer", reflect.Int64: "integer", reflect.Uint64: "integer"}
		want[path] = kinds[typ.Kind()]
	})
	want["spec.defaults"] = "[integer string]"
	got := map[string]string{}
	var walk func(node map[string]any, path string)
	walk = func(node map[string]any, path string) {
		if path != "" {
			got[path] = fmt.Sprint(node["type"])
		}
		if items, ok := node["items"].(map[string]any); ok && items["properties"] != nil {
			walk(items, path+"[]")
		}
		properties, _ := node["properties"].(map[string]any)
		for name, p := range properties {
			walk(p.(map[string]any), join(path, name))
		}
	}
	walk(schema, "")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("schema (-fields +schema):\n%s", diff)
	}
	d := schema["properties"].(map[string]any)["spec"].(map[string]any)["properties"].(map[string]any)["train"].(map[string]any)
	if d = d["properties"].(map[string]any)["pipeline_depth"].(map[string]any); d["minimum"] != 0.0 || d["maximum"] == nil {
		t.Errorf("pipeline_depth: %v", d)
	}
	d = schema["properties"].(map[string]any)["spec"].(map[string]any)["properties"].(map[string]any)["cluster"].(map[string]any)
	if d = d["properties"].(map[string]any)["workers"].(map[string]any); d["default"] != 2.0 {
		t.Errorf("workers: %v", d)
	}
}

func bytesEqual(a, b []byte) bool { return string(a) == string(b) }

func TestExamplesFollowTheSchema(t *testing.T) {
	schema := jsonValue(t, JSONSchema())
	for _, name := range exampleNames(t) {
		text, err := os.ReadFile(filepath.Join("..", "..", "deploy", "jobs", name))
		if err != nil {
			t.Fatal(err)
		}
		var v any
		if err := yaml.Unmarshal(text, &v); err != nil {
			t.Fatal(err)
		}
		given, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		for what, b := range map[string][]byte{"file": given, "resolved": example(t, name).JSON()} {
			for _, f := range accepts(schema, jsonValue(t, b), "") {
				t.Errorf("%s, %s: %s", name, what, f)
			}
		}
	}
}

func TestSchemaRefuses(t *testing.T) {
	schema := jsonValue(t, JSONSchema())
	for old, replacement := range map[string]string{
		`"epochs":1`: `"epochs":0`, `"seed":0`: `"seed":-1`, `"format":"csv"`: `"format":"cvs"`,
		`"name":"user",`: ``, `"lanes":4`: `"lines":4`, `"train":["a.csv"]`: `"train":"a.csv"`, `"batch_size":100`: `"batch_size":1.5`,
	} {
		text := strings.Replace(string(mustParse(t, "f", small).JSON()), old, replacement, 1)
		if len(accepts(schema, jsonValue(t, []byte(text)), "")) == 0 {
			t.Errorf("%s for %s is accepted", replacement, old)
		}
	}
}
