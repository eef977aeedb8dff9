// Package mapped keeps a directory of immutable files that processes build once, map into memory and share.
//
// A file has its content, padded to whole pages, and then a checksum for each page. A page is checked when it is first
// needed, so the time to open a file does not depend on its size.
package mapped

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fathom-train/fathom/ps/filelock"
)

// ErrDamaged is wrapped by errors about a file that is not what was written.
var ErrDamaged = errors.New("the table cache is damaged")

const pageBytes = 4096

func pagesOf(size int) int { return (size + pageBytes - 1) / pageBytes }

func fileBytes(size int) int64 { return int64(pagesOf(size)) * (pageBytes + 4) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksums depend on the name of their file and on the number of the page, so a page in the wrong place is noticed.
type checksums uint32

func checksumsOf(path string) checksums {
	return checksums(crc32.Checksum([]byte(filepath.Base(path)), castagnoli))
}

func (c checksums) of(number int, page []byte) uint32 {
	return crc32.Update(uint32(c)+uint32(number), castagnoli, page)
}

// File is a mapped file. It is safe for concurrent use.
type File struct {
	// Bytes is the content. Read it within Guard, and only after Check or Need.
	Bytes []byte

	file      *os.File // its shared lock keeps Sweep away
	all, sums []byte
	checksums checksums
	checked   []atomic.Uint32 // a bit for each page
	wrong     atomic.Bool     // a checksum has failed
}

// open maps a file with so many bytes of content, and checks the first page.
func open(path string, size int) (_ *File, err error) {
	f := &File{checksums: checksumsOf(path)}
	if f.file, err = os.Open(path); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()
	if err := filelock.TryRLock(f.file); err != nil {
		return nil, err
	}
	if info, err := f.file.Stat(); err != nil {
		return nil, err
	} else if info.Size() != fileBytes(size) {
		return nil, fmt.Errorf("%w: %s has %d bytes instead of %d", ErrDamaged, path, info.Size(), fileBytes(size))
	}
	if f.all, err = unix.Mmap(int(f.file.Fd()), 0, int(fileBytes(size)), unix.PROT_READ, unix.MAP_SHARED); err != nil {
		return nil, fmt.Errorf("map %s into memory: %w", path, err)
	}
	_ = unix.Madvise(f.all, unix.MADV_RANDOM) // advice only: without it the kernel reads ahead
	f.Bytes, f.sums, f.checked = f.all[:size], f.all[pagesOf(size)*pageBytes:], make([]atomic.Uint32, pagesOf(size)/32+1)
	f.Refresh()
	return f, Guard(func() error { f.Check(0); return nil })
}

// Guard calls a function that reads Files. It returns ErrDamaged if a checksum is wrong or a page cannot be read.
func Guard(read func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch p := recover().(type) {
		case nil:
		case damage:
			err = p.error
		case interface{ Addr() uintptr }:
			err = fmt.Errorf("%w: a file was cut short, or its disk has failed", ErrDamaged)
		default:
			panic(p)
		}
	}()
	return read()
}

// damage is the panic that Guard turns into an error. A failing disk panics too, so readers need no second way to fail.
type damage struct{ error }

// Check verifies the page of an offset, unless that has been done.
func (f *File) Check(offset int) {
	if page := uint(offset) / pageBytes; f.checked[page/32].Load()>>(page%32)&1 == 0 {
		f.verify(int(page))
	}
}

func (f *File) verify(page int) {
	if f.checksums.of(page, f.all[page*pageBytes:][:pageBytes]) != binary.LittleEndian.Uint32(f.sums[4*page:]) {
		f.wrong.Store(true)
		panic(damage{fmt.Errorf("%w: page %d of %s does not match its checksum", ErrDamaged, page, f.file.Name())})
	}
	f.checked[page/32].Or(1 << (page % 32))
}

// CheckAll verifies all pages.
func (f *File) CheckAll() {
	defer f.ReadAhead()()
	for at := 0; at < len(f.Bytes); at += pageBytes {
		f.Check(at)
	}
}

// ReadAhead suits a pass over the whole file, until done is called.
func (f *File) ReadAhead() (done func()) {
	_ = unix.Madvise(f.all, unix.MADV_SEQUENTIAL) // advice only
	return func() { _ = unix.Madvise(f.all, unix.MADV_RANDOM) }
}

// Need looks at the clock after at most timedItems. If they took less than diskTime, none came from the disk.
const (
	timedItems = 64
	diskTime   = 40 * time.Microsecond
)

var (
	started     = time.Now()
	majorFaults atomic.Int64
)

// waitedForDisk reports whether a page fault has done so since the last call.
func waitedForDisk() bool {
	var u unix.Rusage
	return unix.Getrusage(unix.RUSAGE_SELF, &u) != nil || majorFaults.Swap(int64(u.Majflt)) != int64(u.Majflt)
}

// Need brings items of an array into memory and checks them. The array begins at an offset, and negative items are skipped.
//
// Page faults read one page after the other. So as soon as the disk is involved, all remaining pages are requested at once.
// Doing that always would cost a system call for each item.
func (f *File) Need(offset, itemBytes int, items []int32) {
	var before time.Duration
	for n := 2; len(items) > 2; n = min(2*n, timedItems) {
		now := time.Since(started)
		if before > 0 && now-before > diskTime && waitedForDisk() {
			f.request(offset, itemBytes, items)
			break
		}
		n = min(n, len(items))
		f.touch(offset, itemBytes, items[:n])
		before, items = now, items[n:]
	}
	f.touch(offset, itemBytes, items)
}

// touch has a result so that the compiler keeps its loads.
//
//go:noinline
func (f *File) touch(offset, itemBytes int, items []int32) (sum byte) {
	for _, item := range items { // a loop of its own, so that its loads overlap
		sum += f.Bytes[offset+int(max(item, 0))*itemBytes]
	}
	for _, item := range items {
		first := offset + int(item)*itemBytes
		for at := first; item >= 0 && at < first+itemBytes; at = at&^(pageBytes-1) + pageBytes {
			f.Check(at)
		}
	}
	return sum
}

func (f *File) request(offset, itemBytes int, items []int32) {
	for _, item := range items {
		if at := offset + int(item)*itemBytes; item >= 0 {
			_ = unix.Madvise(f.all[at&^(os.Getpagesize()-1):at+itemBytes], unix.MADV_WILLNEED) // advice only
		}
	}
}

// Refresh marks the file as used, and has its pages checked again, because they may have been read from the disk again.
func (f *File) Refresh() {
	_ = os.Chtimes(f.file.Name(), time.Time{}, time.Now()) // the disk may be read-only; the lock protects the file anyway
	for i := range f.checked {
		f.checked[i].Store(0)
	}
}

// Discard removes the file from its directory, unless another process has replaced it. It stays mapped. One with a wrong
// checksum is emptied first: otherwise its mappings would keep the disk space that its successor needs.
func (f *File) Discard() error {
	own, err := f.file.Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(f.file.Name())
	if err == nil && os.SameFile(own, named) {
		if f.wrong.Load() {
			_ = os.Truncate(f.file.Name(), 0) // if this fails, the space is freed later
		}
		err = os.Remove(f.file.Name())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Close unmaps the file.
func (f *File) Close() (err error) {
	if f.all != nil {
		err = unix.Munmap(f.all)
	}
	return errors.Join(err, f.file.Close())
}
