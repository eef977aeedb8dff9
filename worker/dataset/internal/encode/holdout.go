package encode

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// The places of the splits in schema.SplitNames.
const (
	inTrain = iota
	inValid
	inTest
)

// portion says which rows of a unit belong to the split that reads it, where the splits share their files. That depends on the
// unit alone, so every row is in one split, and every worker finds the same.
type portion struct {
	split  uint8
	held   *job.Holdout // nil: all rows
	stream uint64
	row    uint64 // of the unit, the next one
	// splits has that of each row of the record batch.
	splits []uint8
}

// begin begins a unit, whose number in the training files is the same for every split that is taken out of them.
func (p *portion) begin(s *schema.Schema, split string, unit int) {
	*p = portion{split: uint8(max(inTrain, slices.Index(schema.SplitNames[:], split))), splits: p.splits}
	if split == schema.SplitNames[inTrain] || s.HeldOut(split) {
		p.held, p.stream = s.Held, random.Stream(0, random.Holdout, uint64(unit), 0, 0)
	}
}

// assign fills p.splits.
func (p *portion) assign(e *Encoder, rec arrow.Record) error {
	p.splits = slices.Grow(p.splits[:0], len(e.Labels))[:len(e.Labels)]
	drawn := p.held.Random()
	if p.held != nil && !drawn {
		return p.byColumn(e, rec)
	}
	for r := range p.splits {
		if p.splits[r] = p.split; drawn {
			p.splits[r] = p.atRandom(e, r)
		}
	}
	p.row += uint64(len(e.Labels))
	return nil
}

// Splits returns the place in schema.SplitNames of each row of the last record batch.
func (e *Encoder) Splits() []uint8 { return e.portion.splits }

// splitOf returns the split of a row that has passed the bound of the test split, of the validation split, or neither.
func splitOf(test, valid bool) uint8 {
	switch {
	case test:
		return inTest
	case valid:
		return inValid
	}
	return inTrain
}

var identityStream = random.Stream(0, random.Holdout, 0, 1, 0)

// atRandom returns the split of a row of the record batch. One without a group is drawn by itself.
func (p *portion) atRandom(e *Encoder, r int) uint8 {
	word := random.Word(p.stream, p.row+uint64(r))
	if id := &e.Schema.Identity; id.Group != nil && e.identities.groups[r] != id.Group.Hash.Missing() {
		word = random.Word(identityStream, uint64(e.identities.groups[r]))
	} else if id.By == job.ByContent || id.By == job.ByNeighbors {
		word = random.Word(identityStream, e.identities.hashes[r])
	}
	u := random.Unit64(word)
	return splitOf(u < p.held.Test, u < p.held.Test+p.held.Valid)
}

// byColumn sets the split of each row by the value of the column. A row
// without a value is one of training.
func (p *portion) byColumn(e *Encoder, rec arrow.Record) error {
	a := rec.Column(1 + e.Schema.Order.Col)
	valid, test := p.held.ValidFrom, p.held.TestFrom
	validAt, validIs := number(valid)
	testAt, testIs := number(test)
	if (valid == "" || validIs) && (test == "" || testIs) {
		values, err := e.fieldNumbers(e.Schema.Order, a)
		if err != nil {
			return fmt.Errorf("column %q of data.holdout: %w", p.held.Column, err)
		}
		for r, v := range values {
			p.splits[r] = splitOf(test != "" && v >= testAt, valid != "" && v >= validAt)
		}
		return nil
	}
	validFrom, validErr := spelling.Sortable([]byte(valid), e.Schema.DateOrder)
	testFrom, testErr := spelling.Sortable([]byte(test), e.Schema.DateOrder)
	dates := e.Schema.Rules >= job.RulesPortable && (valid == "" || validErr == nil) && (test == "" || testErr == nil)
	days := len(validFrom) <= len(time.DateOnly) && len(testFrom) <= len(time.DateOnly)
	for r := range p.splits {
		v := textAt(e.Schema.Order, a, r)
		if !dates {
			p.splits[r] = splitOf(test != "" && string(v) >= test, valid != "" && string(v) >= valid)
			continue
		}
		if len(v) > 0 && !(days && spelling.BeginsWithDate(v)) { // against a day, the date counts as it is written
			var err error
			if v, err = spelling.Sortable(v, e.Schema.DateOrder); spelling.Ambiguous(err) && !spelling.BeginsWithDate(v) { // that sorts as it is
				return fmt.Errorf("column %q of data.holdout has the date %q: %w", p.held.Column, v, err)
			}
		}
		p.splits[r] = splitOf(test != "" && bytes.Compare(v, testFrom) >= 0, valid != "" && bytes.Compare(v, validFrom) >= 0)
	}
	return nil
}

// textAt returns the text of a row's value, empty when it has none.
func textAt(f *schema.Field, a arrow.Array, r int) []byte {
	if at := cells.TextOf(a); at != nil && !a.IsNull(r) {
		return bytes.TrimSpace(at(r))
	}
	if texts := ValueTexts(f, a, r); len(texts) > 0 {
		return []byte(texts[0])
	}
	return nil
}

// number parses a bound.
func number(text string) (float64, bool) {
	v, err := decimal.Declared(strings.TrimSpace(text), 64)
	return v, err == nil && !math.IsNaN(v)
}
