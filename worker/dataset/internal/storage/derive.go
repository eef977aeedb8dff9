package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/zeebo/xxh3"
)

// A file is taken for damaged, or for a trap, when it holds more than ratioMax times its
// own size, beyond the first freeBytes. Tables shrink to a tenth, logs of one repeated
// line to a hundredth.
const (
	ratioMax  = 250
	freeBytes = 1 << 30
)

// slowBytes is the size of a file that takes long enough to be worth a word.
const slowBytes = 256 << 20

// A derived content is named by this prefix and its size, so that one that a power cut
// has shortened is not taken for whole.
const plainPrefix = "plain-"

func (c *Content) fileName() string { return plainPrefix + strconv.FormatInt(c.Size, 10) }

// derive writes the plain content of a file to the cache, unless it is there.
func (f *Files) derive(ctx context.Context, file *File, text Text) (*Content, error) {
	d, err := f.folder(key("plain", file.at.String()+" "+text.Encoding, file.Size, file.Version))
	if err != nil {
		return nil, err
	}
	c := &Content{}
	find := func() (*os.File, error) { return c.find(d.dir) }
	made, err := d.make(ctx, "plain", find, func(out *os.File) (string, error) {
		return f.writePlain(ctx, out, file, text, c)
	})
	if err != nil {
		return nil, err
	}
	c.open = func() (Input, error) {
		in, err := os.Open(filepath.Join(d.dir, c.fileName()))
		if err != nil {
			return nil, fmt.Errorf("read the cache of data: %w", err)
		}
		return local{in, c.Size}, nil
	}
	return c, made.Close()
}

// find opens the derived content in a folder, nil when it is not there.
func (c *Content) find(dir string) (*os.File, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read the cache of data: %w", err)
	}
	for _, e := range files {
		if info, err := e.Info(); err == nil && e.Name() == plainPrefix+strconv.FormatInt(info.Size(), 10) {
			c.Size = info.Size()
			return os.Open(filepath.Join(dir, e.Name()))
		}
	}
	return nil, nil
}

// writePlain writes the plain content of a file, tells c what it is, and returns its name.
func (f *Files) writePlain(ctx context.Context, out io.Writer, file *File, text Text, c *Content) (string, error) {
	in, err := f.stream(ctx, file)
	if err != nil {
		return "", err
	}
	if file.Size >= slowBytes {
		f.log.Info("a file is written plain to the cache of data, once", "file", file.Name, "bytes", file.Size, "cache", f.cache.dir)
	}
	defer in.Close() // read only
	plain, name, err := decompress(in)
	if err == nil {
		plain, err = decode(plain, text)
	}
	w := &bounded{out: out, cache: f.cache, file: file}
	if err == nil {
		_, err = io.Copy(w, plain)
	}
	f.cache.giveBack(w.allowed - w.written)
	var fault *Fault
	switch {
	case err == nil, errors.As(err, &fault):
	case in.err != nil:
		err = in.err
	case w.err != nil:
		err = fmt.Errorf("write to the cache of data: %w", w.err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = Damaged{&Fault{file.Name, fmt.Sprintf("the file is cut off: its %s data do not end (%d bytes were in it)", name, w.written)}}
	default:
		err = Damaged{&Fault{file.Name, fmt.Sprintf("its %s data are damaged after %d bytes: %v", name, w.written, err)}}
	}
	c.Size = w.written
	return c.fileName(), err
}

// bounded writes to the cache as long as there is room.
type bounded struct {
	out     io.Writer
	cache   *Cache
	file    *File
	written int64
	allowed int64
	err     error // of out
}

// Room is asked for in steps that grow with the file.
const (
	roomStepMin = 1 << 20
	roomStepMax = 32 << 20
)

func (w *bounded) Write(b []byte) (int, error) {
	total := w.written + int64(len(b))
	if total > freeBytes && total/ratioMax > w.file.Size {
		return 0, Damaged{&Fault{w.file.Name, fmt.Sprintf("it holds more than %d times its own size of %d bytes, as no table does: is it damaged? Decompress it if it is right", ratioMax, w.file.Size)}}
	}
	for total > w.allowed {
		step := min(max(roomStepMin, w.written), roomStepMax)
		ok, err := w.cache.room(step)
		if err != nil {
			return 0, err
		}
		if !ok {
			return 0, &Fault{w.file.Name, fmt.Sprintf("the cache of data in %s has no room for it after %d bytes: at most %d may be there (half of what the disk has, unless FATHOM_DATA_CACHE=DIR,SIZE says otherwise)",
				w.cache.dir, w.written, w.cache.limit)}
		}
		w.allowed += step
	}
	n, err := w.out.Write(b)
	w.written += int64(n)
	w.err = err
	return n, err
}

// stream reads a file from start to end as it lies there. Of an object nothing is kept.
func (f *Files) stream(ctx context.Context, file *File) (*source, error) {
	if file.at.Scheme == "file" {
		in, err := openLocal(file)
		return &source{ReadCloser: in}, err
	}
	o, err := f.object(ctx, file)
	if err != nil {
		return nil, err
	}
	r, w := io.Pipe()
	f.ahead.Go(func() { w.CloseWithError(o.copy(ctx, w, 0, o.Size)) })
	return &source{ReadCloser: r}, nil
}

// source keeps the error of reading apart from those of what is read.
type source struct {
	io.ReadCloser
	err error
}

func (s *source) Read(b []byte) (int, error) {
	n, err := s.ReadCloser.Read(b)
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

// key names the folder of a file in the cache.
func key(kind, location string, size int64, version string) string {
	sum := xxh3.HashString128(fmt.Sprintf("1 %s %q %d %s", kind, location, size, version)).Bytes()
	return fmt.Sprintf("%x", sum)
}
