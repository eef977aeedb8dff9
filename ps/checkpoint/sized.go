package checkpoint

import (
	"context"
	"io"
)

const (
	// partBytesMin is the size of the parts in which small files are uploaded.
	partBytesMin = 8 << 20
	// partsWanted is how many parts a file of the expected size has: half of what S3
	// takes, so that it may grow to twice of it.
	partsWanted = 5000
)

// partBytes is the size of the parts of a file of about that size.
func partBytes(size uint64) int { return int(max(partBytesMin, (size+partsWanted-1)/partsWanted)) }

// CreateSized is b.Create for a file of about size bytes: object stores take only so many
// parts of a file, and must be told before the first how large they are.
func CreateSized(ctx context.Context, b Bucket, name string, size uint64, write func(io.Writer) error) error {
	if o, ok := b.(object); ok {
		return o.store.Write(ctx, o.prefix+name, partBytes(size), write)
	}
	return b.Create(ctx, name, write)
}
