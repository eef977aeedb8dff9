package eval

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
)

// Divisions is in how many ways a Ranker can divide its samples into segments, and SegmentsMax how many each way has at most.
const Divisions, SegmentsMax = 9, math.MaxUint8

// Sample is a scored record for a Ranker.
type Sample struct {
	// Score is any finite number.
	Score float64
	Group uint64
	// Label is what the NDCG takes, and Positive what the other metrics do. Weight is above 0.
	Label, Weight float32
	Positive      bool
	Bucket        uint8
	// Segments has, for each division, the segment that the sample is in. They count from 1, and 0 is none.
	Segments [Divisions]uint8
}

// Segment is a place in Sample.Segments, with a value that it has there.
type Segment struct{ Division, Number uint8 }

// Each yields the segments that the sample is in.
func (s *Sample) Each(yield func(Segment) bool) {
	for division, number := range s.Segments {
		if number > 0 && !yield(Segment{uint8(division), number}) {
			return
		}
	}
}

// Ranking has the metrics of a segment that depend on the order of its scores. They are exact.
type Ranking struct {
	AUC, AveragePrecision, GAUC, NDCG Statistic
	// Curve has about a hundred thresholds, in ascending order.
	Curve []Threshold
}

// Threshold describes the samples from some score on.
type Threshold struct{ Score, Precision, Recall, FalsePositiveRate float64 }

// Ranker measures the order of any number of samples by segment, in bounded memory.
type Ranker struct {
	// Grouped says that the samples have groups.
	Grouped bool
	// Memory is how many bytes of samples are held, and Create makes the file for the others. With 0 all are held.
	Memory int
	Create func() (Scratch, error)

	byScore, byGroup sorter[Sample]
	file             Scratch
	fileSize         int64
	sweeps           [Divisions][SegmentsMax + 1]*sweep
}

// Add takes a sample.
func (r *Ranker) Add(s Sample) (err error) {
	for at := range s.Each {
		w := &r.sweeps[at.Division][at.Number]
		if *w == nil {
			*w = new(sweep)
		}
		(*w).expect(&s)
	}
	r.byScore.order, r.byGroup.order = scoreOrder, groupOrder
	r.byScore.held = append(r.byScore.held, s)
	if r.Grouped {
		r.byGroup.held = append(r.byGroup.held, s)
	}
	if r.Memory == 0 || (len(r.byScore.held)+len(r.byGroup.held))*sampleBytes < r.Memory {
		return nil
	}
	if r.file == nil {
		r.file, err = r.Create()
	}
	if err != nil {
		r.file = nil
		return fmt.Errorf("create a temporary file for the scores: %w", err)
	}
	if r.fileSize, err = r.byScore.spill(r.file, r.fileSize); err == nil {
		r.fileSize, err = r.byGroup.spill(r.file, r.fileSize)
	}
	return err
}

// Close removes the file.
func (r *Ranker) Close() error {
	file := r.file
	r.file = nil
	if file == nil {
		return nil
	}
	return file.Close()
}

// Result returns the ranking of every segment that has samples, and closes the Ranker.
func (r *Ranker) Result() (all map[Segment]*Ranking, err error) {
	r.byScore.order, r.byGroup.order = scoreOrder, groupOrder
	sameScore := func(a, b *Sample) bool { return a.Score == b.Score }
	sameGroup := func(a, b *Sample) bool { return a.Group == b.Group }
	r.pass(r.byScore.ascending(&err), sameScore, (*sweep).addToTie, (*sweep).endTie)
	r.pass(r.byGroup.ascending(&err), sameGroup, (*sweep).addToGroup, (*sweep).endGroup)
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("read the scores back from their temporary file: %w", err)
	}
	all = map[Segment]*Ranking{}
	for division := range r.sweeps {
		for number, w := range r.sweeps[division] {
			if w != nil {
				all[Segment{uint8(division), uint8(number)}] = w.ranking()
			}
		}
	}
	return all, nil
}

// pass adds sorted samples to their segments. After each run of samples that are the same, it ends the segments that had any.
func (r *Ranker) pass(samples iter.Seq[Sample], same func(a, b *Sample) bool, add func(*sweep, *Sample), end func(*sweep)) {
	var open []*sweep
	var latest Sample
	endRun := func() {
		for _, w := range open {
			end(w)
			w.open = false
		}
		open = open[:0]
	}
	var s Sample
	for s = range samples {
		if !same(&s, &latest) {
			endRun()
		}
		latest = s
		for at := range s.Each {
			w := r.sweeps[at.Division][at.Number]
			if !w.open {
				w.open = true
				open = append(open, w)
			}
			add(w, &s)
		}
	}
	endRun()
}

// sampleBytes is the size of a sample in the file.
const sampleBytes = 8 + 8 + 4 + 2 + Divisions + 4

var (
	scoreOrder = sampleOrder(func(a, b Sample) int { return cmp.Compare(a.Score, b.Score) })
	groupOrder = sampleOrder(func(a, b Sample) int {
		// Of equal scores, an area takes the negatives first.
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Score, b.Score), cmp.Compare(a.class(), b.class()))
	})
)

func sampleOrder(compare func(a, b Sample) int) order[Sample] {
	return order[Sample]{
		compare:  compare,
		sort:     func(all []Sample) { slices.SortFunc(all, compare) },
		stored:   sampleBytes,
		weighted: func(Sample) bool { return true },
		append:   appendSample,
		read:     readSample,
	}
}

func appendSample(b []byte, s Sample) []byte {
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(s.Score))
	b = binary.LittleEndian.AppendUint64(b, s.Group)
	b = binary.LittleEndian.AppendUint32(b, math.Float32bits(s.Label))
	b = binary.LittleEndian.AppendUint32(b, math.Float32bits(s.Weight))
	return append(append(b, s.class(), s.Bucket), s.Segments[:]...)
}

func readSample(b []byte) Sample {
	return Sample{
		Score:    math.Float64frombits(binary.LittleEndian.Uint64(b)),
		Group:    binary.LittleEndian.Uint64(b[8:]),
		Label:    math.Float32frombits(binary.LittleEndian.Uint32(b[16:])),
		Weight:   math.Float32frombits(binary.LittleEndian.Uint32(b[20:])),
		Positive: b[24] == 1,
		Bucket:   b[25],
		Segments: [Divisions]uint8(b[26:]),
	}
}

// class is 1 for a positive, and otherwise 0.
func (s *Sample) class() uint8 {
	if s.Positive {
		return 1
	}
	return 0
}
