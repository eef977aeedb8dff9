package dataset

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// taker makes the blocks of a set out of those that a worker has handed over.
type taker struct {
	*handOver
	set  *Set
	name string
	// fields has, for each field of the set, its place among the given number that the worker has read.
	fields []int
	given  int
	// sameSplits says that the set has the worker's holdout, and thinned that the worker has left out negatives.
	sameSplits, thinned bool
}

// takerFor returns nil unless blocks were handed over, and the set would decode the same values.
func (v Inventory) takerFor(s *Set) *taker {
	var theirs job.Data
	if v.handed == nil || json.Unmarshal(v.handed.Data, &theirs) != nil {
		return nil
	}
	own := s.settings.WithoutFits()
	if len(own.Lacking) > 0 || s.schema.Unlabelled || !bytes.Equal(besideFields(own), besideFields(theirs)) {
		return nil
	}
	t := &taker{handOver: v.handed, set: s, name: v.name, thinned: 0 < theirs.NegativeRate && theirs.NegativeRate < 1}
	read := slices.DeleteFunc(own.Fields, job.Field.Crossed)
	for i, f := range slices.DeleteFunc(theirs.Fields, job.Field.Crossed) {
		t.given++
		switch next := len(t.fields); {
		case next < len(read) && readsAlike(read[next], f):
			t.fields = append(t.fields, i)
		case f.Sequence != "": // the other fields of a history depend on it
			return nil
		}
	}
	if len(t.fields) < len(read) {
		return nil
	}
	splitting := func(d job.Data) []byte { return encodeSettings(job.Data{Holdout: d.Holdout, Identity: d.Identity}) }
	t.sameSplits = bytes.Equal(splitting(own), splitting(theirs)) && (!own.Holdout.Random() || s.schema.Identity.By == t.By)
	return t
}

// besideFields returns the settings, other than the fields, that decide what becomes of a record.
func besideFields(d job.Data) []byte {
	d.Root, d.Order, d.Fields, d.Logged = "", "", nil, nil
	d.Train, d.Valid, d.Test = nil, nil, nil
	d.Holdout, d.Identity, d.NegativeRate = nil, job.Identity{}, 0
	d.CacheBytes, d.ShuffleVersion = 0, 0
	return encodeSettings(d)
}

// readsAlike compares a field with the worker's. A trained model also has the forms that the worker has found in the values.
func readsAlike(own, theirs job.Field) bool {
	if theirs.Forms == "" {
		own.Forms = ""
	}
	text := func(f job.Field) []byte { return encodeSettings(job.Data{Fields: []job.Field{f}}) }
	return bytes.Equal(text(own), text(theirs))
}

// sources returns the worker's unit, and its splits that have the rows of the set's unit. ok is false if they are not all there,
// or if the set would find other rows. t may be nil.
func (t *taker) sources(u *unit) (of *handedUnit, splits []int, ok bool) {
	if t == nil || t.Units[u.place()] == nil {
		return nil, nil, false
	}
	of, sc := t.Units[u.place()], t.set.schema
	divides := sc.Held != nil && (u.split == "train" || sc.HeldOut(u.split))
	rows, present := 0, 0
	for split, n := range of.Rows {
		if n == 0 {
			continue
		}
		rows += n
		present++
		if !divides || schema.SplitNames[split] == u.split {
			splits = append(splits, split)
		}
	}
	first, excerpt := u.First()
	switch {
	case divides && !t.sameSplits, t.thinned && u.split == "train":
		return nil, nil, false
	case slices.ContainsFunc(splits, func(split int) bool { return of.Blocks[split].Size == 0 }):
		return nil, nil, false
	case !excerpt && !sc.Scoring && len(t.fields) == t.given && (divides || present == 1): // the worker's block as it is
		return of, splits, true
	}
	// Training leaves out records that others keep, such as those of weight 0. Without any, each row has a known place in the unit.
	return of, splits, rows == of.Records && first+u.Records <= rows && (present == 1 || len(of.Splits) == rows)
}

// has reports whether block is likely to succeed.
func (t *taker) has(u *unit) bool {
	_, _, ok := t.sources(u)
	return ok
}

// block returns the block of a unit, or nil if it has to be decoded.
func (t *taker) block(u *unit) *block.Block {
	of, splits, ok := t.sources(u)
	if !ok {
		return nil
	}
	parts := t.read(of, splits)
	if len(parts) < len(splits) {
		return nil
	}
	var b *block.Block
	if _, excerpt := u.First(); len(parts) == 1 && !excerpt && len(t.fields) == t.given {
		b = parts[0]
	} else {
		b = block.Pick(parts, of.spots(u, splits), t.fields)
	}
	if !t.set.schema.Identity.Folds {
		b.Folds = nil
	}
	return b
}

// read returns the blocks of some splits, up to the first that is gone or damaged.
func (t *taker) read(of *handedUnit, splits []int) (parts []*block.Block) {
	file, _ := t.set.files.HandedOver(t.name) // the files of the data serve instead
	if file == nil {
		return nil
	}
	defer file.Close() // read only
	for _, split := range splits {
		data, err := of.Blocks[split].read(file)
		if err != nil {
			break
		}
		parts = append(parts, block.Restored(data))
	}
	return parts
}

// spots returns where the records of a unit or an excerpt are in the blocks of some splits.
func (h *handedUnit) spots(u *unit, splits []int) (all []block.Spot) {
	if len(splits) == 0 {
		return nil
	}
	first, _ := u.First()
	var before [len(schema.SplitNames)]int32
	for r := range first + u.Records {
		split := splits[0]
		if len(h.Splits) > 0 {
			split = int(h.Splits[r])
		}
		if part := slices.Index(splits, split); part >= 0 && r >= first {
			all = append(all, block.Spot{Block: int32(part), Row: before[split]})
		}
		before[split]++
	}
	return all
}
