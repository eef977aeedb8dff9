package serve

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// constant is a model whose rows are zero, and whose tensors have one value everywhere.
type constant struct {
	step   uint64
	rows   int
	value  float32
	schema fsm.Schema
	sizes  []int
	// sets change its job.
	sets []string
}

func (m constant) Head(context.Context) (artifact.Head, error) {
	return artifact.Head{Version: m.step, Schema: m.schema}, nil
}
func (m constant) Shards() int { return 1 }
func (m constant) Read(_ context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	for k := range m.rows {
		if err := rows(0, []shard.Key{shard.Key(k)}, make([]float32, m.schema.Tables[0].Width())); err != nil {
			return err
		}
	}
	for i, n := range m.sizes {
		v := make([]float32, n)
		for k := range v {
			v[k] = m.value
		}
		if err := dense(uint16(i), v); err != nil {
			return err
		}
	}
	return nil
}

// publish writes an artifact whose scores all are p, and lets the place name it. Its job is called as run
// --follow would.
func publish(t *testing.T, place, name string, step uint64, p float64) string {
	t.Helper()
	write(t, filepath.Join(place, name), name, constant{step: step}, p)
	if err := artifacttest.SetNewest(t.Context(), place, name); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(place, name)
}

// write writes the artifact of a model, whose scores all are p, to a directory.
func write(t *testing.T, dir, name string, m constant, p float64) {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks-`+name+`}, spec: {defaults: none, model: {name: lr},
data: {format: csv, train: [train.csv], fields: [{name: page}]}}}`), m.sets)
	if err != nil {
		t.Fatal(err)
	}
	tables, err := j.Tables()
	if err != nil {
		t.Fatal(err)
	}
	schema := fsm.Schema{Seed: 1}
	for _, of := range tables {
		s := table.Schema{ID: of.ID, Name: of.Name}
		for _, c := range of.Columns {
			s.Columns = append(s.Columns, table.Column(c))
		}
		schema.Tables = append(schema.Tables, s)
	}
	about, err := trained.About(j, nil, schema.Tables, 0)
	if err != nil {
		t.Fatal(err)
	}
	m.value, m.schema = float32(math.Log(p/(1-p))), schema
	for _, d := range about.Tensors {
		m.sizes = append(m.sizes, d.Size())
	}
	if _, err := artifact.Write(t.Context(), dir, about, m); err != nil {
		t.Fatal(err)
	}
}

// ask asks for scores, and returns what the header tells of the model and the first score.
func ask(t *testing.T, url string) (hash, step string, p float64) {
	t.Helper()
	r, err := http.Post(url+"/v1/predict", "application/json", strings.NewReader(`{"records": [{"page": "a"}, {"page": "b"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	var answer struct{ Predictions []float64 }
	if err := json.NewDecoder(r.Body).Decode(&answer); err != nil || r.StatusCode != http.StatusOK || len(answer.Predictions) != 2 {
		t.Fatalf("status %d, %v, %v", r.StatusCode, answer, err)
	}
	return r.Header.Get(HeaderHash), r.Header.Get(HeaderStep), answer.Predictions[0]
}

// scoreOf is about what the model of a step scores.
func scoreOf(step uint64) float64 { return float64(step%9+1) / 10 }

// following serves the models at a place.
func following(t *testing.T, place string) (*followed, string) {
	return followingLogged(t, place, slog.DiscardHandler)
}

func followingLogged(t *testing.T, place string, log slog.Handler) (*followed, string) {
	t.Helper()
	s, url := serving(t, Config{Models: []Source{{Location: place}}, Log: slog.New(log)})
	return s.models["clicks"], url
}

// serving starts a server that looks at its store only when the test says so.
func serving(t *testing.T, c Config) (*Server, string) {
	t.Helper()
	c.Listen, c.GRPC, c.Log = "127.0.0.1:0", "127.0.0.1:0", cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	s, err := New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(s.routes())
	t.Cleanup(func() {
		web.Close()
		if err := s.close(); err != nil {
			t.Error(err)
		}
	})
	return s, web.URL
}

// TestRequestsAreAnsweredWhileModelsChange: in 100 changes none is lost, and every answer is of the
// model that its header names.
func TestRequestsAreAnsweredWhileModelsChange(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "1", 1, scoreOf(1))
	m, url := following(t, place)
	var asking sync.WaitGroup
	var stop atomic.Bool
	var answers atomic.Int64
	for range 4 {
		asking.Go(func() {
			for !stop.Load() && !t.Failed() {
				_, step, p := ask(t, url)
				n, err := strconv.ParseUint(step, 10, 64)
				if err != nil || math.Abs(p-scoreOf(n)) > 0.02 {
					t.Errorf("the model of step %s scores %v", step, p)
				}
				answers.Add(1)
			}
		})
	}
	for step := uint64(2); step <= 101; step++ {
		publish(t, place, strconv.FormatUint(step, 10), step, scoreOf(step))
		m.look(t.Context(), time.Now())
		if _, got, _ := ask(t, url); got != strconv.FormatUint(step, 10) {
			t.Fatalf("step %s answers, the place names %d", got, step)
		}
	}
	stop.Store(true)
	asking.Wait()
	if answers.Load() == 0 {
		t.Error("nobody asked")
	}
}

// TestDamagedModelStaysOut: it gets no request, is tried again after a while, and a better one is
// taken at once.
func TestDamagedModelStaysOut(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "1", 1, 0.1)
	m, url := following(t, place)
	bad := publish(t, place, "2", 2, 0.2)
	tensors := filepath.Join(bad, "dense.safetensors")
	whole, err := os.ReadFile(tensors)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(tensors, append([]byte("x"), whole[1:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	answers := func(want string) {
		t.Helper()
		m.look(t.Context(), now)
		if _, step, _ := ask(t, url); step != want {
			t.Fatalf("step %s answers, want %s: %+v", step, want, m.status())
		}
	}
	answers("1")
	if s := m.status(); s.Refused != bad || s.Error == "" {
		t.Errorf("the status does not tell that %s is damaged: %+v", bad, s)
	}
	if err := os.WriteFile(tensors, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	answers("1") // it is not tried at every look
	now = now.Add(lookEvery)
	answers("2")
	if err := os.RemoveAll(filepath.Join(place, artifact.NewestName)); err != nil {
		t.Fatal(err)
	}
	answers("2") // a place without a model keeps the one it had
	publish(t, place, "3", 3, 0.3)
	answers("3")
}

// TestBackToTheModelBefore: until the place names a third one.
func TestBackToTheModelBefore(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "1", 1, 0.1)
	m, url := following(t, place)
	answers := func(want string) {
		t.Helper()
		m.look(t.Context(), time.Now())
		if _, step, _ := ask(t, url); step != want {
			t.Fatalf("step %s answers, want %s: %+v", step, want, m.status())
		}
	}
	if err := m.back(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "has had no other one") {
		t.Fatalf("a rollback of the first model: %v", err)
	}
	publish(t, place, "2", 2, 0.2)
	answers("2")
	if err := m.back(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	answers("1")
	if err := os.Rename(place, place+".away"); err != nil {
		t.Fatal(err)
	}
	answers("1")
	if err := os.Rename(place+".away", place); err != nil {
		t.Fatal(err)
	}
	answers("1") // a place that was away for a while has named nothing new
	publish(t, place, "3", 3, 0.3)
	answers("3")
}

// TestOnlyChangesAreCopied of a model in a bucket, where they are since the one in service; another
// server copies all, and says why.
func TestOnlyChangesAreCopied(t *testing.T) {
	backend := s3mem.New()
	if err := backend.CreateBucket("models"); err != nil {
		t.Fatal(err)
	}
	s3 := httptest.NewServer(gofakes3.New(backend).Server())
	defer s3.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	place := "s3://models/clicks?region=us-east-1&endpoint=" + s3.URL + "&use_path_style=true"
	handOut := func(name string, step uint64, before string) {
		t.Helper()
		dir := filepath.Join(t.TempDir(), name)
		write(t, dir, name, constant{step: step, rows: 5000}, scoreOf(step))
		to := checkpoint.Join(place, name)
		if err := artifact.Store(t.Context(), dir, to); err != nil {
			t.Fatal(err)
		}
		if before != "" {
			if c, err := artifact.StoreChanges(t.Context(), dir, to, checkpoint.Join(place, before)); c == nil || err != nil {
				t.Fatal(c, err)
			}
		}
		if err := artifacttest.SetNewest(t.Context(), place, name); err != nil {
			t.Fatal(err)
		}
	}
	var log bytes.Buffer
	handOut("1", 1, "")
	m, url := followingLogged(t, place, slog.NewTextHandler(&log, nil))
	for _, c := range []struct {
		name, before string
		want         string
	}{
		{"2", "1", "read=changes"},
		{"3", "2", "read=changes"}, // of one that was made of changes itself
		{"4", "", "read=all"},
		{"5", "3", "the changes are for another model"},
	} {
		step, err := strconv.ParseUint(c.name, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		handOut(c.name, step, c.before)
		log.Reset()
		m.look(t.Context(), time.Now())
		if _, got, p := ask(t, url); got != c.name || math.Abs(p-scoreOf(step)) > 0.02 {
			t.Errorf("step %s answers with %v, want %s with %v", got, p, c.name, scoreOf(step))
		}
		if !strings.Contains(log.String(), c.want) {
			t.Errorf("model %s: the log has no %q:\n%s", c.name, c.want, log.String())
		}
	}
}
