package dataset

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
)

// A mark is a checksum of some consecutive records of a split. A few of them let a warm start recognize the records that an
// earlier model has trained on, wherever the files or the bounds of the holdout have moved them.

const (
	// A mark covers so many records, with their labels and their first fields. A job may add fields behind those.
	markRecords, markFields = 32, 4
	// A split gets up to marksEach marks, each from a run of markRun records.
	marksEach, markRun = 16, 4096
	// markSearched is how many records of a split are searched. The oldest come first in most files.
	markSearched = 1 << 18
)

// PartOfMarks does one of so many equal parts of the work of Marks.
func (p *Split) PartOfMarks(ctx context.Context, part, parts int) (marks []string, err error) {
	for _, lo := range startsIn(p.Rows(), max(markRecords, (p.Rows()+marksEach-1)/marksEach), part, parts) {
		before := len(marks)
		// The first records nearly always have both labels, and a whole run of a random holdout lies in many units.
		for rows := int64(2 * markRecords); rows <= markRun && len(marks) == before; rows *= 2 {
			err := p.eachMark(ctx, lo, lo+rows, func(sum uint64) bool {
				marks = append(marks, markOf(sum))
				return false
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return marks, nil
}

// FindMarksInPart does one of so many equal parts of the work of FindMarks.
func (p *Split) FindMarksInPart(ctx context.Context, marks []string, part, parts int) (found []string, err error) {
	wanted := map[string]bool{}
	for _, mark := range marks {
		if strings.HasPrefix(mark, markPrefix) { // the others are samples
			wanted[mark] = true
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	for _, lo := range startsIn(min(p.Rows(), markSearched), markRun, part, parts) {
		err := p.eachMark(ctx, lo, lo+markRun+markRecords-1, func(sum uint64) bool {
			if mark := markOf(sum); wanted[mark] {
				found = append(found, mark)
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// startsIn returns one of so many consecutive parts of the multiples of a stride below end.
func startsIn(end, stride int64, part, parts int) (starts []int64) {
	for lo := int64(0); lo < end; lo += stride {
		starts = append(starts, lo)
	}
	return starts[part*len(starts)/parts : (part+1)*len(starts)/parts]
}

const markPrefix = "x"

func markOf(sum uint64) string { return fmt.Sprintf("%s%012x", markPrefix, sum>>16) }

// eachMark calls f with the checksums within the rows [lo, hi), until it returns false. It passes over records that all have
// one label, because daily files may list the same users in the same order.
func (p *Split) eachMark(ctx context.Context, lo, hi int64, f func(sum uint64) bool) error {
	var b Batch
	if err := p.readBy(ctx, p.alone, &b, lo, min(hi, p.Rows())); err != nil {
		return err
	}
	labels, records := make([]uint32, b.N), make([]uint64, b.N)
	for i := range records {
		labels[i] = math.Float32bits(b.Truth(i, i+1)[0])
		records[i] = uint64(labels[i])
		for _, key := range b.Keys[b.Offsets[i*b.Fields]:b.Offsets[i*b.Fields+min(markFields, b.Fields)]] {
			records[i] = random.Word(records[i], uint64(key))
		}
	}
	for i := 0; i+markRecords <= b.N; i++ {
		if !p.set.schema.Retrieval && !slices.ContainsFunc(labels[i:i+markRecords], func(y uint32) bool { return y != labels[i] }) {
			continue
		}
		var sum uint64
		for _, record := range records[i : i+markRecords] {
			sum = random.Word(sum, record)
		}
		if !f(sum) {
			break
		}
	}
	return nil
}
