// Package storage finds data files on disks, in object stores and in Delta Lake or Iceberg tables, and opens them for random
// access.
//
//	files := storage.New(cache, log)
//	defer files.Close()
//	found, err := files.Find(ctx, "s3://clicks/2026", "day=*", false)
//	contents, err := files.Prepare(ctx, found, storage.Text{Encoding: ""})
//	in, err := contents[0].Open()
//
// A plain local file is read in place. An object is downloaded in pieces, which stay in a disk cache. A file that is compressed, or
// in another encoding than UTF-8, cannot be read from its middle, so it is written to that cache once as plain UTF-8. The workers of
// one machine share the cache.
package storage
