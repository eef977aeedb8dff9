package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// ReadRange fills dst with the bytes at an offset of a file.
func ReadRange(ctx context.Context, b Bucket, name string, offset int64, dst []byte) (err error) {
	var r io.ReadCloser
	if o, ok := b.(object); ok {
		r = o.store.ReadRange(ctx, o.prefix+name, offset, int64(len(dst)))
	} else if r, err = b.Open(ctx, name); err != nil {
		return err
	} else if file, ok := r.(io.Seeker); ok {
		_, err = file.Seek(offset, io.SeekStart)
	} else {
		_, err = io.CopyN(io.Discard, r, offset)
	}
	if err == nil {
		_, err = io.ReadFull(r, dst)
	}
	if err != nil {
		err = fmt.Errorf("read %d bytes at %d of %s: %w", len(dst), offset, name, err)
	}
	return errors.Join(err, r.Close())
}
