package embedding

import (
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

// Plan says where the values of every field come from.
type Plan struct {
	Tables []Table
	// Fields has the parts of every field: an occurrence of a key reads one row
	// for each.
	Fields [][]Part
	// Columns are the model's.
	Columns []model.Column
	// Counters are the tables that the fields with statistics compute them from.
	Counters []Counter
	// Budgeted says that a memory budget may have taken the row of any rare value.
	Budgeted bool

	sequences
}

// Table is one embedding table; its number in Plan.Tables is its id.
type Table struct {
	Name string
	// Columns are the model's, as wide as the rows of this table have them, and what
	// Extend added. A column the table lacks has width 0.
	Columns []model.Column
	// Fields are the numbers of the fields whose values it holds.
	Fields []int
	// RowsMax bounds the rows; 0: a row for every different key.
	RowsMax int64
	// Width is that of a row.
	Width int
	// Factor says that products of two of its rows are the embeddings.
	Factor bool
	// MinCount and ExpireSteps are those of its fields, where values have rows of their own.
	MinCount, ExpireSteps int64
	// Common are the keys of the rows that values read while they have to wait for one, a
	// row for each field.
	Common []shard.Key
	// OOV says that rows whose embedding is all zero read as the one of OOVKey.
	OOV bool
	// Precision is the format of the embeddings in the model and where it is stored.
	Precision string
	// Head says that its rows are those of frequent values, which have another one as well.
	Head bool
}

// EmbeddingWidth is that of the embeddings in the table, 0 without any.
func (t *Table) EmbeddingWidth() int {
	if i := slices.IndexFunc(t.Columns, onlyEmbedding); i >= 0 {
		return t.Columns[i].Width
	}
	return 0
}

// ComesAndGoes reports whether values wait for rows of the table, or lose them.
func (t *Table) ComesAndGoes() bool { return t.MinCount > 1 || t.ExpireSteps > 0 }

// OOVKey is the key of the row that stands in for others in a table with OOV: the
// first number of SplitMix64, which no value is more likely to have than any other.
const OOVKey shard.Key = 0xe220a8397b1dcdaf

// Extend gives the rows of a table one more column, behind the others, which no field
// reads.
func (t *Table) Extend(c model.Column) {
	t.Columns = append(t.Columns, c)
	t.Width += c.Width
}

// Tells reports whether a value of a field that has no row is one that training has not met: values
// of some fields share rows, have none, or have lost theirs in a search.
func (p *Plan) Tells(s Spec, field int) bool {
	if statistic, _ := p.StatisticOf(field); statistic != nil {
		return true
	}
	parts := p.Fields[field]
	if n := len(parts); n > 0 && p.Tables[parts[n-1].Table].Head {
		parts = parts[:n-1]
	}
	if len(parts) == 0 || parts[0].Key.Buckets > 0 {
		return false
	}
	pruned := slices.ContainsFunc(s.Fields, func(f Field) bool { return f.OwnLinear })
	return !pruned || len(parts) > 1 // the first-order weights keep all rows
}

// Holders returns the ids of the tables in which the values of a field have rows, and whether values wait for these or lose them.
func (p *Plan) Holders(field int) (tables []int, comeAndGo bool) {
	for _, c := range p.StatisticsOf(field) {
		tables, comeAndGo = append(tables, len(p.Tables)+c), p.Counters[c].ExpireSteps > 0
	}
	if tables != nil {
		return tables, comeAndGo || p.Budgeted
	}
	for _, part := range p.Fields[field] {
		tables, comeAndGo = append(tables, part.Table), comeAndGo || p.Tables[part.Table].ComesAndGoes()
	}
	return tables, comeAndGo || p.Budgeted
}

// Dimensions returns the places of the model's embedding that a field fills, ascending. The others are always zero.
func (p *Plan) Dimensions(field int) (dims []int) {
	column := slices.IndexFunc(p.Columns, onlyEmbedding)
	if column < 0 {
		return nil
	}
	for _, part := range p.Fields[field] {
		if dims = append(dims, part.Dims...); len(part.Dims) > 0 {
			continue
		}
		for i := range part.Pieces[column].Width {
			dims = append(dims, part.Pieces[column].At+i)
		}
	}
	slices.Sort(dims)
	return slices.Compact(dims)
}

// Part is what one occurrence of a field's key reads from one table.
type Part struct {
	Table int
	Key   Key
	// Common is the place of the field's key in the table's Common.
	Common int
	// Pieces has for every column of the model what the part contributes.
	Pieces []Piece
	// Dims are where the values of the embedding go; empty: one behind the other.
	Dims []int
	// Factor says that the embedding is the product of this part's and the
	// field's other one.
	Factor bool
}

// Piece puts Width values of a row, from Off on, into the field's values, from
// At on.
type Piece struct{ Off, Width, At int }

// Key turns the key of an occurrence into that of a row. The zero value leaves
// it as it is.
type Key struct {
	// Buckets is the number of different keys, 0: as many as there are.
	Buckets uint64
	// Of is the modulus of the hash, of which Divide and then Modulo make a
	// bucket.
	Of, Divide uint64
	// Salt makes the hash the field's own, Home the rows the table's own.
	Salt, Home uint64
}

// Row returns the key of the row that an occurrence of k reads.
func (m Key) Row(k shard.Key) shard.Key {
	if m.Buckets == 0 {
		return k
	}
	// Mix is a bijection, so different buckets of one home have different keys.
	bucket := random.Mix(uint64(k)^m.Salt) % m.Of / m.Divide % m.Buckets
	return shard.Key(random.Mix(m.Home + bucket*golden))
}

const golden = 0x9e3779b97f4a7c15
