package fsm

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// Carry says which rows a table takes over from a table of the phase before, and
// with what weights.
type Carry struct {
	Table uint16 `json:"table"`
	// From is the id of the table of the phase before.
	From uint16 `json:"from"`
	// Column is the one whose norm decides; a row is taken over when it is above
	// Above. Without a column all rows are.
	Column string        `json:"column,omitempty"`
	Norm   supernet.Norm `json:"norm,omitempty"`
	Above  float32       `json:"above,omitempty"`
	// Plus is a column of one weight, which is added to Above. Empty: none is.
	Plus string `json:"plus,omitempty"`
	// Limits are soft thresholds of Column, one for all its weights or one for each, of
	// which something must be left; those of a row are the sigmoids of its column Soft, if
	// that is not empty. Without either, nothing must.
	Limits []float32 `json:"limits,omitempty"`
	Soft   string    `json:"soft,omitempty"`
	// Times is a column of supernet.Uses weights: a row's importance, by it, must be above
	// Least as well. Empty: it need not.
	Times string  `json:"times,omitempty"`
	Least float32 `json:"least,omitempty"`
	// Always is the key of a row that is taken over whatever it is; 0: none.
	Always shard.Key `json:"always,omitempty"`
	// Weights keeps the weights, of every column its first ones; else the rows
	// begin with their initial weights. Slots always begin at zero.
	Weights bool `json:"weights,omitempty"`
	// Dims are the weights of Column that are kept, instead of its first ones.
	Dims []uint32 `json:"dims,omitempty"`
}

// checkPhase reports the faults of phase, base and carry.
func (s Schema) checkPhase(tables map[uint16]bool) (faults []error) {
	if (s.Phase == 0) != (s.Base == 0) || s.Phase == 0 && (len(s.Carry) > 0 || s.CarryDense) {
		faults = append(faults, fmt.Errorf("phase %d with base %d and %d carried tables", s.Phase, s.Base, len(s.Carry)))
	}
	seen := map[uint16]bool{}
	for _, c := range s.Carry {
		if !tables[c.Table] || seen[c.Table] {
			faults = append(faults, fmt.Errorf("carry of table %d, which is not in the schema or was carried already", c.Table))
		}
		seen[c.Table] = true
		if c.Column == "" && (c.Plus != "" || c.Times != "" || c.Soft != "" || len(c.Limits) > 0) {
			faults = append(faults, fmt.Errorf("carry of table %d: rows are judged, but not by which column", c.Table))
		}
		if c.Column != "" && !c.Norm.Valid() {
			faults = append(faults, fmt.Errorf("carry of table %d: norm %q is none of %s, %s and %s", c.Table, c.Norm, supernet.L1, supernet.L2, supernet.LInf))
		}
	}
	return faults
}

// reshape forms the tables and tensors anew by the schema of the next phase, and
// frees those of the phase before. It counts as a version, so that nobody can
// mistake the new tables for the old ones: the version before has no pre-image.
func (s *State) reshape(index uint64, schema Schema, schemaBytes []byte) Result {
	old := s.model
	refuse := func(status Status, format string, a ...any) Result {
		err := ErrMismatch
		if status == Invalid {
			err = ErrInvalid
		}
		return s.answer(index, Result{Status: status, Err: fmt.Errorf("%w: phase %d: %w", err, schema.Phase, fmt.Errorf(format, a...))})
	}
	open := 0
	old.openSteps.eachChunk(func(*chunk) { open++ })
	if schema.Base != old.version+1 || open > 0 {
		return refuse(Mismatch, "it begins with version %d, the shard is at %d with %d chunks of open steps", schema.Base, old.version, open)
	}
	m, err := newModel(schema, schemaBytes)
	if err != nil {
		return refuse(Invalid, "%w", err)
	}
	for _, c := range schema.Carry {
		from := old.tableIndex(c.From)
		if from < 0 {
			m.close()
			return refuse(Mismatch, "the shard has no table %d to carry rows from", c.From)
		}
		if err := carry(m.tables[m.tableIndex(c.Table)].table, old.tables[from].table, c); err != nil {
			m.close()
			return refuse(Invalid, "table %d: %w", c.Table, err)
		}
	}
	if err := m.carryDense(old); err != nil {
		m.close()
		return refuse(Invalid, "%w", err)
	}
	m.version = schema.Base
	m.note()
	s.replace(m, index)
	return Result{Status: Accepted, Version: m.version, Complete: true}
}

// piece is where a column's weights stand in the old and in the new row.
type piece struct{ from, to, width int }

