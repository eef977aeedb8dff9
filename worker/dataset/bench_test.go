package dataset

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/order"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

func rowsPerSecond(b *testing.B, rows int) {
	b.ReportMetric(float64(rows)*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}

// cpuSeconds returns the time that this process has computed, which says more than the
// clock where others compute as well.
func cpuSeconds(b *testing.B) float64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

// BenchmarkDecode is one core from a file of 39 columns to a block of keys.
func BenchmarkDecode(b *testing.B) {
	syn := job.Synthetic{TrainRows: 4 * source.BlockRows, Seed: 1}
	for _, format := range []string{"csv", "parquet", "arrow", "synthetic"} {
		b.Run(format, func(b *testing.B) {
			d := job.Data{Format: format, Synthetic: &syn, Fields: SyntheticFields(syn)}
			if format != "synthetic" {
				dir := filepath.Join(b.TempDir(), "d")
				if err := WriteSynthetic(b.Context(), dir, syn, format); err != nil {
					b.Fatal(err)
				}
				d.Root, d.Train = dir, []string{"train." + format}
			}
			s := open(b, d)
			units := s.splits["train"].units
			before := cpuSeconds(b)
			for i := 0; b.Loop(); i++ {
				if _, err := s.decode(b.Context(), units[i%len(units)]); err != nil {
					b.Fatal(err)
				}
			}
			rowsPerSecond(b, source.BlockRows)
			b.ReportMetric(source.BlockRows*float64(b.N)/(cpuSeconds(b)-before), "rows/cpu-s")
		})
	}
}

// BenchmarkGroups decodes blocks in the order of an epoch from row groups of several
// sizes: a block in the middle of a large one costs little more than a small row group.
func BenchmarkGroups(b *testing.B) {
	const columns = 8
	fields := make([]job.Field, columns)
	schema := []arrow.Field{{Name: "label", Type: arrow.PrimitiveTypes.Int8}}
	for i := range fields {
		fields[i].Name = fmt.Sprint("c", i)
		schema = append(schema, arrow.Field{Name: fields[i].Name, Type: arrow.PrimitiveTypes.Int32})
	}
	for _, group := range []int{source.BlockRows, 15 * source.BlockRows, 128 * source.BlockRows, 1280 * source.BlockRows} {
		b.Run(fmt.Sprint(group), func(b *testing.B) {
			rb := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(schema, nil))
			for r := range max(group, 128*source.BlockRows) {
				rb.Field(0).(*array.Int8Builder).Append(int8(r & 1))
				for c := range columns {
					rb.Field(1 + c).(*array.Int32Builder).Append(int32(random.Word(uint64(c), uint64(r)) % 5000))
				}
			}
			path := filepath.Join(b.TempDir(), "t")
			writeParquet(b, path, cut(rb.NewRecord(), int64(group)))
			s := open(b, job.Data{Format: "parquet", Train: []string{path}, Fields: fields, Rules: job.RulesNormal, CacheBytes: 1})
			order := order.New(s.splits["train"].sizes, s.splits["train"].parts, 1<<20, 1, 1).Units
			before := cpuSeconds(b)
			for i := 0; b.Loop(); i++ {
				if _, err := s.decode(b.Context(), s.splits["train"].units[order[i%len(order)]]); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(source.BlockRows*float64(b.N)/(cpuSeconds(b)-before), "rows/cpu-s")
		})
	}
}

// BenchmarkReadEpoch reads batches of 1024 samples of 39 fields from the cache.
func BenchmarkReadEpoch(b *testing.B) {
	s := open(b, job.Data{Format: "synthetic", Synthetic: &job.Synthetic{TrainRows: 64 * source.BlockRows}})
	p, _ := s.Split("train")
	var batch Batch
	for i := int64(0); b.Loop(); i++ {
		lo := i * 1024 % p.Rows()
		if err := p.ReadEpoch(b.Context(), &batch, 1, 1, lo, lo+1024); err != nil {
			b.Fatal(err)
		}
	}
	rowsPerSecond(b, 1024)
}

// BenchmarkFrappe is CSV of 10 fields.
func BenchmarkFrappe(b *testing.B) {
	s := open(b, frappe(b))
	units := s.splits["train"].units[:20]
	for i := 0; b.Loop(); i++ {
		if _, err := s.decode(b.Context(), units[i%len(units)]); err != nil {
			b.Fatal(err)
		}
	}
	rowsPerSecond(b, source.BlockRows)
}

// BenchmarkRules is CSV of the columns of Criteo by the first and by today's rules.
func BenchmarkRules(b *testing.B) {
	syn := job.Synthetic{TrainRows: source.BlockRows, Seed: 1}
	dir := filepath.Join(b.TempDir(), "d")
	if err := WriteSynthetic(b.Context(), dir, syn, "csv"); err != nil {
		b.Fatal(err)
	}
	for rules := job.RulesFirst; rules <= job.RulesDefault; rules++ {
		b.Run(strconv.Itoa(rules), func(b *testing.B) {
			s := open(b, job.Data{Format: "csv", Root: dir, Train: []string{"train.csv"}, Fields: SyntheticFields(syn), Rules: rules})
			start := cpuSeconds(b)
			for b.Loop() {
				if _, err := s.decode(b.Context(), s.splits["train"].units[0]); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric((cpuSeconds(b)-start)/float64(b.N)*1e9/source.BlockRows, "cpu-ns/row")
		})
	}
}

// BenchmarkOpen reads a Parquet file for the first time, as fathom bench data does.
func BenchmarkOpen(b *testing.B) {
	syn := job.Synthetic{TrainRows: 300_000, Seed: 1}
	d := job.Data{Format: job.FormatParquet, Root: filepath.Join(b.TempDir(), "d"), Train: []string{"train.parquet"},
		Fields: SyntheticFields(syn), Rules: job.RulesDefault, CacheBytes: 1 << 30}
	if err := WriteSynthetic(b.Context(), d.Root, syn, d.Format); err != nil {
		b.Fatal(err)
	}
	before := cpuSeconds(b)
	for b.Loop() {
		s, err := Open(b.Context(), d, slog.New(slog.DiscardHandler))
		if err != nil {
			b.Fatal(err)
		}
		s.Close() // it was only read
	}
	b.ReportMetric(float64(syn.TrainRows)*float64(b.N)/(cpuSeconds(b)-before), "rows/cpu-s")
}
