package export

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A place of models is a folder, on disk or in a bucket, that has one artifact per model and a
// pointer to the newest. An artifact never changes under its name, and no name is used twice, so
// that whoever serves looks at the pointer now and then and opens what has another name:
//
//	models/000011/manifest.json ...
//	models/000012/manifest.json ...
//	models/newest                   000012

// NewestName is the pointer: on disk a symbolic link, in a bucket an object with the name as text.
// A file with the text does on disk, too: it is what copying a bucket leaves, and what a volume without
// symbolic links gets.
const NewestName = "newest"

// runDir is where fathom run puts the artifact in its working directory.
const runDir = "artifact"

// nameBytesMax bounds the name of a model.
const nameBytesMax = 255

// SetNewest lets the pointer at a place name one of its artifacts, in one step.
func SetNewest(ctx context.Context, place, name string) error {
	err := checkName(name)
	if err == nil {
		err = wantArtifact(ctx, checkpoint.Join(place, name))
	}
	if err != nil {
		return fmt.Errorf("name the newest model in %s: %w", place, err)
	}
	if l, err := bucket.Parse(place); err == nil && l.Scheme == "file" {
		if err := link(filepath.FromSlash(l.Path), name); !errors.Is(err, errNoLinks) {
			return err
		}
	}
	b, err := checkpoint.Open(ctx, place)
	if err != nil {
		return err
	}
	err = b.Create(ctx, NewestName, func(w io.Writer) error {
		_, err := io.WriteString(w, name+"\n")
		return err
	})
	return errors.Join(err, b.Close())
}

// errNoLinks says that a volume refuses symbolic links, as SMB shares and mounted buckets do, each with another error.
var errNoLinks = errors.New("no symbolic link can be made")

// symlink is replaced by tests.
var symlink = os.Symlink

// link replaces the symbolic link in a directory.
func link(dir, name string) error {
	temporary := filepath.Join(dir, "."+NewestName+".tmp")
	if err := os.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) { // of a crash
		return err
	}
	if symlink(name, temporary) != nil {
		return errNoLinks
	}
	if err := os.Rename(temporary, filepath.Join(dir, NewestName)); err != nil {
		return err
	}
	return syncDir(dir)
}

// Newest is the name that the pointer at a place has; the error wraps fs.ErrNotExist when there is
// no pointer.
func Newest(ctx context.Context, place string) (string, error) {
	if l, err := bucket.Parse(place); err == nil && l.Scheme == "file" {
		if name, err := os.Readlink(filepath.Join(filepath.FromSlash(l.Path), NewestName)); err == nil {
			return name, nil
		}
	}
	b, err := checkpoint.Open(ctx, place)
	if err != nil {
		return "", err
	}
	defer b.Close() // read only
	r, err := b.Open(ctx, NewestName)
	if err != nil {
		return "", err
	}
	defer r.Close() // likewise
	text, err := io.ReadAll(io.LimitReader(r, nameBytesMax+2))
	if err != nil {
		return "", fmt.Errorf("read %s: %w", checkpoint.Join(place, NewestName), err)
	}
	name := strings.TrimSpace(string(text))
	if err := checkName(name); err != nil {
		return "", fmt.Errorf("%s: %w", checkpoint.Join(place, NewestName), err)
	}
	return name, nil
}

// Locate finds the artifact that a location means: the one that lies there, or the newest at a place
// of models. The location returned stays that artifact's when the pointer moves on; should it be
// gone when it is opened, because newer ones have replaced it, Locate finds the next. The error
// wraps ErrNone when there is none.
func Locate(ctx context.Context, location string) (string, error) {
	err := wantArtifact(ctx, location)
	if err == nil {
		return fixed(location)
	}
	// To a role that may not list, S3 answers 403 for a manifest that is not there. The pointer may be readable.
	refused := errors.Is(err, fs.ErrPermission)
	if !refused && !errors.Is(err, ErrNone) {
		return "", err
	}
	place := location
	if above, name := checkpoint.Split(location, 1); name == NewestName {
		place = above // the pointer itself
	}
	name, newestErr := Newest(ctx, place)
	if refused && (errors.Is(newestErr, fs.ErrNotExist) || errors.Is(newestErr, fs.ErrPermission)) {
		return "", fmt.Errorf("%s has neither a model nor a pointer to the %s that may be read: %w", location, NewestName, err)
	}
	if errors.Is(newestErr, fs.ErrNotExist) || errors.Is(newestErr, syscall.ENOTDIR) {
		if inside := checkpoint.Join(location, runDir); wantArtifact(ctx, inside) == nil {
			return "", fmt.Errorf("%s: %w, but there is one in %s", location, ErrNone, inside)
		}
		return "", fmt.Errorf("%s: %w, and no pointer to the %s", location, ErrNone, NewestName)
	}
	if newestErr != nil {
		return "", newestErr
	}
	newest := checkpoint.Join(place, name)
	if filepath.IsAbs(name) { // a link that somebody made by hand
		newest = name
	}
	if err := wantArtifact(ctx, newest); err != nil {
		return "", fmt.Errorf("%s names %s: %w", checkpoint.Join(place, NewestName), name, err)
	}
	return fixed(newest)
}

// fixed follows the links in a path of this machine.
func fixed(location string) (string, error) {
	if l, err := bucket.Parse(location); err == nil && l.Scheme == "file" {
		return filepath.EvalSymlinks(filepath.FromSlash(l.Path))
	}
	return location, nil
}

// wantArtifact returns ErrNone unless there is a manifest.
func wantArtifact(ctx context.Context, location string) error {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return err
	}
	defer b.Close() // read only
	r, err := b.Open(ctx, ManifestName)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return ErrNone
	}
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, r, 1<<20) // a connection is used again only if its answer was read
	if err == io.EOF {
		err = nil
	}
	return errors.Join(err, r.Close())
}

// checkName refuses what is not one element of a path, or hidden.
func checkName(name string) error {
	hidden := name == "" || name[0] == '.' || name == NewestName
	if hidden || len(name) > nameBytesMax || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == '/' || r == '\\' }) {
		return fmt.Errorf("%.40q is not the name of a model", name)
	}
	return nil
}
