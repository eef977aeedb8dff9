package checkpoint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
)

// Entry is one checkpoint of a bucket.
type Entry struct {
	Name     string    // folder
	Manifest *Manifest // nil when it cannot be used
	Err      error     // why not
	Pinned   bool      // see Pin
}

// List returns all checkpoints below the bucket's root, oldest first by run and
// step. A damaged manifest is an entry with its error. One that the store does not
// deliver fails the list, or an older checkpoint would pass for the newest.
func List(ctx context.Context, b Bucket) ([]Entry, error) {
	names, err := b.List(ctx, "")
	if err != nil {
		return nil, err
	}
	var all []Entry
	pinned := pinsAmong(names)
	for _, n := range names {
		folder, file := path.Split(n)
		if file != ManifestName {
			continue
		}
		e := Entry{Name: strings.TrimSuffix(folder, "/")}
		e.Pinned = pinned[e.Name]
		e.Manifest, e.Err = ReadManifest(ctx, b, e.Name)
		if errors.Is(e.Err, ErrNone) {
			continue // deleted meanwhile
		}
		if errors.As(e.Err, new(*bucket.Error)) {
			return nil, e.Err
		}
		if _, err := strconv.ParseUint(path.Base(folder), 10, 64); err != nil && folder != "" && errors.Is(e.Err, ErrDamaged) {
			continue // another thing with a manifest, as an artifact is: checkpoints are named by their step
		}
		all = append(all, e)
	}
	return all, nil
}

// Newest returns the sound checkpoint of the highest step of a run, and of several
// runs the one that was made last: clocks may be wrong, steps are not. Its error
// wraps ErrNone when there is none.
func Newest(ctx context.Context, b Bucket) (Entry, error) {
	all, err := List(ctx, b)
	if err != nil {
		return Entry{}, err
	}
	return newestOf(all)
}

// NewestIntact is Newest in a folder, for a job that is to go on: it reads the files too, and passes over checkpoints in which one is damaged.
func NewestIntact(ctx context.Context, dir string) (newest Entry, err error) {
	err = With(ctx, dir, func(b Bucket) error {
		all, err := List(ctx, b)
		for err == nil {
			if newest, err = newestOf(all); err != nil {
				return err
			}
			damage := new(Verifier).Verify(ctx, Join(dir, newest.Name))
			if !Lost(damage) {
				return damage
			}
			all[slices.Index(all, newest)].Err = damage
		}
		return err
	})
	return newest, err
}

func newestOf(all []Entry) (Entry, error) {
	sound := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return e.Err != nil })
	if len(sound) == 0 {
		if len(all) > 0 {
			return Entry{}, fmt.Errorf("none of %d checkpoints can be read, the last because of: %w", len(all), all[len(all)-1].Err)
		}
		return Entry{}, ErrNone
	}
	furthest := map[string]Entry{}
	for _, e := range sound {
		if known, ok := furthest[e.Manifest.Run]; !ok || e.Manifest.Step > known.Manifest.Step {
			furthest[e.Manifest.Run] = e
		}
	}
	return slices.MaxFunc(slices.Collect(maps.Values(furthest)), func(x, y Entry) int {
		return cmp.Or(x.Manifest.Created.Compare(y.Manifest.Created), cmp.Compare(x.Name, y.Name))
	}), nil
}

// Delete removes a checkpoint, or all below a folder: manifests first, so that none exists
// any more when anything of it is missing.
func Delete(ctx context.Context, b Bucket, name string) error {
	if d, ok := b.(directory); ok && d.isLink(name) {
		return d.Delete(ctx, name) // what somebody has linked here is not ours to delete
	}
	return DeleteExcept(ctx, b, name, func(string) bool { return false })
}

// contents returns what there is to delete below a folder: its files, and the objects that stand for it and for its
// folders, ascending.
func contents(ctx context.Context, b Bucket, folder string) (files, folders []string, err error) {
	switch b := b.(type) {
	case object:
		return b.contents(ctx, folder)
	case directory:
		files, err = b.list(ctx, folder, false)
	default:
		files, err = b.List(ctx, folder)
	}
	return files, nil, err
}

