package dataset

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

// Tally has the number of some records, and the sums of their weights and of the squares of these.
type Tally = encode.Tally

// Counts are what the publishing gate measures on all records of some files.
type Counts struct {
	// Digest identifies the records as they were read, in any order.
	Digest uint64
	// Duplicates is the share of the records that repeat another one.
	Duplicates float64
	// Positives are those of the first label, if it is binary.
	All, Positives Tally
	// Missing is by the names of the fields that read a column, and of the dense inputs.
	Missing map[string]Tally
	Tasks   []TaskCounts
	// Smallest and Largest are the numbers of records of single files.
	Smallest, Largest int64
}

// TaskCounts has the records with a label for a task, and those whose label is 1.
type TaskCounts struct{ Labels, Positives Tally }

// duplicatesSample is among about how many records duplicates are counted.
const duplicatesSample = 1 << 15

// fileCensus adds up the units of a file. Neither their order nor how they were divided matters.
type fileCensus struct {
	// Seen of the file's Total records, good or bad, have been counted.
	Seen, Total int64
	Digest      uint64
	Sums        derive.Sums // of encode.Census.Tallies
	Strict      bool
	// Sampled are the smallest hashes, so that all copies of a record are in or out. Duplicates replaces them in the end.
	Sampled    []uint64
	Duplicates float64
	// Least keeps the leastKept smallest of them, ascending, to find the duplicates among several files.
	Least []uint64
}

const leastKept = 256

// censuses has those of some files, by their names.
type censuses struct {
	mu    sync.Mutex
	files map[string]*fileCensus
}

// add takes in a unit that has so many of the total records of a file.
func (all *censuses) add(file string, c *encode.Census, records int, total int64) {
	part := &fileCensus{Seen: int64(records), Total: total, Strict: c.Strict, Sampled: c.Hashes}
	for _, hash := range c.Hashes {
		part.Digest += hash
	}
	var sums []float64
	for _, t := range c.Tallies {
		sums = append(sums, t.Records, t.Weight, t.Squares)
	}
	part.Sums.Add(sums...)
	all.merge(file, part)
}

func (all *censuses) merge(file string, part *fileCensus) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.files[file] == nil {
		all.files[file] = &fileCensus{Total: part.Total}
	}
	c := all.files[file]
	c.Seen, c.Digest, c.Strict, c.Duplicates = c.Seen+part.Seen, c.Digest+part.Digest, c.Strict || part.Strict, max(c.Duplicates, part.Duplicates)
	c.Sums.Merge(part.Sums)
	c.Least = append(c.Least, part.Least...)
	small := math.MaxUint64 / (1 + uint64(c.Sums.At(0))/duplicatesSample)
	c.Sampled = slices.DeleteFunc(append(c.Sampled, part.Sampled...), func(hash uint64) bool { return hash > small })
	if n := len(c.Sampled); c.Seen == c.Total && n > 0 {
		slices.Sort(c.Sampled)
		c.Least = slices.Clone(c.Sampled[:min(n, leastKept)])
		c.Duplicates = repeatedShare(c.Sampled)
		c.Sampled = nil
	}
}

// repeatedShare destroys its sorted argument.
func repeatedShare(hashes []uint64) float64 {
	n := len(hashes)
	return float64(n-len(slices.Compact(hashes))) / float64(max(n, 1))
}

// together adds up the complete censuses of some files.
func together(files []*fileCensus) *fileCensus {
	if len(files) == 1 {
		return files[0]
	}
	all := new(fileCensus)
	bound := uint64(math.MaxUint64) // below which every file has kept all its hashes
	var within float64
	for _, f := range files {
		all.Digest += f.Digest
		all.Sums.Merge(f.Sums)
		all.Least = append(all.Least, f.Least...)
		within += float64(f.Duplicates * f.Sums.At(0))
		if len(f.Least) == leastKept {
			bound = min(bound, f.Least[leastKept-1])
		}
	}
	all.Least = slices.DeleteFunc(all.Least, func(hash uint64) bool { return hash >= bound })
	slices.Sort(all.Least)
	all.Duplicates = max(repeatedShare(all.Least), within/max(all.Sums.At(0), 1))
	return all
}

// counts names the sums of the files that were counted.
func (s *Set) counts() *Counts {
	var files []*fileCensus
	var sizes []int64
	for _, name := range slices.Sorted(maps.Keys(s.counted.files)) {
		files = append(files, s.counted.files[name])
		sizes = append(sizes, int64(s.counted.files[name].Sums.At(0)))
	}
	of := together(files)
	at := -3
	next := func() Tally {
		at += 3
		return Tally{Records: of.Sums.At(at), Weight: of.Sums.At(at + 1), Squares: of.Sums.At(at + 2)}
	}
	c := &Counts{Digest: of.Digest, Duplicates: of.Duplicates, All: next(), Positives: next(), Missing: map[string]Tally{}}
	c.Smallest, c.Largest = slices.Min(sizes), slices.Max(sizes)
	for _, f := range s.schema.Fields {
		c.Missing[f.Name] = next()
	}
	for _, in := range s.schema.Dense {
		c.Missing[in.Name] = next()
	}
	for range s.schema.Tasks {
		c.Tasks = append(c.Tasks, TaskCounts{next(), next()})
	}
	return c
}
