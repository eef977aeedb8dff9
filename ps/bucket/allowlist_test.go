package bucket

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNothingLeadsOutOfAnAllowlist(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.Mkdir(dir+"/volume", 0o700), os.Mkdir(dir+"/hidden", 0o700),
		os.WriteFile(dir+"/volume/a.csv", nil, 0o600), os.WriteFile(dir+"/hidden/b.csv", nil, 0o600),
		os.Symlink("volume", dir+"/data"), os.Symlink(dir+"/hidden", dir+"/volume/out"), os.Symlink(dir+"/data/a.csv", dir+"/volume/in"))
	if err != nil {
		t.Fatal(err)
	}
	const settings = "?region=eu&use_path_style=true"
	f := &Allowlist{Read: []string{dir + "/data", "s3://logs/team/" + settings}, Write: []string{dir + "/models", "gs://models"}}
	for location, want := range map[string]string{
		dir + "/data/a.csv":                             "read",
		dir + "/data/in":                                "read",
		dir + "/data/*/part-?.csv":                      "read",
		dir + "/models/new/deeper":                      "read write",
		dir + "/data/out/b.csv":                         "",
		dir + "/data/out/absent":                        "",
		dir + "/data/out/../a.csv":                      "",
		dir + "/models2":                                "",
		"file://" + dir + "/models/%2e%2e":              "",
		"gs://models/a":                                 "read write",
		"s3://models/a":                                 "",
		"gs://models/a?anonymous=true":                  "",
		"s3://logs/team?use_path_style=true&region=eu":  "read",
		"s3://logs/team/a":                              "",
		"s3://logs/team*/a" + settings:                  "",
		"s3://logs/team/../a" + settings:                "",
		"s3://logs/team/%2E%2E%2Fa" + settings:          "",
		"s3://logs/team/a" + settings + "&profile=root": "",
	} {
		l, err := Parse(location)
		if err != nil {
			t.Fatal(err)
		}
		for _, right := range []string{"read", "write"} {
			err := f.Check(l, right == "write")
			if (err == nil) != strings.Contains(want, right) || err != nil && strings.Contains(err.Error(), "hidden") {
				t.Errorf("%s %s: %v", right, location, err)
			}
		}
	}
	for name, want := range map[string]error{"in": nil, "out/b.csv": ErrOutside, "absent": os.ErrNotExist} {
		file, err := f.Open(filepath.Join(dir, "data", name))
		if err == nil {
			err = file.Close()
		}
		if !errors.Is(err, want) {
			t.Errorf("open %s: %v, want %v", name, err, want)
		}
	}
}
