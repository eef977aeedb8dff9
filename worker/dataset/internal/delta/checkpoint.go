package delta

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
)

// The columns of a checkpoint that are read. Writers leave out those of features that they lack.
const (
	addPath        = "add.path"
	addPartition   = "add.partitionValues"
	addTime        = "add.modificationTime"
	vectorType     = "add.deletionVector.storageType"
	vectorPath     = "add.deletionVector.pathOrInlineDv"
	vectorOffset   = "add.deletionVector.offset"
	vectorSize     = "add.deletionVector.sizeInBytes"
	vectorRows     = "add.deletionVector.cardinality"
	sidecarPath    = "sidecar.path"
	removePath     = "remove.path"
	readerVersion  = "protocol.minReaderVersion"
	readerFeatures = "protocol.readerFeatures"
	schemaString   = "metaData.schemaString"
	partitionBy    = "metaData.partitionColumns"
	configuration  = "metaData.configuration"
)

// batchRows is how many rows of a checkpoint are decoded at a time.
const batchRows = 4096

// checkpoint applies a checkpoint in Parquet, or one of its parts or sidecars.
func (s *state) checkpoint(in io.ReaderAt, size int64) error {
	file, err := parquet.Open(in, size)
	if err != nil {
		return err
	}
	var numbers []int
	for i, c := range file.Columns {
		switch c.Name {
		case addPath, addPartition, addTime, vectorType, vectorPath, vectorOffset, vectorSize, vectorRows,
			sidecarPath, removePath, readerVersion, readerFeatures, schemaString, partitionBy, configuration:
			if c.Unsupported != "" {
				return errors.New("column " + c.Name + " has the type " + c.Unsupported)
			}
			numbers = append(numbers, i)
		}
	}
	if len(numbers) == 0 {
		if slices.ContainsFunc(file.Columns, func(c parquet.Column) bool { return c.Name == "txn" || c.Name == "domainMetadata" }) {
			return nil // a part that only concerns writers
		}
		return errors.New("it has none of the columns of a checkpoint")
	}
	reader := file.Reader(numbers, false)
	for lo := int64(0); lo < file.NumRows(); {
		arrays, err := reader.Read(in, lo, int(min(batchRows, file.NumRows()-lo)))
		if err != nil {
			return err
		}
		lo += int64(arrays[0].Len())
		r := row{columns: map[string]arrow.Array{}}
		for i, a := range arrays {
			r.columns[file.Columns[numbers[i]].Name] = a
		}
		for r.at = 0; r.at < arrays[0].Len(); r.at++ {
			// The tombstones of a checkpoint remove nothing: one may be of a file that is there with a deletion vector.
			if p := r.text(removePath); p != "" {
				s.Removed[(&fileAction{Path: p}).path()] = true
			}
			s.apply(r.action())
		}
	}
	return nil
}

// row is a row of a checkpoint.
type row struct {
	columns map[string]arrow.Array
	at      int
}

func (r row) action() (a action) {
	if p := r.text(addPath); p != "" {
		a.Add = &fileAction{Path: p, PartitionValues: r.pairs(addPartition), ModificationTime: r.number(addTime)}
		a.Add.DeletionVector = Vector{r.text(vectorType), r.text(vectorPath), r.number(vectorOffset), r.number(vectorSize), r.number(vectorRows)}
	}
	if p := r.text(sidecarPath); p != "" {
		a.Sidecar = &fileAction{Path: p}
	}
	if v := r.number(readerVersion); v != 0 {
		a.Protocol = &protocol{MinReaderVersion: v, ReaderFeatures: r.list(readerFeatures, 0)}
	}
	if schema := r.text(schemaString); schema != "" {
		a.MetaData = &metadata{SchemaString: schema, PartitionColumns: r.list(partitionBy, 0), Configuration: r.pairs(configuration)}
	}
	return a
}

func (r row) text(column string) string { return TextAt(r.columns[column], r.at) }

func (r row) number(column string) int64 {
	n, _ := strconv.ParseInt(r.text(column), 10, 64) // 0 for null
	return n
}

// list returns the elements of a list; of a map, the keys for part 0 and the values for part 1.
func (r row) list(column string, part int) (texts []string) {
	l, ok := r.columns[column].(array.ListLike)
	if !ok {
		return nil
	}
	elements := l.ListValues()
	if pairs, ok := elements.(*array.Struct); ok {
		elements = pairs.Field(part)
	}
	for lo, hi := l.ValueOffsets(r.at); lo < hi; lo++ {
		texts = append(texts, TextAt(elements, int(lo)))
	}
	return texts
}

func (r row) pairs(column string) map[string]string {
	pairs, values := map[string]string{}, r.list(column, 1)
	for i, key := range r.list(column, 0) {
		pairs[key] = values[i]
	}
	return pairs
}

// TextAt returns a copy of a value as text, which is empty for null and for a column that is not there.
func TextAt(a arrow.Array, i int) string {
	if a == nil || a.IsNull(i) {
		return ""
	}
	switch a := a.(type) {
	case *array.Dictionary:
		return TextAt(a.Dictionary(), a.GetValueIndex(i))
	case *array.Binary:
		return string(a.Value(i))
	}
	return strings.Clone(a.ValueStr(i))
}
