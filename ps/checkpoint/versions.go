package checkpoint

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// DataVersion is the version of a Delta Lake or Iceberg table that a job has read.
type DataVersion struct {
	// Table is named as in the job, without a partition or a version.
	Table   string `json:"table"`
	Version string `json:"version"`
}

// snapshotBytesMax bounds the JSON of a job's list of files, which may come from any checkpoint.
const snapshotBytesMax = 256 << 20

// DataVersionsOf returns those in the list of a job's files, which is Manifest.Snapshot.
func DataVersionsOf(snapshot []byte) (all []DataVersion, err error) {
	if len(snapshot) == 0 {
		return nil, nil
	}
	var listed struct {
		Tables []struct{ Name, At string } `json:"?version"`
	}
	r, err := gzip.NewReader(bytes.NewReader(snapshot))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, snapshotBytesMax)).Decode(&listed)
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of the job's files: %w", err)
	}
	for _, t := range listed.Tables {
		if v := (DataVersion{t.Name, t.At}); !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all, nil
}
