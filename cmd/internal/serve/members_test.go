package serve

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// nested serves the model of clicks with columns that are paths.
func nested(tb testing.TB) *Server {
	return clicks(tb, `spec.data.fields=[{name: user, column: who.is.id}, {name: tags, column: seen.tag, separator: "|"}, {name: age, column: who.age, type: numeric}]`)
}

func TestPathsLeadThroughObjectsAndLists(t *testing.T) {
	s := nested(t)
	_, text := posted(s, "/v1/predict", `{"records": [{"who.is.id": 17, "seen.tag": "a|b", "who.age": 3}, {"who.is.id": 17}]}`)
	_, scores, _ := strings.Cut(text, ":")
	if p, q, ok := strings.Cut(strings.Trim(scores, "[]}\n"), ","); !ok || p == q {
		t.Fatal(text)
	}
	const seen = `"seen": [{"tag": "a", "at": 1}, {}, null, {"tag": "b"}]`
	for _, body := range []string{
		`{"records": [{"who": {"is": {"id": 17}, "age": 3, "x": [{}]}, ` + seen + `}, {"seen": [], "who": {"age": null, "is": {"id": "17"}}}]}`,
		`{"records": [{"WHO": {"is.Id": 17, "age": 3}, "seen": {"tag": ["a", "b"]}}, {"who.is": {"id": 17}, "who": "me", "seen": null}]}`,
		`{"records": [{"who": {"is": {"id": 1}, "age": 3}, "who.is.id": 17, ` + seen + `}, {"who.is.id": 17, "who": {"is": {"id": {}}}}]}`,
		`{"context": {"who": {"is": {"id": 17}}}, "candidates": [{"who": {"age": 3}, ` + seen + `}, {"who": null}]}`,
		`{"strict": true, "records": [{"who": {"is": {"id": 17}, "age": 3}, "seen": [{"tag": "a"}, {"tag": "b"}]}, {"who": {"is": {"id": 17}, "age": null}, "seen": []}]}`,
		`{"inputs": {"who": {"is": {"id": 17}, "age": [3, null]}, "seen": [{"tag": ["a", "b"]}, {}]}}`,
		`{"inputs": {"who": [{"age": 3, "is": {"id": 17}}, {"is": {"id": 17}}], "seen.tag": ["a|b", ""]}}`,
	} {
		if code, got := posted(s, "/v1/predict", body); code != 200 || !strings.HasSuffix(got, scores) {
			t.Errorf("%s: %d %s, want %s", body, code, got, scores)
		}
	}
	for body, want := range map[string]string{
		`{"records": [{}, {"who": {"age": "old"}}]}`:                        `records[1]: column \"who.age\": \"old\"`,
		`{"records": [{"who": [{"age": 1}, {"age": 2}]}]}`:                  "takes one number",
		`{"records": [{"who": {"age": 1, "age": 2}}]}`:                      "there twice",
		`{"records": [{"seen": [[{"tag": "a"}]]}]}`:                         "a list within a list",
		`{"records": [{"seen": [{"tag": ["a"]}]}]}`:                         "have only texts",
		`{"context": {"who.age": 1}, "candidates": [{"who": {"age": 1}}]}`:  "in the context and in a candidate",
		`{"strict": true, "records": [{"who": {"aeg": 1}}]}`:                `reads no column \"who.aeg\"`,
		`{"records": [{"seen": [0` + strings.Repeat(",0", listMax) + `]}]}`: "at most 65536 values",
		`{"records": [{"who": ` + strings.Repeat("[", 1<<20):                "exceeded max depth",
		`{"records": [{"x": ` + strings.Repeat(`{"x":`, 1<<20):              "exceeded max depth",
	} {
		if code, got := posted(s, "/v1/predict", body); code != 400 || !strings.Contains(got, want) || len(got) > 400 {
			t.Errorf("%.100s: %d %.500s, want %s", body, code, got, want)
		}
	}
}

