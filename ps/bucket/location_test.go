package bucket

import (
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for in, want := range map[string]Location{
		"data/a.csv":                          {Scheme: "file", Path: "data/a.csv"},
		"file:///data/my%20file#1":            {Scheme: "file", Path: "/data/my file#1"},
		"file://localhost/data/?.csv":         {Scheme: "file", Path: "/data/?.csv"},
		"s3://clicks":                         {Scheme: "s3", Bucket: "clicks"},
		"gs://clicks/a/b":                     {Scheme: "gs", Bucket: "clicks", Path: "a/b"},
		"azblob://clicks/a?storage_account=x": {Scheme: "azblob", Bucket: "clicks", Path: "a", settings: "storage_account=x"},
		// Names have characters that are special in other URLs.
		"s3://clicks/run#2/hour=07%3A00/part-?.csv?region=eu-west-1&endpoint=http://127.0.0.1:9000": {
			Scheme: "s3", Bucket: "clicks", Path: "run#2/hour=07%3A00/part-?.csv", settings: "region=eu-west-1&endpoint=http://127.0.0.1:9000"},
		"s3://clicks/day=2026-12-?": {Scheme: "s3", Bucket: "clicks", Path: "day=2026-12-?"},
	} {
		got, err := Parse(in)
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v, want %+v", in, got, err, want)
			continue
		}
		if again, err := Parse(got.String()); !strings.HasPrefix(in, "file") && (err != nil || again != got) {
			t.Errorf("%s: parsed again %+v, %v", got, again, err)
		}
	}
}

// What is refused is named, and no part of a secret is shown.
func TestParseRefuses(t *testing.T) {
	for in, want := range map[string]string{
		"http://example.com/a.csv":                         "s3://",
		"s3:///a.csv":                                      "not named",
		"s3://a*/b.csv":                                    "not the name of a bucket",
		"file://data/a.csv":                                "three slashes",
		"s3://KEY:SECRET@clicks/a.csv":                     "belong into the environment",
		"s3://b/a?endpoint=http://u:SECRET@h&region=r":     "belong into the environment",
		"s3://b/a?endpoint=http%3A%2F%2Fu%3ASECRET%40host": "belong into the environment",
		"s3://b/a?endpoint=http://u:SEC/RET@host":          "belong into the environment",
		"s3://b/a?region=r&secret_key=SECRET":              `no setting "secret_key"`,
		"s3://b/a?endpoint=storage.example.com":            "not an address",
	} {
		_, err := Parse(in)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", in, err, want)
		} else if strings.Contains(err.Error(), "SEC") || strings.Contains(err.Error(), "RET") {
			t.Errorf("the secret is shown: %v", err)
		}
	}
}

func TestUnder(t *testing.T) {
	root, err := Parse("s3://clicks/2026/?region=eu-west-1")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := root.Under("a.csv").String(), "s3://clicks/2026/a.csv?region=eu-west-1"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	other, err := Parse("s3://others/b.csv")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := other.WithSettings(root).String(), "s3://others/b.csv?region=eu-west-1"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestNamesOfDataHaveAVersionAndHadoopsSchemes(t *testing.T) {
	for name, want := range map[string][2]string{
		"t/day=?/x?version=7":                    {"/base/t/day=?/x", "7"},
		"t?version=":                             {"/base/t?version=", ""},
		"a&version=7":                            {"/base/a&version=7", ""},
		"file:/lake/t":                           {"/lake/t", ""},
		"s3a://lake/t?version=7":                 {"s3://lake/t", "7"},
		"s3://lake/t?version=7&region=eu":        {"s3://lake/t?region=eu", "7"},
		"iceberg://c/n.t?region=eu&version=a/b1": {"iceberg://c/n.t?region=eu", "a/b1"},
	} {
		rest, version := CutVersion(name)
		at, _, err := Locate("/base", name)
		if got := [2]string{at.String(), version}; err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", name, got, err, want)
		}
		if again, same := CutVersion(WithVersion(rest, version)); again != rest || same != version {
			t.Errorf("%s comes back as %s and %s", name, again, same)
		}
	}
}
