package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/diskspace"
	"github.com/fathom-train/fathom/ps/filelock"
)

// Cache keeps copies of data in a directory, which processes may share. It has a folder
// per file; who uses the file holds a lock in its folder, which ends with the process,
// so that the room of all others can be had at any time. Nothing in it is missed when it
// is deleted. The directory may have other files too, which are neither counted nor deleted.
type Cache struct {
	dir string
	// limit bounds the bytes in dir; 0 is half of what the disk has for it.
	limit int64

	mu sync.Mutex
	// used is what dir holds as far as is known: what the last look found, and the fresh
	// bytes that this process has written since.
	used, fresh int64
	// looked is when that was, full when it last found no room.
	looked, full time.Time
}

// looksShare is how much of the limit a process may write before it looks again what
// others have written.
const looksShare = 64

// part ends the names of files that are being written.
const part = ".part"

// lockName is the file in a folder that its users lock. On NFS the lock of a directory would hold for one machine only.
const lockName = "lock"

// openLock opens the lock of a folder. NFS wants it open for writing.
func openLock(dir string) (*os.File, error) {
	return os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE, 0o600)
}

// folderName matches the names of the cache's folders: the results of key, and the folders of Scratch and HandOver.
var folderName = regexp.MustCompile(`^((` + handOverPrefix + `)?[0-9a-f]{32}|` + scratchPrefix + `[0-9]+)$`)

// madeByCache reports whether the cache has made a folder. Other programs name folders by hashes too, so it must also have the lock.
func madeByCache(dir string) bool {
	if !folderName.MatchString(filepath.Base(dir)) {
		return false
	}
	lock, err := os.Lstat(filepath.Join(dir, lockName))
	return err == nil && lock.Mode().IsRegular() && lock.Size() == 0
}

// NewCache returns the cache in a directory, which is made when it is needed. A limit of
// 0 is half of what is free there, the cache's own files counted as free.
func NewCache(dir string, limit int64) *Cache { return &Cache{dir: dir, limit: limit} }

// DefaultDir is a folder of the user's caches, or of temporary files where there is no
// home.
func DefaultDir() string {
	const name = "fathom-data"
	if dir, err := os.UserCacheDir(); err == nil {
		dir = filepath.Join(dir, name)
		if os.MkdirAll(dir, 0o700) == nil {
			return dir
		}
	}
	return filepath.Join(os.TempDir(), name+"-"+strconv.Itoa(os.Getuid()))
}

// folder is what the cache has of one file.
type folder struct {
	cache *Cache
	dir   string
	lock  *os.File
}

// folder takes the folder of a key into use.
func (c *Cache) folder(key string) (*folder, error) {
	f := &folder{cache: c, dir: filepath.Join(c.dir, key)}
	fail := func(err error) (*folder, error) {
		return nil, fmt.Errorf("the cache of data in %s cannot be used: %w", c.dir, err)
	}
	for {
		if err := os.MkdirAll(f.dir, 0o700); err != nil {
			return fail(err)
		}
		lock, err := openLock(f.dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue // its room was needed just now
		}
		if err != nil {
			return fail(err)
		}
		if err := filelock.RLock(lock); err != nil {
			return fail(errors.Join(err, lock.Close()))
		}
		if same(lock, lock.Name()) {
			f.lock = lock
			now := time.Now()
			return f, os.Chtimes(f.dir, now, now)
		}
		lock.Close()
	}
}

// same reports whether an open file still has its name.
func same(f *os.File, path string) bool {
	open, err := f.Stat()
	named, err2 := os.Stat(path)
	return err == nil && err2 == nil && os.SameFile(open, named)
}

func (f *folder) close() error { return f.lock.Close() }

// lockPause is how long a writer waits before it asks again whether another one is done.
const lockPause = 10 * time.Millisecond

// make returns the file of a name, which write makes unless it is there. One process
// writes at a time, the others wait and take what it made. What a killed one has left is
// rewritten.
func (f *folder) make(ctx context.Context, name string, find func() (*os.File, error), write func(*os.File) (as string, err error)) (*os.File, error) {
	path := filepath.Join(f.dir, name+part)
	for {
		if made, err := find(); made != nil || err != nil {
			return made, err
		}
		out, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, fmt.Errorf("write to the cache of data: %w", err)
		}
		err = filelock.TryLock(out)
		if err == nil && same(out, path) {
			return f.write(out, path, write)
		}
		out.Close()
		if err != nil && !errors.Is(err, filelock.ErrLocked) {
			return nil, fmt.Errorf("write to the cache of data: %w", err)
		}
		if !ctxtime.Sleep(ctx, lockPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// write has the locked file written and gives it its name.
func (f *folder) write(out *os.File, path string, write func(*os.File) (string, error)) (*os.File, error) {
	err := out.Truncate(0)
	var as string
	if err == nil {
		as, err = write(out)
	}
	if err == nil {
		err = os.Rename(path, filepath.Join(f.dir, as))
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(path), out.Close())
	}
	return out, nil
}

// room reports whether n bytes more may be written, and makes room for them where it can:
// files that nobody uses go, those not used for longest first.
func (c *Cache) room(n int64) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.looked.IsZero() && c.fresh+n <= c.limit/looksShare && c.used+n <= c.limit {
		c.used, c.fresh = c.used+n, c.fresh+n
		return true, nil
	}
	if time.Since(c.full) < time.Second {
		return false, nil // looking takes time, too
	}
	if err := c.look(n); err != nil {
		return false, err
	}
	if c.used+n > c.limit {
		c.full = time.Now()
		return false, nil
	}
	c.used, c.fresh = c.used+n, n
	return true, nil
}

