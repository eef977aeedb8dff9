package dataset

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

func newest(format string, fields ...job.Field) job.Data {
	return job.Data{Format: format, Rules: job.RulesDefault, Fields: fields}
}

// mustOpen is openText for a file that can be read.
func mustOpen(t testing.TB, text string, d job.Data) *Set {
	t.Helper()
	s, err := openText(t, text, d)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func refused(t *testing.T, text string, d job.Data, want string) {
	t.Helper()
	_, err := openText(t, text, d)
	if input := (*InputError)(nil); !errors.As(err, &input) || !strings.Contains(err.Error(), want) {
		t.Errorf("%.80q: error\n%v, want\n%s", text, err, want)
	}
}

func TestJSONLinesGiveTheValuesOfCSV(t *testing.T) {
	t.Parallel()
	d := newest("csv", job.Field{Name: "user"}, job.Field{Name: "os", Column: "device.os"}, job.Field{Name: "price", Type: "numeric", Transform: "log"},
		job.Field{Name: "tags", Separator: "|"}, job.Field{Name: "seen", Column: "history.item", Separator: "|"})
	want := mustOpen(t, "label,user,device.os,price,tags,history.item\n"+
		"1,18446744073709551615,ios,1.5,a|b,\n0,Zürich/😀,,,c|d,7|8\n1,100000,web,2000,,9\n0,true,\"NaN \"\"x\",,e|f,\n", d).Digest()
	text := "\ufeff" + `{"label": 1, "user": 18446744073709551615, "device": {"os": "ios", "v": [{}]}, "price": 1.5, "tags": "a|b"}` + "\r\n\n" +
		`{"tags":["c",null,"d"],"label":false,"user":"Z\u00fcrich\/\ud83d\ude00","device":null,"price":NaN,"history":[{"item":7},{},{"item":"8"}]}` + "\n" +
		`{"label":"1","user":1e5,"device":{"os":"hidden"},"device.os":"web","price":"2e3","tags":[],"history":[{"item":9.0}],"x":-Infinity}` + "\n" +
		`{"label":0.0,"user":true,"device":{"os":"NaN \"x"},"tags":"e|f"}`
	gz, zst := packed(t, text)
	d.Format = "jsonl"
	for name, text := range map[string]string{"plain": text, "gzip": gz, "zstd": zst} {
		if s := mustOpen(t, text, d); s.Digest() != want || len(s.Notices()) > 0 {
			t.Errorf("%s: other values than from CSV, or notices: %v\n%+v", name, s.Notices(), all(t, s, "train"))
		}
	}
}

func TestJSONWeights(t *testing.T) {
	t.Parallel()
	for _, value := range []string{`{"a": 0.5, "b": 2}`, `[["a", 0.5], ["b", 2]]`, `[{"value": "a", "weight": 0.5}, {"value": "b", "weight": 2}]`} {
		b := all(t, mustOpen(t, `{"label": 0}`+"\n"+`{"label": 1, "f": `+value+`}`, newest("jsonl", job.Field{Name: "f", Pooling: "sum"})), "train")
		if got, weights := cell(b, 1, 0); !cmp.Equal(got, keys("f", "a", "b")) || !cmp.Equal(weights, []float32{0.5, 2}) {
			t.Errorf("%s has the weights %v", value, weights)
		}
	}
}

func TestJSONMembersThatMayBeMistakes(t *testing.T) {
	t.Parallel()
	const text = `{"label": 1, "item": {"id": 17}}` + "\n" + `{"label": 0, "item": {"id": 18}}`
	checkNotices(t, mustOpen(t, text, newest("jsonl", fields("item")...)), `to read one member, name it, as in "item.id"`)

	d := newest("jsonl", fields("city", "item.id")...)
	d.Test = []string{write(t, t.TempDir(), "new", text)}
	s, err := OpenScoring(t.Context(), d, "test", quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	d.Fields = d.Fields[:1]
	if _, err := OpenScoring(t.Context(), d, "test", quiet()); err == nil || !strings.Contains(err.Error(), `"city"`) {
		t.Errorf("records without any field: %v", err)
	}
}

func TestBadJSONLines(t *testing.T) {
	t.Parallel()
	const good = `{"label": 1, "f": "a"}` + "\n"
	d := newest("jsonl", job.Field{Name: "f"})
	for line, want := range map[string]string{
		`{"label": 1, "f": "a`:                   "train.txt:2: the line ends inside its JSON object",
		`{"label": 1, f: 2}`:                     "train.txt:2: the line is not valid JSON",
		`{"label": 1} {"label": 0}`:              "write one object per line",
		`[1]`:                                    "not a JSON object",
		`{"f": 1}`:                               "train.txt:2: the label is missing",
		`{"label": [1]}`:                         `column "label" takes one value`,
		`{"label": 1, "f": 1, "f": 2}`:           `the member "f" is there twice`,
		`{"label": 1, "f": {"os": "ios"}}`:       `name one of its members, such as "f.os"`,
		`{"label": 1, "f": [[1, 2]]}`:            `column "f" has "[1,2]" in a list`,
		`{"x": ` + strings.Repeat("[", 100_000):  "nested more than 64 deep",
		`{"x": "` + strings.Repeat("a", 1<<20+1): "the line is longer than 1048576 bytes",
	} {
		refused(t, good+line, d, want)
	}
	refused(t, good, newest("jsonl", job.Field{Name: "ff"}), `no line has the member "ff" (there are: label, f)`)
	refused(t, good, newest("csv", job.Field{Name: "f"}), "this is JSON Lines: set data.format to jsonl")
	refused(t, "[\n {\"label\": 1}\n]", d, "jq -c '.[]'")
	refused(t, "{\n \"label\": 1\n}", d, "jq -c .")
}

func TestJSONMembersAreColumns(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 20 {
		fmt.Fprintf(&text, `{"id": 1.10, "device": {"os": "ios"}, "history": [{"item": %d}], "likes": {"genre%d": 0.5}}`+"\n", i, i)
	}
	d := job.Data{Rules: job.RulesDefault, Train: []string{write(t, t.TempDir(), "log", text.String())}}
	d, err := preview.Recognise(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	table, err := preview.Look(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([][]string{{"id", "device.os", "history.item", "likes"}, {"1.10", "ios", "[0]", `{"genre0": 0.5}`}}, [][]string{table.Columns, table.Rows[0]}); diff != "" {
		t.Error(diff)
	}
	d.Test = d.Train
	for _, err := range Texts(t.Context(), d, []string{"nope"}) {
		if err == nil || !strings.Contains(err.Error(), `no column "nope"`) {
			t.Fatalf("a member that no line has: %v", err)
		}
	}
}

// FuzzJSONLines: any line is read or refused as bad input, and only JSON is read, with the strings that encoding/json finds.
func FuzzJSONLines(f *testing.F) {
	for _, s := range []string{`{"label":1,"a":"x\n"}`, `{"label":0,"a":[["x",1],{"v":1,"w":2}],"b":[{"c":[1]},[{"c":null}]]}`, `{"label":1,"a":{"x":1e999},"b.c":NaN}`, `{"a":]`, `{"label":1,"a":"\ud800"}`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, line string) {
		d := newest("jsonl", job.Field{Name: "a"}, job.Field{Name: "b.c", Separator: "|"})
		s, err := openText(t, `{"label":1,"a":1,"b":{"c":"x|y"}}`+"\n"+line, d)
		if input := (*InputError)(nil); err != nil && !errors.As(err, &input) {
			t.Fatal(err)
		}
		if err != nil || all(t, s, "train").N != 2 || strings.ContainsAny(line, "\nNI\ufeff") {
			return
		}
		var object map[string]json.RawMessage
		if err := json.Unmarshal([]byte(strings.TrimSpace(line)), &object); err != nil {
			t.Fatalf("%q is read, but: %v", line, err)
		}
		var text string
		if json.Unmarshal(object["a"], &text) == nil && len(s.Notices()) == 0 {
			want := s.schema.Normal.Value(new([]byte), []byte(text))
			if got, _ := cell(all(t, s, "train"), 1, 0); len(want) > 0 && got[0] != keys("a", string(want))[0] {
				t.Errorf("%q: a is not %q", line, want)
			}
		}
	})
}
