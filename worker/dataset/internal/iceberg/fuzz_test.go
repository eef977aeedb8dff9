package iceberg

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// FuzzDamagedTable changes one byte of one file that a table needs. That may go unnoticed, but must not crash.
func FuzzDamagedTable(f *testing.F) {
	for i := range 40 {
		f.Add(i%2 == 0, uint(i/2), uint(i*211), byte(1+i))
	}
	f.Fuzz(func(t *testing.T, vectors bool, which, at uint, flip byte) {
		table := map[bool]string{true: "vectors", false: "positions"}[vectors]
		load := func(uri string) []byte {
			_, below, _ := strings.Cut(uri, "/shop/")
			text, _ := os.ReadFile(filepath.Join("../../testdata/iceberg", below)) // a damaged name gives an empty file
			if len(text) > 0 && uint(len(below))%7 == which%7 {
				text[at%uint(len(text))] ^= flip
			}
			return text
		}
		read := func(uri string, _ int64, use func(io.ReaderAt, int64) error) error {
			text := load(uri)
			return use(bytes.NewReader(text), int64(len(text)))
		}
		m, err := Parse(bytes.NewReader(load("/shop/" + table + "/metadata/v5.metadata.json")))
		if err != nil {
			return
		}
		found, err := m.Table(read)
		if err != nil {
			return
		}
		for name, file := range found.Files {
			if rows, err := new(Deletes).Of(found.Stored[name], read); err == nil && rows != nil && file.Vector.PathOrInlineDv == "" {
				t.Errorf("%s has deleted rows, and nothing tells a follower", name)
			}
		}
	})
}
