// Package budget fits a trained model into a size (spec.budget.serving), and compares it with other ways to get there.
//
// It scores the candidates that package frontier proposes (candidates.go), several at a time (crew.go). Their
// shapes come from package distill.
// Probes on held-out records measure how much an error in a row would raise the loss (probes.go). All tables then get one
// price for a bit. At that price each decides which rows it keeps and how many bits their keys and numbers get (vectors.go,
// counters.go), and the price is moved until the files fit (fit.go).
//
// A large model is searched on a sample of its rows (sample.go), which predicts the sizes (predict.go), and only the chosen point
// is encoded (encode.go). docs/budgets.md is the user's guide.
package budget

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/client"
	pstable "github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// full is a model before it loses rows and bits: as it was trained, or in a smaller shape.
type full struct {
	*probe.Model
	// net says how its tables follow from those of the artifact.
	net *distill.Net
	// trained is the model that it was cut from, or else itself.
	trained *full
	// weights answers for the artifact's keys, and frequencies has the occurrences per step of their values.
	weights, frequencies network.Weights
	// counted is the artifact with the frequencies, and nil if there is none.
	counted *artifact.Artifact
	// summaries has one for each table of the artifact.
	summaries []lazy[*summary]
	// large has the rows of a model that is searched on a sample, and is otherwise nil.
	large ranges
	// judged has, by table of a large model, the ascending keys that the judged records read or that a recall puts into them.
	judged *lazy[[][]shard.Key]
	*samples
}

// newFull returns a model as it was trained, without its frequencies and its records.
func newFull(of *probe.Model) (m *full, err error) {
	m = &full{Model: of, weights: of.Artifact, summaries: make([]lazy[*summary], len(of.Artifact.Manifest.Tables)), judged: new(lazy[[][]shard.Key])}
	m.trained = m
	m.net, err = distill.Whole(of.Job, of.Dense)
	return m, err
}

// dataPlace says where the data of a model are, because the job in its artifact does not.
type dataPlace struct {
	root   string
	copies job.Copies
}

// dataOf returns the job's data as the trainer has read them.
func (p dataPlace) dataOf(j *job.Job) job.Data {
	d := j.Spec.Data.Records(p.root)
	d.Copies = p.copies
	return d
}

// placeOf says where the data of a checkpoint's job are. root may be empty.
func placeOf(learned *job.Job, location, root string) dataPlace {
	if learned.Spec.Data.Events != nil {
		root = trained.DataBeside(learned, location)
	}
	dir, _ := checkpoint.Split(location, 2) // the checkpoints may have moved
	return dataPlace{cmp.Or(root, learned.Spec.Data.Root), learned.CopiesIn(dir)}
}

// openFull opens the model of a checkpoint with all its rows. root is where its data are, unless it is empty.
func openFull(ctx context.Context, location, root string) (m *full, err error) {
	err = trained.WithCheckpoint(ctx, location, func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		learned, err := job.FromJSON(from.Spec)
		if err != nil {
			return err
		}
		place := placeOf(learned, location, root)
		return trained.InScratch(func(dir string) (err error) {
			counted := learned.Spec.Budget.Any() // by the servers
			err = together(func() error {
				_, err := trained.FromCheckpoint(ctx, location, dir)
				return err
			}, func() (err error) {
				if counted {
					_, err = artifact.Write(ctx, dir+"-frequencies", artifact.About{}, artifact.Frequencies(b, from))
				}
				return err
			})
			if err != nil {
				return err
			}
			if counted {
				m, err = openCounted(ctx, dir, dir+"-frequencies", place)
			} else {
				m, err = openUncounted(ctx, dir, place, from.Measured != "")
			}
			return err
		})
	})
	return m, err
}

