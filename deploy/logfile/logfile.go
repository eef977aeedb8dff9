// Package logfile appends to a log file, and rotates it by its size.
package logfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// Options say how a log is kept.
type Options struct {
	// MaxBytes is the size that a file does not exceed, unless a single write is larger.
	MaxBytes int64
	// Backups is how many rotated files are kept, at least one. PATH.1 is the newest.
	Backups int
	Perm    fs.FileMode
	// Sync makes each write durable before it returns, and needs a regular file.
	Sync bool
}

// File is a rotating log. One goroutine at a time may use it.
type File struct {
	path    string
	options Options
	file    *os.File
	size    int64
}

// Open continues the log at path, or creates it.
func Open(path string, o Options) (*File, error) {
	l := &File{path: path, options: o}
	if err := l.open(); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *File) open() error {
	f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, l.options.Perm)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && l.options.Sync && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", l.path)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.file = f
	l.size = info.Size()
	return nil
}

// Write appends b to one file. If the rotation fails, b goes into the file that is open, and the error is returned.
func (l *File) Write(b []byte) (int, error) {
	var rotation error
	if l.size > 0 && l.size+int64(len(b)) > l.options.MaxBytes {
		rotation = l.rotate()
	}
	n, err := l.file.Write(b)
	l.size += int64(n)
	if l.options.Sync {
		err = errors.Join(err, l.file.Sync())
	}
	return n, errors.Join(rotation, err)
}

func (l *File) rotate() error {
	for age := l.options.Backups - 1; age >= 0; age-- {
		if err := os.Rename(l.name(age), l.name(age+1)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("rotate log: %w", err)
		}
	}
	full := l.file
	if err := l.open(); err != nil {
		return fmt.Errorf("rotate log: %w", err)
	}
	return full.Close()
}

// name returns the path of the file that has been rotated age times.
func (l *File) name(age int) string {
	if age == 0 {
		return l.path
	}
	return fmt.Sprintf("%s.%d", l.path, age)
}

// Close closes the open file.
func (l *File) Close() error { return l.file.Close() }