// giveBack undoes room for n bytes that were not written.
func (c *Cache) giveBack(n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used, c.fresh = max(0, c.used-n), max(0, c.fresh-n)
}

// look counts what there is and deletes until n bytes more fit, if it can. mu is held.
func (c *Cache) look(n int64) error {
	type idle struct {
		dir  string
		size int64
		used time.Time
	}
	var all []idle
	entries, err := os.ReadDir(c.dir)
	if err != nil {
		return fmt.Errorf("the cache of data cannot be used: %w", err)
	}
	c.used, c.fresh, c.looked = 0, 0, time.Now()
	for _, e := range entries {
		info, err := e.Info()
		dir := filepath.Join(c.dir, e.Name())
		if err != nil || !e.IsDir() || !madeByCache(dir) {
			continue // deleted meanwhile, or not ours
		}
		one := idle{dir: dir, size: sizeOf(dir), used: info.ModTime()}
		c.used += one.size
		all = append(all, one)
	}
	if c.limit == 0 {
		free, _ := diskspace.Free(c.dir) // a disk of unknown size counts as full
		c.limit = max(1, (int64(free)+c.used)/2)
	}
	if c.used+n <= c.limit {
		return nil
	}
	slices.SortFunc(all, func(a, b idle) int { return a.used.Compare(b.used) })
	for _, old := range all {
		if c.used+n <= c.limit-c.limit/8 {
			break
		}
		if removeFolder(old.dir) {
			c.used -= old.size
		}
	}
	return nil
}

// sizeOf counts the bytes of a folder, and deletes what killed processes have not
// finished.
func sizeOf(dir string) (n int64) {
	files, _ := os.ReadDir(dir) // one that is deleted meanwhile has no size
	for _, f := range files {
		if strings.HasSuffix(f.Name(), part) && removePart(filepath.Join(dir, f.Name())) {
			continue
		}
		if info, err := f.Info(); err == nil {
			n += info.Size()
		}
	}
	return n
}

// unused takes the lock of a file, unless somebody has it.
func unused(f *os.File) bool {
	return filelock.TryLock(f) == nil && same(f, f.Name())
}

// removePart deletes a file unless somebody writes it.
func removePart(path string) bool {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return false
	}
	defer f.Close() // nothing was written
	return unused(f) && os.Remove(path) == nil
}

// removeFolder deletes a folder unless somebody uses it. The lock goes last, so that whoever makes a new one finds
// nothing that is about to go.
func removeFolder(dir string) bool {
	lock, err := openLock(dir)
	if err != nil {
		return false
	}
	defer syscall.Rmdir(dir) // it fails if a new user has come
	defer lock.Close()       // nothing was written
	if !unused(lock) {
		return false
	}
	files, err := os.ReadDir(dir)
	for _, f := range files {
		if f.Name() != lockName {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, f.Name())))
		}
	}
	return err == nil && os.Remove(lock.Name()) == nil
}

// ParseCache reads how a user names the cache: "DIR", "DIR,SIZE" or ",SIZE", where a size
// is a number of bytes or has a unit, as 200GB or 50GiB.
func ParseCache(s string) (*Cache, error) {
	dir, size, sized := strings.Cut(s, ",")
	var limit int64
	if sized {
		var err error
		if limit, err = parseSize(size); err != nil {
			return nil, err
		}
	}
	if dir == "" {
		dir = DefaultDir()
	}
	dir, err := filepath.Abs(dir)
	return NewCache(dir, limit), err
}

func parseSize(s string) (int64, error) {
	digits := strings.TrimRight(s, "KMGTiB ")
	unit, ok := map[string]int64{"": 1, "B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
		"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40}[strings.TrimSpace(s[len(digits):])]
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil || !ok || n <= 0 || n > (1<<62)/unit {
		return 0, fmt.Errorf("%q is not a size such as 200GB", s)
	}
	return n * unit, nil
}
