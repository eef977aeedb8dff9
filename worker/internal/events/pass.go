package events

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Pass is one worker's part in building a folder. It has the rounds of a dataset.Pass, and any worker may redo any piece.
type Pass struct {
	// Job has the root at which this machine has the log.
	Job *job.Job
	// Earlier has the histories that a warm start continues.
	Earlier *Folder
}

// The rounds.
const (
	surveying  = iota // by shares of the files: which items and times are there
	scattering        // by the same shares: each event goes to the range of its user
	sorting           // by ranges: the records
	counting          // the counts before and after the newest events, and the histories
)

// sharesMax bounds the pieces that read the log, because each reports all its items through the coordinator.
const sharesMax = 16

// plan is the state between the rounds. With a Number, it is a piece.
type plan struct {
	Round, Number int
	// Shares is the number of those of the files. The earlier histories are one more.
	Shares, Ranges int
	// Sums tell whether a share has changed since its survey.
	Sums []uint64
	// The newest events begin at Cut. Those whose hash is at most Sampled are measured on, which are about Queries.
	Cut, Queries int64
	Sampled      uint64
	Early, Final period
	Folder       Folder
}

type result struct {
	Survey  survey
	Overlap overlap
	Files   []export.File
}

// Merge begins the next round. The Index of the last one is the job's Events.Digest.
func (p *Pass) Merge(ctx context.Context, state []byte, encoded [][]byte, _ int) (next dataset.Round, err error) {
	var at plan
	if len(state) == 0 {
		d := p.Job.Spec.Data
		if err := dataset.Present(ctx, d); err != nil {
			return next, err
		}
		d.Test = d.Train
		files, err := dataset.CountTestFiles(ctx, d)
		at.Shares = min(files, sharesMax)
		return at.round(), err
	}
	err = decode(state, &at)
	surveys, all := make([]survey, len(encoded)), overlap{}
	for i := 0; i < len(encoded) && err == nil; i++ {
		var r result
		err = decode(encoded[i], &r)
		surveys[i], at.Folder.Files = r.Survey, append(at.Folder.Files, r.Files...)
		all = overlap{all.Known + r.Overlap.Known, all.New + r.Overlap.New}
	}
	if err == nil && at.Round == surveying {
		err = p.settle(ctx, &at, surveys)
	} else if err == nil && all.Known > 0 && !at.Folder.complete(ctx) {
		err = at.discount(all)
	} else if err == nil && at.Round == counting {
		err = at.Folder.finish(ctx)
	}
	if err != nil && !errors.Is(err, errComplete) {
		return next, err
	}
	if at.Round++; err != nil || at.Round > counting || at.Folder.complete(ctx) {
		return dataset.Round{Index: []byte(at.Folder.Digest)}, nil
	}
	return at.round(), nil
}

func (at plan) round() dataset.Round {
	r := dataset.Round{State: encode(at)}
	for n := range [...]int{at.Shares + 1, at.Shares + 1, at.Ranges, 3}[at.Round] {
		piece := at
		piece.Number, piece.Folder.Files = n, slices.DeleteFunc(slices.Clone(at.Folder.Files), func(f export.File) bool {
			return strings.HasPrefix(f.Name, chunks) && (at.Round != sorting || !strings.HasPrefix(f.Name, chunksOf(n)))
		})
		r.Pieces = append(r.Pieces, encode(piece))
	}
	return r
}

// piece is one under way.
type piece struct {
	*Pass
	plan
	// names has the items and actions, without counts.
	names   *Counts
	overlap overlap
}

const namesFile = scratch + "names"

// Piece does one. It reports a fault of the data as an error.
func (p *Pass) Piece(ctx context.Context, work []byte) (found []byte, _ bool, err error) {
	w := piece{Pass: p}
	if err := decode(work, &w.plan); err != nil {
		return nil, false, err
	}
	if w.Round == surveying {
		s, err := w.survey(ctx)
		return encode(result{Survey: s}), false, err
	}
	before := len(w.Folder.Files)
	switch w.names, err = w.Folder.counts(ctx, namesFile); {
	case err != nil:
	case w.Round == scattering:
		err = w.scatter(ctx)
	case w.Round == sorting:
		err = w.sort(ctx)
	case w.Number < 2:
		err = w.count(ctx, w.Number == 0)
	default:
		err = w.writeUsers(ctx)
	}
	if err != nil && w.Folder.complete(ctx) { // others were faster, and have deleted its input
		err = nil
	}
	return encode(result{Overlap: w.overlap, Files: w.Folder.Files[before:]}), false, err
}

func encode(v any) []byte {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		panic(fmt.Sprintf("events: BUG: encode %T: %v", v, err))
	}
	return b.Bytes()
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }
