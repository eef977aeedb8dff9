package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/fathom-train/fathom/compute/parallel"
)

// Input is an open file. ReadAt is safe for concurrent use.
type Input interface {
	io.ReaderAt
	io.ReadSeeker
	io.Closer
	// Size returns the size of what is read, which is not that of a compressed file.
	Size() int64
}

// Files is a set of files that are used together. It holds what they need of the cache
// until it is closed.
type Files struct {
	cache *Cache
	log   *slog.Logger
	life  context.Context
	stop  context.CancelFunc
	ahead sync.WaitGroup
	// direct is set by ReadDirectly.
	direct bool
	// tables has a *Table, or a nil one, for each place at which one was looked for, and each version that was asked for.
	tables sync.Map
	// listings has the folders of marks that have been listed.
	listings sync.Map

	// mu guards what follows.
	mu      sync.Mutex
	folders []*folder
	left    map[string]bool
	doubts  map[Fault]bool
	// writers has nil for a folder that is not there.
	writers map[string]*Writer
}

// New returns an empty set.
func New(cache *Cache, log *slog.Logger) *Files {
	f := &Files{cache: cache, log: log, left: map[string]bool{}, doubts: map[Fault]bool{}, writers: map[string]*Writer{}}
	f.life, f.stop = context.WithCancel(context.Background())
	return f
}

// ReadDirectly makes the set fetch exactly the bytes of objects that are read, and keep no copy. Call it first.
func (f *Files) ReadDirectly() { f.direct = true }

// Stop ends what is being read, with an error.
func (f *Files) Stop() { f.stop() }

// Close ends the use of the files.
func (f *Files) Close() error {
	f.stop()
	f.ahead.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	var errs []error
	for _, d := range f.folders {
		errs = append(errs, d.close())
	}
	f.folders = nil
	return errors.Join(errs...)
}

// folder takes a folder of the cache into use until the set is closed.
func (f *Files) folder(key string) (*folder, error) {
	d, err := f.cache.folder(key)
	if err == nil {
		f.mu.Lock()
		f.folders = append(f.folders, d)
		f.mu.Unlock()
	}
	return d, err
}

// Content is what readers get of a file: decompressed, and text in UTF-8.
type Content struct {
	Size int64
	// Distant says that every read is a request to a store.
	Distant bool
	// Deleted has the rows that a deletion vector hides, or is nil.
	Deleted *roaring.Bitmap
	open    func() (Input, error)
}

// Open opens the content, and refuses that of a file that is not what it was.
func (c *Content) Open() (Input, error) { return c.open() }

// preparing is how many files are looked at, decompressed or fetched at a time.
const preparing = 8

// Prepare makes the contents of files readable, in their order.
func (f *Files) Prepare(ctx context.Context, found []File, text Text) ([]*Content, error) {
	return parallel.Map(len(found), preparing, func(i int) (*Content, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		return f.prepare(ctx, &found[i], text)
	})
}

// prepare looks at how a file begins.
func (f *Files) prepare(ctx context.Context, file *File, text Text) (*Content, error) {
	content, err := f.plain(ctx, file, text)
	if content == nil && err == nil {
		content, err = f.derive(ctx, file, text)
	}
	if file.immutable && errors.Is(err, fs.ErrNotExist) { // nothing has looked for it so far
		if expired := f.expiredWith(ctx, file, "its data file", err); expired != nil {
			return nil, expired
		}
		return nil, &Fault{file.Table.Name, fmt.Sprintf("is an Iceberg table whose data file %q is missing: copy all of the table, or name a snapshot that has not expired", file.at.Name())}
	}
	if err == nil {
		content.Deleted, err = f.deleted(ctx, file)
	}
	return content, err
}

// Plain reports whether a file can be read where it lies, from any byte on.
func (f *Files) Plain(ctx context.Context, file *File, text Text) (bool, error) {
	raw, err := f.plain(ctx, file, text)
	return raw != nil, err
}

// plain returns the content of a file if it can be read where it lies, else nil.
func (f *Files) plain(ctx context.Context, file *File, text Text) (*Content, error) {
	raw, err := f.raw(ctx, file)
	if err != nil {
		return nil, err
	}
	in, err := raw.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close() // read only
	var head [headBytes]byte
	n, err := in.ReadAt(head[:], 0)
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read data: %w", err)
	}
	if plain(head[:n], text) {
		return raw, nil
	}
	return nil, nil
}

// raw is the content of a file as it lies there.
func (f *Files) raw(ctx context.Context, file *File) (*Content, error) {
	if file.at.Scheme == "file" {
		return &Content{Size: file.Size, open: func() (Input, error) { return openLocal(file) }}, nil
	}
	o, err := f.object(ctx, file)
	if err != nil {
		return nil, err
	}
	if f.direct {
		return &Content{Size: file.Size, Distant: true, open: func() (Input, error) {
			return &remote{io.NewSectionReader(direct{o, f.life}, 0, o.Size)}, nil
		}}, nil
	}
	d, err := f.folder(key("object", file.at.String(), file.Size, file.Version))
	if err != nil {
		return nil, err
	}
	return &Content{Size: file.Size, open: func() (Input, error) {
		p := &pieces{object: o, folder: d, life: f.life, ahead: &f.ahead}
		return &remote{io.NewSectionReader(p, 0, o.Size)}, nil
	}}, nil
}

// remote is an open object.
type remote struct{ *io.SectionReader }

func (remote) Close() error { return nil }

// local is an open file of this machine.
type local struct {
	*os.File
	size int64
}

func (l local) Size() int64 { return l.size }

func openLocal(file *File) (Input, error) {
	in, err := file.allowlist.Open(file.at.Path)
	if err != nil {
		return nil, fmt.Errorf("read data: %w", err)
	}
	info, err := in.Stat()
	if err == nil && (info.Size() != file.Size || versionOf(info) != file.Version && !file.immutable) {
		err = fmt.Errorf("%s: %w: it had %d bytes, now %d; start again", file.Name, ErrChanged, file.Size, info.Size())
	}
	if err != nil {
		in.Close()
		return nil, err
	}
	return local{in, file.Size}, nil
}

// versionOf tells the states of a file of this machine apart.
func versionOf(info os.FileInfo) string { return info.ModTime().UTC().Format(time.RFC3339Nano) }
