package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
)

// Disks decay, so unchanged files are read again, after a time that grows with their size. A bucket has checksums of its own,
// and reading it may cost money, so its files get the longest time.
const (
	rereadBytesPerSecond = 100 << 10
	rereadPauseMax       = 24 * time.Hour
)

// remoteBytes is the least that is worth reading on another node.
const remoteBytes = 4 << 20

// Verifier compares files with their checksums. It remembers the sound ones, so that checking the next checkpoint or model
// of a chain reads only what is new, modified or due. The zero value is ready, and it is safe for concurrent use.
type Verifier struct {
	// Elsewhere, if set, may have another node do the reading with Verifier.RunTask, and reports whether that has succeeded.
	Elsewhere func(context.Context, *proto.RemoteTask) bool
	// trusted has a time for the location, the stamp and the checksum of a file.
	trusted sync.Map
}

// Lost reports whether an error says that a checkpoint is damaged or gone, and not merely out of reach.
func Lost(err error) bool { return errors.Is(err, ErrDamaged) || errors.Is(err, ErrNone) }

// Verify checks the checkpoint at a location <dir>/<job>-<run>/<step>.
func (v *Verifier) Verify(ctx context.Context, location string) (err error) {
	dir, name := Split(location, 2)
	b, err := Open(ctx, dir)
	if err != nil {
		return err
	}
	m, err := ReadManifest(ctx, b, name)
	if err != nil {
		return err
	}
	var files []Base
	for _, f := range m.Files {
		files = append(files, f.chain(name)...)
	}
	return v.firstDamage(ctx, dir, files)
}

// RunTask verifies the files that a remote task names.
func (v *Verifier) RunTask(ctx context.Context, e *proto.RemoteTask) error {
	var files []Base
	for _, f := range e.GetVerifyFiles() {
		files = append(files, Base{Name: f.GetName(), Bytes: f.GetBytes(), SHA256: f.GetSha256()})
	}
	return v.firstDamage(ctx, e.GetVerifyLocation(), files)
}

func (v *Verifier) firstDamage(ctx context.Context, location string, files []Base) error {
	bad, err := v.Damaged(ctx, location, files)
	for _, f := range files {
		err = cmp.Or(err, bad[f])
	}
	return err
}

// Damaged returns what is wrong with some files below a location. The error is about reaching them.
func (v *Verifier) Damaged(ctx context.Context, location string, files []Base) (map[Base]error, error) {
	b, err := Open(ctx, location)
	if err != nil {
		return nil, err
	}
	stamps, err := stampsOf(ctx, b)
	if err != nil {
		return nil, err
	}
	for key, until := range v.trusted.Range {
		if !time.Now().Before(until.(time.Time)) {
			v.trusted.Delete(key)
		}
	}
	key := func(f Base) any { return [...]string{location, f.Name, stamps[f.Name], f.SHA256} }
	var due []Base
	var size int64
	task := &proto.RemoteTask{Kind: proto.RemoteTask_KIND_VERIFY_FILES, VerifyLocation: location}
	for _, f := range files {
		if _, sound := v.trusted.Load(key(f)); !sound && !slices.Contains(due, f) {
			due, size = append(due, f), size+f.Bytes
			task.VerifyFiles = append(task.VerifyFiles, &proto.StoredFile{Name: f.Name, Bytes: f.Bytes, Sha256: f.SHA256})
		}
	}
	period := rereadPauseMax
	if _, local := b.(directory); local {
		period = min(period, time.Duration(size/rereadBytesPerSecond)*time.Second)
	}
	// Another node's failure is no verdict, since it may lack the volume.
	sound := size >= remoteBytes && v.Elsewhere != nil && v.Elsewhere(ctx, task)
	bad := map[Base]error{}
	for _, f := range due {
		if !sound {
			err = f.verify(ctx, b)
		}
		switch {
		case err == nil:
			v.trusted.Store(key(f), time.Now().Add(period))
		case errors.Is(err, fs.ErrNotExist):
			bad[f] = damaged(f.Name, "it is gone")
		case errors.Is(err, ErrDamaged):
			bad[f] = err
		default:
			return nil, err
		}
	}
	return bad, nil
}

func (f Base) verify(ctx context.Context, b Bucket) error {
	r, err := OpenFile(ctx, b, File{Name: f.Name, Bytes: f.Bytes, SHA256: f.SHA256})
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return errors.Join(err, r.Close())
}

// stampsOf returns, for all files of a bucket of Open, a text that changes when the file is written.
func stampsOf(ctx context.Context, b Bucket) (map[string]string, error) {
	stamps := map[string]string{}
	if o, ok := b.(object); ok {
		for found, err := range o.store.List(ctx, o.prefix) {
			if err != nil {
				return nil, err
			}
			stamps[strings.TrimPrefix(found.Key, o.prefix)] = fmt.Sprint(found.Size, " ", found.Version)
		}
		return stamps, nil
	}
	names, err := b.List(ctx, "")
	for _, name := range names {
		if info, err := os.Stat(filepath.Join(string(b.(directory)), name)); err == nil {
			stamps[name] = fmt.Sprint(info.Size(), info.ModTime().UnixNano())
		} else if !errors.Is(err, fs.ErrNotExist) {
			stamps[name] = err.Error()
		}
	}
	return stamps, err
}
