package cli

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/serve"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/untrained"
)

// clicks are records of all kinds of columns, as programs and people write their values.
func clicks(seed uint64, n int) (names []string, rows [][]string) {
	rng := rand.New(rand.NewPCG(seed, 1))
	one := func(of ...string) string { return of[rng.IntN(len(of))] }
	names = []string{"user", "page", "day", "tags", "price", "age", "ctr"}
	for range n {
		var tags []string
		for range rng.IntN(5) {
			tags = append(tags, one("Drama", "Comedy", " Sci-Fi ", "", "7", "7.0", "null"))
		}
		rows = append(rows, []string{
			one("17", "17.0", "1.7e1", "1.7E+01", "-0", "0", "007", "1e5", "100000", "9007199254740993", "", "NaN", "12345678901234567890"),
			one("home", " home", "True", "true", "FALSE", "Caf\u00e9", "Cafe\u0301", "a\u00a0b", "a b", "NULL", "\"quoted\", twice", "-5", "1.10"),
			one("2026-12-20", "20.12.2026", "2026-12-20 13:45:00", "n/a"),
			strings.Join(tags, "|"),
			one("0", "1.5", "-3", "1e3", "", "250000", "true", "0.30000000000000004"),
			one("1", "2", "3.7", "1000", "NaN", "-1", "2.0000000000000001"),
			one("0.25", "-0.5", "1e-7", "", "3"),
		})
	}
	return names, rows
}

const clicksJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  defaults: none
  data:
    format: csv
    train: [clicks.csv]
    fields:
    - {name: user}
    - {name: page}
    - {name: day}
    - {name: tags, separator: "|", max_values: 3}
    - {name: price, type: numeric, transform: log}
    - {name: age, type: numeric, transform: bucket}
    - {name: ctr, type: numeric}
  model: {name: deepfm, embedding_dim: 4, hidden: [16, 8]}
