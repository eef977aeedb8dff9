package dataset

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

const (
	// sparseLines is how many lines of a libsvm or libffm file tell which features it has.
	sparseLines = 100_000
	// sparseNamesMax bounds the names that are collected. More features than that are ids.
	sparseNamesMax = 8 * job.FieldsMax
)

// sparseColumns is Columns for libsvm and libffm files. It returns the columns of the job, the field numbers of libffm that the job
// lacks, and the features that only a field with their key would read, as paths such as *.77.
func sparseColumns(ctx context.Context, d job.Data, files []source.File) ([]string, error) {
	names := map[string]bool{}
	for _, column := range source.FieldColumns(d) {
		names[column] = true
	}
	holders := map[uint64]sparseHolder{}
	for _, f := range files {
		err := source.EachFeature(ctx, f, sparseLines, func(feature string) bool {
			first, rest, _ := strings.Cut(feature, ":")
			number, err := strconv.ParseUint(first, 10, 64)
			if err != nil { // a qid, or a bad record, which the training reports
				return true
			}
			h, known := holders[number]
			if !known {
				h = holderOf(d, number)
			}
			if len(holders) < sparseNamesMax {
				holders[number] = h
			}
			switch key, _, _ := strings.Cut(rest, ":"); {
			case h.whole:
			case d.Format == job.FormatLibSVM:
				names[h.column+"."+first] = true
			default:
				names[h.column+"."+key] = true
			}
			if !known {
				names[h.column] = true
			}
			return len(names) < sparseNamesMax
		})
		if err != nil {
			return nil, err
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}

// sparseHolder is the column that has a feature. whole says that it counts as one, and not key by key.
type sparseHolder struct {
	column string
	whole  bool
}

// holderOf returns that of a libsvm index, or of a field number of libffm.
func holderOf(d job.Data, number uint64) sparseHolder {
	h := sparseHolder{column: "*"}
	if d.Format != job.FormatLibSVM {
		h = sparseHolder{column: strconv.FormatUint(number, 10), whole: true}
	}
	for _, f := range d.Fields {
		if f.Crossed() || !source.Covers(f.Columns()[0])(number) {
			continue
		}
		if h = (sparseHolder{column: f.Columns()[0], whole: f.Key == ""}); h.whole {
			break
		}
	}
	return h
}
