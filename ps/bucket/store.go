package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"strings"
	"time"
	"unicode/utf8"

	"gocloud.dev/blob"
)

// Store is a bucket of an object store. Its methods repeat what fails for a while, and never wait for ever. What
// goes wrong with the store is an *Error.
type Store struct {
	*client
	root Location
	log  *slog.Logger
	// stall and patience are the constants of these names, except in tests of a store that hangs.
	stall, patience time.Duration
}

// Object is an object as it was when it was found.
type Object struct {
	Key  string
	Size int64
	// Version tells its states apart.
	Version string
	// Folder says that it is no file, but stands for a folder: its key ends with a slash, or it is a directory of
	// Azure Data Lake Storage.
	Folder bool
	// Modified is when it was last written.
	Modified time.Time
}

func (s *Store) object(key string, size int64, modified time.Time, from source) Object {
	d, _ := s.details(from)
	key = cmp.Or(d.key, key)
	return Object{Key: key, Size: size, Version: d.version, Folder: d.folder || strings.HasSuffix(key, "/"), Modified: modified}
}

// do makes a call of one step.
func (s *Store) do(ctx context.Context, verb, key string, ofObject bool, step func(context.Context) error) error {
	c := s.begin(ctx, verb, key, ofObject)
	defer c.cancel()
	if !utf8.ValidString(key) {
		return &Error{What: c.what, Why: "the name is not UTF-8"}
	}
	return c.retry(func() error { return step(c.ctx) })
}

// Stat returns the object of a key.
func (s *Store) Stat(ctx context.Context, key string) (o Object, err error) {
	err = s.do(ctx, "look for", key, true, func(ctx context.Context) error {
		attributes, err := s.bucket.Attributes(ctx, key)
		if err == nil {
			o = s.object(key, attributes.Size, attributes.ModTime, attributes)
		}
		return err
	})
	return o, s.orAbsent(ctx, key, err)
}

// orAbsent corrects the error of a refused call if the object is not there at all. S3 answers 403 for a missing key to
// a role that may not list the whole bucket, even if it may list the folder.
func (s *Store) orAbsent(ctx context.Context, key string, err error) error {
	var e *Error
	if s.root.Scheme != "s3" || !errors.Is(err, fs.ErrPermission) || !errors.As(err, &e) {
		return err
	}
	for first, listErr := range s.list(ctx, key, 1) { // the key itself would come first
		if listErr != nil || first.Key == key {
			return err
		}
		break
	}
	return &Error{What: e.What, Why: fs.ErrNotExist.Error(), kind: fs.ErrNotExist}
}

// pageSize is the most that all stores list in one answer.
const pageSize = 1000

// List returns the objects whose keys begin with a prefix. It ends after an error.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return s.list(ctx, prefix, pageSize)
}

func (s *Store) list(ctx context.Context, prefix string, pageSize int) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for token := blob.FirstPageToken; len(token) > 0; {
			var page []*blob.ListObject
			if err := s.do(ctx, "list", prefix, false, func(ctx context.Context) error {
				found, next, err := s.bucket.ListPage(ctx, token, pageSize, &blob.ListOptions{Prefix: prefix, BeforeList: s.beforeList})
				if err == nil {
					page, token = found, next
				}
				return err
			}); err != nil {
				yield(Object{}, err)
				return
			}
			for _, o := range page {
				if !yield(s.object(o.Key, o.Size, o.ModTime, o), nil) {
					return
				}
			}
		}
	}
}

// Delete removes an object. One that is not there is no error.
func (s *Store) Delete(ctx context.Context, key string) error {
	err := s.do(ctx, "delete", key, true, func(ctx context.Context) error { return s.bucket.Delete(ctx, key) })
	if err = s.orAbsent(ctx, key, err); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Write stores what write writes, in parts of partBytes. The object appears whole, or stays as it was. Each part is
// sent again by itself if it fails, so write is called once.
func (s *Store) Write(ctx context.Context, key string, partBytes int, write func(io.Writer) error) error {
	c := s.begin(ctx, "write", key, false)
	defer c.cancel()
	// The pipe is ours because the driver for Azure panics when an upload through its own fails.
	r, w := io.Pipe()
	uploaded := make(chan error, 1)
	go func() {
		err := s.bucket.Upload(c.ctx, key, r, &blob.WriterOptions{ContentType: "application/octet-stream", BufferSize: partBytes, BeforeWrite: s.beforeWrite})
		r.CloseWithError(err)
		uploaded <- err
	}()
	if err := write(writer{w, c}); err != nil {
		c.cancel() // this discards the object
		w.CloseWithError(context.Canceled)
		<-uploaded
		if errors.As(err, new(*Error)) {
			return err
		}
		return fmt.Errorf("%s: %w", c.what, err)
	}
	w.Close()
	return c.explain(c.wait(func() error { return <-uploaded }))
}

type writer struct {
	to   io.Writer
	call *call
}

func (w writer) Write(p []byte) (n int, err error) {
	err = w.call.wait(func() error {
		n, err = w.to.Write(p)
		return err
	})
	return n, w.call.explain(err)
}
