package place

import (
	"cmp"
	"context"
	"errors"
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
	rows, err := v.Rows(func(name string, use func(io.ReaderAt, int64) error) error {
		p, ok := file.vectorPath(name)
		if !ok {
			return fmt.Errorf("%q is in another store than the table", name)
		}
		found, err := f.list(file.fence.Around(ctx), file.at, p, true)
		if err != nil {
			return storageError{err}
		}
		if len(found) == 0 {
			return fmt.Errorf("%q is missing", name)
		}
		return f.readRaw(ctx, &found[0].File, use)
	})
	if stored := (storageError{}); errors.As(err, &stored) {
		return nil, faultOf(stored.error)
	}
	if err != nil {
		return nil, &Fault{file.Name, fmt.Sprintf("its deletion vector cannot be read: %v; copy all of the Delta Lake table, or export it to Parquet", err)}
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
