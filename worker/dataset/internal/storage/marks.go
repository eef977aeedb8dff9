package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A writer's folder also holds files that are no longer, or not yet, part of its table. Its marks say which are. They count in
// this order: the log of Delta Lake, the folders of Hudi and Iceberg, the log of a Spark stream, the commits of Databricks, and
// the working folder of a Hadoop job. Only the first has a say about a file that was named by itself.

// followMarks leaves of the files those that their writers have committed, and refuses those of which that is not known.
func (w *walk) followMarks() error {
	if err := w.applyDelta(); err != nil {
		return err
	}
	var kept []match
	byFolder := map[string]*commits{}
	for _, m := range w.found {
		if m.Table != nil || m.Named {
			kept = append(kept, m)
			continue
		}
		folder := path.Dir(m.slashed())
		c, ok := byFolder[folder]
		if !ok {
			c = &commits{walk: w, folder: folder}
			byFolder[folder] = c
		}
		counts, err := c.counts(&m)
		if err != nil {
			return err
		}
		if counts {
			kept = append(kept, m)
		} else {
			w.uncommitted++
		}
	}
	w.found = kept
	return w.findIdleWriters()
}

// upTo returns a folder and those above it, up to the first for which last is true, or to the top.
func upTo(folder string, last func(string) bool) (all []string) {
	for ; !last(folder) && folder != path.Dir(folder); folder = path.Dir(folder) {
		all = append(all, folder)
	}
	return append(all, folder)
}

func isPartition(folder string) bool { return strings.Contains(path.Base(folder), "=") }

// outputFolders returns those that a job may have been told to write to if its files are in a folder. It adds only partitions.
func outputFolders(folder string) []string {
	return upTo(folder, func(f string) bool { return !isPartition(f) })
}

// checkOtherTables refuses a file in the folder of a table whose current files the folder does not tell.
func (w *walk) checkOtherTables(m *match) error {
	for _, folder := range upTo(path.Dir(m.slashed()), func(string) bool { return false }) {
		fault, err := w.icebergAround(folder, m)
		if fault == nil && err == nil && path.Ext(m.at.Path) == ".parquet" && !isPartition(folder) {
			fault, err = w.hudiIn(folder)
		}
		if err != nil {
			return err
		}
		if fault != nil {
			return fault
		}
	}
	return nil
}

// hudiWrite matches the files in which Hudi's timeline notes that a write was asked for, is under way, or is complete.
var hudiWrite = regexp.MustCompile(`^(?:timeline/)?(\d+)[_\d]*(\.[a-z]*commit)?(\.requested|\.inflight)?$`)

// hudiIn returns a fault if a folder is a Hudi table, unless that has had only one write, which is complete.
func (w *walk) hudiIn(folder string) (*Fault, error) {
	timeline, err := w.list(path.Join(folder, ".hoodie"))
	complete := map[string]bool{}
	for _, m := range timeline {
		if write := hudiWrite.FindStringSubmatch(m.inside); write != nil {
			complete[write[1]] = complete[write[1]] || write[2] != "" && write[3] == ""
		}
	}
	for _, done := range complete {
		if !done || len(complete) > 1 {
			return &Fault{w.location(folder).Name(), "is a Hudi table, whose files may hold rows that were deleted, replaced or not committed: " +
				`export it to Parquet first, for example in Spark with spark.read.format("hudi").load(TABLE).write.parquet(FOLDER)`}, nil
		}
	}
	return nil, err
}

// icebergAround returns a fault if a file lies below a folder that has the data or the metadata of an Iceberg table.
func (w *walk) icebergAround(folder string, m *match) (*Fault, error) {
	inData := path.Base(folder) == "data" && slices.Contains([]string{".parquet", ".orc", ".avro", ".puffin"}, path.Ext(m.at.Path))
	if !inData && path.Base(folder) != metadataFolder {
		return nil, nil
	}
	root := path.Dir(folder)
	metadata, err := w.list(path.Join(root, metadataFolder))
	if errors.Is(err, fs.ErrPermission) { // many a folder is called data, and has a stranger beside it
		return nil, nil
	}
	if !slices.ContainsFunc(metadata, func(m match) bool { return metadataFile.MatchString(m.inside) }) {
		return nil, err
	}
	name := "FILE.metadata.json"
	if slices.ContainsFunc(metadata, func(m match) bool { return m.inside == versionHint }) {
		name = versionHint
	}
	return &Fault{w.location(root).Name(), fmt.Sprintf("is an Iceberg table, whose folder also holds rows that were deleted, compacted or not committed: "+
		"name it by its catalog, as in iceberg://CATALOG/NAMESPACE.TABLE, or by its current metadata, as in %s",
		w.location(path.Join(root, metadataFolder, name)).Name())}, nil
}
