package storage

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestTables(t *testing.T) {
	const head = `{"protocol": {"minReaderVersion": 1}}` + "\n" + `{"metaData": {"schemaString": "{}", "partitionColumns": ["day"]}}` + "\n"
	add := func(path string, written int) string {
		return fmt.Sprintf(`{"add": {"path": %q, "modificationTime": %d, "partitionValues": {"day": "one"}}}`+"\n", path, written)
	}
	const masked = `{"add": {"path": "a.parquet", "deletionVector": {"storageType": "u", "pathOrInlineDv": "aB00000000000000000001", "sizeInBytes": 34, "cardinality": 1}}}`
	const vectorFile = "masked/aB/deletion_vector_00000000-0000-0000-0000-000000000001.bin"
	const row7 = "\x01\x00\x00\x00\x22\xd1\xd3\x39\x64\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
		"\x3a\x30\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\x07\x00\xb8\xe7\x22\x72"
	dir, s := t.TempDir(), newStore(t)
	for name, text := range map[string]string{
		"all/delta/_delta_log/00000000000000000000.json": head + add("day=1/old.parquet", 1) + add("day=1/z.parquet", 1),
		"all/delta/_delta_log/00000000000000000001.json": add("day=1/a.parquet", 2) + `{"remove": {"path": "day=1/old.parquet"}}`,
		"all/delta/day=1/old.parquet":                    "1",
		"all/delta/day=1/z.parquet":                      "1",
		"all/delta/day=1/a.parquet":                      "1",
		"all/delta/day=1/uncommitted.parquet":            "1",
		"random/_delta_log/00000000000000000000.json":    head + add("x7/new.parquet", 1) + `{"remove": {"path": "aB/old.parquet"}}`,
		"random/aB/old.parquet":                          "1",
		"random/x7/new.parquet":                          "1",
		"random/export/own.parquet":                      "1",
		"masked/_delta_log/00000000000000000000.json":    head + masked,
		"masked/a.parquet":                               "1",
		vectorFile:                                       row7,
		"all/plain.parquet":                              "1",
		"partial/_delta_log/00000000000000000000.json":   head + add("lost.parquet", 1),
		"empty/_delta_log/00000000000000000000.json":     head,
		"iceberg/metadata/v1.metadata.json":              "{}",
		"iceberg/data/day=1/a.parquet":                   "1",
		"hudi/.hoodie/1.deltacommit":                     "{}",
		"hudi/.hoodie/2.deltacommit":                     "{}",
		"hudi/day=1/a.parquet":                           "1",
	} {
		write(t, filepath.Join(dir, name), []byte(text))
		s.put("data/"+name, []byte(text))
	}
	files := newFiles(t, NewCache(t.TempDir(), 0))
	for _, root := range []string{dir, "s3://clicks/data" + s.url} {
		found, err := files.Find(t.Context(), root, "masked", false)
		if err != nil {
			t.Fatal(err)
		}
		if rows, err := files.deleted(t.Context(), &found[0]); err != nil || rows.String() != "{7}" {
			t.Errorf("deleted in %s: %v, %v", root, rows, err)
		}
		for name, want := range map[string]string{
			"all":                                 "z.parquet a.parquet plain.parquet",
			"all/delta":                           "z.parquet a.parquet",
			"random/*/*.parquet":                  "new.parquet",
			"random/export":                       "own.parquet",
			"all/delta/*":                         "z.parquet a.parquet",
			"all/delta/day=1":                     "z.parquet a.parquet",
			"all/delta/*/*.parquet":               "z.parquet a.parquet",
			"all/delta/day=1/uncommitted.parquet": "uncommitted.parquet",
		} {
			found, err := files.Find(t.Context(), root, name, false)
			if got := strings.Join(names(found), " "); err != nil || got != want {
				t.Fatalf("%s in %s: %q, %v, want %q", name, root, got, err, want)
			}
			if f := found[0]; f.Table != nil && fmt.Sprint(f.Partitions) != "[{day one false}]" {
				t.Errorf("%s in %s: partitions %v", name, root, f.Partitions)
			}
		}
		for name, want := range map[string]string{
			"all/delta/day=1/old.parquet": "no longer part of the Delta Lake table",
			"random/aB/old.parquet":       "no longer part",
			"partial":                     `"lost.parquet" is missing`,
			"empty":                       "without rows",
			"iceberg":                     "iceberg: is an Iceberg table",
			"iceberg/data":                "iceberg: is an Iceberg table",
			"hudi":                        "hudi: is a Hudi table",
			"hudi/day=1":                  "hudi: is a Hudi table",
		} {
			if _, err := files.Find(t.Context(), root, name, false); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s in %s: %v, want %q", name, root, err, want)
			}
		}
	}
}

func TestVectorsStayInTheStoreOfTheirTable(t *testing.T) {
	f := File{inTable: "x7/a.parquet"}
	f.at.Scheme, f.at.Bucket, f.at.Path = "s3", "clicks", "table/x7/a.parquet"
	for name, want := range map[string]string{
		"aB/v.bin": "table/aB/v.bin", "s3a://clicks/a%20b/v.bin": "a b/v.bin", "abfss://clicks@account/v.bin": "v.bin",
		"s3://other/v.bin": "", "file:///v.bin": "", "/v.bin": "",
	} {
		if got, ok := f.vectorPath(name); ok != (want != "") || ok && got != want {
			t.Errorf("%s: %q, %v", name, got, ok)
		}
	}
}
