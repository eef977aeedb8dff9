package serve

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// At most uploadsMax files of uploadBytesMax together, before compression, wait for the bucket.
	uploadsMax, uploadBytesMax = 1000, 2 * logFileBytes
	uploadTimeout              = 5 * time.Minute
)

// uploads moves the complete files of a request log from a temporary directory to a bucket. They wait while that is away.
type uploads struct {
	of      *requestLog
	to      checkpoint.Bucket
	waiting chan upload
	bytes   atomic.Int64
	cancel  context.CancelFunc
	done    chan struct{}
}

type upload struct {
	name    string
	records int
	bytes   int64
}

// uploadTo tries whether the log may write to a URL, and begins to.
func (l *requestLog) uploadTo(ctx context.Context, location string) error {
	to, err := checkpoint.Open(ctx, location)
	if err != nil {
		return err
	}
	if err = to.Create(ctx, ".fathom-log", func(io.Writer) error { return nil }); err == nil {
		l.dir, err = os.MkdirTemp("", "fathom-log-")
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l.uploads = &uploads{of: l, to: to, waiting: make(chan upload, uploadsMax), cancel: cancel, done: make(chan struct{})}
	go l.uploads.run(ctx)
	return nil
}

// add never waits.
func (u *uploads) add(f upload) {
	if u.bytes.Add(f.bytes) > uploadBytesMax || len(u.waiting) == uploadsMax {
		u.settle(f, errors.New("too many files wait for the bucket"))
		return
	}
	u.waiting <- f
}

func (u *uploads) run(ctx context.Context) {
	defer close(u.done)
	for f := range u.waiting {
		err := u.copy(ctx, f.name)
		if err != nil {
			u.of.log.Warn("the request log waits for its bucket", "error", err)
		}
		for err != nil && ctx.Err() == nil && !u.vanished(f.name) {
			time.Sleep(time.Second)
			err = u.copy(ctx, f.name)
		}
		u.settle(f, err)
	}
}

// vanished reports whether something has deleted a waiting file. The error of a copy does not tell, because it may be the
// bucket's folder that is missing.
func (u *uploads) vanished(name string) bool {
	_, err := os.Stat(filepath.Join(u.of.dir, name))
	return errors.Is(err, os.ErrNotExist)
}

func (u *uploads) copy(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	return u.to.Create(ctx, name, func(w io.Writer) error {
		file, err := os.Open(filepath.Join(u.of.dir, name))
		if err != nil {
			return err
		}
		_, err = io.Copy(w, file)
		return errors.Join(err, file.Close())
	})
}

// settle counts a file as written or lost, and deletes it here.
func (u *uploads) settle(f upload, err error) {
	u.bytes.Add(-f.bytes)
	if err == nil {
		u.of.written.Add(float64(f.records))
	} else {
		u.of.lost.Add(float64(f.records))
	}
	if err = errors.Join(err, os.Remove(filepath.Join(u.of.dir, f.name))); err != nil {
		u.of.log.Error("a file of the request log could not be moved to its bucket", "records", f.records, "error", err)
	}
}

// close gives the waiting files logPause to leave. u may be nil.
func (u *uploads) close() {
	if u == nil {
		return
	}
	close(u.waiting)
	defer time.AfterFunc(logPause, u.cancel).Stop()
	<-u.done
	if err := os.RemoveAll(u.of.dir); err != nil {
		u.of.log.Warn("the temporary directory of the request log could not be removed", "error", err)
	}
}
