package serve

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/apache/arrow/go/v17/parquet/pqarrow"
	"google.golang.org/grpc/metadata"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// logRow has the columns of the log that tell which request a row is from.
type logRow struct{ impression, request string }

// readLog returns the schemas and rows of the files in a folder.
func readLog(t *testing.T, dir string) (schemas []string, rows []logRow) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.parquet"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		table, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(text), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
		if err != nil {
			t.Fatal(err)
		}
		cell := func(column string, row int) string {
			return table.Column(table.Schema().FieldIndices(column)[0]).Data().Chunk(0).(*array.String).Value(row)
		}
		for row := range int(table.NumRows()) {
			rows = append(rows, logRow{cell("impression", row), cell("fathom_request", row)})
		}
		schemas = append(schemas, table.Schema().String())
	}
	return schemas, rows
}

// logging calls ask with a server that logs all requests, and closes it.
func logging(t *testing.T, model, dir string, ask func(*Server)) {
	t.Helper()
	s, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: model}},
		LogRequests: dir, LogShare: 1, LogKeep: []string{"impression", "user"}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ask(s)
	if err := s.close(); err != nil {
		t.Fatal(err)
	}
}

func TestLogHasOneSchemaAndKeepsNamedColumns(t *testing.T) {
	model, dir := described(t), t.TempDir()
	var want []logRow
	for _, c := range []struct {
		path, body string
		want       []logRow
	}{
		{"/v1/predict", `{"records": [{"user": 1, "tags": "a|b", "impression": 12345678901234567890}, {}], "id": "body"}`, []logRow{{"12345678901234567890", "body"}, {"", "body"}}},
		{"/v1/predict", `{"id": 7, "context": {"impression": {"a": [1]}}, "candidates": [{"user": ["x"], "tags": ["a", "b"]}]}`, []logRow{{`{"a": [1]}`, "7"}}},
		{"/v1/predict", `{"strict": true, "records": [{"user": 17, "tags": {"a": 2}, "age": "3"}]}`, []logRow{{"", "header"}}},
		{"/v1/models/clicks:predict", `{"inputs": {"impression": [["007"], ["a", "b"]]}}`, []logRow{{"007", "header"}, {"a,b", "header"}}},
		{"/v2/models/clicks/infer", `{"id": "v2", "inputs": [{"name": "impression", "shape": [1], "datatype": "INT64", "data": [5]}]}`, []logRow{{"5", "v2"}}},
	} {
		logging(t, model, dir, func(s *Server) {
			if code, text := posted(s, c.path, c.body, requestHeader, "header"); code != http.StatusOK {
				t.Fatalf("%s: %s", c.body, text)
			}
		})
		want = append(want, c.want...)
	}
	logging(t, model, dir, func(s *Server) {
		request, err := pb.Marshal(&proto.ModelInferRequest{RawInputContents: [][]byte{binary.LittleEndian.AppendUint64(nil, 9)},
			Inputs: []*proto.ModelInferRequest_InferInputTensor{{Name: "impression", Datatype: "INT64", Shape: []int64{1}}}})
		if err == nil {
			_, err = inference{s: s}.infer(metadata.NewIncomingContext(t.Context(), metadata.Pairs("x-request-id", "grpc")), &message{data: request})
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	schemas, rows := readLog(t, filepath.Join(dir, "clicks"))
	if want = append(want, logRow{"9", "grpc"}); !slices.Equal(rows, want) {
		t.Errorf("the log has %q, want %q", rows, want)
	}
	if len(schemas) != 6 || len(slices.Compact(slices.Clone(schemas))) != 1 {
		t.Errorf("the schemas are %s", schemas)
	}
}

// TestListColumnsOfTrainingAreListsInTheLog, although the job does not declare them.
func TestListColumnsOfTrainingAreListsInTheLog(t *testing.T) {
	dir := t.TempDir()
	logging(t, described(t, checkpoint.Field{Name: "user", Several: true}), dir, func(s *Server) {
		for _, user := range []string{`1`, `[1, 2]`, `{"1": 0.5}`} {
			posted(s, "/v1/predict", fmt.Sprintf(`{"records": [{"user": %s}]}`, user))
		}
	})
	if schemas, rows := readLog(t, filepath.Join(dir, "clicks")); len(schemas) != 1 || len(rows) != 3 {
		t.Errorf("%d files have %d rows", len(schemas), len(rows))
	}
}

// TestUnexpectedListsAreLoggedApart: an artifact of an earlier version does not say which Parquet columns were lists.
func TestUnexpectedListsAreLoggedApart(t *testing.T) {
	dir := t.TempDir()
	logging(t, clicks(t, "spec.data.format=parquet").models["clicks"].status().From, dir, func(s *Server) {
		for i, user := range []string{`1`, `[1, 2]`, `[3]`, `{"1": 0.5}`} {
			posted(s, "/v1/predict", fmt.Sprintf(`{"records": [{"user": %s, "impression": %d}]}`, user, i))
		}
	})
	for folder, want := range map[string][]logRow{"clicks": {{"0", ""}, {"2", ""}}, "clicks.lists": {{"1", ""}, {"3", ""}}} {
		if schemas, rows := readLog(t, filepath.Join(dir, folder)); len(schemas) != 1 || !slices.Equal(rows, want) {
			t.Errorf("%s: %d files have %q", folder, len(schemas), rows)
		}
	}
}

// TestLogHasTheValuesThatWereScored, under the names that the job reads.
func TestLogHasTheValuesThatWereScored(t *testing.T) {
	dir := t.TempDir()
	model := clicks(t, "spec.data.format=parquet", `spec.data.fields=[{name: user, column: who.id}, {name: tags, column: seen.tag, forms: list}, {name: age, type: numeric}]`)
	s, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: model.models["clicks"].status().From}},
		LogRequests: dir, LogShare: 1, LogKeep: []string{"who.name"}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	_, answer := posted(s, "/v1/predict", `{"records": [{"who": {"id": 17, "name": "n"}, "seen": [{"tag": "a"}, {"tag": "b"}]}, {"seen.tag": "['a', 'b']"}]}`)
	if err := s.close(); err != nil {
		t.Fatal(err)
	}
	names, err := filepath.Glob(filepath.Join(dir, "*", "*.parquet"))
	if err != nil || len(names) != 1 {
		t.Fatal(answer, names, err)
	}
	text, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	table, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(text), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	const tags = `[{"value":"a","weight":1},{"value":"b","weight":1}]`
	for column, want := range map[string][]string{"who.id": {`[{"value":"17","weight":1}]`, "[]"}, "seen.tag": {tags, tags}, "who.name": {"n", array.NullValueStr}} {
		values := table.Column(table.Schema().FieldIndices(column)[0]).Data().Chunk(0)
		if got := []string{values.ValueStr(0), values.ValueStr(1)}; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", column, got, want)
		}
	}
}

func TestLogKeepsTheColumnsThatABudgetHasRemoved(t *testing.T) {
	from, err := artifact.Open(described(t))
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	j, err := job.FromJSON(from.Manifest.Job)
	if err != nil {
		t.Fatal(err)
	}
	j.Spec.Data.Logged = []job.LoggedColumn{{Name: "campaign"}}
	about, model, dir := from.Manifest.About, filepath.Join(t.TempDir(), "model"), t.TempDir()
	about.Job = j.JSON()
	if _, err := artifact.Write(t.Context(), model, about, artifact.FromArtifact(from)); err != nil {
		t.Fatal(err)
	}
	logging(t, model, dir, func(s *Server) { posted(s, "/v1/predict", `{"records": [{"user": 1, "campaign": "spring"}]}`) })
	if schemas, _ := readLog(t, filepath.Join(dir, "clicks")); len(schemas) != 1 || !strings.Contains(schemas[0], "campaign") {
		t.Errorf("the schemas are %s", schemas)
	}
}