// DeleteExcept deletes all files below a folder that are neither kept nor pinned. Manifests go first: a checkpoint loses nothing before
// it ceases to exist. Folders go last and from the inside out, because Azure refuses to delete one that is not empty.
func DeleteExcept(ctx context.Context, b Bucket, folder string, keep func(name string) bool) error {
	files, folders, err := contents(ctx, b, folder)
	if err != nil {
		return err
	}
	var manifests, others []string
	pinned := pinsAmong(files)
	for _, name := range files {
		switch {
		case keep(name) || pinned.cover(name):
			folders = slices.DeleteFunc(folders, func(f string) bool { return strings.HasPrefix(name, strings.TrimSuffix(f, "/")+"/") })
		case path.Base(name) == ManifestName:
			manifests = append(manifests, name)
		default:
			others = append(others, name)
		}
	}
	folders = slices.DeleteFunc(folders, func(f string) bool { return keep(path.Join(f, ManifestName)) }) // it is being written
	slices.Reverse(folders)
	var errs []error
	for _, names := range [][]string{manifests, others, folders} {
		for _, name := range names {
			err := b.Delete(ctx, name)
			if errors.As(err, new(*bucket.Error)) && !errors.Is(err, fs.ErrPermission) {
				return err // every further file would wait as long for the store
			}
			errs = append(errs, err)
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

// Prune deletes the checkpoints of a run that are not wanted any more, and what
// is left of attempts: all files in folders of steps below the newest wanted one
// that are named by no wanted manifest.
func Prune(ctx context.Context, b Bucket, run string, wanted []uint64) error {
	if len(wanted) == 0 {
		return nil
	}
	kept := map[string]bool{}
	for _, step := range wanted {
		folder := Name(run, step)
		m, err := ReadManifest(ctx, b, folder)
		if err != nil {
			return fmt.Errorf("prune: %w", err) // nothing is deleted beside a damaged one
		}
		kept[folder] = true // if it is a link
		kept[path.Join(folder, ManifestName)], kept[folder+"/search/"] = true, true
		for _, f := range m.Files {
			kept[path.Join(folder, f.Name)] = true
		}
	}
	newest := Name(run, slices.Max(wanted))
	return DeleteExcept(ctx, b, run, func(name string) bool { return kept[name] || kept[path.Dir(name)+"/"] || path.Dir(name) > newest })
}

// Present fails unless all files are there that the manifest names. Their content is
// not looked at.
func Present(ctx context.Context, b Bucket, m *Manifest) error {
	folder := m.Name()
	if m.Incremental() {
		folder = ""
	}
	names, err := b.List(ctx, folder)
	if err != nil {
		return err
	}
	for _, f := range m.Files {
		for _, file := range f.chain(m.Name()) {
			if _, found := slices.BinarySearch(names, file.Name); !found {
				return damaged(file.Name, "it is gone")
			}
		}
	}
	return nil
}

// OpenFile opens a shard's file of a checkpoint. Its size and checksum are
// compared at its end: the read that would be io.EOF fails instead. So do all once ctx has ended.
func OpenFile(ctx context.Context, b Bucket, f File) (io.ReadCloser, error) {
	name := path.Clean(f.Name)
	r, err := b.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return &checked{ctx: ctx, name: name, file: f, r: r, sum: sha256.New()}, nil
}

// checked reads a file and compares it with the manifest.
type checked struct {
	ctx  context.Context
	name string
	file File
	r    io.ReadCloser
	sum  hash.Hash
	n    int64
}

func (c *checked) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err // a replica that is closed must not read a large shard to its end
	}
	n, err := c.r.Read(p)
	c.n += int64(n)
	c.sum.Write(p[:n])
	if err == io.EOF {
		if c.n != c.file.Bytes {
			return n, damaged(c.name, "it has %d bytes, the manifest says %d", c.n, c.file.Bytes)
		}
		if got := hex.EncodeToString(c.sum.Sum(nil)); got != c.file.SHA256 {
			return n, damaged(c.name, "its SHA-256 is %s, the manifest says %s", got, c.file.SHA256)
		}
	}
	return n, err
}

// Close closes the file.
func (c *checked) Close() error { return c.r.Close() }

// AtEnd fails unless a file of OpenFile ends here, as the manifest says.
func AtEnd(r io.Reader) error {
	n, err := io.Copy(io.Discard, r)
	if err == nil && n > 0 {
		return fmt.Errorf("%w: %d bytes behind the end of the shard", ErrDamaged, n)
	}
	return err
}
