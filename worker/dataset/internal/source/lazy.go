package source

import (
	"context"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// Lazy is a source that is opened when it is first read: a worker that reads only its share does not touch most files.
type Lazy struct {
	// Size is that of the file as it lies there, Version tells its states apart.
	Size    int64
	Version string
	name    string
	open    func(context.Context) (Source, error)

	mu     sync.Mutex // guards what follows
	opened Source     // nil until then
	habits Habits
}

// Habits are what only a scan of a whole text file tells about how to read it.
type Habits struct {
	// Quotes says that values may be quoted, where the job leaves that open.
	Quotes bool
}

// HabitsOf returns the habits of a source that has been scanned.
func HabitsOf(src Source) Habits {
	t, text := stored(src).(*textFile)
	return Habits{Quotes: text && t.dialect.syntax().quotes}
}

// NewLazy returns the source of a file that was found. Its readers wait in parked between the loads, and kept holds what was
// scanned of its text.
func NewLazy(in *storage.Files, found storage.File, d job.Data, s *schema.Schema, parked *Parked, kept *Kept) *Lazy {
	return &Lazy{name: found.Name, Size: found.Size, Version: found.Version, open: func(ctx context.Context) (Source, error) {
		files, err := prepare(ctx, in, d, []storage.File{found})
		if err != nil {
			return nil, err
		}
		if len(files) == 0 {
			return empty(found.Name), nil
		}
		files[0].parked, files[0].kept = parked, kept
		return Open(files[0], d, s)
	}}
}

// Ready returns a source that needs no opening as a Lazy.
func Ready(src Source, size int64) *Lazy { return &Lazy{name: src.Name(), Size: size, opened: src} }

// empty is a compressed part without rows.
type empty string

func (e empty) Name() string                                                { return string(e) }
func (empty) Scan(context.Context) ([]*Unit, error)                         { return nil, nil }
func (empty) Load(context.Context, *Unit, func(*cells.Records) error) error { return nil }

// Name implements Source.
func (l *Lazy) Name() string { return l.name }

// Opened opens the source, unless it is open.
func (l *Lazy) Opened(ctx context.Context) (Source, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opened == nil {
		src, err := l.open(ctx)
		if err != nil {
			return nil, err
		}
		l.opened = src
		l.apply()
	}
	return l.opened, nil
}

// Follow says what the scan of the file has found. The file is not being read.
func (l *Lazy) Follow(h Habits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.habits != h {
		l.habits = h
		l.apply()
	}
}

func (l *Lazy) apply() {
	if t, ok := stored(l.opened).(*textFile); ok && l.habits.Quotes {
		t.dialect.syntax().quotes = true
	}
}

// Scan implements Source.
func (l *Lazy) Scan(ctx context.Context) ([]*Unit, error) {
	src, err := l.Opened(ctx)
	if err != nil {
		return nil, err
	}
	return scanAs(ctx, src, l)
}

// Load implements Source.
func (l *Lazy) Load(ctx context.Context, u *Unit, consume func(*cells.Records) error) error {
	src, err := l.Opened(ctx)
	if err != nil {
		return err
	}
	return src.Load(ctx, u, consume)
}
