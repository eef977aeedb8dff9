package storage

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
)

// Vector returns the file's deletion vector, and whether it has one.
func (f *File) Vector() (v delta.Vector, ok bool) {
	if f.Table != nil {
		v = f.Table.Files[f.inTable].Vector
	}
	return v, v != delta.Vector{}
}

// deleted reads the deletion vector of a file. It returns nil if there is none.
func (f *Files) deleted(ctx context.Context, file *File) (*roaring.Bitmap, error) {
	v, ok := file.Vector()
	if !ok {
		return nil, nil
	}
	ctx = file.allowlist.Around(ctx)
	if table := file.Table; table.iceberg != nil {
		rows, err := table.deletes.Of(table.iceberg.Stored[file.inTable], f.icebergReader(ctx, table.locate))
		if err != nil {
			return nil, cmp.Or(f.expiredWith(ctx, file, "a delete file of", err),
				blame(err, file.Name, "its deleted rows cannot be read: %v; copy all of the Iceberg table, or export it to Parquet"))
		}
		return rows, nil
	}
	rows, err := v.Rows(func(name string, use func(io.ReaderAt, int64) error) error {
		at, ok := file.at, false
		if at.Path, ok = file.vectorPath(name); !ok {
			return fmt.Errorf("%q is in another store than the table", name)
		}
		return f.readAt(ctx, at, use)
	})
	if err != nil {
		return nil, cmp.Or(f.expiredWith(ctx, file, "the deletion vector of", err),
			blame(err, file.Name, "its deletion vector cannot be read: %v; copy all of the Delta Lake table, or export it to Parquet"))
	}
	return rows, nil
}

// vectorPath returns where a file of deletion vectors is in the table's store. A log cannot send fathom to another store.
func (f *File) vectorPath(name string) (p string, ok bool) {
	u, err := url.Parse(name)
	switch {
	case err != nil || u.Scheme == "" && !path.IsAbs(name):
		return path.Join(strings.TrimSuffix(f.slashed(), f.inTable), name), true
	case f.at.Scheme == "file":
		return u.Path, u.Host == "" && cmp.Or(u.Scheme, "file") == "file"
	}
	// Hadoop has schemes of its own, such as s3a://BUCKET and abfss://CONTAINER@ACCOUNT.
	return strings.TrimPrefix(u.Path, "/"), cmp.Or(u.User.Username(), u.Host) == f.at.Bucket
}
