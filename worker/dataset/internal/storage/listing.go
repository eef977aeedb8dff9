package storage

import (
	"context"
	"hash/crc32"
	"slices"
)

type listingKey struct{}

// WithListing is discovery.WithListing.
func WithListing(ctx context.Context, only []uint32) context.Context {
	return context.WithValue(ctx, listingKey{}, only)
}

// listed leaves out the files that the context excludes. Their names count below their root, which may differ between machines.
func listed(ctx context.Context, files []File, root, name string) []File {
	only, _ := ctx.Value(listingKey{}).([]uint32)
	if len(only) == 0 {
		return files
	}
	return slices.DeleteFunc(files, func(f File) bool {
		_, known := slices.BinarySearch(only, crc32.ChecksumIEEE([]byte(f.NameIn(root, name))))
		return !known && !f.Named
	})
}
