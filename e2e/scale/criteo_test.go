//go:build linux

package scale

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow/go/v17/parquet"
	"github.com/apache/arrow/go/v17/parquet/file"
	"github.com/apache/arrow/go/v17/parquet/schema"
)

// criteoIDs are the numbers of distinct ids in the categorical fields of Criteo 1TB.
var criteoIDs = []int{227605432, 39060, 17295, 7424, 20265, 3, 7122, 1543, 63, 130229467, 3067956, 405282, 10, 2209, 11938, 155, 4, 976, 14,
	292775614, 40790948, 187188510, 590152, 12973, 108, 36}

const criteoCounters = 13

// criteo describes Parquet files in the shape of Criteo 1TB: a label, the counters i1 to i13, and the ids c1 to c26, whose
// frequencies follow Zipf's law with the exponent 1.1. The label depends on three of the ids, so a model has something to learn.
// It stands in for `fathom data synth`, whose teacher model takes too long for 100 million records.
type criteo struct {
	records int
	files   int    // default 1
	group   int    // records of a row group; default 1,048,576, as pyarrow's
	page    int    // bytes of a page; default 1 MiB
	ids     int    // at most so many distinct ids in a field; default Criteo's
	prefix  string // of the files' names; default "train"
	seed    uint64
}

// criteoJob is the job "criteo": DeepFM of width 16 on the files train-*.parquet below root. Change it with --set.
func criteoJob(root string) string {
	var fields []string
	for _, name := range criteoColumns()[1:] {
		if name[0] == 'i' {
			name += ", type: numeric, transform: bucket"
		}
		fields = append(fields, "{name: "+name+"}")
	}
	return fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: criteo}
spec:
  defaults: none
  data: {format: parquet, root: %q, train: ["train-*.parquet"], fields: [%s]}
  model: {name: deepfm, embedding_dim: 16, hidden: [400, 400, 400]}
  train: {epochs: 1, optimizer: {name: adam, learning_rate: 0.001}}
`, root, strings.Join(fields, ", "))
}

func criteoColumns() []string {
	names := []string{"label"}
	for i := range criteoCounters {
		names = append(names, fmt.Sprint("i", i+1))
	}
	for i := range criteoIDs {
		names = append(names, fmt.Sprint("c", i+1))
	}
	return names
}

// write writes the files PREFIX-000.parquet and so on, and returns their total size.
func (c criteo) write(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	files := cmp.Or(c.files, 1)
	path := func(i int) string {
		return filepath.Join(dir, fmt.Sprintf("%s-%03d.parquet", cmp.Or(c.prefix, "train"), i))
	}
	errs, turns := make([]error, files), make(chan struct{}, runtime.GOMAXPROCS(0))
	var all sync.WaitGroup
	for i := range files {
		turns <- struct{}{}
		all.Go(func() {
			errs[i] = c.writeFile(path(i), c.records*(i+1)/files-c.records*i/files, rand.NewPCG(c.seed, uint64(i)))
			<-turns
		})
	}
	all.Wait()
	must(t, errors.Join(errs...))
	for i := range files {
		info, err := os.Stat(path(i))
		must(t, err)
		bytes += info.Size()
	}
	return bytes
}

func (c criteo) writeFile(path string, records int, random *rand.PCG) error {
	names := criteoColumns()
	names = append(names[1:], names[0]) // the label is drawn last
	// The columns have so many values. Only small ones get a dictionary, which is slow to build.
	values := make([]int, len(names))
	properties := []parquet.WriterProperty{parquet.WithStats(false), parquet.WithDataPageSize(int64(cmp.Or(c.page, 1<<20)))}
	var columns schema.FieldList
	for i, name := range names {
		if values[i] = 20 << (i % 8); name[0] == 'c' {
			values[i] = min(criteoIDs[i-criteoCounters], cmp.Or(c.ids, math.MaxInt))
		}
		properties = append(properties, parquet.WithDictionaryFor(name, values[i] < 1<<16))
		columns = append(columns, schema.NewInt32Node(name, parquet.Repetitions.Required, -1))
	}
	root, err := schema.NewGroupNode("schema", parquet.Repetitions.Required, columns, -1)
	if err != nil {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	w := file.NewParquetWriter(f, root, file.WithWriterProps(parquet.NewWriterProperties(properties...)))
	uniform := func() float64 { return float64(random.Uint64()>>11) / (1 << 53) }
	size := min(records, cmp.Or(c.group, 1<<20))
	column, odds := make([]int32, size), make([]float64, size)
	for ; records > 0; records -= size {
		column = column[:min(size, records)]
		for j := range column {
			odds[j] = 0.05
		}
		group := w.AppendRowGroup()
		for i, name := range names {
			if name == "label" {
				for j := range column {
					if column[j] = 0; uniform()*(1+odds[j]) < odds[j] {
						column[j] = 1
					}
				}
			} else {
				// The inverse of the distribution function is x to the power of -10.
				span := 1 - math.Pow(float64(values[i]+1), -0.1)
				for j := range column {
					x := 1 - uniform()*span
					x2 := x * x
					x4 := x2 * x2
					column[j] = int32(1 / (x4 * x4 * x2))
				}
			}
			if name == "c2" || name == "c8" || name == "c9" {
				for j, id := range column {
					odds[j] *= [...]float64{0.4, 1, 2.5}[id%3]
				}
			}
			chunk, err := group.NextColumn()
			if err != nil {
				return err
			}
			if _, err := chunk.(*file.Int32ColumnChunkWriter).WriteBatch(column, nil, nil); err != nil {
				return err
			}
		}
		if err := group.Close(); err != nil {
			return err
		}
	}
	return w.Close()
}
