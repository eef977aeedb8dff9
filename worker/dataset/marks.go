package dataset

import (
	"context"
	"fmt"
	"math"
	"slices"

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

// Marks returns some that are spread evenly over the split.
func (p *Split) Marks(ctx context.Context) (marks []string, err error) {
	for lo := int64(0); lo < p.Rows() && err == nil; lo += max(markRecords, (p.Rows()+marksEach-1)/marksEach) {
		err = p.eachMark(ctx, lo, lo+markRun, func(sum uint64) bool {
			marks = append(marks, markOf(sum))
			return false
		})
	}
	return marks, err
}

// FindMarks returns those of some marks whose records the split has.
func (p *Split) FindMarks(ctx context.Context, marks []string) (found []string, err error) {
	wanted := map[string]bool{}
	for _, mark := range marks {
		wanted[mark] = true
	}
	for lo := int64(0); lo < min(p.Rows(), markSearched) && len(marks) > 0 && err == nil; lo += markRun {
		err = p.eachMark(ctx, lo, lo+markRun+markRecords-1, func(sum uint64) bool {
			if mark := markOf(sum); wanted[mark] {
				found = append(found, mark)
			}
			return true
		})
	}
	return found, err
}

func markOf(sum uint64) string { return fmt.Sprintf("x%012x", sum>>16) }

// eachMark calls f with the checksums within the rows [lo, hi), until it returns false. It passes over records that all have
// one label, because daily files may list the same users in the same order.
func (p *Split) eachMark(ctx context.Context, lo, hi int64, f func(sum uint64) bool) error {
	var b Batch
	if err := p.Read(ctx, &b, lo, min(hi, p.Rows())); err != nil {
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
