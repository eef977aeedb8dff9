// Package quantize stores the embeddings of a trained model in fewer bits (post-training quantization). Round writes
// a model in the forms that the user names; Model.Bits chooses the forms that change the predictions least within a
// budget of bytes.
package quantize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// ErrBudget is wrapped by errors about a budget that rounding cannot keep.
var ErrBudget = errors.New("quantization cannot meet the budget")

// Bits is the result of quantizing to a budget: the form of each field's embeddings that changes the predictions least.
type Bits struct {
	Budget int64       `json:"budget_bytes"`
	Bytes  int64       `json:"bytes"`
	Fields []FieldBits `json:"fields"`
	// CounterBytes is what the counts of fields with statistics take beside the budget.
	CounterBytes int64 `json:"counter_bytes,omitempty"`
	// FileBytes is the size of the whole artifact.
	FileBytes int64 `json:"artifact_bytes"`
	// Before and After are the metrics on the half of the records that was not used to rank the values.
	Records int64        `json:"records"`
	Before  *probe.Score `json:"before"`
	After   *probe.Score `json:"after"`

	// Forms are what Round takes.
	Forms   []Form `json:"-"`
	judging []*dataset.Batch
}

// FieldBits is a field in one form.
type FieldBits struct {
	// Name is empty for all fields together, where they have no tables of their own.
	Name string `json:"name"`
	// Precision is that of all Rows, as fathom export --precision takes it, or none.
	Precision string `json:"precision"`
	Rows      int64  `json:"rows"`
	// HeadRows values have a second row, in the precision Head.
	Head     string `json:"head,omitempty"`
	HeadRows int64  `json:"head_rows,omitempty"`
	Bytes    int64  `json:"bytes"`
	// Divergence is by how much the predictions are expected to change because of this field. It weighs an error
	// by how often its row is read and how much the scores depend on it, and has none of the noise of labels.
	Divergence float64 `json:"divergence"`

	form Form
	tier int // the last one that the head has
}

// Model is a trained model whose forms are to be chosen.
type Model struct{ *probe.Model }

// FullBytes is what the embeddings take in float32, without heads.
func (m *Model) FullBytes() (n int64) {
	for _, g := range Groups(m.Job, m.Plan) {
		n += m.bytes(g.Tables, embedding.F32)
	}
	return n
}

// bytes is what the embeddings of tables take in a precision.
func (m *Model) bytes(tables []int, precision string) (n int64) {
	for _, t := range tables {
		n += m.Artifact.Manifest.Tables[t].Rows * embedding.RowBytes(precision, m.Plan.Tables[t].EmbeddingWidth())
	}
	return n
}

// Bits spends a budget of bytes on the forms of the fields. Check completes the result.
func (m *Model) Bits(ctx context.Context, records *probe.Records, limit int64) (*Bits, error) {
	if len(m.Job.Spec.Data.Tasks) > 0 || m.Plan.HasSequences() {
		return nil, &dataset.InputError{Msg: "export --quantize-to is for one binary label and one embedding per field, and this model has tasks or sequences: use --serving-budget or --precision"}
	}
	if _, err := records.Labels(); err != nil {
		return nil, err
	}
	groups := Groups(m.Job, m.Plan)
	if len(groups) == 0 {
		return nil, fmt.Errorf("%w: the model has no embeddings", ErrBudget)
	}
	// With a single sample, a head would appear to cover every value that occurs.
	var counted []*dataset.Batch
	b := &Bits{Budget: limit, Bytes: m.headBytes()}
	for i, p := range records.Pieces {
		if i%2 == 0 {
			counted = append(counted, p)
		}
		if i%2 == 1 || len(records.Pieces) == 1 {
			b.judging, b.Records = append(b.judging, p), b.Records+int64(p.N)
		}
	}
	for _, t := range m.Artifact.Manifest.Tables[len(m.Plan.Tables):] {
		b.CounterBytes += t.Bytes
	}
	var err error
	if b.Before, err = probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, b.judging); err != nil {
		return nil, err
	}
	return b, budget.WithCosts(ctx, m.Model, counted, &probe.Records{Pieces: b.judging, N: b.Records}, func(costs budget.Costs) error {
		return m.spend(ctx, b, groups, costs)
	})
}