`

// untrainedModel writes the records and a model that knows half of them.
func untrainedModel(t *testing.T, names []string, rows [][]string, sets ...string) (artifact, data string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, rows [][]string) string {
		var text bytes.Buffer
		w := csv.NewWriter(&text)
		if err := w.WriteAll(append([][]string{names}, rows...)); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte(clicksJob), sets)
	if err != nil {
		t.Fatal(err)
	}
	d := j.Spec.Data
	d.Train, d.Test = nil, []string{write("known.csv", rows[:len(rows)/2])}
	known, err := dataset.OpenScoring(t.Context(), d, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer known.Close()
	split, _ := known.Split("test")
	var b dataset.Batch
	if err := split.Read(t.Context(), &b, 0, split.Rows()); err != nil {
		t.Fatal(err)
	}
	artifact = filepath.Join(dir, "artifact")
	if _, err := untrained.Write(t.Context(), artifact, j, slices.Values([]*dataset.Batch{&b})); err != nil {
		t.Fatal(err)
	}
	return artifact, write("all.csv", rows)
}

// serving answers with a model until the test ends, in plain text where self is nil.
func serving(t *testing.T, artifact string, self *identity.Source) (http, grpc string) {
	t.Helper()
	s, err := serve.New(t.Context(), serve.Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []serve.Source{{Name: "m", Location: artifact}}, Identity: self, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { // the context has ended
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	http, grpc = s.Addresses()
	if self != nil {
		return "https://" + http, grpc
	}
	return "http://" + http, grpc
}

// asked returns the predictions for a body, as they are written.
func asked(t *testing.T, address, body string) []string {
	t.Helper()
	r, err := http.Post(address+"/v1/predict", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	t.Cleanup(http.DefaultClient.CloseIdleConnections) // a server that stops waits for them
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %v\n%s", r.Status, text, err, body)
	}
	var answer struct{ Predictions []json.Number }
	if err := json.Unmarshal(text, &answer); err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, p := range answer.Predictions {
		all = append(all, string(p))
	}
	return all
}

// asJSON writes a value of a file as clients have it: a number, a bool, null or a list where it
// is one.
func asJSON(rng *rand.Rand, column, text string) string {
	quoted, _ := json.Marshal(text)
	var number json.Number
	switch isNumber := json.Unmarshal([]byte(text), &number) == nil && number != ""; {
	case rng.IntN(3) == 0:
		return string(quoted)
	case text == "" && column != "tags":
		return "null"
	case (text == "true" || text == "false") && column != "tags":
		return text
	case column == "tags":
		var items []string
		for v := range strings.SplitSeq(text, "|") {
			items = append(items, asJSON(rng, "", v))
		}
		return "[" + strings.Join(items, ",") + "]"
	case isNumber && text != "1e5": // a code in a file, a number in JSON
		return text
	}
	return string(quoted)
}

func record(rng *rand.Rand, names, row []string) string {
	var members []string
	for _, i := range rng.Perm(len(names)) {
		if row[i] == "" && rng.IntN(2) == 0 {
			continue
		}
		members = append(members, fmt.Sprintf("%q: %s", names[i], asJSON(rng, names[i], row[i])))
	}
	return "{" + strings.Join(members, ", ") + "}"
}

// TestServeAnswersWithTheBitsOfPredict: for every model, whatever the values are, however clients
// write them, and whichever records are in one request.
func TestServeAnswersWithTheBitsOfPredict(t *testing.T) {
	t.Parallel()
	cases := map[string][]string{
		"f16": {"spec.embedding.precision=f16"}, "f8": {"spec.embedding.precision=f8"}, "int4": {"spec.embedding.precision=int4"},
		"some int8":     {"spec.embedding.tables=per_field", "spec.embedding.fields=[{name: user, precision: int8}]"},
		"shared scales": {"spec.embedding={precision: int3, scales: [0.01]}"},
		"head":          {"spec.embedding={width: 2, precision: int1, head: {min_count: 5, precision: int4}}"},
		"first rules":   {"spec.data.rules=1", "spec.data.fields=[{name: user}, {name: page}, {name: tags, separator: '|'}]"},
		"qr":            {"spec.embedding.method=qr", "spec.embedding.buckets=10", "spec.embedding.remainders=5"},
		"lazy rows":     {"spec.train.optimizer={name: adam, every_row: true, weight_decay: 0.01}"},
		"calibrated":    {"spec.data.negative_rate=0.5"},
		"common rows":   {"spec.embedding.min_count=5", "spec.embedding.tables=shared"}, "common rows, f8": {"spec.embedding.min_count=5", "spec.embedding.precision=f8", "spec.embedding.tables=per_field"},
	}
	for _, name := range model.Names() {
		cases[name] = []string{"spec.model={name: " + name + "}"}
	}
	for name, sets := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			names, rows := clicks(7, 400)
			artifact, data := untrainedModel(t, names, rows, sets...)
			code, out, errs := command(t, nil, "predict", "--model", artifact, "--data", data)
			if code != app.ExitDone {
				t.Fatal(errs)
			}
			want := strings.Fields(out)[1:]
			address, _ := serving(t, artifact, nil)
			rng := rand.New(rand.NewPCG(7, 2))
			for from := 0; from < len(rows); {
				n := min(1+rng.IntN(60), len(rows)-from)
				var records []string
				for _, row := range rows[from : from+n] {
					records = append(records, record(rng, names, row))
				}
				got := asked(t, address, `{"records": [`+strings.Join(records, ",\n")+`]}`)
				for i := range got {
					if got[i] != want[from+i] {
						t.Fatalf("record %d: %s, predict says %s\n%s\n%q", from+i, got[i], want[from+i], records[i], rows[from+i])
					}
				}
				if from += n; len(got) != n {
					t.Fatalf("%d predictions for %d records", len(got), n)
				}
			}
			for range 10 {
				checkContext(t, address, rng, names, rows)
			}
		})
	}
}

// checkContext sends what some records share once, and in each of them: the scores are the same.
func checkContext(t *testing.T, address string, rng *rand.Rand, names []string, rows [][]string) {
	t.Helper()
	shared := rng.IntN(len(names) + 1) // the first columns, which is also the fastest case, or others
	order := rng.Perm(len(names))
	if rng.IntN(2) == 0 {
		slices.Sort(order)
	}
	context, whole, candidates := rows[rng.IntN(len(rows))], []string{}, []string{}
	pick := func(row []string, of []int) (text string) {
		for _, i := range of {
			value, _ := json.Marshal(row[i])
			text += fmt.Sprintf(", %q: %s", names[i], value)
		}
		return strings.TrimPrefix(text, ", ")
	}
	for range 1 + rng.IntN(40) {
		row := rows[rng.IntN(len(rows))]
		candidates = append(candidates, "{"+pick(row, order[shared:])+"}")
		merged := slices.Clone(row)
		for _, i := range order[:shared] {
			merged[i] = context[i]
		}
		whole = append(whole, "{"+pick(merged, order)+"}")
	}
	want := asked(t, address, `{"records": [`+strings.Join(whole, ",")+`]}`)
	got := asked(t, address, `{"candidates": [`+strings.Join(candidates, ",")+`], "context": {`+pick(context, order[:shared])+`}}`)
	if !slices.Equal(got, want) {
		t.Errorf("with the context %v\n%v\nin whole records\n%v", order[:shared], got, want)
	}
}

// checkServed asks for the scores of generated records, and wants those of predict.
func checkServed(t *testing.T, artifact string, of job.Synthetic) {
	t.Helper()
	want := predictJSON(t, "--model", artifact, "--split", "test")
	data := filepath.Join(t.TempDir(), "data")
	if err := dataset.WriteSynthetic(t.Context(), data, of, "csv"); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(data, "test.csv"))
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	var records []string
	rng := rand.New(rand.NewPCG(7, 3))
	for _, row := range rows[1:] {
		records = append(records, record(rng, rows[0], row))
	}
	address, _ := serving(t, artifact, nil)
	got := asked(t, address, `{"records": [`+strings.Join(records, ",")+`]}`)
	if len(got) != len(want.Predictions) {
		t.Fatalf("%d predictions, want %d", len(got), len(want.Predictions))
	}
	for i, p := range got {
		if p != fmt.Sprint(want.Predictions[i].Prediction) {
			t.Fatalf("record %d: served %s, predicted %v", i, p, want.Predictions[i].Prediction)
		}
	}
}
