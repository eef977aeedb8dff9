package gate

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// counts are what is measured on all records of a file. They do not depend on the order of the records.
type counts struct {
	fields []job.Field
	dense  []job.DenseInput
	absent []shard.Key

	mu              sync.Mutex // guards what follows
	records, digest uint64
	totals
	tasks []labelCounts
	// sampled are the hashes that were small when they came.
	sampled []uint64
}

// The sums of a file. The last are those of the records that lack each field, and then each dense input.
const (
	ofRecords = iota
	ofOnes
	ofMissing
)

func newCounts(d job.Data, h history) *counts {
	fields := d.ResolvedFields()
	c := &counts{fields: fields, dense: d.Dense, absent: missingKeys(fields), totals: make(totals, ofMissing+len(fields)+len(d.Dense))}
	for _, t := range d.Tasks {
		c.tasks = append(c.tasks, newLabelCounts(t, h))
	}
	return c
}

// small bounds the hashes of the records among which duplicates are counted, so that all copies of a record are in or out.
func (c *counts) small() uint64 { return math.MaxUint64 / (1 + c.records/sampleRecords) }

// add counts a batch. Several goroutines may call it.
func (c *counts) add(b *dataset.Batch) {
	hashes, s := make([]uint64, b.N), make([]sums, len(c.totals))
	for r, label := range b.Labels {
		if len(c.tasks) > 0 { // as in the digests of older records
			label = c.tasks[0].Binarized(b.Truth(r, r+1)[0])
		}
		if s[ofRecords].count(float64(b.Weight(r))); label == 1 {
			s[ofOnes].count(float64(b.Weight(r)))
			hashes[r] = 1
		}
	}
	for f := range c.fields {
		s[ofMissing+f] = hashField(hashes, b, f, c.absent[f])
	}
	c.hashNumbers(hashes, b, s[ofMissing+len(c.fields):])
	c.mu.Lock()
	defer c.mu.Unlock()
	c.totals.add(s)
	for k := range c.tasks {
		c.tasks[k].add(b, k)
	}
	small := c.small()
	for r, hash := range hashes {
		if b.Weight(r) == 0 {
			continue
		}
		if c.records, c.digest = c.records+1, c.digest+hash; len(b.RawNumbers) > 0 {
			hash = random.Word(hash, b.RawNumbers[r])
		}
		if hash <= small {
			c.sampled = append(c.sampled, hash)
		}
	}
}

// hashNumbers is hashField for the labels of the tasks and for the dense inputs.
func (c *counts) hashNumbers(hashes []uint64, b *dataset.Batch, missing []sums) {
	for r := range hashes {
		dense := b.DenseOf(r, r+1)
		for _, numbers := range [][]float32{b.Truth(r, r+1)[:len(c.tasks)], dense} {
			for _, x := range numbers {
				hashes[r] = random.Word(hashes[r], uint64(math.Float32bits(x)))
			}
		}
		for k, in := range c.dense {
			if !slices.ContainsFunc(dense[:in.Size], func(x float32) bool { return x != 0 }) { // as a missing one is
				missing[k].count(float64(b.Weight(r)))
			}
			dense = dense[in.Size:]
		}
	}
}

// hashField mixes a field into the hash of every record, and counts the records that lack it. Going field by field lets
// the processor work on many hashes at once.
func hashField(hashes []uint64, b *dataset.Batch, entry int, absent shard.Key) (missing sums) {
	keys, weights, offsets := b.Keys, b.Weights[:len(b.Keys)], b.Offsets
	for r, hash := range hashes {
		lo, hi := int(offsets[entry]), int(offsets[entry+1])
		if keys[lo] == absent {
			missing.count(float64(b.Weight(r)))
		}
		for i := lo; i < hi; i++ {
			hash = random.Word(hash^uint64(keys[i]), uint64(math.Float32bits(weights[i])))
		}
		hashes[r], entry = hash, entry+b.Fields
	}
	return missing
}

func (c *counts) report(to *report.FileStats) {
	all := c.at(ofRecords)
	to.Records, to.Weight, to.Size, to.Digest = int64(c.records), all.weight(), all.size(), fmt.Sprintf("%016x", c.digest)
	rate := c.at(ofOnes).shareOf(all)
	to.LabelRate, to.LabelRateSize = rate.Mean, rate.Size
	sampled := slices.DeleteFunc(c.sampled, func(hash uint64) bool { return hash > c.small() })
	slices.Sort(sampled)
	to.Duplicates = float64(len(sampled)-len(slices.Compact(sampled))) / float64(max(len(sampled), 1))
	to.Missing = map[string]float64{}
	for f, field := range c.fields {
		to.Missing[field.Name] = c.at(ofMissing + f).shareOf(all).Mean
	}
	for k, in := range c.dense {
		to.Missing[in.Name] = c.at(ofMissing + len(c.fields) + k).shareOf(all).Mean
	}
	for _, t := range c.tasks {
		to.Tasks, to.Missing[t.Name] = append(to.Tasks, t.report()), 1-t.at(ofLabels).shareOf(all).Mean
	}
}