// carry inserts the rows that are taken over, in the order of their creation.
func carry(to, from *table.Table, c Carry) error {
	keeps, err := c.rule(from.Schema())
	if err != nil {
		return err
	}
	var pieces []piece
	at := 0
	for _, old := range from.Schema().Columns {
		now := 0
		for _, col := range to.Schema().Columns {
			switch {
			case col.Name != old.Name:
			case len(c.Dims) > 0 && col.Name == c.Column:
				if len(c.Dims) != col.Width || int(slices.Max(c.Dims)) >= old.Width {
					return fmt.Errorf("weights %v of %d are kept in a column of %d", c.Dims, old.Width, col.Width)
				}
				for k, d := range c.Dims {
					pieces = append(pieces, piece{at + int(d), now + k, 1})
				}
			default:
				pieces = append(pieces, piece{at, now, min(col.Width, old.Width)})
			}
			now += col.Width
		}
		at += old.Width
	}
	from.Scan(0, from.Rows(), func(k shard.Key, w []float32) {
		if c.Column != "" && (c.Always == 0 || k != c.Always) && !keeps(w) {
			return
		}
		to.Insert(k, func(dst []float32) {
			for _, p := range pieces {
				if c.Weights {
					copy(dst[p.to:p.to+p.width], w[p.from:])
				}
			}
		})
	})
	return nil
}

// rule returns what tells, of the weights of a row, whether it is taken over; it must
// not be called without a Column.
func (c Carry) rule(from table.Schema) (keeps func(w []float32) bool, err error) {
	var parts [4]part
	for i, name := range []string{c.Column, c.Plus, c.Times, c.Soft} {
		if parts[i], err = partOf(from, name); err != nil {
			return nil, err
		}
	}
	norm, plus, times, soft := parts[0], parts[1], parts[2], parts[3]
	perRow := func(n int) bool { return n <= 1 || n == norm.width }
	if plus.width > 1 || times.width != 0 && times.width != supernet.Uses || !perRow(soft.width) || !perRow(len(c.Limits)) {
		return nil, fmt.Errorf("rows of %d weights are judged by %d more, %d counts, and %d or %d soft thresholds", norm.width, plus.width, times.width, soft.width, len(c.Limits))
	}
	limits := slices.Clone(c.Limits)
	return func(w []float32) bool {
		e, above := norm.of(w), c.Above
		for _, v := range plus.of(w) {
			above += v
		}
		if soft.width > 0 {
			limits = append(limits[:0], soft.of(w)...)
			kernel.SigmoidSlice(limits, limits)
		}
		return c.Norm.Keeps(e, above) && (len(limits) == 0 || supernet.Left(e, limits)) &&
			(times.width == 0 || c.Norm.Importance(e, times.of(w)) > c.Least)
	}, nil
}

// part is where a column stands in a row; of width 0: nowhere.
type part struct{ at, width int }

func (p part) of(w []float32) []float32 { return w[p.at : p.at+p.width] }

// partOf finds a column by its name; none has the empty one.
func partOf(s table.Schema, name string) (p part, err error) {
	if name == "" {
		return part{}, nil
	}
	for _, c := range s.Columns {
		if c.Name == name {
			return part{p.at, c.Width}, nil
		}
		p.at += c.Width
	}
	return part{}, fmt.Errorf("the table of the phase before has no column %q", name)
}

// carryDense takes over the weights of the tensors that are carried, and with CarryDense
// of all that are there in both phases and are not given their values.
func (m *model) carryDense(old *model) error {
	for _, d := range m.dense {
		if !d.schema.Carry && (!m.schema.CarryDense || len(d.schema.Values) > 0) {
			continue
		}
		i := slices.IndexFunc(old.dense, func(o *tensor) bool { return o.schema.Name == d.schema.Name })
		if i >= 0 && old.dense[i].schema.Size == d.schema.Size {
			copy(d.weights(), old.dense[i].weights())
			d.rehash()
		} else if d.schema.Carry {
			return fmt.Errorf("the shard has no tensor %q of %d weights to carry over", d.schema.Name, d.schema.Size)
		}
	}
	return nil
}

// Width returns the weights of a row of a table, 0 when there is none.
func (s *State) Width(id uint16) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.model != nil {
		if i := s.model.tableIndex(id); i >= 0 {
			return s.model.tables[i].width
		}
	}
	return 0
}

// Describe returns what an exported model must know beside the weights: the
// schema, as MarshalSchema wrote it, and the factors that the rows of lazy tables
// were updated with (ParseFactors).
func (s *State) Describe(run uint64) (schema, factors []byte, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, err := s.ofRun(run)
	if err != nil {
		return nil, nil, err
	}
	return m.schemaBytes, m.appendFactors(nil), nil
}
