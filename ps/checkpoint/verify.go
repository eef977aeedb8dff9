package checkpoint

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"time"
)

// An unchanged checkpoint is read again after a time that grows with its size, which bounds the traffic.
const (
	rereadBytesPerSecond = 100 << 10
	rereadPauseMax       = 24 * time.Hour
)

// Verifier compares checkpoints and their bases with their checksums. It remembers the files of the last one,
// so that checking the next one of a chain reads only what is new or was modified. The zero value is ready.
type Verifier struct {
	sound map[Base]verified
}

type verified struct{ modified, read time.Time }

// Lost reports whether an error says that a checkpoint is damaged or gone, and not merely out of reach.
func Lost(err error) bool { return errors.Is(err, ErrDamaged) || errors.Is(err, ErrNone) }

// Verify checks the checkpoint at a location <dir>/<job>-<run>/<step>.
func (v *Verifier) Verify(ctx context.Context, location string) (err error) {
	dir, name := Split(location, 2)
	b, err := Open(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	m, err := ReadManifest(ctx, b, name)
	if err != nil {
		return err
	}
	var files []Base
	var size int64
	for _, f := range m.Files {
		for _, file := range f.chain(name) {
			files, size = append(files, file), size+file.Bytes
		}
	}
	trusted := min(time.Duration(size/rereadBytesPerSecond)*time.Second, rereadPauseMax)
	sound := map[Base]verified{}
	for _, file := range files {
		last := v.sound[file]
		modified, err := Modified(ctx, dir, file.Name)
		if err == nil && (!modified.Equal(last.modified) || time.Since(last.read) >= trusted) {
			last, err = verified{modified, time.Now()}, file.verify(ctx, b)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return damaged(file.Name, "it is gone")
		}
		if err != nil {
			return err
		}
		sound[file] = last
	}
	v.sound = sound
	return nil
}

func (f Base) verify(ctx context.Context, b Bucket) error {
	r, err := OpenFile(ctx, b, "", File{Name: f.Name, Bytes: f.Bytes, SHA256: f.SHA256})
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return errors.Join(err, r.Close())
}
