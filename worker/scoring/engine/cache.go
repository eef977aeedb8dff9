package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/scoring/internal/mapped"
	"github.com/fathom-train/fathom/worker/trained"
)

// ErrDamaged is wrapped by the errors of a model whose table cache is damaged. Opening the model again repairs the cache.
var ErrDamaged = mapped.ErrDamaged

func (l Loader) openCached(ctx context.Context, location string, dir mapped.Dir, before *tables) (*Model, error) {
	c := &cache{dir: dir, closed: make(chan struct{})}
	var all *trained.Models
	err := c.guard(func() (err error) {
		all, err = trained.OpenWith(ctx, location, c.openArtifact)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	m, err := l.newModel(ctx, location, all, before, c)
	if err == nil {
		c.tending.Go(c.tend)
	}
	return m, err
}

// cache has the mapped files of one model. It is nil if the model is in memory.
type cache struct {
	dir     mapped.Dir
	files   []*mapped.File
	damage  atomic.Pointer[error]
	closed  chan struct{}
	tending sync.WaitGroup
}

func (c *cache) open(ctx context.Context, content mapped.Content) (*mapped.File, error) {
	f, err := c.dir.Open(ctx, content)
	if err != nil {
		return nil, err
	}
	c.files = append(c.files, f)
	return f, nil
}

// openArtifact copies compact tables into the cache as they are. Opening them passes over all their rows, so all are checked.
func (c *cache) openArtifact(ctx context.Context, location string) (*artifact.Artifact, error) {
	done := func() {}
	defer func() { done() }()
	return artifact.OpenUnread(ctx, location, func(file artifact.File, fetch func(io.Writer) error) ([]byte, error) {
		f, err := c.open(ctx, mapped.Content{Key: file.SHA256, Bytes: int(file.Bytes),
			Write: func(to io.WriterAt, _ string) error { return fetch(io.NewOffsetWriter(to, 0)) }})
		if err != nil {
			return nil, err
		}
		f.CheckAll()
		done()
		done = f.ReadAhead()
		return f.Bytes, nil
	})
}

// guard calls a function that reads the tables. After the first damage it trusts none of the files: it removes them, and fails at once.
func (c *cache) guard(read func() error) error {
	if c == nil {
		return read()
	}
	if err := c.damaged(); err != nil {
		return err
	}
	err := mapped.Guard(read)
	if !errors.Is(err, ErrDamaged) {
		return err
	}
	var kept error
	for _, f := range c.files {
		kept = cmp.Or(kept, f.Discard())
	}
	if kept != nil {
		err = fmt.Errorf("%w; delete the files in %s, because this process cannot: %w", err, c.dir.Path, kept)
	}
	if c.damage.CompareAndSwap(nil, new(err)) {
		c.dir.Log.Error("a model cannot score until its table cache is built again", "error", err)
	}
	return err
}

func (c *cache) damaged() error {
	if c == nil || c.damage.Load() == nil {
		return nil
	}
	return *c.damage.Load()
}

// Damaged returns an error once the model has found its table cache damaged. It then scores nothing more.
func (m *Model) Damaged() error { return m.cache.damaged() }

// tend removes unused files while the model is open, and when it is closed. Not at once: after a restart, they may be opened next.
func (c *cache) tend() {
	for open := true; open; c.dir.Sweep() {
		select {
		case _, open = <-c.closed:
		case <-time.After(time.Minute):
		}
		for _, f := range c.files {
			f.Refresh()
		}
	}
}

func (c *cache) close() (err error) {
	if c == nil {
		return nil
	}
	close(c.closed)
	c.tending.Wait()
	for _, f := range c.files {
		err = errors.Join(err, f.Close())
	}
	return err
}
