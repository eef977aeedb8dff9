package events

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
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
	// Chunks is how many files each share was scattered to.
	Chunks []int
	Span   Span
	// The newest choices begin at Cut. Those whose hash is at most Sampled are measured on, which are about Queries.
	Cut, Queries int64
	Sampled      uint64
	// Quotas bound the users among all choices, and NewestQuotas among the newest.
	Quotas, NewestQuotas quotas
	// Periods has that of the counts before each step, and then that of the final counts.
	Periods []period
	// Removes says that the earlier model has the history of a user who is now removed.
	Removes bool
	Folder  Folder
}

type result struct {
	Survey survey
	Sorted sorted
	Files  []artifact.File
	Chunks int
}

// sorted is what the sorting of some ranges has found.
type sorted struct {
	Overlap overlap
	// Early and Newest count the choices.
	Early, Newest int64
	// Outside counts the log's events with wrong times, and Example is the latest of these times.
	Outside, Example int64
}

func (s *sorted) add(more sorted) {
	if more.Outside > 0 && (s.Outside == 0 || more.Example > s.Example) {
		s.Example = more.Example
	}
	s.Overlap = overlap{s.Overlap.Known + more.Overlap.Known, s.Overlap.New + more.Overlap.New}
	s.Early, s.Newest, s.Outside = s.Early+more.Early, s.Newest+more.Newest, s.Outside+more.Outside
}

// Merge begins the next round. The Index of the last one is the job's Events.Digest.
func (p *Pass) Merge(ctx context.Context, state []byte, encoded [][]byte, _ int) (next dataset.Round, err error) {
	var at plan
	if len(state) == 0 {
		d := p.Job.Spec.Data
		if err := discovery.Present(ctx, d); err != nil {
			return next, err
		}
		files, err := discovery.CountTestFiles(ctx, d.Only("the event log", d.Train...))
		at.Shares = min(files, sharesMax)
		return at.round(), err
	}
	err = decode(state, &at)
	surveys, all := make([]survey, len(encoded)), sorted{}
	for i := 0; i < len(encoded) && err == nil; i++ {
		var r result
		err = decode(encoded[i], &r)
		surveys[i], at.Folder.Files = r.Survey, append(at.Folder.Files, r.Files...)
		all.add(r.Sorted)
		if at.Round == scattering {
			at.Chunks = append(at.Chunks, r.Chunks)
		}
	}
	if err == nil && at.Round == surveying {
		err = p.settle(ctx, &at, surveys)
	} else if err == nil && at.Round == sorting && !at.Folder.complete(ctx) {
		err = at.takeSorted(all, p.Job.Spec.Data)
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

// takeSorted corrects the plan by the exact numbers.
func (at *plan) takeSorted(s sorted, d job.Data) error {
	// Clients may well send an event twice, so the files of servers need no new one.
	e, served := d.Events, !slices.ContainsFunc(d.Train, func(file string) bool { return !eventlog.IsServed(file) })
	switch {
	case e.Continues && s.Overlap.New == 0 && !at.Removes && !served:
		const refusal = "the earlier model already has all %s events of the log, and no user is left to remove: continue with files that have newer events, or train from scratch"
		return inputError(refusal, show.Grouped(s.Overlap.Known))
	case !e.Continues && (s.Early == 0 || s.Newest == 0):
		return at.tooShort(e)
	}
	u := at.Folder.Update
	u.Events, u.Choices, u.Outside, u.Example = u.Events-s.Overlap.Known, s.Newest, s.Outside, s.Example
	at.noteSorted(s, e)
	at.Sampled = math.MaxUint64
	if s.Newest > at.Queries {
		at.Sampled = math.MaxUint64 / uint64(s.Newest) * uint64(at.Queries)
	}
	return nil
}

func (at plan) round() dataset.Round {
	r := dataset.Round{State: encode(at)}
	for n := range [...]int{at.Shares + 1, at.Shares + 1, at.Ranges, len(at.Periods) + 1}[at.Round] {
		piece := at
		piece.Number = n
		r.Pieces = append(r.Pieces, encode(piece))
	}
	return r
}

// piece is one under way.
type piece struct {
	*Pass
	plan
	// names has the items and actions, without counts. keys has those of the items, and weights those of the actions.
	names   *Counts
	keys    []uint64
	weights []float32
	sorted  sorted
	// rows has that of each item in the catalog, once readCatalog was called.
	catalog *dataset.ItemTable
	rows    [][]string
	// chunks counts those that it has written.
	chunks int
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
	if w.names, err = w.Folder.Counts(ctx, namesFile); err == nil {
		w.keys, w.weights = w.names.keys(dataset.IDsOf(p.Job.Spec.Data)), ActionWeights(w.names.Actions, p.Job.Spec.Data.Events)
	}
	switch {
	case err != nil:
	case w.Round == scattering:
		err = w.scatter(ctx)
	case w.Round == sorting:
		err = w.sort(ctx)
	case w.Number < len(w.Periods):
		err = w.count(ctx, w.Number)
	default:
		err = w.writeUsers(ctx)
	}
	if err != nil && w.Folder.complete(ctx) { // others were faster, and have deleted its input
		err = nil
	}
	return encode(result{Sorted: w.sorted, Files: w.Folder.Files[before:], Chunks: w.chunks}), false, err
}

func encode(v any) []byte {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		panic(fmt.Sprintf("events: BUG: encode %T: %v", v, err))
	}
	return b.Bytes()
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }
