package trained

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
)

// WithCheckpoint opens the checkpoint at a location, or the newest of those in
// the folder there.
func WithCheckpoint(ctx context.Context, location string, do func(location string, b checkpoint.Bucket, m *checkpoint.Manifest) error) error {
	location, err := bucket.Absolute(location)
	if err != nil {
		return err
	}
	var newest checkpoint.Entry
	err = checkpoint.With(ctx, location, func(b checkpoint.Bucket) error {
		m, err := checkpoint.ReadManifest(ctx, b, "")
		if err == nil {
			return do(location, b, m)
		}
		if !errors.Is(err, checkpoint.ErrNone) {
			return err
		}
		newest, err = checkpoint.Newest(ctx, b)
		return err
	})
	if errors.Is(err, checkpoint.ErrNone) {
		return fault.Input(fmt.Errorf("there is no checkpoint in %s", location))
	}
	if err != nil || newest.Manifest == nil {
		return err
	}
	location = checkpoint.Join(location, newest.Name)
	return checkpoint.With(ctx, location, func(b checkpoint.Bucket) error { return do(location, b, newest.Manifest) })
}

// CheckpointJob is the job of a checkpoint with some values replaced.
func CheckpointJob(m *checkpoint.Manifest, sets []string) (*job.Job, error) {
	return job.ParseStored(checkpoint.ManifestName, m.Spec, sets) // JSON is YAML, too
}

// VerifyCheckpoint reads a whole checkpoint and compares every checksum and the state hash.
func VerifyCheckpoint(ctx context.Context, location string, b checkpoint.Bucket, m *checkpoint.Manifest) error {
	var hashes [][16]byte
	for _, f := range m.Files {
		got, err := verifyFile(ctx, b, m, f)
		switch file := checkpoint.Join(location, f.Name); {
		case errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("%s: %w: it is gone", file, checkpoint.ErrDamaged)
		case errors.Is(err, fsm.ErrSnapshot):
			return fmt.Errorf("%s: %w: %w", file, checkpoint.ErrDamaged, err)
		case err != nil:
			return fmt.Errorf("%s: %w", file, err)
		}
		hashes = append(hashes, got.Parts...)
	}
	if sum := fsm.SumHashes(hashes...); fmt.Sprintf("%x", sum) != m.StateHash {
		return fmt.Errorf("%s: the state hash of its shards is %x, the manifest says %s", location, sum, m.StateHash)
	}
	return nil
}

// verifyFile reads one shard and compares it with what the manifest says of it.
func verifyFile(ctx context.Context, b checkpoint.Bucket, m *checkpoint.Manifest, f checkpoint.File) (got fsm.CheckpointFile, err error) {
	err = checkpoint.ReadChain(ctx, b, f, func(files []io.Reader) error {
		c, err := fsm.NewChainReader(files)
		if err == nil {
			got, err = c.Verify()
		}
		if err == nil {
			err = checkpoint.AtEnd(files[0]) // not to the end of its format alone, but to that of the file
		}
		for i := 1; err == nil && i < len(files); i++ {
			_, err = io.Copy(io.Discard, files[i]) // the checksum is compared at the end
		}
		return err
	})
	if err != nil {
		return got, err
	}
	if hash := fsm.SumHashes(got.Parts...); got.Version != m.Step || got.Rows != f.Rows || fmt.Sprintf("%x", hash) != f.Hash {
		return got, fmt.Errorf("it is of step %d with %d rows and the state hash %x, the manifest says step %d, %d rows, %s",
			got.Version, got.Rows, hash, m.Step, f.Rows, f.Hash)
	}
	return got, nil
}

// NewestCheckpoint is the checkpoint at a location, or the newest in the folder there.
func NewestCheckpoint(ctx context.Context, location string) (m *checkpoint.Manifest, at string, err error) {
	err = WithCheckpoint(ctx, location, func(where string, _ checkpoint.Bucket, found *checkpoint.Manifest) error {
		m, at = found, where
		return nil
	})
	return m, at, err
}

// HasCheckpoints reports whether the job has been under way before. A store that cannot be asked is an error, because
// it may have checkpoints.
func HasCheckpoints(ctx context.Context, j *job.Job) (bool, error) {
	if j.Spec.Checkpoint.Dir == "" {
		return false, nil
	}
	_, _, err := NewestCheckpoint(ctx, j.Spec.Checkpoint.Dir)
	if errors.As(err, new(*bucket.Error)) {
		return false, fmt.Errorf("look for checkpoints of job %s: %w", j.Metadata.Name, err)
	}
	return err == nil, nil
}

// FinalCheckpoint returns the location of the checkpoint that has the model of a job that is done, or "" if there is none.
func FinalCheckpoint(s *proto.JobStatus) (location string) {
	for _, made := range s.GetCheckpoints() {
		if made.GetStateHash() == s.GetModelHash() {
			location = made.GetLocation()
		}
	}
	return location
}

// MeasuredCheckpoint returns the location of the model that the checkpoint m at a location was before its final stage, or "" if
// it has had none. It looks beside m first, because the folder may have been moved.
func MeasuredCheckpoint(ctx context.Context, location string, m *checkpoint.Manifest) (string, error) {
	if m.Measured == "" {
		return "", nil
	}
	folder, _ := checkpoint.Split(location, 2)
	_, name := checkpoint.Split(m.Measured, 2)
	for _, at := range []string{checkpoint.Join(folder, name), m.Measured} {
		_, _, err := checkpoint.OpenManifest(ctx, at)
		if !errors.Is(err, checkpoint.ErrNone) && !errors.Is(err, fs.ErrNotExist) {
			return at, err
		}
	}
	return "", fault.Input(fmt.Errorf("the model has trained on its held-out records, and the checkpoint from before that is gone: put %s back into %s, or train again", name, folder))
}

// WriteFile creates a file in the folder at a location.
func WriteFile(ctx context.Context, location, name string, write func(io.Writer) error) error {
	return checkpoint.With(ctx, location, func(b checkpoint.Bucket) error { return b.Create(ctx, name, write) })
}

// WriteJSON is WriteFile for a value.
func WriteJSON(ctx context.Context, location, name string, value any) error {
	return WriteFile(ctx, location, name, func(w io.Writer) error { return json.NewEncoder(w).Encode(value) })
}

// SourceAt describes the checkpoint or the single artifact at a location.
func SourceAt(ctx context.Context, location string) (*checkpoint.Source, error) {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return nil, err
	}
	return checkpoint.ReadSource(ctx, b)
}
