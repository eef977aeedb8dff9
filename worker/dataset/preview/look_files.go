package preview

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// Every record has about the same chance to be looked at, however the records are cut into files. A look reads all files if
// it can afford to, and otherwise a sample, in which each file stands for some others.

const (
	// A look reads about bytesLooked, but drawsMin files in any case.
	bytesLooked, drawsMin = 512 << 20, 32
	// localDrawsMax and remoteDrawsMax bound the number of small files.
	localDrawsMax, remoteDrawsMax = 8192, 1024
	// partitionValuesMax is how many values of one partition column are sure to be seen.
	partitionValuesMax = 32
)

// lookedFile is a file whose records each stand for weight records of all files.
type lookedFile struct {
	source.File
	weight float64
	src    source.Source
	units  []*source.Unit
}

// affordable returns how many of some files a look reads.
func affordable(all []storage.File) int {
	most := localDrawsMax
	if all[0].Remote() {
		most = remoteDrawsMax
	}
	return int(min(int64(most), max(drawsMin, bytesLooked*int64(len(all))/max(1, bytesOf(all)))))
}

func bytesOf(files []storage.File) (total int64) {
	for _, f := range files {
		total += f.Size
	}
	return total
}

// fileWeights returns for how many files each one stands in a sample of about n, which is 0 for those that are not in it. The
// sample has the first and the last file, and the values of every partition column up to the newest.
func fileWeights(all []storage.File, n int) []float64 {
	if len(all) <= n {
		return slices.Repeat([]float64{1}, len(all))
	}
	// One byte is drawn from each stretch. A fixed stride could be in step with the partitions.
	weights := make([]float64, len(all))
	stretch := float64(bytesOf(all)) / float64(n)
	at, end := 0, all[0].Size
	for k := range n {
		drawn := int64((float64(k) + float64(random.Unit64(random.Word(0, uint64(k))))) * stretch)
		for drawn >= end && at+1 < len(all) {
			at++
			end += all[at].Size
		}
		weights[at] += stretch / float64(max(1, all[at].Size))
	}
	include := func(i int) { weights[i] = cmp.Or(weights[i], 1) }
	include(0)
	include(len(all) - 1)
	for _, files := range partitionFiles(all) {
		if !slices.ContainsFunc(files, func(i int) bool { return weights[i] > 0 }) {
			include(files[len(files)-1])
		}
	}
	return weights
}

// partitionFiles returns the files of some values of each partition column, including the least and the greatest.
func partitionFiles(all []storage.File) (groups [][]int) {
	files := map[string]map[string][]int{} // by column and value
	for i, f := range all {
		for _, p := range source.PartitionsOf(f) {
			if files[p.Column] == nil {
				files[p.Column] = map[string][]int{}
			}
			files[p.Column][p.Value] = append(files[p.Column][p.Value], i)
		}
	}
	for _, column := range slices.Sorted(maps.Keys(files)) {
		for _, value := range source.Spread(slices.SortedFunc(maps.Keys(files[column]), comparePartitions), partitionValuesMax) {
			groups = append(groups, files[column][value])
		}
	}
	return groups
}

// comparePartitions orders whole numbers by their size, and other values as texts.
func comparePartitions(a, b string) int {
	x, _ := strconv.Atoi(a) // 0 for a text
	y, _ := strconv.Atoi(b)
	return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
}

// scanAll cuts the opened files into units.
func scanAll(ctx context.Context, files []lookedFile) error {
	units, err := parallel.Map(len(files), source.FilesAtOnce, func(i int) ([]*source.Unit, error) { return files[i].src.Scan(ctx) })
	for i := range files {
		files[i].units = units[i]
	}
	return err
}

// standsFor returns how many records of all files those of one stand for.
func (f *lookedFile) standsFor() int64 {
	return int64(math.Round(f.weight * float64(source.Records(f.units))))
}

// someUnits returns n or more evenly spread units that have so many records, if the file has. They begin at an offset below the
// number of units, where 0 takes the first and the highest takes the last.
func (f *lookedFile) someUnits(n, records, offset int) []*source.Unit {
	for n = min(n, len(f.units)); ; n++ {
		some := make([]*source.Unit, n)
		for i := range some {
			some[i] = f.units[(i*len(f.units)+offset)/n]
		}
		if n == len(f.units) || source.Records(some) >= records {
			return some
		}
	}
}
