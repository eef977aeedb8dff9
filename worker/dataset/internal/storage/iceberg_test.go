package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/iceberg"
)

// icebergDir has tables whose metadata say that they are in /tmp/warehouse/shop. Its README tells their history.
const icebergDir = "../../testdata/iceberg"

func icebergFiles(t *testing.T) map[string]string {
	texts := map[string]string{}
	if err := fs.WalkDir(os.DirFS(icebergDir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(icebergDir, name))
		texts[name] = string(text)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return texts
}

func TestIcebergTablesAreReadWhereTheyWereCopiedTo(t *testing.T) {
	texts := icebergFiles(t)
	texts["vectors/metadata/version-hint.text"] = "2" // its writer has died before it updated the hint
	for _, root := range everywhere(t, texts) {
		for _, table := range []string{"positions", "vectors"} {
			files := newFiles(t, NewCache(t.TempDir(), 0))
			name := table + "/metadata/version-hint.text/city=Lyon"
			found, err := files.Find(t.Context(), root, name, false)
			if err != nil || len(found) != 2 {
				t.Fatalf("%s in %s: %v, %v", name, root, found, err)
			}
			// A follower's job names the file alone.
			alone, err := files.Find(t.Context(), root, found[0].NameIn(root, name), false)
			if err != nil {
				t.Fatal(err)
			}
			contents, err := files.Prepare(t.Context(), append(alone, found[1]), Text{Binary: true})
			if err != nil || len(contents) != 2 || contents[0].Deleted.String() != "{0,2,3}" || contents[1].Deleted != nil {
				t.Errorf("%s in %s: %v, %v", name, root, contents, err)
			}
		}
		for name, want := range map[string]string{
			"equality/metadata/version-hint.text": "equality deletes",
			"vectors/metadata/v1.metadata.json":   "without rows",
			"vectors/metadata/*.metadata.json":    "name one of them",
			"vectors/metadata/v9.metadata.json":   "is missing",
			"vectors":                             "vectors/metadata/version-hint.text",
		} {
			if _, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(t.Context(), root, name, false); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s in %s: %v, want %q", name, root, err, want)
			}
		}
	}
}

func TestCatalogsKeepTheirTokenAndTheAllowlist(t *testing.T) {
	const token = "a-secret"
	metadata := icebergFiles(t)["vectors/metadata/v2.metadata.json"]
	catalog := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer "+token:
			http.Error(w, r.Header.Get("Authorization"), http.StatusUnauthorized)
		case r.URL.String() == "/api/v1/config?warehouse=w":
			fmt.Fprint(w, `{"overrides": {"prefix": "p"}}`)
		case r.URL.Path == "/api/v1/p/namespaces/eu\x1fshop/tables/clicks":
			fmt.Fprintf(w, `{"metadata": %s}`, metadata)
		case strings.HasSuffix(r.URL.Path, "/moved"):
			http.Redirect(w, r, "clicks", http.StatusFound)
		default:
			http.NotFound(w, r)
		}
	}))
	defer catalog.Close()
	for name, value := range map[string]string{"MY_LAKE": token, "OLD": token + "-old"} {
		t.Setenv("FATHOM_CATALOG_"+name+"_URI", catalog.URL+"/api")
		t.Setenv("FATHOM_CATALOG_"+name+"_WAREHOUSE", "w")
		t.Setenv("FATHOM_CATALOG_"+name+"_TOKEN", value)
	}
	allowlist := &bucket.Allowlist{Read: []string{"iceberg://my-lake", "iceberg://old", "iceberg://unknown"}}
	for name, want := range map[string]string{
		"iceberg://my-lake/eu.shop.clicks": ".avro " + bucket.ErrOutside.Error(),
		"iceberg://other/eu.shop.clicks":   "clicks " + bucket.ErrOutside.Error(),
		"iceberg://my-lake/eu.shop.moved":  "302",
		"iceberg://my-lake/eu.shop.views":  "check the names",
		"iceberg://my-lake/clicks":         "with its namespace",
		"iceberg://old/eu.shop.clicks":     "FATHOM_CATALOG_OLD_TOKEN",
		"iceberg://unknown/eu.shop.clicks": "FATHOM_CATALOG_UNKNOWN_URI",
	} {
		_, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(allowlist.Around(t.Context()), "", name, false)
		if !errors.As(err, new(*Fault)) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), token) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}

func TestAHintMayNameItsMetadataFile(t *testing.T) {
	const stem = "00005-0c8f1d0e-5a4b-4f0e-9d57-3d1f6a1b2c3d"
	texts := icebergFiles(t)
	texts["vectors/metadata/version-hint.text"] = stem
	texts["vectors/metadata/"+stem+".metadata.json"] = texts["vectors/metadata/v2.metadata.json"]
	for _, root := range everywhere(t, texts) {
		// The number at its start would lead to v5, which has a third file.
		if found, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(t.Context(), root, "vectors/metadata/version-hint.text", false); len(found) != 2 {
			t.Errorf("in %s: %d files, %v", root, len(found), err)
		}
	}
}

func TestRelativePathsAreFoundOnlyInTheNamedTable(t *testing.T) {
	named := bucket.Location{Scheme: "file", Path: "/copy/metadata/v1.metadata.json"}
	for _, c := range []struct{ location, list, file, want string }{
		{"./lake/t", "lake/t/metadata/snap.avro", "./lake/t/data/a.parquet", "/copy/data/a.parquet"},
		{"file://lake/t", "file://lake/t/metadata/snap.avro", "file://lake/t/data/a.parquet", "/copy/data/a.parquet"},
		{".", "metadata/snap.avro", "data/a.parquet", "/copy/data/a.parquet"},
		{".", "metadata/snap.avro", "/imported/a.parquet", "/imported/a.parquet"},
		{"s3a://lake/t/", "s3://lake/t/metadata/snap.avro", "s3n://lake/t/data/a.parquet", "/copy/data/a.parquet"},
		{"lake/t", "lake/t/metadata/snap.avro", "lake/other/a.parquet", ""},
	} {
		m, err := iceberg.Parse(strings.NewReader(fmt.Sprintf(
			`{"format-version": 2, "location": %q, "current-snapshot-id": 1, "snapshots": [{"snapshot-id": 1, "manifest-list": %q}]}`, c.location, c.list)))
		if err != nil {
			t.Fatal(err)
		}
		if at, err := locator(named, m)(c.file); (err != nil) != (c.want == "") || err == nil && at.Name() != c.want {
			t.Errorf("%+v: %v, %v", c, at, err)
		}
	}
}
