package bucket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ErrOutside is the error of a location beyond a Fence.
var ErrOutside = errors.New("is outside of the places that this job may use")

// Fence confines a job to some folders and URLs. A nil Fence allows everything.
type Fence struct {
	// Read may only be read. Write may be read and written.
	Read, Write []string
}

type fenceKey struct{}

// Confine returns a context under which data, checkpoints and models are reached only within some places, unless there are none.
func Confine(ctx context.Context, places interface {
	GetRead() []string
	GetWrite() []string
}) context.Context {
	f := &Fence{Read: places.GetRead(), Write: places.GetWrite()}
	if len(f.Read)+len(f.Write) == 0 {
		return ctx
	}
	return f.Around(ctx)
}

// Around returns a context with the fence.
func (f *Fence) Around(ctx context.Context) context.Context {
	return context.WithValue(ctx, fenceKey{}, f)
}

// FenceOf returns the fence of a context, or nil.
func FenceOf(ctx context.Context) *Fence {
	f, _ := ctx.Value(fenceKey{}).(*Fence)
	return f
}

// Check fails unless a location may be read, or written. The error does not tell where a link leads.
func (f *Fence) Check(l Location, write bool) error {
	if f == nil {
		noteUnfenced(l)
		return nil
	}
	_, _, err := f.find(l, write)
	return err
}

// Open is os.Open within the fence. No link leads out, even if it is made during the call.
func (f *Fence) Open(path string) (*os.File, error) {
	if f == nil {
		noteUnfenced(Location{Scheme: "file", Path: path})
		return os.Open(path)
	}
	place, below, err := f.find(Location{Scheme: "file", Path: path}, false)
	if err != nil {
		return nil, err
	}
	if below == "" {
		return os.Open(place)
	}
	return os.OpenInRoot(place, below)
}

// noteUnfenced lets an operator, and a test, see that a cluster of submitters has no such access to their places.
func noteUnfenced(l Location) {
	if slog.Default().Enabled(context.Background(), slog.LevelDebug) {
		slog.Debug("a file is reached without a fence", "location", l.Name())
	}
}

// find returns the real path of the place that has a location, and the path from there.
func (f *Fence) find(l Location, write bool) (place, below string, err error) {
	places := f.Write
	if !write {
		places = slices.Concat(f.Read, f.Write)
	}
	path, err := l.realPath()
	if err != nil {
		return "", "", err
	}
	var away error
	for _, text := range places {
		p, err := Parse(text)
		if err != nil || !p.sameStore(l) || l.climbs() {
			continue
		}
		place, err := p.realPath()
		if err != nil {
			away = err
		} else if below, ok := strings.CutPrefix(path+"/", strings.TrimSuffix(place, "/")+"/"); ok {
			return place, strings.TrimSuffix(below, "/"), nil
		}
	}
	if away != nil {
		return "", "", away
	}
	return "", "", fmt.Errorf("%s %w, which are %q", l, ErrOutside, places)
}

// sameStore compares the settings too, because they choose the host and the credentials.
func (l Location) sameStore(other Location) bool {
	own, _ := url.ParseQuery(l.settings) // Parse has read them
	others, _ := url.ParseQuery(other.settings)
	return l.Scheme == other.Scheme && l.Bucket == other.Bucket && own.Encode() == others.Encode()
}

// climbs reports whether a path has the element "..". Some stores resolve that, also after escapes and backslashes.
func (l Location) climbs() bool {
	path := l.Path
	if l.Scheme != "file" {
		path = strings.NewReplacer("%2e", ".", "%2f", "/", "%5c", "/", `\`, "/", "__0x2e__", ".", "__0x2f__", "/", "__0x5c__", "/").Replace(strings.ToLower(path))
	}
	return slices.Contains(strings.Split(path, "/"), "..")
}

// realPath is absolute, and has no links as far as it exists. It fails in an outage.
func (l Location) realPath() (string, error) {
	if l.Scheme != "file" {
		return "/" + l.Path, nil
	}
	path, err := filepath.Abs(l.Path)
	if err != nil {
		return "", err
	}
	for rest := ""; ; path = filepath.Dir(path) {
		real, err := filepath.EvalSymlinks(path)
		if err == nil || Passing(err, false) || path == filepath.Dir(path) {
			return filepath.Join(real, rest), err
		}
		rest = filepath.Join(filepath.Base(path), rest)
	}
}