// spend chooses the form of each group.
func (m *Model) spend(ctx context.Context, b *Bits, groups []Group, costs budget.Costs) error {
	choices, offers := make([][]FieldBits, len(groups)), make([][]strategy.Offer, len(groups))
	least := b.Bytes
	for i, g := range groups {
		s, err := surveyOf(ctx, costs, g)
		if err != nil {
			return err
		}
		choices[i] = m.choices(s)
		least += choices[i][0].Bytes
		for _, c := range choices[i] {
			offers[i] = append(offers[i], strategy.Offer{Size: c.Bytes, Loss: c.Divergence})
		}
	}
	if least > b.Budget {
		return fmt.Errorf("%w of %s bytes: the smallest forms take %s; raise it, or use --serving-budget",
			ErrBudget, show.Grouped(b.Budget), show.Grouped(least))
	}
	for i, chosen := range strategy.Cheapest(offers, b.Budget-b.Bytes) {
		f := choices[i][chosen]
		b.Fields, b.Bytes = append(b.Fields, f), b.Bytes+f.Bytes
		if f.Head != "" {
			table := groups[i].Tables[0]
			err := costs.Scan(ctx, table, func(k shard.Key, v []float32, weight float64) {
				if tierOf(weight*costs.Of(table, v)) <= f.tier {
					f.form.Frequent = append(f.form.Frequent, k)
				}
			})
			if err != nil {
				return err
			}
		}
		if f.form.Precision != "" {
			b.Forms = append(b.Forms, f.form)
		}
	}
	return nil
}

// headBytes is what the heads take that the model has already.
func (m *Model) headBytes() (n int64) {
	for t, of := range m.Plan.Tables {
		if of.Head {
			n += m.bytes([]int{t}, of.Precision)
		}
	}
	return n
}

// Check scores the model that was written in the forms.
func (b *Bits) Check(ctx context.Context, dir string) error {
	return probe.With(ctx, dir, func(m *probe.Model) (err error) {
		if b.FileBytes, err = m.Artifact.Manifest.Bytes(); err != nil {
			return err
		}
		b.After, err = probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, b.judging)
		return err
	})
}

// Write writes the choice for people.
func (b *Bits) Write(w io.Writer) {
	rows := [][]string{{"field", "precision", "extra rows for frequent values", "bytes", "KL divergence"}}
	for _, f := range b.Fields {
		head := "-"
		if f.Head != "" {
			head = fmt.Sprintf("%s in %s", show.Grouped(f.HeadRows), f.Head)
		}
		rows = append(rows, []string{show.Clip(cmp.Or(f.Name, "all fields"), 14), f.Precision, head, show.Grouped(f.Bytes), fmt.Sprintf("%.4f", f.Divergence)})
	}
	for _, l := range show.Columns("lllrr", rows) {
		fmt.Fprintln(w, l)
	}
	if b.Fields[0].Name == "" {
		fmt.Fprintln(w, "\nAll fields share tables, and therefore one precision. To choose a precision per field, train with\nspec.embedding.tables: per_field.")
	}
	if b.CounterBytes > 0 {
		fmt.Fprintf(w, "\nThe budget is that of the embeddings. The counts of the fields with a statistic take\nanother %s bytes.\n", show.Grouped(b.CounterBytes))
	}
	fmt.Fprintf(w, "\n%s of %s bytes\non %s records: AUC %.4f (was %.4f), log loss %.4f (was %.4f)\n", show.Grouped(b.Bytes), show.Grouped(b.Budget),
		show.Grouped(b.Records), b.After.AUC, b.Before.AUC, b.After.LogLoss, b.Before.LogLoss)
	fmt.Fprintf(w, "\nWith keys and the network, the files take %s bytes. --serving-budget SIZE\nbounds all of that, and gives a much smaller model of the same accuracy.\n\n", show.Grouped(b.FileBytes))
}
