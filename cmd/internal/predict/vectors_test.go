package predict

import (
	"bufio"
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// rowsOf is a model with rows for some keys: number i has the embedding i, i+1/2.
type rowsOf struct {
	schema fsm.Schema
	keys   []shard.Key
	dense  []artifact.Tensor
}

func (m rowsOf) Head(context.Context) (artifact.Head, error) {
	return artifact.Head{Version: 1, Schema: m.schema}, nil
}
func (m rowsOf) Shards() int { return 1 }

func (m rowsOf) Read(_ context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	for i, k := range m.keys {
		if err := rows(0, []shard.Key{k}, []float32{9, float32(i), float32(i) + 0.5}); err != nil {
			return err
		}
	}
	for id, d := range m.dense {
		if err := dense(uint16(id), make([]float32, d.Size())); err != nil {
			return err
		}
	}
	return nil
}

// TestVectorsOfValues: each once, in the order of the file, without those that the model has never met.
func TestVectorsOfValues(t *testing.T) {
	dir := t.TempDir()
	ids := filepath.Join(dir, "ids.csv")
	if err := os.WriteFile(ids, []byte("page,other\np2,x\nunknown,x\np1,x\n"+strings.Repeat("p2,y\n", embeddedRows)), 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte(`
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  defaults: none
  data: {format: csv, train: [train.csv], fields: [{name: user}, {name: page}]}
  model: {name: fm, embedding_dim: 2}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	d := j.Spec.Data
	d.Train, d.Test = nil, []string{ids}
	log := slog.New(slog.DiscardHandler)
	page := d
	page.Fields = d.Fields[1:]
	set, err := dataset.OpenScoring(t.Context(), page, "test", log)
	if err != nil {
		t.Fatal(err)
	}
	defer set.Close()
	var b dataset.Batch
	records, _ := set.Split("test")
	if err := records.Read(t.Context(), &b, 0, 3); err != nil {
		t.Fatal(err)
	}
	tables, err := j.Tables()
	if err != nil {
		t.Fatal(err)
	}
	m := rowsOf{schema: fsm.Schema{Seed: 1}}
	for _, of := range tables {
		s := table.Schema{ID: of.ID, Name: of.Name}
		for _, c := range of.Columns {
			s.Columns = append(s.Columns, table.Column{Name: c.Name, Width: c.Width, Init: c.Init, Optimizer: c.Optimizer})
		}
		m.schema.Tables = append(m.schema.Tables, s)
	}
	about, err := trained.About(j, nil, m.schema.Tables, 0)
	if err != nil {
		t.Fatal(err)
	}
	m.dense = about.Tensors
	write := func(name string, keys ...shard.Key) (*artifact.Artifact, *job.Job) {
		m.keys = keys
		if _, err := artifact.Write(t.Context(), filepath.Join(dir, name), about, m); err != nil {
			t.Fatal(err)
		}
		model, of, err := trained.OpenSingle(t.Context(), filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { model.Close() }) // read only
		return model, of
	}
	model, of := write("artifact", b.Keys[2], b.Keys[0]) // p1 and p2
	for format, want := range map[string]string{
		"csv":  "page,v0,v1\np2,1,1.5\np1,0,0.5\n",
		"json": `{"page":"p2","vector":[1,1.5]}` + "\n" + `{"page":"p1","vector":[0,0.5]}` + "\n",
	} {
		v, err := NewVectors(t.Context(), model, of, d, "page", log)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		if err := v.Write(t.Context(), bufio.NewWriter(&out), format); err != nil {
			t.Fatal(err)
		}
		if out.String() != want || v.Known != 2 || v.Unknown != 1 {
			t.Errorf("%s: %d known, %d unknown:\n%s\nwant\n%s", format, v.Known, v.Unknown, &out, want)
		}
		if err := v.Close(); err != nil {
			t.Error(err)
		}
	}
	t.Run("in several passes, with the vector of rare values", func(t *testing.T) {
		v, err := NewVectors(t.Context(), model, of, d, "page", log)
		if err != nil {
			t.Fatal(err)
		}
		defer v.Close() // read only
		v.atOnce, v.Rare = 1, "other"
		var out bytes.Buffer
		if err := v.Write(t.Context(), bufio.NewWriter(&out), "csv"); err != nil {
			t.Fatal(err)
		}
		lines := strings.Fields(out.String())
		if slices.Sort(lines[2:]); len(lines) != 4 || !strings.HasPrefix(lines[1], "other,") || lines[2] != "p1,0,0.5" || lines[3] != "p2,1,1.5" || v.Unknown != 1 {
			t.Errorf("%d unknown:\n%s", v.Unknown, &out)
		}
	})
	var open [2]*Vectors
	next, _ := write("next", b.Keys[2])
	for i, m := range []*artifact.Artifact{model, next} {
		if open[i], err = NewVectors(t.Context(), m, of, d, "page", log); err != nil {
			t.Fatal(err)
		}
		defer open[i].Close() // read only
	}
	var out bytes.Buffer
	if err := open[1].WriteGone(t.Context(), bufio.NewWriter(&out), open[0]); err != nil || open[1].Gone != 1 || out.String() != "page\np2\n" {
		t.Errorf("%d values have left, error %v:\n%s", open[1].Gone, err, &out)
	}
	if _, err := NewVectors(t.Context(), model, of, d, "city", log); err == nil {
		t.Error("a field that the model does not have")
	}
}