func TestUnreadColumnsAreNeverRefused(t *testing.T) {
	s := clicks(t)
	_, want := posted(s, "/v1/predict", `{"records": [{"user": 17}]}`)
	for _, unread := range []string{`"x": "\ud83d"`, "\"\xff\": \"\xff\"", `"\ud83d": 1`, `"x": 1, "x": 1e999`, `"USER": {"a": []}, "User": 5`, `"x": [[{"y": NaN}]]`} {
		for _, record := range []string{`"user": 17, ` + unread, unread + `, "user": 17`} {
			if _, got := posted(s, "/v1/predict", `{"records": [{`+record+`}]}`); got != want {
				t.Errorf("%s: %s, want %s", record, got, want)
			}
		}
	}
	for _, read := range []string{`"user": "\ud83d"`, "\"user\": \"\xff\"", `"tags": {"\ud83d": 1}`, "\"tags\": [\"\xff\"]"} {
		if code, got := posted(s, "/v1/predict", `{"records": [{`+read+`}]}`); code != 400 || !strings.Contains(got, "not valid UTF-8") {
			t.Errorf("%s: %d %s", read, code, got)
		}
	}
}

// TestUnreadColumnsCostNoAllocations, also if no record has the names of the one before.
func TestUnreadColumnsCostNoAllocations(t *testing.T) {
	q := clicks(t).models["clicks"].standing.Load().current.Request()
	defer q.Close()
	body := []byte(`{"records": [{}`)
	for i := range 1000 {
		body = fmt.Appendf(body, `, {"extra_%d": 1, "user": 17, "note": [1]}`, i)
	}
	body = append(body, "]}"...)
	var d reader
	n := testing.AllocsPerRun(3, func() {
		q.Reset()
		if err := d.read(q, bytes.NewBuffer(body), false); err != nil {
			t.Fatal(err)
		}
	})
	if n > 100 {
		t.Errorf("%v allocations for 1000 records", n)
	}
}

// FuzzPaths: no record takes the server down, and an accepted one has the score of its flattened form.
func FuzzPaths(f *testing.F) {
	s := nested(f)
	f.Add(`{"who": {"is": {"id": 17}, "age": 3}, "seen": [{"tag": "a"}, {"tag": "b"}, 1]}`)
	f.Add(`{"who": [{"is": {"id": 17}}], "seen": {"tag": {"a": 0.5}}}`)
	f.Add(`{"who": {"is": null, "x": [[{}]]}, "seen": []}`)
	f.Fuzz(func(t *testing.T, record string) {
		var code int
		var got string
		allocated(t, func() { code, got = posted(s, "/v1/predict", `{"records": [`+record+`]}`) })
		if code != 200 && code != 400 {
			t.Fatal(code, got)
		}
		if code != 200 || !json.Valid([]byte(record)) || strings.Contains(record, `\`) {
			return
		}
		var flat []string
		for _, path := range []string{"who.is.id", "seen.tag", "who.age"} {
			// Which of several similar names wins is not this test's concern.
			for name := range strings.SplitSeq(path, ".") {
				if name != "tag" && strings.Count(record, `"`+name+`"`) > 1 || strings.Count(strings.ToLower(record), name) != strings.Count(record, `"`+name+`"`) {
					return
				}
			}
			flat = append(flat, fmt.Sprintf("%q: %s", path, follow(json.RawMessage(record), strings.Split(path, "."))))
		}
		if _, want := posted(s, "/v1/predict", `{"records": [{`+strings.Join(flat, ",")+`}]}`); got != want {
			t.Errorf("%s, but %s for %s", got, want, flat)
		}
	})
}

// follow returns the value at a path.
func follow(v json.RawMessage, path []string) string {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	switch {
	case len(path) == 0:
		return string(v)
	case json.Unmarshal(v, &object) == nil && object[path[0]] != nil:
		return follow(object[path[0]], path[1:])
	case json.Unmarshal(v, &list) != nil:
		return "null"
	}
	var items []string
	for _, of := range list {
		if item := follow(of, path); item != "null" {
			items = append(items, item)
		}
	}
	if items == nil {
		return "null"
	}
	return "[" + strings.Join(items, ",") + "]"
}

func TestARequestWithoutAKnownColumnIsNotScoredInSilence(t *testing.T) {
	s := clicks(t)
	for body, refused := range map[string]bool{
		`{"records": [{"who": 17}]}`:                         true,
		`{"context": {"a": 1}, "candidates": [{"b": 2}]}`:    true,
		`{"inputs": {"who": [17]}}`:                          true,
		`{"records": [{"who": 17}, {"user": null}]}`:         false,
		`{"context": {"USER": 1}, "candidates": [{"b": 2}]}`: false,
	} {
		if code, text := posted(s, "/v1/predict", body); refused != (code == 400) || refused != strings.Contains(text, "which are user, tags, age") {
			t.Errorf("%s: %d %s", body, code, text)
		}
	}
}
