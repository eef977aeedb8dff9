package artifact

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/newfile"
)

// Beside an artifact in a bucket may lie what has changed since the one before it, so that whoever has
// that one copies less:
//
//	models/000012/manifest.json ...
//	models/000012/changes/changes.json ...

// ChangesDir is the folder of an artifact that has them.
const ChangesDir = "changes"

// ErrNoChanges says that an artifact has no changes beside it.
var ErrNoChanges = errors.New("no changes lie beside the model")

// StoreChanges puts what has changed since the artifact at before beside the one at a location, of which
// dir is a copy. It returns nil where that would save less than half.
func StoreChanges(ctx context.Context, dir, location, before string) (c *Changes, err error) {
	since, err := OpenAt(ctx, before)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, since.Close()) }()
	to, err := Open(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	temporary, remove, err := newfile.TempDir()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, remove()) }()
	changes := filepath.Join(temporary, ChangesDir)
	c, err = WriteChanges(ctx, changes, since, to)
	if err != nil || 2*c.Bytes() > bytesOf(to.Manifest.files()) {
		return nil, err
	}
	b, err := checkpoint.Open(ctx, checkpoint.Join(location, ChangesDir))
	if err != nil {
		return nil, err
	}
	return c, storeFiles(ctx, b, changes, c.files(), ChangesName)
}

// OpenNext is OpenAt for who has an earlier artifact: it copies only what lies beside the one at the
// location as changes since that one, and makes the rest of since. The error wraps ErrNoChanges where
// there are none, and ErrOtherModel where they are since another one. An incremental artifact is opened as by OpenSharing.
func OpenNext(ctx context.Context, location string, since *Artifact) (*Artifact, error) {
	if m, err := ManifestAt(ctx, location); err == nil && m.Incremental() { // what is wrong shows below
		return OpenSharing(ctx, location, since)
	}
	return openTemporary(nil, false, func(dir string) (err error) {
		changes, remove, err := newfile.TempDir()
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, remove()) }()
		c, err := fetchChanges(ctx, location, changes, since)
		if err != nil {
			return err
		}
		return c.apply(ctx, dir, since, changes)
	})
}

// fetchChanges copies the changes beside an artifact, if they make it of since.
func fetchChanges(ctx context.Context, location, dir string, since *Artifact) (c *Changes, err error) {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return nil, err
	}
	beside, err := checkpoint.Open(ctx, checkpoint.Join(location, ChangesDir))
	if err != nil {
		return nil, err
	}
	// To a role that may not list, S3 answers 403 for a missing file. A real refusal shows when the whole model is copied.
	if err := fetchFile(ctx, beside, dir, ChangesName); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil, ErrNoChanges
	} else if err != nil {
		return nil, err
	}
	if c, err = ReadChanges(dir); err != nil {
		return nil, err
	}
	if err := c.fits(since); err != nil {
		return nil, err
	}
	if err := fetchFile(ctx, b, dir, ManifestName); err != nil {
		return nil, err
	}
	whole, err := ReadManifest(dir)
	if err != nil {
		return nil, err
	}
	makes, err := versionOf(&c.Model)
	if err != nil {
		return nil, err
	}
	if want, err := versionOf(whole); err != nil || makes != want {
		return nil, errors.Join(err, fmt.Errorf("%w: they make step %d with hash %s, not the one that they lie beside", ErrOtherModel, makes.Step, makes.StateHash))
	}
	return c, fetchFiles(ctx, beside, dir, c.files())
}
