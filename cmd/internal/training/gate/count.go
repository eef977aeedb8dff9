package gate

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/cmd/internal/reporting/report"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// counts are what is measured on all records of a file. They do not depend on the order of the records.
type counts struct {
	fields []job.Field
	absent []shard.Key

	mu                         sync.Mutex // guards what follows
	records, positives, digest uint64
	missing                    []int64 // by field
	numbers                    numberCounts
	// sampled are the hashes that were small when they came.
	sampled []uint64
}

func newCounts(d job.Data) *counts {
	fields := d.ResolvedFields()
	return &counts{fields: fields, absent: missingKeys(fields), missing: make([]int64, len(fields)), numbers: newNumberCounts(d)}
}

// small bounds the hashes of the records among which duplicates are counted, so that all copies of a record are in or out.
func (c *counts) small() uint64 { return math.MaxUint64 / (1 + c.records/sampleRecords) }

// add counts a batch. Several goroutines may call it.
func (c *counts) add(b *dataset.Batch) {
	hashes, missing, positives := make([]uint64, b.N), make([]int64, len(c.fields)), uint64(0)
	for r, label := range b.Labels {
		if label == 1 {
			positives, hashes[r] = positives+1, 1
		}
	}
	for f := range missing {
		missing[f] = hashField(hashes, b, f, c.absent[f])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records, c.positives = c.records+uint64(b.N), c.positives+positives
	for f, n := range missing {
		c.missing[f] += n
	}
	small := c.small()
	for r, hash := range hashes {
		hash = c.numbers.add(b, r, hash)
		if c.digest += hash; hash <= small {
			c.sampled = append(c.sampled, hash)
		}
	}
}

// hashField mixes a field into the hash of every record, and counts the records that lack it. Going field by field lets
// the processor work on many hashes at once.
func hashField(hashes []uint64, b *dataset.Batch, entry int, absent shard.Key) (missing int64) {
	keys, weights, offsets := b.Keys, b.Weights[:len(b.Keys)], b.Offsets
	for r, hash := range hashes {
		lo, hi := int(offsets[entry]), int(offsets[entry+1])
		if keys[lo] == absent {
			missing++
		}
		for i := lo; i < hi; i++ {
			hash = random.Word(hash^uint64(keys[i]), uint64(math.Float32bits(weights[i])))
		}
		hashes[r], entry = hash, entry+b.Fields
	}
	return missing
}

func (c *counts) report(to *report.FileStats) {
	n := float64(c.records)
	to.Records, to.LabelRate, to.Digest = int64(c.records), float64(c.positives)/n, fmt.Sprintf("%016x", c.digest)
	sampled := slices.DeleteFunc(c.sampled, func(hash uint64) bool { return hash > c.small() })
	slices.Sort(sampled)
	to.Duplicates = float64(len(sampled)-len(slices.Compact(sampled))) / float64(max(len(sampled), 1))
	to.Missing = map[string]float64{}
	for f, field := range c.fields {
		to.Missing[field.Name] = float64(c.missing[f]) / n
	}
	c.numbers.report(to)
}
