package iceberg

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
)

// The field ids of the columns of position deletes.
const (
	pathID     = 2147483546
	positionID = 2147483545
)

// scope is what a delete file applies to: a data file, a partition, or, as the zero value, the whole table.
type scope struct {
	file, partition string
}

func (p partition) scope() scope { return scope{partition: fmt.Sprint(p.spec, "/", p.folder)} }

// deleteIndex has the delete files of a snapshot.
type deleteIndex map[scope][]lib.ManifestEntry

func (x deleteIndex) add(e lib.ManifestEntry, p partition) {
	f := e.DataFile()
	of := p.scope()
	switch lowest := f.LowerBoundValues()[pathID]; {
	case f.ContentType() == lib.EntryContentData:
		return
	case f.ContentType() == lib.EntryContentEqDeletes && p.folder == "":
		of = scope{}
	case f.ReferencedDataFile() != nil:
		of = scope{file: *f.ReferencedDataFile()}
	case len(lowest) > 0 && bytes.Equal(lowest, f.UpperBoundValues()[pathID]):
		of = scope{file: string(lowest)}
	}
	x[of] = append(x[of], e)
}

// applyTo returns a data file with its deletes, by the rules of the specification's scan planning.
func (x deleteIndex) applyTo(data lib.ManifestEntry, p partition) *Stored {
	f := data.DataFile()
	s := &Stored{URI: f.FilePath(), Size: f.FileSizeBytes()}
	for _, e := range slices.Concat(x[scope{file: s.URI}], x[p.scope()], x[scope{}]) {
		switch d := e.DataFile(); {
		case e.SequenceNum() < data.SequenceNum():
		case d.ContentType() != lib.EntryContentEqDeletes:
			s.deletes = append(s.deletes, d)
		case e.SequenceNum() > data.SequenceNum():
			s.Unreadable = "it has equality deletes, which fathom does not apply: compact the table, for example in Spark with CALL system.rewrite_data_files(TABLE, options => map('rewrite-all', 'true'))"
		}
	}
	// A deletion vector includes all earlier position deletes.
	if i := slices.IndexFunc(s.deletes, isVector); i >= 0 {
		s.deletes = s.deletes[i : i+1]
	}
	for _, file := range append([]lib.DataFile{f}, s.deletes...) {
		if format := string(file.FileFormat()); !strings.EqualFold(format, string(lib.ParquetFile)) && !isVector(file) {
			s.Unreadable = unsupported("files in the format " + format)
		}
	}
	return s
}

func isVector(f lib.DataFile) bool { return f.ContentOffset() != nil && f.ContentSizeInBytes() != nil }

// vector tells the states of the file's deletes apart. Its cardinality is an upper bound.
func (s *Stored) vector() (v delta.Vector) {
	if len(s.deletes) == 0 {
		return v
	}
	names := sha256.New()
	for _, d := range s.deletes {
		fmt.Fprintln(names, d.FilePath())
		v.Cardinality += d.Count()
	}
	v.PathOrInlineDv = fmt.Sprintf("%.8x", names.Sum(nil))
	return v
}

// Deletes reads the delete files of one user of a table. A file of positions may serve many data files, so it is read only once.
type Deletes struct {
	// positions has a function for each such file.
	positions sync.Map
}

// Of returns the numbers of a file's deleted rows, or nil if there are none.
func (x *Deletes) Of(s *Stored, read Read) (*roaring.Bitmap, error) {
	all := roaring.New()
	for _, d := range s.deletes {
		rows, err := x.rowsIn(d, s.URI, read)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path.Base(d.FilePath()), err)
		}
		if rows != nil {
			all.Or(rows)
		}
	}
	if all.IsEmpty() {
		return nil, nil
	}
	return all, nil
}

// rowsIn returns the rows of a data file that one delete file has.
func (x *Deletes) rowsIn(d lib.DataFile, of string, read Read) (*roaring.Bitmap, error) {
	readFile := func(uri string, use func(io.ReaderAt, int64) error) error { return read(uri, d.FileSizeBytes(), use) }
	if isVector(d) {
		// The bytes are those of Delta Lake. Iceberg's size also counts the length before them and the checksum after them.
		v := delta.Vector{StorageType: "p", PathOrInlineDv: d.FilePath(), Offset: *d.ContentOffset(), SizeInBytes: *d.ContentSizeInBytes() - 8, Cardinality: d.Count()}
		return v.Rows(readFile)
	}
	once, _ := x.positions.LoadOrStore(d.FilePath(), sync.OnceValues(func() (byFile positions, err error) {
		byFile = positions{}
		return byFile, readFile(d.FilePath(), byFile.read)
	}))
	byFile, err := once.(func() (positions, error))()
	return byFile[of], err
}

// positions are the deleted rows of data files, by their URIs.
type positions map[string]*roaring.Bitmap

// batchRows is how many position deletes are decoded at a time.
const batchRows = 4096

func (p positions) read(in io.ReaderAt, size int64) (err error) {
	defer guard(&err)
	mapping := []parquet.Mapped{{Name: "file", ID: pathID, Stored: []string{"file_path"}}, {Name: "row", ID: positionID, Stored: []string{"pos"}}}
	file, err := parquet.OpenMapped(in, size, mapping)
	if err != nil {
		return err
	}
	if len(file.Columns) != 2 || file.Columns[0].Name != "file" {
		return errors.New("it does not have the columns file_path and pos")
	}
	reader := file.Reader([]int{0, 1}, false)
	for lo := int64(0); lo < file.NumRows(); {
		arrays, err := reader.Read(in, lo, int(min(batchRows, file.NumRows()-lo)))
		if err != nil {
			return err
		}
		lo += int64(arrays[0].Len())
		for i := range arrays[1].Len() {
			row, ok := numberAt(arrays[1], i)
			if !ok {
				return errors.New("its positions are not all numbers")
			}
			if row < 0 || row > math.MaxUint32 {
				return fmt.Errorf("it deletes the row %d, which no file has", row)
			}
			uri := delta.TextAt(arrays[0], i)
			if p[uri] == nil {
				p[uri] = roaring.New()
			}
			p[uri].Add(uint32(row))
		}
	}
	return nil
}

// numberAt returns an element of a column of integers, which is a dictionary if the file has one.
func numberAt(a arrow.Array, i int) (n int64, ok bool) {
	if a.IsNull(i) {
		return 0, false
	}
	switch a := a.(type) {
	case *array.Dictionary:
		return numberAt(a.Dictionary(), a.GetValueIndex(i))
	case *array.Int64:
		return a.Value(i), true
	}
	return 0, false
}
