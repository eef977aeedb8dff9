package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// ReadChanges reads the manifest of the changes in a directory.
func ReadChanges(dir string) (*Changes, error) {
	text, err := readText(nil, dir, ChangesName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no changes: there is no %s", dir, ChangesName)
	}
	if err != nil {
		return nil, err
	}
	c := new(Changes)
	if err = unseal(ChangesName, text, changesFormat, c); err == nil {
		err = c.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return c, nil
}

func (c *Changes) check() error {
	if err := c.Model.check(); err != nil {
		return err
	}
	if len(c.Tables) != len(c.Model.Tables) {
		return damaged("changes of %d tables, the model has %d", len(c.Tables), len(c.Model.Tables))
	}
	names := []string{ChangesName, c.Model.Dense.Name}
	for _, t := range c.Tables {
		for _, f := range []File{t.File, t.GoneFile} {
			if !f.named() || slices.Contains(names, f.Name) {
				return damaged("file %q of %d bytes is named", f.Name, f.Bytes)
			}
			names = append(names, f.Name)
		}
		if t.Rows < 0 || t.Gone < 0 {
			return damaged("%d rows and %d keys", t.Rows, t.Gone)
		}
	}
	return nil
}

// ApplyChanges writes the artifact that the changes make of since to dir, which must not exist:
// the same files, byte for byte, as a whole export of that model.
func ApplyChanges(ctx context.Context, dir string, since *Artifact, changes string) (*Manifest, error) {
	c, err := ReadChanges(changes)
	if err == nil {
		err = c.fits(since)
	}
	if err != nil {
		return nil, err
	}
	err = inOneStep(dir, func(temporary string) error { return c.apply(ctx, temporary, since, changes) })
	if err != nil {
		return nil, fmt.Errorf("apply changes %s to %s: %w", changes, dir, err)
	}
	return &c.Model, nil
}

// fits returns ErrOtherModel unless the changes apply to an artifact.
func (c *Changes) fits(since *Artifact) error {
	base, err := versionOf(since.Manifest)
	if err == nil && base.Manifest != c.Since.Manifest {
		err = fmt.Errorf("%w: they apply to step %d with hash %s, this one is of step %d with hash %s",
			ErrOtherModel, c.Since.Step, c.Since.StateHash, base.Step, base.StateHash)
	}
	return err
}

// apply writes the files of the new artifact to a directory.
func (c *Changes) apply(ctx context.Context, dir string, since *Artifact, changes string) error {
	for i, t := range c.Tables {
		if err := c.applyTable(ctx, dir, since.sharedTable(&c.Model, i), changes, i); err != nil {
			return fmt.Errorf("%s: %w", t.File.Name, err)
		}
	}
	if err := cmp.Or(copyFile(dir, changes, c.Model.Dense), c.Model.attach(ctx, dir, changes)); err != nil {
		return err
	}
	return c.Model.writeTo(dir)
}

// applyTable writes table number i of the new model out of the old table, which may be nil, and
// its changes.
func (c *Changes) applyTable(ctx context.Context, dir string, since *tableFile, changes string, i int) (err error) {
	want := c.Model.Tables[i]
	f, err := verify(nil, changes, c.Tables[i].File)
	if err != nil {
		return err
	}
	changed := &tableFile{schema: want.Schema, precision: c.Model.PrecisionOf(i), file: f}
	defer func() { err = errors.Join(err, changed.close()) }()
	if err := changed.index(c.Tables[i].Rows); err != nil {
		return err
	}
	gone, err := readKeys(nil, changes, c.Tables[i])
	if err != nil {
		return err
	}
	to, err := newTableWriter(dir, "table", want.Schema, changed.precision)
	if err != nil {
		return err
	}
	if want.File.Index == (Index{}) { // an earlier version may have written the changes
		to.index = nil
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, closed(to.file))
		}
	}()
	old := newCursor(since)
	upTo := func(k shard.Key, all bool) error { // the old rows below k that stay
		for ; old.ok && (all || old.key < k); old.next() {
			if len(gone) > 0 && gone[0] == old.key {
				gone = gone[1:]
			} else if err := to.add(old.key, old.row); err != nil {
				return err
			}
		}
		return errors.Join(old.err, ctx.Err())
	}
	err = newCursor(changed).each(func(k shard.Key, row []float32) error {
		if err := upTo(k, false); err != nil {
			return err
		}
		if old.ok && old.key == k {
			old.next()
		}
		return to.add(k, row)
	})
	if err = errors.Join(err, upTo(0, true)); err != nil {
		return err
	}
	got, err := to.finish()
	if err == nil && got.File != want.File {
		err = damaged("%d rows with SHA-256 %s come out, want %d with %s", got.Rows, got.File.SHA256, want.Rows, want.File.SHA256)
	}
	return err
}