// openCounted opens a model and its frequencies. Their files may then be deleted.
func openCounted(ctx context.Context, dir, frequencies string, place dataPlace) (*full, error) {
	m, err := openArtifact(ctx, dir, place)
	if err != nil {
		return nil, err
	}
	if err := m.openFrequencies(ctx, frequencies); err != nil {
		return nil, errors.Join(err, m.close())
	}
	return m, nil
}

func (m *full) openFrequencies(ctx context.Context, dir string) error {
	a, err := artifact.OpenLazily(ctx, dir)
	if err == nil {
		m.counted, m.frequencies = a, a
	}
	return err
}

// openArtifact opens a model that this process has written, without its frequencies.
func openArtifact(ctx context.Context, dir string, place dataPlace) (*full, error) {
	a, err := artifact.OpenLazily(ctx, dir)
	if err != nil {
		return nil, err
	}
	a.Manifest.Attached = nil // they are outside the budget, and only the chosen model gets them
	j, err := trained.JobOf(a)
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	of, err := probe.Open(a, j)
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	m, err := newFull(of)
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	m.samples = samplesOf(j, place)
	return m, nil
}

// close may be called on nil.
func (m *full) close() error {
	switch {
	case m == nil:
		return nil
	case m.counted == nil:
		return m.Artifact.Close()
	}
	return errors.Join(m.Artifact.Close(), m.counted.Close())
}

func withFull(ctx context.Context, location, root string, do func(*full) error) error {
	m, err := openFull(ctx, location, root)
	if err != nil {
		return err
	}
	return errors.Join(do(m), m.close())
}

// shaped returns the trained model in another shape.
func (m *full) shaped(n *distill.Net) *full {
	cut := *m
	cut.net = n
	cut.Model = &probe.Model{Artifact: m.Artifact, Job: n.Job, Plan: n.Plan, Rows: probe.NewRows(projected{m, n}, len(n.Sources)), Dense: n.Dense}
	return &cut
}

// projected are the rows of a shape.
type projected struct {
	from *full
	net  *distill.Net
}

// Pull implements network.Weights for rows.
func (p projected) Pull(ctx context.Context, _ uint64, wanted []client.Rows, _ [][]float32) error {
	for _, w := range wanted {
		source := p.net.Sources[w.Table]
		rows, err := pull(ctx, p.from.Rows, source, p.from.table(source).Schema.Width(), w.Keys)
		if err == nil {
			rows, err = p.from.project(ctx, p.net, int(w.Table), w.Keys, rows)
		}
		if err != nil {
			return err
		}
		copy(w.Values, rows)
	}
	return nil
}

// table describes one in the model's shape.
func (m *full) table(id int) artifact.Table {
	t := m.Artifact.Manifest.Tables[m.net.Sources[id]]
	if t.Schema.ID = uint16(id); id >= len(m.Plan.Tables) {
		return t
	}
	t.Schema.Name, t.Schema.Columns = m.Plan.Tables[id].Name, nil
	for _, c := range m.Plan.Tables[id].Columns {
		if c.Width > 0 {
			t.Schema.Columns = append(t.Schema.Columns, pstable.Column{Name: c.Name, Width: c.Width})
		}
	}
	return t
}

// frequenciesOf returns those of keys in a table, and 0 for keys without a row.
func (m *full) frequenciesOf(ctx context.Context, table int, keys []shard.Key) ([]float32, error) {
	return pull(ctx, m.frequencies, m.net.Sources[table], 1, keys)
}

// pull returns the rows of some keys in a table.
func pull(ctx context.Context, from network.Weights, table, width int, keys []shard.Key) ([]float32, error) {
	values := make([]float32, len(keys)*width)
	return values, from.Pull(ctx, 0, []client.Rows{{Table: uint16(table), Width: width, Keys: keys, Values: values}}, nil)
}

