package iceberg

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/compute/parallel"
)

// manifestsAtOnce is how many are fetched at a time.
const manifestsAtOnce = 8

// readEntries returns the live data and delete files of a snapshot.
func readEntries(list string, read Read) ([]lib.ManifestEntry, error) {
	var manifests []lib.ManifestFile
	if err := decode(read, list, 0, func(in *bufio.Reader) (err error) {
		manifests, err = lib.ReadManifestList(in)
		return err
	}); err != nil {
		return nil, err
	}
	each, err := parallel.Map(len(manifests), manifestsAtOnce, func(i int) (entries []lib.ManifestEntry, err error) {
		m := manifests[i]
		err = decode(read, m.FilePath(), m.Length(), func(in *bufio.Reader) (err error) {
			entries, err = readManifest(m, in)
			return err
		})
		// A manifest that is cut off between two blocks is a sound Avro file.
		if want := int(m.AddedDataFiles() + m.ExistingDataFiles()); err == nil && len(entries) < want {
			err = fmt.Errorf("its manifest %q has %d of its %d files: copy it again", m.FilePath(), len(entries), want)
		}
		return entries, err
	})
	return slices.Concat(each...), err
}

func decode(read Read, uri string, size int64, use func(*bufio.Reader) error) error {
	err := read(uri, size, func(in io.ReaderAt, size int64) (err error) {
		defer guard(&err)
		return use(bufio.NewReader(io.NewSectionReader(in, 0, size)))
	})
	if err != nil {
		return fmt.Errorf("its manifest %q cannot be read: %w", path.Base(uri), err)
	}
	return nil
}

// readManifest returns the live entries of a manifest. It skips the statistics of data files, which are most of its bytes. The
// bounds of a delete file may tell the one data file that it applies to.
func readManifest(m lib.ManifestFile, in *bufio.Reader) (entries []lib.ManifestEntry, err error) {
	mended, err := withContent(in, m.ManifestContent().String())
	if err != nil {
		return nil, err
	}
	reader, err := lib.NewManifestReaderWithProjection(m, mended, lib.ManifestEntryProjection{IncludePruningStats: m.ManifestContent() == lib.ManifestContentDeletes})
	if err != nil {
		return nil, err
	}
	defer reader.Close() // read only
	for {
		e, err := reader.ReadEntry()
		if err == io.EOF {
			return entries, nil
		}
		if err != nil {
			return nil, err
		}
		if e.Status() != lib.EntryStatusDELETED {
			entries = append(entries, e)
		}
	}
}

// withContent returns a manifest whose header says that it has data, or deletes. Other readers believe the manifest list, so some
// writers get the header wrong, and the library would refuse it. The library still checks each entry.
func withContent(in *bufio.Reader, content string) (io.Reader, error) {
	const key = "content"
	header := make([]byte, len("Obj\x01"))
	if _, err := io.ReadFull(in, header); err != nil {
		return nil, err
	}
	// An Avro map is a series of blocks. Each begins with its number of pairs, and its size follows if that number is negative.
	addBlock := func(key, value []byte) {
		header = binary.AppendVarint(header, 1)
		header = append(binary.AppendVarint(header, int64(len(key))), key...)
		header = append(binary.AppendVarint(header, int64(len(value))), value...)
	}
	for {
		pairs, err := binary.ReadVarint(in)
		if pairs < 0 && err == nil {
			pairs = -pairs
			_, err = binary.ReadVarint(in)
		}
		if err != nil {
			return nil, err
		}
		if pairs == 0 {
			addBlock([]byte(key), []byte(content))
			return io.MultiReader(bytes.NewReader(append(header, 0)), in), nil
		}
		for range pairs {
			name, nameErr := readBytes(in)
			value, err := readBytes(in)
			if nameErr != nil || err != nil {
				return nil, errors.Join(nameErr, err)
			}
			if string(name) != key {
				addBlock(name, value)
			}
		}
	}
}

// readBytes reads a value of Avro's type bytes. A damaged length takes no more memory than the file has bytes.
func readBytes(in *bufio.Reader) ([]byte, error) {
	n, err := binary.ReadVarint(in)
	if err != nil {
		return nil, err
	}
	value, err := io.ReadAll(io.LimitReader(in, n))
	if err == nil && int64(len(value)) != n {
		return nil, errors.New("its header is damaged")
	}
	return value, err
}
