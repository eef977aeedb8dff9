package storage

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
)

// listedMax bounds a listing, which is part of every report of a worker.
const listedMax = 1 << 14

type listingKey struct{}

// listing has checksums of the names of files below their root, which may differ between machines.
type listing struct {
	only []uint32 // ascending

	mu    sync.Mutex
	found map[uint32]bool
}

// WithListing is discovery.WithListing.
func WithListing(ctx context.Context, only []uint32) (context.Context, func() []uint32) {
	l := &listing{only: only, found: map[uint32]bool{}}
	return context.WithValue(ctx, listingKey{}, l), func() []uint32 {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.found) > listedMax {
			return nil
		}
		return slices.Sorted(maps.Keys(l.found))
	}
}

// listed notes the files that a name stands for, and leaves out those that the context excludes.
func listed(ctx context.Context, files []File, root, name string) []File {
	l, ok := ctx.Value(listingKey{}).(*listing)
	if !ok {
		return files
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(files, func(f File) bool {
		sum := crc32.ChecksumIEEE([]byte(f.NameIn(root, name)))
		_, known := slices.BinarySearch(l.only, sum)
		if len(l.only) > 0 && !known && !f.Named {
			return true
		}
		l.found[sum] = true
		return false
	})
}