// scan calls f for every row of a table, by ascending key. The model must not be a sample.
func (m *full) scan(ctx context.Context, table int, f func(k shard.Key, row []float32, frequency float32)) error {
	width := m.table(table).Schema.Width()
	return m.Artifact.Scan(ctx, m.net.Sources[table], func(keys []shard.Key, weights []float32) error {
		weights, err := m.trained.project(ctx, m.net, table, keys, weights)
		if err != nil {
			return err
		}
		frequencies, err := m.frequenciesOf(ctx, table, keys)
		if err = cmp.Or(err, trained.CheckFinite(weights)); err != nil {
			return err
		}
		for i, k := range keys {
			f(k, weights[i*width:(i+1)*width], frequencies[i])
		}
		return nil
	})
}

// scanKeys is scan for those of some keys that have a row.
func (m *full) scanKeys(ctx context.Context, table int, all []shard.Key, f func(k shard.Key, row []float32, frequency float32)) error {
	source, width := m.Artifact.Manifest.Tables[m.net.Sources[table]].Schema, m.table(table).Schema.Width()
	for keys := range slices.Chunk(all, probe.PieceRows) {
		read := client.Rows{Table: source.ID, Width: source.Width(), Keys: keys, Values: make([]float32, len(keys)*source.Width())}
		frequencies, err := m.frequenciesOf(ctx, table, keys)
		if err = cmp.Or(err, m.weights.Pull(ctx, 0, []client.Rows{read}, nil)); err != nil {
			return err
		}
		weights, err := m.trained.project(ctx, m.net, table, keys, read.Values)
		if err != nil {
			return err
		}
		for i, k := range keys {
			if frequencies[i] > 0 {
				f(k, weights[i*width:(i+1)*width], frequencies[i])
			}
		}
	}
	return nil
}

// replaced are weights in which some tables are compact. The others are nil.
type replaced struct {
	network.Weights
	tables []*artifact.CompactTable
}

// Pull implements network.Weights for rows.
func (r replaced) Pull(ctx context.Context, version uint64, wanted []client.Rows, _ [][]float32) error {
	for i, w := range wanted {
		if t := r.tables[w.Table]; t != nil {
			t.Gather(w.Values, w.Keys)
		} else if err := r.Weights.Pull(ctx, version, wanted[i:i+1], nil); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// significant rounds a number to so many significant bits. With bf16Bits, a codebook can hold it.
func significant(x float32, bits int) float32 {
	dropped := uint32(1) << (24 - bits)
	return math.Float32frombits((math.Float32bits(x) + dropped/2) &^ (dropped - 1))
}

const bf16Bits = 8

// octave is the exponent of a number, and 0 for 0.
func octave(x float32) int { return int(math.Float32bits(x) >> 23 & 255) }

func square(x float64) float64 { return float64(x * x) }

// project turns rows of the trained model into those of a shape's table, with its folded statistics.
func (m *full) project(ctx context.Context, n *distill.Net, table int, keys []shard.Key, rows []float32) ([]float32, error) {
	rows = n.Project(nil, table, rows)
	for _, f := range n.Folds {
		if f.Into != n.Sources[table] {
			continue
		}
		cross := shard.NewHasher(m.Job.Spec.Data.ResolvedFields()[f.Field].KeyName())
		counted := []shard.Key{embedding.TotalKey}
		for _, k := range keys {
			counted = append(counted, cross.Mixed(uint64(k)))
		}
		// The artifact wants ascending keys, and tables are projected side by side, so each call has Rows of its own.
		counts, err := pull(ctx, probe.NewRows(m.weights, f.Counter+1), f.Counter, embedding.CounterWidth, counted)
		if err != nil {
			return nil, err
		}
		rows = slices.Clone(rows)
		formula := embedding.NewFormula(f.Kind, embedding.TallyOf(counts))
		numbers := make([]float32, len(f.Weights))
		for i := range keys {
			clear(numbers)
			formula.Add(numbers, embedding.TallyOf(counts[(1+i)*embedding.CounterWidth:]), 1)
			rows[i*n.Plan.Tables[table].Width] += kernel.Dot(f.Weights, numbers)
		}
	}
	return rows, nil
}
