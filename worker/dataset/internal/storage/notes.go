package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"path/filepath"

	"github.com/zeebo/xxh3"
)

// noteName is the file in the folder of a note. Its checksum comes first.
const noteName = "note"

// Note returns what Keep has stored under a name; nil if it is not there, or damaged.
func (f *Files) Note(name string) []byte {
	b, err := os.ReadFile(filepath.Join(f.cache.dir, key(noteName, name, 0, ""), noteName))
	if err != nil || len(b) < 8 || binary.LittleEndian.Uint64(b) != xxh3.Hash(b[8:]) {
		return nil
	}
	return b[8:]
}

// Keep stores a note in the cache, if there is room.
func (f *Files) Keep(ctx context.Context, name string, note []byte) error {
	d, err := f.folder(key(noteName, name, 0, ""))
	if err != nil {
		return err
	}
	if bytes.Equal(f.Note(name), note) {
		return nil
	}
	if ok, err := f.cache.room(int64(len(note))); !ok || err != nil {
		return err
	}
	made, err := d.make(ctx, noteName, func() (*os.File, error) { return nil, nil }, func(out *os.File) (string, error) {
		_, err := out.Write(append(binary.LittleEndian.AppendUint64(nil, xxh3.Hash(note)), note...))
		return noteName, err
	})
	if err != nil {
		return err
	}
	return made.Close()
}
