package artifact

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/internal/durable"
)

// A model store is a folder, on disk or in a bucket, that has one artifact per model and a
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

// nameBytesMax bounds the name of a model.
const nameBytesMax = 255

// MoveNewest moves the pointer of a store to the model that choose returns, given the current model or "". No other move comes
// between the two, and choose may be called several times. For a withdrawn model, the pointer names its replacement.
func MoveNewest(ctx context.Context, place string, choose func(current string) (string, error)) error {
	return checkpoint.Update(ctx, place, NewestName, func(write func([]byte) error) error {
		named, err := Newest(ctx, place)
		if err != nil && !noPointer(place, err) {
			return err
		}
		name, err := InUse(ctx, place, named)
		if err == nil {
			name, err = choose(name)
		}
		if err == nil {
			name, err = InUse(ctx, place, name)
		}
		if err != nil || name == named {
			return err
		}
		if err := wantArtifact(ctx, checkpoint.Join(place, name)); err != nil {
			return fmt.Errorf("name the newest model in %s: %w", place, err)
		}
		if dir := localPath(place); dir != "" {
			if err := link(dir, name); !errors.Is(err, errNoLinks) {
				return err
			}
		}
		return write([]byte(name + "\n"))
	})
}

// noPointer reports whether an error of Newest means that the store's pointer is missing or names nothing. The next model sets it.
func noPointer(place string, err error) bool { return absent(place, err) || errors.Is(err, errName) }

// errNoLinks says that a volume refuses symbolic links, as SMB shares and mounted buckets do, each with another error.
var errNoLinks = errors.New("no symbolic link can be made")

// symlink is replaced by tests.
var symlink = os.Symlink

// link replaces the symbolic link in a directory.
func link(dir, name string) error {
	temporary := filepath.Join(dir, "."+NewestName+".tmp-"+rand.Text())
	if symlink(name, temporary) != nil {
		return errNoLinks
	}
	if err := durable.Move(temporary, filepath.Join(dir, NewestName), nil); err != nil {
		return errors.Join(err, os.RemoveAll(temporary))
	}
	return nil
}

// Newest returns the name in the pointer of a store; the error wraps fs.ErrNotExist when there is
// no pointer. A link made by hand may also be a path that leads out of the store.
func Newest(ctx context.Context, place string) (string, error) {
	if dir := localPath(place); dir != "" {
		if target, err := os.Readlink(filepath.Join(dir, NewestName)); err == nil {
			return nameIn(dir, target), nil
		}
	}
	name, err := readName(ctx, place, NewestName)
	if errors.Is(err, syscall.EISDIR) { // such as a working directory of that name
		return "", fmt.Errorf("%s is a folder, and no pointer: %w", checkpoint.Join(place, NewestName), fs.ErrNotExist)
	}
	return name, err
}

// nameIn shortens the target of a link in dir to a plain name, if it is an entry of dir.
func nameIn(dir, target string) string {
	above, name := filepath.Split(filepath.Clean(target))
	if !filepath.IsAbs(above) {
		above = filepath.Join(dir, above)
	}
	x, errX := os.Stat(above)
	y, errY := os.Stat(dir)
	if errX == nil && errY == nil && os.SameFile(x, y) {
		return name
	}
	return target
}

// Pointer selects a model of a store. Which one that is may change at any time.
type Pointer struct {
	Store string
	// Label is a label of the store, or NewestName.
	Label string
}

