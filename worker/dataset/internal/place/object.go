package place

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/fathom-train/fathom/ps/bucket"
)

// object is an object of a store, in the state in which it was found.
type object struct {
	bucket  *blob.Bucket
	key     string
	name    string // in messages
	size    int64
	version string
	log     *slog.Logger
	// pauses are between one try and the next; as many tries without success are made,
	// and one more.
	pauses []time.Duration
}

// pauses bear an outage of most of a minute, beside what the cloud's library tries itself.
var pauses = []time.Duration{100 * time.Millisecond, 300 * time.Millisecond, time.Second, 3 * time.Second, 5 * time.Second, 10 * time.Second, 10 * time.Second, 15 * time.Second}

const (
	// stall is how long a connection may deliver nothing.
	stall = 30 * time.Second
	// progress is what a try must bring to count as a success, so that the tries end.
	progress = 64 << 10
)

// copy writes the n bytes at off to w. What breaks off goes on where it ended.
func (o *object) copy(ctx context.Context, w io.Writer, off, n int64) error {
	for tries := 0; ; tries++ {
		got, final, err := o.try(ctx, w, off, n)
		if err == nil {
			return nil
		}
		off, n = off+got, n-got
		if got >= progress {
			tries = 0
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case final:
			return fmt.Errorf("read %s: %w", o.name, err)
		case tries == len(o.pauses):
			return fmt.Errorf("read %s: given up after %d tries: %w", o.name, tries+1, err)
		}
		o.log.Warn("a read from the object store failed and is tried again", "object", o.name, "at", off, "try", tries+1, "of", len(o.pauses)+1, "error", err.Error()) // printed as a value it has a stack
		select {
		case <-ctx.Done():
		case <-time.After(o.pauses[tries]):
		}
	}
}

// try is one request. final says that another one would end in the same way.
func (o *object) try(ctx context.Context, w io.Writer, off, n int64) (got int64, final bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(stall, func() { cancel(fmt.Errorf("nothing came for %v", stall)) })
	defer watch.Stop()
	r, err := o.bucket.NewRangeReader(ctx, o.key, off, n, nil)
	if err != nil {
		switch gcerrors.Code(err) {
		case gcerrors.NotFound:
			return 0, true, fmt.Errorf("%w: it is gone", ErrChanged)
		case gcerrors.PermissionDenied, gcerrors.InvalidArgument, gcerrors.Unimplemented:
			return 0, true, err
		}
		return 0, false, cause(ctx, err)
	}
	defer r.Close() // read only
	if v := bucket.Version(r); v != o.version || r.Size() != o.size {
		return 0, true, fmt.Errorf("%w: it had %d bytes (version %s), now %d (%s); start again", ErrChanged, o.size, o.version, r.Size(), v)
	}
	for buf := make([]byte, 256<<10); got < n; {
		k, err := r.Read(buf[:min(int64(len(buf)), n-got)])
		watch.Reset(stall)
		if _, err := w.Write(buf[:k]); err != nil {
			return got, true, err
		}
		got += int64(k)
		if err == io.EOF && got < n {
			err = io.ErrUnexpectedEOF
		}
		if err != nil && got < n {
			return got, false, cause(ctx, err)
		}
	}
	return got, false, nil
}

// cause prefers why a context ended to that it did.
func cause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
