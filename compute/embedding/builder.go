package embedding

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

// FieldName is a field of the data and the field whose rows it shares, if any. MinCount and
// ExpireSteps are its own instead of those of the Spec, 0: it has none.
type FieldName struct {
	Name, Share           string
	MinCount, ExpireSteps int64
	// Statistic is empty, Count or Target. Counter names the table that counts the values of such a field.
	Statistic, Counter string
	// Labels is nil if a statistic counts the labels 0 and 1.
	Labels *Labels
	// Sequence says that its values are events.
	Sequence bool
	// Unused says that it has no rows and no counts.
	Unused bool
}

// builder makes a Plan.
type builder struct {
	spec  Spec
	plan  *Plan
	named map[string]int // table by name
	next  int            // unified: chunks so far
}

// New returns the plan of a valid Spec for a model's columns and fields.
func New(s Spec, columns []model.Column, fields []FieldName) (*Plan, error) {
	b := &builder{spec: s, plan: &Plan{Columns: columns, Fields: make([][]Part, len(fields))}, named: map[string]int{}}
	owner := map[string]int{}
	for i, f := range fields {
		if f.Share != "" || f.Unused {
			continue
		}
		owner[f.Name] = i
		parts, err := b.field(s.of(f.Name), 1+uint64(i))
		if err != nil {
			return nil, err
		}
		b.comeAndGo(f, parts)
		if b.plan.Fields[i], err = b.withHead(f, parts); err != nil {
			return nil, err
		}
	}
	for i, f := range fields {
		if f.Unused {
			continue
		}
		if f.Share != "" {
			b.plan.Fields[i] = b.plan.Fields[owner[f.Share]]
		}
		if f.Statistic != "" {
			if err := b.statistic(i, f); err != nil {
				return nil, err
			}
		}
		for _, p := range b.plan.Fields[i] {
			t := &b.plan.Tables[p.Table]
			if !slices.Contains(t.Fields, i) {
				t.Fields = append(t.Fields, i)
			}
		}
	}
	if n := len(b.plan.Tables) + len(b.plan.Counters); n > TablesMax {
		return nil, fmt.Errorf("tables: %d tables, at most %d are possible", n, TablesMax)
	}
	for _, t := range b.plan.Tables {
		if width := t.EmbeddingWidth(); !Known(cmp.Or(t.Precision, F32), width) {
			return nil, fmt.Errorf("scales: table %s is %d wide: give one for all dimensions, or one for each", t.Name, width)
		}
	}
	return b.plan, nil
}

// comeAndGo lets the values of a field wait for rows of their own, and these leave, as the field or
// the Spec says.
func (b *builder) comeAndGo(f FieldName, parts []Part) {
	for i := range parts {
		p, t := &parts[i], &b.plan.Tables[parts[i].Table]
		if p.Key != (Key{}) {
			continue // as many rows as the job says
		}
		t.ExpireSteps = cmp.Or(f.ExpireSteps, b.spec.ExpireSteps)
		if t.MinCount = cmp.Or(f.MinCount, b.spec.MinCount); t.MinCount <= 1 {
			continue
		}
		common := shard.NewHasher(f.Name).Common()
		if t.OOV { // it has learned already for those without a row
			common, t.OOV = OOVKey, false
		}
		p.Common = len(t.Common)
		t.Common = append(t.Common, common)
	}
}

// dim returns the width of the model's embedding column, 0 without one.
func (b *builder) dim() int {
	for _, c := range b.plan.Columns {
		if c.Name == model.Embedding {
			return c.Width
		}
	}
	return 0
}

// field returns the parts of a field; number is its own.
func (b *builder) field(f Field, number uint64) ([]Part, error) {
	dim := b.dim()
	width := cmp.Or(f.Width, dim)
	if width > dim {
		return nil, fmt.Errorf("width: %d of field %s, the model's embeddings have %d dimensions", width, f.Name, dim)
	}
	switch f.Method {
	case Rows:
		if n := len(f.Dims); n > 0 && f.Dims[n-1] >= dim {
			return nil, fmt.Errorf("dims: %d of field %s, the model's embeddings have %d dimensions", f.Dims[n-1], f.Name, dim)
		}
		t := b.rows(f, width)
		b.plan.Tables[t].OOV = f.OOV
		part := b.part(t, Key{}, 0)
		part.Dims = f.Dims
		return b.withLinear(f, part), nil
	case None:
		return b.linear(f), nil
	case Hash:
		n := uint64(f.Buckets)
		t := b.rows(f, width)
		b.plan.Tables[t].RowsMax += f.Buckets
		return b.withLinear(f, b.part(t, Key{Buckets: n, Of: n, Divide: 1, Salt: salt(number, 0), Home: salt(number, 1)}, 0)), nil
	case QR:
		return b.quotient(f, width, number)
	}
	return b.chunks(f, dim, number)
}

// salt returns one of the salts of a field or a table.
func salt(of, number uint64) uint64 { return random.Mix(random.Mix(of*golden) + number) }

