package bench

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// readBatch is how many samples are read at a time.
const readBatch = 4096

// benchReading measures how files become keys: opening them, which decodes and checks
// every record, and an epoch whose data memory has no room for.
func benchReading(ctx context.Context, b *bencher) error {
	dir, err := os.MkdirTemp("", "fathom-bench-")
	if err != nil {
		return fmt.Errorf("make a directory for the samples: %w", err)
	}
	defer os.RemoveAll(dir) // it holds nothing of value
	syn := job.Synthetic{TrainRows: int64(b.Rows), Seed: 1}
	for _, format := range []string{job.FormatCSV, job.FormatParquet} {
		d := job.Data{Format: format, Root: filepath.Join(dir, format), Train: []string{"train." + format},
			Fields: dataset.SyntheticFields(syn), Rules: job.RulesDefault, CacheBytes: benchCacheBytes}
		if err := dataset.WriteSynthetic(ctx, d.Root, syn, format); err != nil {
			return err
		}
		for _, threads := range b.Threads {
			if err := b.openFiles(ctx, d, threads); err != nil {
				return err
			}
		}
		if err := b.readDisk(ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// openFiles measures reading files for the first time.
func (b *bencher) openFiles(ctx context.Context, d job.Data, threads int) error {
	c := benchCase{name: fmt.Sprintf("open %s F=%d rows=%d", d.Format, len(d.Fields), b.Rows), threads: threads, unit: "rows/s", work: float64(b.Rows)}
	return b.measure(ctx, c, func(int, int) error {
		set, err := dataset.Open(ctx, d, slog.New(slog.DiscardHandler))
		if err != nil {
			return err
		}
		return set.Close()
	})
}

// readDisk measures a later epoch of data of which memory holds a quarter.
func (b *bencher) readDisk(ctx context.Context, d job.Data) error {
	d.CacheBytes = int64(b.Rows) * int64(len(d.Fields)) / 2
	d.ShuffleWindowRows = int64(b.Rows) / 8
	set, err := dataset.Open(ctx, d, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer set.Close() // it was only read
	train, _ := set.Split("train")
	c := benchCase{name: fmt.Sprintf("epoch beyond memory %s F=%d rows=%d", d.Format, len(d.Fields), b.Rows), threads: 1, unit: "rows/s", work: float64(b.Rows)}
	var batch dataset.Batch
	epoch := uint64(0)
	return b.measure(ctx, c, func(int, int) error {
		epoch++
		for lo := int64(0); lo < train.Rows(); lo += readBatch {
			if err := train.ReadEpoch(ctx, &batch, 1, epoch, lo, min(lo+readBatch, train.Rows())); err != nil {
				return err
			}
		}
		return nil
	})
}
