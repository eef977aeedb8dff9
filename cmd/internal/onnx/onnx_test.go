package onnx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/onnx/onnxtest"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/trained"
)

// known is a model that has rows for some keys, with weights that follow from the key.
type known struct {
	schema fsm.Schema
	keys   [][]shard.Key // by table
	dense  []artifact.Tensor
}

func (m known) Head(context.Context) (artifact.Head, error) {
	return artifact.Head{Version: 1, Schema: m.schema}, nil
}

func (m known) Shards() int { return 1 }

func (m known) Read(_ context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	fill := func(n int, of uint64) []float32 {
		v := make([]float32, n)
		random.Init{Kind: random.Normal, Scale: 0.3}.Fill(v, random.Stream(of, random.InitRow, 0, 0, 0))
		return v
	}
	for t, keys := range m.keys {
		for _, k := range keys {
			row := fill(m.schema.Tables[t].Width(), uint64(k)+uint64(t))
			if k%5 == 0 && k != embedding.OOVKey {
				clear(row) // as if it was pruned
			}
			for i := 0; m.schema.Tables[t].Sums() && i < len(row); i++ {
				row[i] = float32(int(max(0, 10*row[i])))
			}
			if err := rows(t, []shard.Key{k}, row); err != nil {
				return err
			}
		}
	}
	for id, d := range m.dense {
		v := fill(d.Size(), uint64(id))
		for i := range v {
			if d.Running || d.Name == job.MaskTensor {
				v[i] = float32(math.Ceil(float64(v[i]))) // variances are not negative, and gates 0 or 1
				v[i] = min(1, max(0, v[i]))
			}
		}
		if err := dense(uint16(id), v); err != nil {
			return err
		}
	}
	return nil
}

const records = `user,item,tags,price,age,clicks
u1,i1,a|b|c,1.5,30,0
u2,i2,a,-2,4,1
u1,i3,,0,,2
,i1,b|b,,1000,17
u4,i2,c|d|e|f,0.25,0,1000000
u5,,new,3,-7,-3
u6,i9,a|new,1,1,
`

const spec = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  defaults: none
  data:
    format: csv
    train: [train.csv]
    fields:
    - {name: user}
    - {name: price, type: numeric}
    - {name: tags, separator: "|"}
    - {name: clicks, type: numeric, transform: bucket}
    - {name: item}
    - {name: age, type: numeric, transform: log}
    - {name: friend, column: item, share: user}
  model: {name: deepfm, embedding_dim: 4, hidden: [5]}
  train: {embedding_init: {kind: constant, scale: 0.25}}
