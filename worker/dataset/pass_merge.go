package dataset

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Round is what a merge makes: the next round of a pass, or the index.
type Round struct {
	// State is for the next merge.
	State  []byte
	Pieces [][]byte
	// Index is nil unless the pass is over. Key is as Pass.Key, but empty if workers with different ones have taken part.
	// Digest is as Set.Digest, but empty if the index is not worth storing.
	Index       []byte
	Key, Digest string
}

// passState is what the rounds so far have found.
type passState struct {
	Key, By         string
	Pieces          int
	Decoding, Alone bool
	Files           []struct{ Layout *source.Layout }
}

func (st *passState) habits() (all []source.Habits) {
	for _, f := range st.Files {
		all = append(all, f.Layout.Habits)
	}
	return all
}

const (
	// A worker gets a piece for every threadBytes that each of its threads decodes, up to piecesEach: its death loses the one
	// under way. More than piecesMax are made only for more workers, because one worker merges all results.
	threadBytes, piecesEach, piecesMax = 64 << 20, 4, 128
	// runUnits bounds a run.
	runUnits = 32
)

// Merge takes the state of a round and the results of its pieces, up to the first that failed, and plans the next round for
// so many workers. Without a state it begins the pass, unless the disk cache has the index. A fault in the data is an
// *InputError, as from Open.
func (p *Pass) Merge(ctx context.Context, state []byte, results [][]byte, workers int) (Round, error) {
	defer context.AfterFunc(ctx, p.set.files.Stop)()
	if len(state) == 0 {
		return p.begin(ctx, max(workers, 1), p.firstBy)
	}
	var st passState
	if err := decodeGob(state, &st); err != nil {
		return Round{}, err
	}
	values := newSampledVocabulary(p.set)
	found := make([]*result, len(results))
	for i, encoded := range results {
		found[i] = new(result)
		if err := decodeGob(encoded, found[i]); err != nil {
			return Round{}, err
		}
		if found[i].Key != st.Key || p.key != st.Key {
			st.Key = ""
		}
		values.merge(found[i].Values)
		found[i].Values = nil // they are most of a result
	}
	if !st.Decoding {
		return p.scanned(&st, found)
	}
	var training survey
	for _, r := range found {
		training.take(&r.Findings[0])
	}
	if p.set.schema.Identity.By = st.By; p.set.mustRetry(&training) {
		return p.begin(ctx, max(workers, 1), nextIdentity[st.By])
	}
	return p.finish(ctx, &st, found, values)
}

// begin divides the bytes of all files for scanning.
func (p *Pass) begin(ctx context.Context, workers int, by string) (Round, error) {
	if stored := p.set.files.Note(p.key); stored != nil {
		var x index
		if err := decodeGob(stored, &x); err != nil {
			return Round{}, err
		}
		return Round{Index: stored, Key: x.Key, Digest: x.Report.Digest}, nil
	}
	sources := map[string][]source.Source{}
	for _, f := range p.files {
		sources[schema.SplitNames[f.split]] = append(sources[schema.SplitNames[f.split]], f.Lazy)
	}
	if err := p.set.checkPresent(ctx, sources); err != nil {
		return Round{}, err
	}
	total := p.bytes()
	pieceBytes := threadBytes * int64(max(2, source.Decoders()))
	each := min(max(total/int64(workers)/pieceBytes, 1), piecesEach, int64(max(1, piecesMax/workers)))
	st := &passState{Key: p.key, By: by, Alone: workers == 1, Pieces: workers * int(each), Files: make([]struct{ Layout *source.Layout }, len(p.files))}
	tasks := make([]task, st.Pieces)
	size := (total + int64(st.Pieces)) / int64(st.Pieces)
	var before int64
	for i, f := range p.files {
		for lo := int64(0); lo == 0 || lo < f.Size; {
			piece := (before + lo) / size
			hi := (piece+1)*size - before
			tasks[piece].Scans = append(tasks[piece].Scans, scan{File: i, Lo: lo, Hi: min(hi, f.Size)})
			lo = hi
		}
		before += f.Size
	}
	return round(st, tasks), nil
}

func round(st *passState, tasks []task) Round {
	r := Round{State: encodeGob(st)}
	for _, t := range tasks {
		if t.By, t.Alone = st.By, st.Alone; len(t.Scans)+len(t.Runs) > 0 {
			r.Pieces = append(r.Pieces, encodeGob(t))
		}
	}
	return r
}

