package budget

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Baseline is a usual way to make embeddings small, with the bytes of the model that it is compared with. Widths come in
// steps, so it is trained a little larger, and its rarest values then lose their rows.
type Baseline struct {
	// Suffix ends the name of its job, and Name is for people.
	Suffix, Name string
	Embedding    embedding.Spec
	// Missing says why there is no such model.
	Missing string
	terms
}

// The suffixes of the baselines.
const (
	FullWidth = "full"
	OneWidth  = "onewidth"
	Hashed    = "hashed"
)

// terms are those on which models are compared.
type terms struct {
	// fields have the rows of the full model, dim is the width of its embeddings, and linear that of the rest of a row.
	fields      []strategy.FieldReport
	dim, linear int
	// bytes is the size to match; 0 means any.
	bytes int64
	// After a search, only embeddings count, in this precision. Under a serving budget it is empty: keys and first-order
	// weights count too, and the numbers of large tables have so many bits.
	precision  string
	numberBits int
}

// baselineKeyBits is about what a short key takes in a compact table. A baseline is not made to pay for false matches.
const baselineKeyBits = 10

// bitsOf returns those of a number in a table of so many rows.
func (t terms) bitsOf(rows int64) int {
	if rows <= smallTable {
		return 8
	}
	return t.numberBits
}

// rowBits is what a row takes in a field of so many values. Hashed rows need no keys.
func (t terms) rowBits(values int64, width int, hashed bool) int64 {
	if t.precision != "" {
		return 8 * embedding.RowBytes(t.precision, width)
	}
	if hashed {
		return int64((t.linear + width) * t.numberBits)
	}
	return int64((t.linear+width)*t.bitsOf(values) + baselineKeyBits)
}

// size is the bytes of a model of one width, in which fields with more values than most share that many rows.
func (t terms) size(width int, most int64) (bits int64) {
	for _, f := range t.fields {
		bits += min(f.Rows, most) * t.rowBits(f.Rows, width, f.Rows > most)
	}
	return bits / 8
}

// Baselines returns those for the exported model of a result, which has a serving budget or is the winner of a search.
// trained is the location of its checkpoint.
func Baselines(ctx context.Context, r *report.Result, trained string) (all []Baseline, err error) {
	if r.Budget == nil && r.Search == nil {
		return []Baseline{{Name: "fewer bytes", Missing: "the search has kept the full model"}}, nil
	}
	add := func(m *probe.Model) error {
		t, missing := termsOf(m, r)
		if r.Budget == nil { // else the report has the full model already
			own := m.Job.Spec.Embedding.Precision
			all = append(all, Baseline{Suffix: FullWidth, Name: "full width", Embedding: embedding.Spec{Tables: embedding.PerField, Precision: own}, precision: own})
		}
		all = append(all, t.baselines(missing)...)
		return nil
	}
	if r.Budget == nil {
		err = probe.With(ctx, r.Artifact.Dir, add)
	} else { // the exported model may lack fields and dimensions
		err = withFull(ctx, trained, "", func(m *full) error { return add(m.Model) })
	}
	return all, err
}

func termsOf(m *probe.Model, r *report.Result) (t terms, missing string) {
	for _, c := range m.Plan.Columns {
		if c.Name == model.Embedding {
			t.dim = c.Width
		} else {
			t.linear += c.Width
		}
	}
	if s := r.Search; s != nil {
		t.fields = s.Fields
	} else {
		for i, of := range m.Plan.Tables {
			t.fields = append(t.fields, strategy.FieldReport{Name: of.Name, Rows: m.Artifact.Manifest.Tables[i].Rows})
		}
	}
	if s := r.Search; r.Budget == nil {
		largest := slices.MaxFunc(s.Fields, func(a, b strategy.FieldReport) int { return cmp.Compare(a.Kept*int64(a.Width), b.Kept*int64(b.Width)) })
		if t.bytes, t.precision = s.Bytes(*s.Best), cmp.Or(largest.Precision, m.Job.Spec.Embedding.Precision); s.OneWidth != nil {
			t.precision = cmp.Or(s.OneWidth.Precision, t.precision)
		}
		return t, ""
	}
	for _, kept := range r.Budget.Tables {
		if counterNamed(m.Plan, kept.Name) < 0 {
			t.bytes += kept.Bytes
		}
	}
	if t.numberBits = 4; t.size(t.dim, math.MaxInt64) < t.bytes {
		t.numberBits = 8
	}
	e := m.Job.Spec.Embedding
	if r.Search == nil && (e.Method != embedding.Rows || e.Tables != embedding.PerField || e.Width != 0 || e.Head != nil || len(e.Fields)+len(m.Job.Spec.Data.Begun()) > 0) {
		missing = "the job lays out its tables itself, with spec.embedding or pretrained vectors"
	}
	return t, missing
}

func counterNamed(p *embedding.Plan, name string) int {
	return slices.IndexFunc(p.Counters, func(c embedding.Counter) bool { return c.Name == name })
}

// hashedWidthMin keeps hashing from giving up rows for nothing.
const hashedWidthMin = 4

// baselines returns one width for all fields, and hashing with rows twice as wide.
func (t terms) baselines(missing string) []Baseline {
	one, hashing := Baseline{Suffix: OneWidth, Name: "one width", terms: t}, Baseline{Suffix: Hashed, Name: "hashing", terms: t}
	width := 1 + sort.Search(t.dim, func(less int) bool { return t.size(less+1, math.MaxInt64) >= t.bytes*99/100 })
	switch {
	case t.dim == 0 || t.bytes == 0:
		missing = "the model has no embeddings"
	case missing == "" && width > t.dim:
		missing = "these bytes hold every row at the full width"
	}
	if one.Missing, hashing.Missing = missing, missing; missing != "" {
		return []Baseline{one, hashing}
	}
	format := cmp.Or(t.precision, fmt.Sprint(t.numberBits, " bits"))
	one.Name = fmt.Sprintf("all fields %d wide, %s", width, format)
	one.Embedding = embedding.Spec{Tables: embedding.PerField, Precision: t.precision, Width: width}

	spec := one.Embedding
	spec.Width = min(max(2*width, hashedWidthMin), t.dim)
	largest := slices.MaxFunc(t.fields, func(a, b strategy.FieldReport) int { return cmp.Compare(a.Rows, b.Rows) }).Rows
	most := 1 + int64(sort.Search(int(largest), func(less int) bool { return t.size(spec.Width, int64(less)+1) >= t.bytes }))
	for _, f := range t.fields {
		if f.Rows > most {
			spec.Fields = append(spec.Fields, embedding.Field{Name: f.Name, Method: embedding.Hash, Buckets: bucketsFor(f.Rows, most), OwnLinear: t.precision != ""})
		}
	}
	if hashing.Embedding = spec; len(spec.Fields) == 0 {
		hashing.Missing = "these bytes hold a row for every value, so none has to share one"
	} else {
		hashing.Name = fmt.Sprintf("hashing, %d wide, %s", spec.Width, format)
	}
	return []Baseline{one, hashing}
}

// bucketsFor returns how many buckets some values need to fill so many rows in 99 cases of 100. Empty buckets are not stored.
func bucketsFor(values, rows int64) int64 {
	return rows + int64(sort.Search(int(64*values), func(more int) bool {
		n := float64(rows) + float64(more)
		load := float64(values) / n
		empty := kernel.Exp64(-load)
		variance := max(0, n*empty*(1-float64((1+load)*empty)))
		return float64(n*(1-empty))-float64(2.33*math.Sqrt(variance)) > float64(rows)-0.5
	}))
}
