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

// ErrOutside is the error for a location that an Allowlist does not cover.
var ErrOutside = errors.New("is outside of the places that this job may use")

// Allowlist has the folders and URLs that a submitter's job may use, so that it cannot reach the files of others with the
// cluster's own rights. A nil Allowlist allows everything.
type Allowlist struct {
	// Read may only be read. Write may be read and written.
	Read, Write []string
}

type allowlistKey struct{}

// Confine returns a context under which data, checkpoints and models are reached only within the listed folders and URLs.
// An empty list confines nothing.
func Confine(ctx context.Context, places interface {
	GetRead() []string
	GetWrite() []string
}) context.Context {
	a := &Allowlist{Read: places.GetRead(), Write: places.GetWrite()}
	if len(a.Read)+len(a.Write) == 0 {
		return ctx
	}
	return a.Around(ctx)
}

// Around returns a context that carries the allowlist.
func (a *Allowlist) Around(ctx context.Context) context.Context {
	return context.WithValue(ctx, allowlistKey{}, a)
}

// AllowlistOf returns the allowlist of a context, or nil.
func AllowlistOf(ctx context.Context) *Allowlist {
	a, _ := ctx.Value(allowlistKey{}).(*Allowlist)
	return a
}

// Check fails unless a location may be read, or written. The error does not tell where a link leads.
func (a *Allowlist) Check(l Location, write bool) error {
	if a == nil {
		noteUnconfined(l)
		return nil
	}
	_, _, err := a.find(l, write)
	return err
}

// Open is os.Open for a path that may be read. No symbolic link leads out of the listed folders, even if it is made during the call.
func (a *Allowlist) Open(path string) (*os.File, error) {
	if a == nil {
		noteUnconfined(Location{Scheme: "file", Path: path})
		return os.Open(path)
	}
	place, below, err := a.find(Location{Scheme: "file", Path: path}, false)
	if err != nil {
		return nil, err
	}
	if below == "" {
		return os.Open(place)
	}
	return os.OpenInRoot(place, below)
}

// noteUnconfined lets an operator, and a test, check in the debug log that no submitter's file is opened without an allowlist.
func noteUnconfined(l Location) {
	if slog.Default().Enabled(context.Background(), slog.LevelDebug) {
		slog.Debug("a file is reached without an allowlist", "location", l.Name())
	}
}

// find returns the real path of the listed folder or URL that contains a location, and the location's path below it.
func (a *Allowlist) find(l Location, write bool) (place, below string, err error) {
	places := a.Write
	if !write {
		places = slices.Concat(a.Read, a.Write)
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