// quotient returns the two parts of a field of method qr.
func (b *builder) quotient(f Field, width int, number uint64) ([]Part, error) {
	q, r := uint64(f.Buckets), uint64(f.Remainders)
	if q > 1<<63/r {
		return nil, fmt.Errorf("buckets: %d buckets times %d remainders of field %s are too many", q, r, f.Name)
	}
	at := 0
	first, second := width, width
	if f.Combine == Concat {
		if width < 2 {
			return nil, fmt.Errorf("combine: concat needs an embedding of 2 or more dimensions, field %s has %d", f.Name, width)
		}
		first = (width + 1) / 2
		second, at = width-first, first
	}
	t := b.rows(f, first)
	b.plan.Tables[t].RowsMax += f.Buckets
	u := b.rows(f, second)
	b.plan.Tables[u].RowsMax += f.Remainders
	hash := Key{Of: q * r, Salt: salt(number, 0)}
	quotient, remainder := hash, hash
	quotient.Buckets, quotient.Divide, quotient.Home = q, r, salt(number, 1)
	remainder.Buckets, remainder.Divide, remainder.Home = r, 1, salt(number, 2)
	parts := []Part{b.part(t, quotient, 0), b.part(u, remainder, at)}
	if f.Combine == Mult {
		b.plan.Tables[t].Factor, b.plan.Tables[u].Factor = true, true
		parts[0].Factor, parts[1].Factor = true, true
	}
	return parts, nil
}

// chunks assigns the chunks of a field to the shared tables in turn.
func (b *builder) chunks(f Field, dim int, number uint64) ([]Part, error) {
	w := b.spec.ChunkWidth
	n := cmp.Or(f.Chunks, dim/w)
	if n < 1 || n*w > dim {
		return nil, fmt.Errorf("chunks: %d chunks of width %d of field %s do not fit the embedding of %d dimensions", n, w, f.Name, dim)
	}
	var parts []Part
	for j := range n {
		to := b.next % b.spec.SharedTables
		b.next++
		t := b.table(fmt.Sprintf("unified%d", to), w, all)
		b.plan.Tables[t].RowsMax = b.spec.Buckets
		buckets := uint64(b.spec.Buckets)
		parts = append(parts, b.part(t, Key{
			Buckets: buckets, Of: buckets, Divide: 1,
			Salt: salt(number, uint64(3+j)), Home: salt(0, uint64(to)),
		}, j*w))
	}
	return parts, nil
}

// rows returns the table of the rows of a field whose embedding has the width.
func (b *builder) rows(f Field, width int) int {
	name := f.Method
	if f.Method == QR {
		name += "_" + f.Combine
	}
	if b.spec.Tables == PerField {
		name = f.Name
	}
	if len(f.Dims) > 0 {
		name += DimsSuffix(f.Dims)
	} else if width != b.dim() {
		name = fmt.Sprintf("%s.%d", name, width)
	}
	has := all
	if f.OwnLinear {
		has = onlyEmbedding
	}
	t := b.table(name, width, has)
	b.plan.Tables[t].Precision = WithScales(f.Precision, f.Scales)
	return t
}

// DimsSuffix is what ends the name of a table of single dimensions: the name alone
// tells them.
func DimsSuffix(dims []int) string {
	return ".dims" + strings.Trim(strings.ReplaceAll(fmt.Sprint(dims), " ", "-"), "[]")
}

// DimsOf reads the dimensions off the name of a table of a field; false: it has none.
func DimsOf(field, table string) (dims []int, ok bool) {
	list, ok := strings.CutPrefix(table, field+".dims")
	if !ok {
		return nil, false
	}
	for text := range strings.SplitSeq(list, "-") {
		d, err := strconv.Atoi(text)
		if err != nil {
			return nil, false
		}
		dims = append(dims, d)
	}
	return dims, true
}

// withLinear adds the part of the first-order weights to that of the embedding, when
// they have a table of their own.
func (b *builder) withLinear(f Field, embedding Part) []Part {
	if !f.OwnLinear {
		return []Part{embedding}
	}
	return append([]Part{embedding}, b.linear(f)...)
}

// linear returns the part of a field that has all columns but the embedding; none
// when the model has no others.
func (b *builder) linear(f Field) []Part {
	others := func(c model.Column) bool { return c.Name != model.Embedding }
	if !slices.ContainsFunc(b.plan.Columns, others) {
		return nil
	}
	name := model.Linear
	if b.spec.Tables == PerField {
		name = LinearTable(f.Name)
	}
	return []Part{b.part(b.table(name, 0, others), Key{}, 0)}
}

// LinearTable is the name of the table of a field's first-order weights, when they
// have one of their own.
func LinearTable(field string) string { return field + "." + model.Linear }

// all is for tables that have all columns.
func all(model.Column) bool { return true }

func onlyEmbedding(c model.Column) bool { return c.Name == model.Embedding }

// table returns the number of the named table, which it makes if need be; it has
// the columns that has tells, the embedding as wide as given.
func (b *builder) table(name string, width int, has func(model.Column) bool) int {
	if t, ok := b.named[name]; ok {
		return t
	}
	t := Table{Name: name, Precision: WithScales(b.spec.Precision, b.spec.Scales)}
	for _, c := range b.plan.Columns {
		if c.Name == model.Embedding {
			c.Width = width
		}
		if !has(c) {
			c.Width = 0
		}
		t.Columns = append(t.Columns, c)
		t.Width += c.Width
	}
	b.named[name] = len(b.plan.Tables)
	b.plan.Tables = append(b.plan.Tables, t)
	return b.named[name]
}

// part returns the part that reads whole rows of a table and puts the embedding
// at a place of the field's.
func (b *builder) part(table int, key Key, at int) Part {
	p := Part{Table: table, Key: key}
	off := 0
	for _, c := range b.plan.Tables[table].Columns {
		piece := Piece{Off: off, Width: c.Width}
		if c.Name == model.Embedding {
			piece.At = at
		}
		p.Pieces = append(p.Pieces, piece)
		off += c.Width
	}
	return p
}