// scanned joins the sections of every file. Those that do not join are scanned again as a whole, and then the units are
// divided for decoding.
func (p *Pass) scanned(st *passState, found []*result) (Round, error) {
	sections := make([][]*source.Section, len(p.files))
	for _, r := range found {
		if r.Fault != nil {
			return Round{}, r.Fault
		}
		for _, s := range r.Sections {
			sections[s.File] = append(sections[s.File], s.Section)
		}
	}
	tasks := make([]task, st.Pieces)
	var again, units int
	var records [len(schema.SplitNames)]int64
	for i, f := range p.files {
		l := &st.Files[i].Layout
		if len(sections[i]) > 0 {
			*l = source.Join(sections[i])
		}
		if *l == nil {
			t := &tasks[i*len(tasks)/len(p.files)]
			t.Scans, again = append(t.Scans, scan{File: i, Whole: true}), again+1
			continue
		}
		units += (*l).Units()
		records[f.split] += (*l).Records
	}
	if again > 0 {
		return round(st, tasks), nil
	}
	if slices.Max(records[:]) <= p.set.windowRows {
		return Round{Index: encodeGob(index{Small: true})}, nil
	}
	st.Decoding = true
	var before int
	var numbers [len(schema.SplitNames)]int
	for i, f := range p.files {
		l := st.Files[i].Layout
		for first := 0; first < l.Units(); {
			piece := (before + first) * len(tasks) / units
			next := ((piece+1)*units + len(tasks) - 1) / len(tasks) // the first unit of the next piece
			end := min(first+runUnits, next-before, l.Units())
			tasks[piece].Runs = append(tasks[piece].Runs, run{i, numbers[f.split] + first, l.Run(first, end)})
			first = end
		}
		before, numbers[f.split] = before+l.Units(), numbers[f.split]+l.Units()
		l.Marks = nil // the runs have what is needed
	}
	return round(st, tasks), nil
}

// finish takes in what was decoded, in the order in which Open does, and makes the index. values has the samples of all results.
func (p *Pass) finish(ctx context.Context, st *passState, found []*result, values *vocabulary) (Round, error) {
	s := p.set.blank()
	s.vocabulary = values
	if err := s.readVectors(ctx, p.data); err != nil {
		return Round{}, err
	}
	counted := &censuses{files: map[string]*fileCensus{}}
	x := index{Key: st.Key, By: st.By, Habits: st.habits(), Counted: counted.files}
	sources := map[string][]source.Source{}
	for i, f := range p.files {
		f.Follow(x.Habits[i])
		for split, name := range schema.SplitNames {
			if split == f.split || f.split == 0 && s.schema.HeldOut(name) {
				sources[name] = append(sources[name], f.Lazy)
			}
		}
	}
	seen := make([]bool, 1+len(s.schema.Columns))
	var lacks []lack
	for _, r := range found {
		x.Units = append(x.Units, r.Units...)
		lacks = append(lacks, r.Lacks...)
		for file, c := range r.Counted {
			counted.merge(file, c)
		}
		s.vocabulary.numbers.merge(&r.Numbers)
		for c, is := range r.Seen {
			seen[c] = seen[c] || is
		}
	}
	s.vocabulary.compareSamples()
	for split, units := range p.units(x.Units) {
		name := schema.SplitNames[split]
		if len(sources[name]) == 0 {
			continue
		}
		if err := p.takeIn(ctx, s, split, st, found, units); err != nil {
			return Round{}, err
		}
		if err := s.checkSplit(name, units, sources[name]); err != nil {
			return Round{}, err
		}
	}
	s.noteRepeated(sources)
	s.noteLacks(lacks)
	first, err := p.files[0].Opened(ctx)
	if err != nil {
		return Round{}, err
	}
	if err := source.CheckColumns(schema.SplitNames[0], seen, first, s.schema); err != nil {
		return Round{}, err
	}
	x.Report = report{Digest: s.computeDigest(), BadRecords: s.badRecords, Labelled: s.found.Labelled, Vectors: s.Vectors(), Fits: s.foundFits(),
		Weighing: s.foundWeights(), Notices: s.Notices(), Overlaps: s.overlaps(), Occurrences: values.occurrences()}
	for i, name := range schema.SplitNames {
		x.Report.Samples[i] = s.sampleOf(name).within(learnedMax).text(name)
	}
	if x.Report.Fields, err = json.Marshal(s.readValues()); err != nil {
		return Round{}, fmt.Errorf("encode the index of the data: %w", err)
	}
	return Round{Index: encodeGob(x), Key: x.Key, Digest: x.Report.Digest}, nil
}

// takeIn adds to s what the files of a split have that is unusual or bad.
func (p *Pass) takeIn(ctx context.Context, s *Set, split int, st *passState, found []*result, units []*unit) error {
	first := true
	for i, f := range p.files {
		if f.split != split {
			continue
		}
		s.found.merge(st.Files[i].Layout.Odd)
		if first {
			src, err := f.Opened(ctx)
			if err != nil {
				return err
			}
			s.noteStructs([]source.Source{src})
		}
		first = false
	}
	faults := &faultLog{set: s, max: p.data.MaxBadRecords}
	for _, r := range found {
		for _, e := range r.Units {
			if p.files[e.File].split != split {
				continue
			}
			bad := &indexed{bad: e.Bad}
			if faults.describes(e.Bad) { // results only count them
				var err error
				if bad, _, err = s.examine(ctx, units[0], faults.samples()); err != nil {
					return err
				}
			}
			if err := faults.add(bad); err != nil {
				return err
			}
			units = units[1:]
		}
		if err := s.learn(&r.Findings[split]); err != nil {
			return err
		}
		if r.Fault != nil && r.FaultSplit == split {
			return r.Fault
		}
	}
	return nil
}