`

// made is an artifact with the records to score.
type made struct {
	dir     string
	from    *artifact.Artifact
	job     *job.Job
	data    *dataset.Set
	batch   dataset.Batch
	columns []string
	records [][]string
	others  []*made // the further members of its ensemble
}

// make writes and opens an artifact of a job with some settings, which has rows for the
// values of the first records.
func newMade(t *testing.T, settings ...string) *made {
	t.Helper()
	return newMadeOf(t, records, settings...)
}

func newMadeOf(t *testing.T, records string, settings ...string) *made {
	t.Helper()
	dir := t.TempDir()
	files := filepath.Join(dir, "test.csv")
	if err := os.WriteFile(files, []byte(records), 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte(spec), settings)
	if err != nil {
		t.Fatal(err)
	}
	m := &made{dir: dir, job: j, columns: strings.Split(records[:strings.Index(records, "\n")], ",")}
	d := j.Spec.Data
	d.Train, d.Test = nil, []string{files}
	if m.data, err = dataset.OpenScoring(t.Context(), d, "test", slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.data.Close() })
	split, _ := m.data.Split("test")
	if err := split.Read(t.Context(), &m.batch, 0, split.Rows()); err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(records), "\n")[1:] {
		m.records = append(m.records, strings.Split(line, ","))
	}
	plan, err := j.Embedding()
	if err != nil {
		t.Fatal(err)
	}
	tables, err := j.StoredTables()
	if err != nil {
		t.Fatal(err)
	}
	var seen embedding.Samples
	plan.Expand(&seen, m.samples(m.batch.N-2))
	src := known{schema: fsm.Schema{Seed: 1}, keys: append(plan.Keys(nil, seen), plan.CounterKeys(nil, m.samples(m.batch.N-2))...)}
	for i, of := range tables {
		oov := i < len(plan.Tables) && plan.Tables[i].OOV
		s := table.Schema{ID: of.ID, Name: of.Name, Closed: oov, MinCount: uint32(of.MinCount), Common: of.Common}
		for _, c := range of.Columns {
			s.Columns = append(s.Columns, table.Column{Name: c.Name, Width: c.Width, Init: c.Init, Optimizer: c.Optimizer})
		}
		src.schema.Tables = append(src.schema.Tables, s)
		if oov {
			src.keys[i] = append(src.keys[i], embedding.OOVKey)
		}
		slices.Sort(src.keys[i])
		src.keys[i] = slices.Compact(src.keys[i])
	}
	about, err := trained.About(j, nil, src.schema.Tables, 0)
	if err != nil {
		t.Fatal(err)
	}
	src.dense = about.Tensors
	if _, err := artifact.Write(t.Context(), filepath.Join(dir, "artifact"), about, src); err != nil {
		t.Fatal(err)
	}
	if m.from, m.job, err = trained.OpenSingle(t.Context(), filepath.Join(dir, "artifact")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.from.Close() })
	return m
}

func (m *made) samples(n int) embedding.Samples {
	return embedding.Samples{N: n, Keys: m.batch.Keys, Weights: m.batch.Weights, Offsets: m.batch.Offsets}
}

// scores are those of fathom predict.
func (m *made) scores(t *testing.T) []float32 {
	t.Helper()
	models := trained.Single(m.from, m.job)
	for _, other := range m.others {
		models.Members = append(models.Members, trained.Member{Artifact: other.from, Job: other.job})
	}
	scorer, err := models.Scorer()
	if err != nil {
		t.Fatal(err)
	}
	scores, err := scorer.Measured(t.Context(), &m.batch)
	if err != nil {
		t.Fatal(err)
	}
	return scores
}

// inputs are the records as the graph takes them.
func (m *made) inputs(t *testing.T, ports []onnx.Port) map[string]onnxtest.Tensor {
	t.Helper()
	in := map[string]onnxtest.Tensor{}
	for _, p := range ports {
		name, isUntil := strings.CutSuffix(string(p.Name), ".until")
		f := slices.IndexFunc(m.job.Spec.Data.Fields, func(f job.Field) bool { return f.Name == name })
		field := m.job.Spec.Data.Fields[f]
		if isUntil {
			field.Column = field.Until
		}
		x := onnxtest.Tensor{Shape: []int{m.batch.N, 1}}
		if p.Dims[1] != "1" {
			x.Shape[1] = 4
		}
		for i, r := range m.records {
			text := r[slices.Index(m.columns, field.Column)]
			switch {
			case p.Type == onnx.Text && field.Separator != "":
				items := strings.Split(text, field.Separator)
				for k := range x.Shape[1] {
					x.Data = append(x.Data, append(items, "", "", "")[k])
				}
			case p.Type == onnx.Text:
				x.Data = append(x.Data, text)
			case p.Type == onnx.Float64:
				v, err := strconv.ParseFloat(cmp.Or(text, "NaN"), 64)
				if err != nil {
					t.Fatal(err)
				}
				x.Data = append(x.Data, v)
			case p.Type == onnx.Float32 && text == "":
				x.Data = append(x.Data, float32(math.NaN()))
			case p.Type == onnx.Float32:
				v, err := strconv.ParseFloat(text, 32)
				if err != nil {
					t.Fatal(err)
				}
				x.Data = append(x.Data, float32(v))
			default:
				n := 0
				for _, k := range m.batch.Keys[m.batch.Offsets[i*m.batch.Fields+f]:m.batch.Offsets[i*m.batch.Fields+f+1]] {
					if text == "" {
						k = noKey
					}
					x.Data = append(x.Data, int64(k))
					n++
				}
				for ; n < x.Shape[1]; n++ {
					x.Data = append(x.Data, int64(noKey))
				}
			}
		}
		in[string(p.Name)] = x
	}
	return in
}

// TestScoresAreThoseOfPredict: whatever the tables, the fields and the model are.
func TestScoresAreThoseOfPredict(t *testing.T) {
	const own = "spec.embedding.tables=per_field"
	const statistics = `spec.data.fields=[{name: user}, {name: rate, column: user, statistic: target}, {name: price, type: numeric},
		{name: tags, separator: "|", statistic: target}, {name: item, statistic: count}]`
	for name, settings := range map[string][]string{
		"shared":           {},
		"statistics":       {statistics},
		"statistics, qr":   {statistics, "spec.embedding={method: qr, buckets: 5, remainders: 3, precision: f16}"},
		"statistics alone": {"spec.data.fields=[{name: user, statistic: target}]", "spec.model={name: lr}", own},
		"lr":               {"spec.model={name: lr}"},
		"dnn":              {"spec.model={name: dnn, embedding_dim: 3, hidden: [4], batch_norm: true}"},
		"steered":          {"spec.model={name: finalmlp, embedding_dim: 3, hidden: [4], hidden2: [4], gate_hidden: [3], context1: [0], context2: [2]}"},
		"bf16":             {"spec.train.compute=bf16", "spec.model.hidden=[8, 8]"},
		"negatives":        {"spec.data.negative_rate=0.1"},
		"missing":          {`spec.data.missing=["-2", "i2", "1000"]`},
		"value weights":    {"spec.data.fields[0].value_weight=0.5", "spec.data.fields[2].value_weight=3"},
		"sum":              {"spec.data.fields[2].pooling=sum"},
		"f16":              {"spec.embedding.precision=f16"},
		"f8":               {"spec.embedding.precision=f8"},
		"int4":             {"spec.embedding.precision=int4"},
		"precisions":       {own, "spec.embedding.fields=[{name: user, precision: int8}, {name: tags, precision: int2}, {name: item, precision: f8}]"},
		"per_field":        {own},
		"width":            {"spec.embedding.width=2"},
		"widths":           {own, "spec.embedding.fields=[{name: user, width: 2}, {name: tags, width: 1}, {name: item, method: none}]"},
		"dims":             {own, "spec.embedding.fields=[{name: user, width: 2, dims: [0, 3]}, {name: tags, width: 2, dims: [1, 2], own_linear: true}]"},
		"none":             {own, "spec.embedding.fields=[{name: tags, method: none}]", "spec.model={name: dnn, embedding_dim: 4, hidden: [3]}"},
		"oov":              {own, "spec.embedding.fields=[{name: user, own_linear: true, oov: true}, {name: tags, own_linear: true, oov: true, width: 3}, {name: item, own_linear: true}]"},
		"hash":             {"spec.embedding={method: hash, buckets: 5}"},
		"hash_and_own":     {own, "spec.embedding.fields=[{name: user, method: hash, buckets: 3, own_linear: true}]"},
		"qr_mult":          {"spec.embedding={method: qr, buckets: 3, remainders: 2}"},
		"qr_add":           {"spec.embedding={method: qr, buckets: 3, remainders: 2, combine: add}"},
		"qr_concat":        {"spec.embedding={method: qr, buckets: 3, remainders: 2, combine: concat}"},
		"unified":          {"spec.embedding={method: unified, buckets: 7, shared_tables: 2, chunk_width: 1}"},
		"min_count":        {"spec.embedding.min_count=2"},
		"scales":           {"spec.embedding={precision: int3, scales: [0.01, 0.02, 0.1, 0.04]}"},
		"head":             {"spec.embedding={width: 2, precision: int1, head: {min_count: 2, precision: int4}}"},
		"heads":            {own, "spec.embedding.fields=[{name: user, method: none, head: {width: 3}}, {name: tags, method: hash, buckets: 3, head: {}}]"},
		"selector":         {"spec.embedding.selector={clusters: 3, hidden: 4}"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMade(t, settings...)
			dir := filepath.Join(t.TempDir(), "onnx")
			if _, err := Write(t.Context(), dir, trained.Single(m.from, m.job), Options{}); err != nil {
				t.Fatal(err)
			}
			m.compare(t, dir, name)
		})
	}
}

// TestTextsAsInputs: the model knows the values that the data have, and has its tables in a file beside it.
func TestTextsAsInputs(t *testing.T) {
	for name, settings := range map[string][]string{
		"texts":            {},
		"texts_statistics": {"spec.data.fields=[{name: user, statistic: target}, {name: tags, separator: '|', statistic: count}, {name: item}]"},
		"texts_hash":       {"spec.embedding={method: hash, buckets: 5}"},
		// Values without a row begin with one, as in predict.
		"texts_new":       {"spec.train.embedding_init={kind: normal, scale: 0.3}"},
		"texts_new_split": {"spec.train.embedding_init={kind: uniform, scale: 0.3}", "spec.embedding.tables=per_field", "spec.embedding.precision=f16"},
	} {
		m := newMade(t, settings...)
		d := m.job.Spec.Data
		d.Train, d.Test = nil, []string{filepath.Join(m.dir, "test.csv")}
		dir := filepath.Join(m.dir, "onnx")
		r, err := write(t.Context(), dir, trained.Single(m.from, m.job), Options{Values: &d}, place{inside: 1000, large: 100})
		if err != nil {
			t.Fatal(err)
		}
		if i := slices.IndexFunc(r.Inputs, func(p onnx.Port) bool { return p.Name == "user" }); r.Inputs[i].Type != onnx.Text {
			t.Errorf("the type of user is %v", r.Inputs[i].Type)
		}
		m.compare(t, dir, name)
	}
}

// TestTextsOfPandas: it writes a missing value as a word, and an integer as a float if its column has gaps.
func TestTextsOfPandas(t *testing.T) {
	for name, settings := range map[string][]string{"pandas": {}, "pandas_own_missing": {"spec.data.missing=[none]", "spec.embedding={method: hash, buckets: 5}"}} {
		m := newMade(t, append(settings, "spec.data.fields=[{name: user}, {name: age}, {name: tags, separator: '|'}]")...)
		d := m.job.Spec.Data.ToScore([]string{filepath.Join(m.dir, "test.csv")})
		dir := filepath.Join(m.dir, "onnx")
		if _, err := Write(t.Context(), dir, trained.Single(m.from, m.job), Options{Values: &d}); err != nil {
			t.Fatal(err)
		}
		words, floats := 0, 0
		for _, r := range m.records {
			for c, text := range r {
				if _, err := strconv.Atoi(text); err == nil && m.columns[c] == "age" {
					r[c] += ".0"
					floats++
				} else if text == "" {
					r[c] = []string{"nan", "None", "<NA>"}[words%3]
					words++
				}
			}
		}
		if words < 3 || floats == 0 {
			t.Fatalf("the records have %d missing values and %d integers", words, floats)
		}
		m.compare(t, dir, name)
	}
}

// TestWeightsOfValues: libffm files have one for every value.
func TestWeightsOfValues(t *testing.T) {
	m := newMadeOf(t, "1 0:3:0.5 0:4:2 1:7:1\n0 0:4:-1 1:8:3 1:9:0.25\n1 1:7:1\n0 0:3:1\n",
		"spec.data={format: libffm, train: [train.txt], fields: [{name: a, column: 0, pooling: sum}, {name: b, column: 1}]}")
	dir := filepath.Join(m.dir, "onnx")
	if _, err := Write(t.Context(), dir, trained.Single(m.from, m.job), Options{}); err != nil {
		t.Fatal(err)
	}
	key := func(field string, of ...int64) (x onnxtest.Tensor) {
		x.Shape = []int{len(of) / 2, 2}
		for _, v := range of {
			if v > 0 {
				v = int64(shard.NewHasher(field).Int(v))
			}
			x.Data = append(x.Data, v)
		}
		return x
	}
	m.compareWith(t, dir, "libffm", map[string]onnxtest.Tensor{
		"a": key("a", 3, 4, 4, 0, 0, 0, 3, 0), "a.weight": onnxtest.Floats([]float32{0.5, 2, -1, 0, 0, 0, 1, 0}, 4, 2),
		"b": key("b", 7, 0, 8, 9, 7, 0, 0, 0), "b.weight": onnxtest.Floats([]float32{1, 0, 3, 0.25, 1, 0, 0, 0}, 4, 2),
	})
}

// TestTextsOfLists: list columns come as JSON.
func TestTextsOfLists(t *testing.T) {
	m := newMade(t)
	reader, err := request.NewValues(job.Data{Format: "csv", Rules: job.RulesDefault, Fields: []job.Field{{Name: "f"}}})
	if err != nil {
		t.Fatal(err)
	}
	v := &vocabulary{field: m.job.Spec.Data.Fields[0], keys: map[string]shard.Key{}, reader: reader}
	for _, text := range []string{`["a","b c"]`, `[17,null]`, ""} {
		if err := v.add(text, true); err != nil {
			t.Fatal(err)
		}
	}
	h := shard.NewHasher("f")
	if want := map[string]shard.Key{"a": h.String("a"), "b c": h.String("b c"), "17": h.Int(17), "17.0": h.Int(17), "null": h.Missing(), "": h.Missing()}; !maps.Equal(v.keys, want) {
		t.Errorf("%v, want %v", v.keys, want)
	}
	if err := v.add("a", true); err == nil {
		t.Error("a text is taken for a list")
	}
}

// TestRefusedByName: what cannot be written is refused before anything is there.
func TestRefusedByName(t *testing.T) {
	m := newMade(t, "spec.data.fields[0].name=prediction", "spec.data.fields[0].column=user", "spec.data.fields[6].share=prediction")
	for want, o := range map[string]Options{
		`field price is numeric`:    {Lists: []string{"price"}},
		`has no field "page"`:       {Lists: []string{"page"}},
		`same name: ["prediction"]`: {},
	} {
		dir := filepath.Join(m.dir, "onnx")
		_, err := Write(t.Context(), dir, trained.Single(m.from, m.job), o)
		if _, there := os.Stat(dir); !errors.Is(err, ErrOptions) || there == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: error %v, want %q", o, err, want)
		}
	}
	if _, err := Write(t.Context(), m.dir, trained.Single(m.from, m.job), Options{}); !errors.Is(err, artifact.ErrExists) {
		t.Errorf("into a directory with files: %v", err)
	}
}

func (m *made) compare(t *testing.T, dir, name string) {
	t.Helper()
	m.compareWith(t, dir, name, nil)
}

// compareWith takes inputs; without any they are those of the records.
func (m *made) compareWith(t *testing.T, dir, name string, in map[string]onnxtest.Tensor) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, ModelFile))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{ModelFile: text}
	f := onnxtest.Load(text, func(name string) []byte {
		if files[name], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		return files[name]
	})
	if in == nil {
		in = m.inputs(t, f.Inputs)
	}
	want := m.scores(t)
	onnxtest.Save(t, name, files, in, map[string]onnxtest.Tensor{model.Prediction: onnxtest.Floats(want, len(want))})
	got := f.Run(in)[model.Prediction]
	if fmt.Sprint(got.Shape) != fmt.Sprint([]int{len(want)}) {
		t.Fatalf("the predictions have the shape %v", got.Shape)
	}
	for i, w := range want {
		if d := got.Data[i].(float32) - w; !(d < 1e-5 && d > -1e-5) {
			t.Errorf("record %d: %v, predict says %v", i, got.Data[i], w)
		}
	}
}
