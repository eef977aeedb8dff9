package storage

import (
	"bytes"
	"context"
	"io"

	"github.com/fathom-train/fathom/ps/bucket"
)

// object is an object of a store, in the state in which it was found.
type object struct {
	store *bucket.Store
	bucket.Object
}

func (f *Files) object(ctx context.Context, file *File) (*object, error) {
	store, err := bucket.Connect(ctx, file.at, f.log)
	if err != nil {
		return nil, err
	}
	o := &object{store, bucket.Object{Key: file.at.Path, Size: file.Size, Version: file.Version}}
	if file.immutable { // its version is not the store's
		o.Version = ""
	}
	return o, nil
}

// copy writes the n bytes at off to w.
func (o *object) copy(ctx context.Context, w io.Writer, off, n int64) error {
	return o.store.Copy(ctx, w, o.Object, off, n)
}

// direct reads an object with one request for every read, which lies within it.
type direct struct {
	*object
	life context.Context
}

// ReadAt implements io.ReaderAt.
func (d direct) ReadAt(b []byte, off int64) (int, error) {
	to := bytes.NewBuffer(b[:0]) // which writes over b
	err := d.copy(d.life, to, off, int64(len(b)))
	return to.Len(), err
}
