package bucket

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"gocloud.dev/blob"
)

// Read opens an object as a whole. One that was uploaded with Content-Encoding: gzip is unpacked.
func (s *Store) Read(ctx context.Context, key string) (io.ReadCloser, error) {
	r := &reader{call: s.begin(ctx, "read", key, true), object: Object{Key: key}, left: -1}
	if err := r.call.retry(r.open); err != nil {
		r.Close()
		return nil, s.orAbsent(ctx, key, err)
	}
	if d, _ := s.details(r.from); !strings.EqualFold(d.encoding, "gzip") {
		return r, nil
	}
	plain, err := gzip.NewReader(r)
	if err != nil {
		r.Close()
		return nil, fmt.Errorf("unpack %s: %w", s.root.Under(key).Name(), err)
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, r}, nil
}

// Copy writes the n bytes at an offset of an object to w, as they are stored. The error wraps ErrChanged unless the
// object is still as it was found. Of one without a version, only the size is compared.
func (s *Store) Copy(ctx context.Context, w io.Writer, o Object, offset, n int64) error {
	r := &reader{call: s.begin(ctx, "read", o.Key, true), object: o, known: true, offset: offset, left: n}
	defer r.Close()
	size := int64(256 << 10)
	if n > 0 {
		size = min(size, n)
	}
	_, err := io.CopyBuffer(struct{ io.Writer }{w}, r, make([]byte, size)) // a file's ReadFrom would take a small buffer
	return err
}

// ReadRange opens the n bytes at an offset of an object, as they are stored.
func (s *Store) ReadRange(ctx context.Context, key string, offset, n int64) io.ReadCloser {
	return &reader{call: s.begin(ctx, "read", key, true), object: Object{Key: key}, offset: offset, left: n}
}

// progress is how many bytes a response must bring to end a row of failures, so that a store which breaks off every
// response after a few bytes is given up.
const progress = 64 << 10

// reader reads an object. When a response breaks off, the next request goes on where that one ended.
type reader struct {
	call *call
	// object is what every response must be of, once it is known.
	object Object
	known  bool
	// left is how many bytes are wanted from offset on; negative for all.
	offset, left int64
	from         *blob.Reader // nil between two responses
	fresh        int64        // bytes since the last row of failures was ended
}

// open sends the request for what is left.
func (r *reader) open() error {
	s := r.call.store
	from, err := s.bucket.NewRangeReader(r.call.ctx, r.object.Key, r.offset, r.left, &blob.ReaderOptions{BeforeRead: s.beforeRead})
	if err != nil {
		if _, kind := s.answer(err).explain(true); r.known && errors.Is(kind, fs.ErrNotExist) {
			return r.changed("it is gone")
		}
		return err
	}
	now := s.object(r.object.Key, from.Size(), from.ModTime(), from)
	if r.known && (now.Version != r.object.Version && r.object.Version != "" || now.Size != r.object.Size) {
		from.Close() // read only
		return r.changed(fmt.Sprintf("it had %d bytes (version %s), now %d (%s); start again", r.object.Size, r.object.Version, now.Size, now.Version))
	}
	r.from, r.object, r.known = from, now, true
	return nil
}

func (r *reader) changed(how string) error {
	return &Error{What: r.call.what, Why: fmt.Sprintf("%v: %s", ErrChanged, oneLine(how)), kind: ErrChanged}
}

func (r *reader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	if r.left > 0 {
		p = p[:min(int64(len(p)), r.left)]
	}
	err = r.call.retry(func() (err error) {
		if r.from == nil {
			if err := r.open(); err != nil {
				return err
			}
		}
		n, err = r.from.Read(p)
		r.advance(int64(n))
		switch {
		case err == nil:
			return nil
		case err == io.EOF && r.left <= 0:
			r.left = 0
			return nil
		case err == io.EOF:
			err = io.ErrUnexpectedEOF
		case r.left == 0 || r.offset == r.object.Size:
			return r.call.explain(err) // all has come, but the store's checksum is another
		}
		r.from.Close() // it has failed already
		r.from = nil
		if n > 0 {
			return nil // the next Read opens it again
		}
		return err
	})
	if n == 0 && err == nil && r.left == 0 {
		err = io.EOF
	}
	return n, err
}

func (r *reader) advance(n int64) {
	r.offset += n
	if r.left > 0 {
		r.left -= n
	}
	if r.fresh += n; r.fresh >= progress {
		r.fresh = 0
		r.call.succeeded()
	}
}

// Close ends the call. Nothing is lost if that fails, so it reports no error.
func (r *reader) Close() error {
	if r.from != nil {
		r.from.Close()
		r.from = nil
	}
	r.call.cancel()
	return nil
}
