package ps

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/replica"
	"github.com/fathom-train/fathom/shard"
)

var (
	// errOpening: a group reads a checkpoint, or its own snapshot and log.
	errOpening = errors.New("the group reads its data")
	// errCheckpoint: it cannot, and its own disk is not the reason.
	errCheckpoint = errors.New("the checkpoint cannot be used")
	// errVectors: it cannot read the vectors that fields begin with.
	errVectors = errors.New("the vectors cannot be used")
)

// away reports whether a group waits for the storage that it begins from; seen is that of bucket.Passing. A manifest has always
// been seen, by the coordinator.
func away(err error, seen bool) bool {
	return errors.Is(err, replica.ErrElsewhere) || errors.Is(err, checkpoint.ErrNone) || errors.Is(err, artifact.ErrNone) ||
		(errors.Is(err, errCheckpoint) || errors.Is(err, errVectors)) && bucket.Passing(err, seen)
}

// seedIndex is the index behind which the log of a restored group begins; see
// replica.Config.Seed.
const seedIndex = 1

// openCheckpoint opens the ordered checkpoint.
func openCheckpoint(ctx context.Context, from *proto.RestoreSource) (checkpoint.Bucket, *checkpoint.Manifest, error) {
	b, m, err := checkpoint.OpenManifest(ctx, from.GetLocation())
	if err == nil && m.Step != from.GetStep() {
		err = fmt.Errorf("the checkpoint has step %d, want %d", m.Step, from.GetStep())
	}
	return b, m, err
}

// readShard builds the state of one shard from a checkpoint.
func readShard(ctx context.Context, from *proto.RestoreSource, schema fsm.Schema, keys shard.Range) (_ *fsm.State, err error) {
	b, m, err := openCheckpoint(ctx, from)
	if err != nil {
		return nil, err
	}
	l, err := fsm.NewLoader(schema, m.Step, keys)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	for _, f := range m.Files {
		if !f.Overlaps(keys) && !slices.ContainsFunc(schema.Dense, func(d fsm.DenseTensor) bool { return slices.Contains(f.Dense, uint32(d.ID)) }) {
			continue
		}
		if err := withFile(ctx, b, f, l.Add); err != nil {
			return nil, err
		}
	}
	return l.Finish(seedIndex)
}

// withFile has a file of a checkpoint read to its end, with its bases.
func withFile(ctx context.Context, b checkpoint.Bucket, f checkpoint.File, read func(*fsm.CheckpointReader) error) error {
	err := checkpoint.ReadChain(ctx, b, f, func(files []io.Reader) error {
		r, err := fsm.NewChainReader(files)
		if err == nil {
			err = read(r)
		}
		if err == nil {
			err = checkpoint.AtEnd(files[0])
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", f.Name, err)
	}
	return nil
}
