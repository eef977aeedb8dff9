package encode

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// identities are the hashes of the rows of a record batch (schema.Identity). Labels and weights are no part of them.
type identities struct {
	hashes []uint64
	// groups are the keys of the holdout's groups, or empty.
	groups []shard.Key
	// last is the content of the unit's latest record, run counts its repeats, and before has some bits of each of the last 16.
	last, run, before uint64
}

func mix(a, b uint64) uint64 { return uint64(shard.Hasher(a).Mixed(b)) }

// identify fills e.identities, once e.Bad marks the rows that no split has.
func (e *Encoder) identify(rec arrow.Record) error {
	of, id := &e.Schema.Identity, &e.identities
	id.hashes, id.groups = id.hashes[:0], id.groups[:0]
	if of.Group != nil {
		c, err := e.unmodeled(0, of.Group, rec)
		if err != nil {
			return err
		}
		if c.Ends != nil {
			return fmt.Errorf("column %q of data.holdout.group: a record has one group, not a list", of.Group.Column)
		}
		id.groups = append(id.groups, c.Keys...)
	}
	if of.By == "" || of.By == job.ByPosition && !e.Surveys {
		return nil
	}
	id.hashes = slices.Grow(id.hashes, len(e.Bad))[:len(e.Bad)]
	clear(id.hashes)
	for _, i := range of.Fields {
		e.Cols[i].addTo(id.hashes, uint64(shard.NewHasher(e.Schema.Fields[i].Column)), 0)
	}
	for i, f := range slices.Concat(of.Others, of.Removed) {
		c, err := e.unmodeled(1+i, f, rec)
		if err != nil {
			return err
		}
		salt := uint64(i)
		if i >= len(of.Others) {
			salt = uint64(shard.NewHasher(f.Column))
		}
		c.addTo(id.hashes, salt, 0)
	}
	for _, i := range of.Dense {
		in := &e.Schema.Dense[i]
		for r := range id.hashes {
			for k, x := range e.dense[r*e.Schema.DenseSize+in.At:][:in.Size] {
				id.hashes[r] += mix(uint64(in.Hash), uint64(k)<<32|uint64(math.Float32bits(x)))
			}
		}
	}
	for r := 0; r < len(id.hashes) && of.By == job.ByNeighbors; r++ {
		// Scoring keeps rows that training leaves out, and must find the same neighbors.
		if !e.Bad[r] && !e.weightless(r) && (e.Labels[r] != block.LabelNone || len(e.Targets) > 0) {
			id.hashes[r] = id.withNeighbors(id.hashes[r])
		}
	}
	return nil
}

// withNeighbors returns a hash of the next record's content and that of the records before it.
func (id *identities) withNeighbors(content uint64) uint64 {
	if id.run++; content != id.last {
		id.last, id.run = content, 0
	}
	id.before = id.before<<4 + mix(content, id.run)
	return mix(id.before, 0)
}

// unmodeled encodes the i-th of the columns that are read only to identify records.
func (e *Encoder) unmodeled(i int, f *schema.Field, rec arrow.Record) (*Column, error) {
	h := e.helper(len(e.Schema.Tasks) + len(e.Schema.Dense) + i)
	if err := h.encodeFromRecords(0, f, rec); err != nil {
		return nil, err
	}
	h.Cols[0].WriteOut()
	return &h.Cols[0], nil
}

// addTo adds a hash of each row's values. A sum does not depend on the order of the columns. The salt grows by step within a list.
func (c *Column) addTo(hashes []uint64, salt, step uint64) {
	if d := c.dict; d != nil && c.Weights == nil && len(d.col.Keys) <= len(hashes) {
		mixed := slices.Grow(d.mixed[:0], len(d.col.Keys))
		for _, key := range d.col.Keys {
			mixed = append(mixed, mix(salt+uint64(key), uint64(math.Float32bits(1))))
		}
		for r, code := range c.codes[:len(hashes)] {
			hashes[r] += mixed[code]
		}
		d.mixed = mixed
		return
	}
	if c.dict != nil && c.Weights != nil { // rows of the same code may differ in their weights
		keys, weights := c.dict.col.Keys, c.Weights[:len(hashes)]
		for r, code := range c.codes[:len(hashes)] {
			hashes[r] += mix(salt+uint64(keys[code]), uint64(math.Float32bits(weights[r])))
		}
		return
	}
	for r := range hashes {
		salt := salt
		for at, end := c.Span(r); at < end; at++ {
			hashes[r] += mix(salt+uint64(c.key(at)), uint64(math.Float32bits(c.Weight(at))))
			salt += step
		}
	}
}

// foldStream has no seed: a job that continues on the same records must leave out the same ones.
var foldStream = random.Stream(0, random.Counters, 0, 0, 0)

// Fold returns the fold of a record with an identity.
func Fold(identity uint64) uint8 { return uint8(random.Below(foldStream, identity, embedding.Folds)) }

// Outcomes is the number of values that Sighting.Outcome has.
const Outcomes = 4

// Sighting is a record as the search for duplicates sees it.
type Sighting struct {
	Identity uint64
	// Split is a place in schema.SplitNames. Outcome is equal for equal labels, and mostly differs for others.
	Split, Outcome uint8
}

// sight fills e.Sightings.
func (e *Encoder) sight() {
	e.Sightings = e.Sightings[:0]
	if e.Surveys {
		e.Sightings = slices.Grow(e.Sightings, len(e.identities.hashes))
	}
	for r := 0; r < len(e.identities.hashes) && e.Surveys; r++ {
		outcome := e.Labels[r]
		if len(e.Targets) > 0 {
			outcome = 0
		}
		for _, y := range block.Rows(e.Targets, len(e.Labels), r, r+1) {
			if y >= 0 && y < Outcomes && y == float32(int(y)) {
				outcome += uint8(y)
			} else {
				outcome += uint8(mix(0, uint64(math.Float32bits(y))))
			}
		}
		if !e.Bad[r] {
			e.Sightings = append(e.Sightings, Sighting{e.identities.hashes[r], e.portion.splits[r], outcome % Outcomes})
		}
	}
}