// PointerAt returns the pointer that a location stands for: STORE or STORE/newest for the newest model, STORE/LABEL
// for a labelled one, and the location of a Line for that line's. It returns nil if the location is an artifact, and an error that
// wraps ErrNone if it is none of these.
func PointerAt(ctx context.Context, location string) (*Pointer, error) {
	if line := LineAt(location); line.Label != "" {
		if _, err := Newest(ctx, line.Store); err == nil {
			return line.Pointer(ctx)
		}
	}
	above, last := checkpoint.Split(location, 1)
	var aboveErr error
	if last == NewestName { // before the link is followed, which would bypass withdrawals
		if _, aboveErr = Newest(ctx, above); aboveErr == nil {
			return &Pointer{above, NewestName}, nil
		}
	}
	err := wantArtifact(ctx, location)
	// To a role that may not list, S3 answers 403 for a manifest that is not there. The pointer may be readable.
	refused := errors.Is(err, fs.ErrPermission)
	if !refused && !errors.Is(err, ErrNone) {
		return nil, err
	}
	_, newestErr := Newest(ctx, location)
	if newestErr == nil {
		return &Pointer{location, NewestName}, nil
	}
	if aboveErr != nil && !errors.Is(aboveErr, fs.ErrNotExist) { // the location is meant as a pointer, and cannot be read as one
		newestErr = aboveErr
	}
	if !absent(location, newestErr) && !(refused && errors.Is(newestErr, fs.ErrPermission)) {
		return nil, newestErr
	}
	if labels, err := Labels(ctx, above); err == nil && labels[last] != "" { // any folder may be above, with any labels.json
		return &Pointer{above, last}, nil
	}
	if refused {
		return nil, fmt.Errorf("%s has neither a model nor a pointer to the %s that may be read: %w", location, NewestName, err)
	}
	if errors.Is(newestErr, fs.ErrPermission) {
		return nil, newestErr
	}
	return nil, fmt.Errorf("%s: %w, and no pointer to the %s", location, ErrNone, NewestName)
}

// Model returns the name of the model that the pointer stands for now. It is never a withdrawn one.
func (p *Pointer) Model(ctx context.Context) (name string, err error) {
	if p.Label == NewestName {
		name, err = Newest(ctx, p.Store)
	} else {
		var labels map[string]string
		labels, err = Labels(ctx, p.Store)
		if name = labels[p.Label]; err == nil && name == "" {
			err = fmt.Errorf("%s has no label %s", p.Store, p.Label)
		}
	}
	if err != nil {
		return "", err
	}
	return InUse(ctx, p.Store, name)
}

// Locate finds the artifact that a location stands for: the one that is there, or the one that its
// pointer selects (see PointerAt). The location returned stays that artifact's when the pointer moves on; should it be
// gone when it is opened, because newer ones have replaced it, Locate finds the next. The error
// wraps ErrNone when there is none.
func Locate(ctx context.Context, location string) (string, error) {
	p, err := PointerAt(ctx, location)
	if err != nil {
		return "", err
	}
	if p == nil {
		return fixed(location)
	}
	name, err := p.Model(ctx)
	if err != nil {
		return "", err
	}
	at, err := ModelAt(ctx, p.Store, name)
	if err != nil {
		return "", fmt.Errorf("%s names %s: %w", checkpoint.Join(p.Store, p.Label), name, err)
	}
	return at, nil
}

// ModelAt returns the location of a store's model. The error is ErrNone if that has no manifest.
func ModelAt(ctx context.Context, place, name string) (string, error) {
	at := checkpoint.Join(place, name)
	if filepath.IsAbs(name) { // a link that somebody made by hand
		at = name
	}
	if err := wantArtifact(ctx, at); err != nil {
		return "", err
	}
	return fixed(at)
}

// fixed follows the links in a path of this machine.
func fixed(location string) (string, error) {
	if path := localPath(location); path != "" {
		return filepath.EvalSymlinks(path)
	}
	return location, nil
}

// wantArtifact returns ErrNone unless there is a manifest.
func wantArtifact(ctx context.Context, location string) error {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return err
	}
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

var errName = errors.New("is not the name of a model")

// checkName refuses what is not one element of a path, or hidden.
func checkName(name string) error {
	hidden := name == "" || name[0] == '.' || name == NewestName
	if hidden || len(name) > nameBytesMax || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == '/' || r == '\\' }) {
		return fmt.Errorf("%.40q %w", name, errName)
	}
	return nil
}
