package bucket

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Location is where files lie: in a bucket of an object store, or on this machine.
type Location struct {
	Scheme string // s3, gs, azblob, file or Catalog
	Bucket string // empty for file
	// Path is what follows the bucket, as it is written: stores know no escapes, so
	// that "#", "%3A" and "?" are parts of names. That of file is a path of this machine.
	Path string
	// settings is the query, such as "region=eu-west-1&use_path_style=true".
	settings string
}

// settings are the parameters that the drivers know, by scheme. What they are not is
// refused here, and never shown: it may be a password.
var settings = map[string][]string{
	"s3": {"accelerate", "anonymous", "disable_https", "dualstack", "endpoint", "fips", "hostname_immutable", "kmskeyid", "profile",
		"rate_limiter_capacity", "region", "request_checksum_calculation", "response_checksum_validation", "role", "s3ForcePathStyle",
		"ssetype", "use_path_style"},
	"gs":     {"anonymous", "grpc", "universe_domain", "zonal"},
	"azblob": {"cdn", "domain", "localemu", "protocol", "storage_account"},
	"file":   nil,
}

// Catalog is the scheme of an Iceberg table in a catalog, which stands in the place of the bucket. Its settings are those of the
// store that has the table's files.
const Catalog = "iceberg"

func init() {
	all := slices.Concat(slices.Collect(maps.Values(settings))...)
	slices.Sort(all)
	settings[Catalog] = slices.Compact(all)
}

// query matches where the settings begin: any other question mark is a character of
// a glob or of a name.
var query = regexp.MustCompile(`\?[A-Za-z][A-Za-z0-9_]*=`)

// IsURL tells a location with a scheme from a plain path.
func IsURL(location string) bool {
	return strings.Contains(location, "://") || strings.HasPrefix(location, "file:/")
}

// versionSetting matches the version of a table among the settings of a name, with the characters around it.
var versionSetting = regexp.MustCompile(`([?&])version=([^&?]+)([&?]|$)`)

// CutVersion splits the name of some data from the version of a table that it asks for, as in events?version=7.
func CutVersion(name string) (rest, version string) {
	settings := query.FindStringIndex(name)
	if settings == nil {
		return name, ""
	}
	before, after := name[:settings[0]], name[settings[0]:]
	at := versionSetting.FindStringSubmatchIndex(after)
	if at == nil {
		return name, ""
	}
	version = after[at[4]:at[5]]
	if at[1] == at[5] { // no setting follows
		return before + after[:at[0]], version
	}
	return before + after[:at[3]] + after[at[1]:], version
}

// WithVersion undoes CutVersion.
func WithVersion(name, version string) string {
	switch {
	case version == "":
		return name
	case IsURL(name) && query.MatchString(name):
		return name + "&version=" + version
	}
	return name + "?version=" + version
}

// Absolute makes a path absolute; URLs stay.
func Absolute(location string) (string, error) {
	if IsURL(location) {
		return location, nil
	}
	return filepath.Abs(location)
}

// Parse reads a location: a path, file:///PATH, or s3://BUCKET/PATH?SETTINGS, the same
// with gs and azblob. It refuses what carries a secret: those are for the environment.
// Its errors show none.
func Parse(location string) (Location, error) {
	scheme, rest, isURL := strings.Cut(location, "://")
	// Hadoop spells two schemes in its own way.
	if !isURL {
		scheme, rest, isURL = "file", strings.TrimPrefix(location, "file:"), IsURL(location)
	} else if scheme == "s3a" || scheme == "s3n" {
		scheme = "s3"
	}
	if !isURL {
		return Location{Scheme: "file", Path: location}, nil
	}
	fail := func(format string, a ...any) (Location, error) {
		return Location{}, fmt.Errorf("%s: %s", Redact(location), fmt.Sprintf(format, a...))
	}
	known, ok := settings[scheme]
	if !ok {
		return fail("want a path, or a URL that begins with s3://, gs://, azblob:// or file://")
	}
	if scheme == "file" {
		return parseFile(rest, fail)
	}
	l := Location{Scheme: scheme}
	if at := query.FindStringIndex(rest); at != nil {
		rest, l.settings = rest[:at[0]], rest[at[0]+1:]
	}
	l.Bucket, l.Path, _ = strings.Cut(rest, "/")
	switch {
	case strings.Contains(l.Bucket, "@"):
		return fail("there is a user or password in front of the bucket: credentials belong into the environment")
	case l.Bucket == "":
		return fail("the bucket is not named")
	case strings.ContainsAny(l.Bucket, "*?[%# "):
		return fail("%q is not the name of a bucket; globs are for the files in it", l.Bucket)
	}
	values, err := url.ParseQuery(l.settings)
	if err != nil {
		return fail("the settings behind ? cannot be read; write %% as %%25, & as %%26 and ; as %%3B")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(known, name) {
			return fail("there is no setting %q (there are: %s)", name, strings.Join(known, ", "))
		}
	}
	if endpoint := values.Get("endpoint"); endpoint != "" {
		u, err := url.Parse(endpoint)
		switch {
		case strings.Contains(endpoint, "@"):
			return fail("there is a user or password in the endpoint: credentials belong into the environment")
		case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
			return fail("the endpoint is not an address such as https://storage.example.com")
		}
	}
	return l, nil
}

// parseFile reads what follows file://. Unlike object stores, file URLs have escapes.
func parseFile(rest string, fail func(string, ...any) (Location, error)) (Location, error) {
	path := strings.TrimPrefix(rest, "localhost")
	if !strings.HasPrefix(path, "/") {
		return fail("a file URL has three slashes, as in file:///%s", rest)
	}
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain
	}
	return Location{Scheme: "file", Path: path}, nil
}

// String is the location as it can be parsed again. It has no secrets.
func (l Location) String() string {
	if l.settings == "" {
		return l.Name()
	}
	return l.Name() + "?" + l.settings
}

// Name is the location without its settings, for messages about one file of many.
func (l Location) Name() string {
	if l.Scheme == "file" {
		return l.Path
	}
	return l.Scheme + "://" + l.Bucket + "/" + l.Path
}

// Store names the bucket and its settings: two locations of one store can use one
// open bucket.
func (l Location) Store() string { return l.Scheme + "://" + l.Bucket + "?" + l.settings }

// Under returns the location of a file that is named relative to l.
func (l Location) Under(name string) Location {
	if l.Path != "" {
		name = strings.TrimRight(l.Path, "/") + "/" + name
	}
	l.Path = name
	return l
}

// WithSettings gives a location without settings those of another one in the same kind
// of store, or of the catalog that has named it.
func (l Location) WithSettings(from Location) Location {
	if l.Scheme == from.Scheme || from.Scheme == Catalog && l.Scheme != "file" {
		l.settings = cmp.Or(l.settings, from.settings)
	}
	return l
}

// Redact shows a location in a message when it could not be parsed: everything that may
// be a secret is left out.
func Redact(location string) string {
	scheme, rest, isURL := strings.Cut(location, "://")
	if !isURL {
		return location
	}
	tail := ""
	if at := query.FindStringIndex(rest); at != nil {
		rest, tail = rest[:at[0]], rest[at[0]+1:]
	}
	authority, path, slash := strings.Cut(rest, "/")
	if i := strings.LastIndex(authority, "@"); i >= 0 {
		authority = "***" + authority[i:]
	}
	shown := scheme + "://" + authority
	if slash {
		shown += "/" + path
	}
	for i, setting := range strings.Split(tail, "&") {
		name, value, _ := strings.Cut(setting, "=")
		plain, err := url.QueryUnescape(value)
		if err != nil || strings.Contains(plain, "@") || !slices.Contains(settings[scheme], name) {
			value = "***"
		}
		if tail != "" {
			shown += string("?&"[min(i, 1)]) + name + "=" + value
		}
	}
	return shown
}

// Grows reports whether objects there may be seen before they are complete: Azure's append blobs and Data Lake files
// may, and so may the objects of Google's zonal buckets.
func (l Location) Grows() bool {
	settings, _ := url.ParseQuery(l.settings) // Parse has read them
	return l.Scheme == "azblob" || isSet(settings, "zonal")
}

// isSet reports whether a setting is true.
func isSet(settings url.Values, name string) bool {
	on, _ := strconv.ParseBool(settings.Get(name)) // the driver refuses what is neither true nor false
	return on
}

// Locate joins the name of some data to their root, and returns the path below which folders may stand
// for columns: those of the root do not. The version of a table is no part of its place.
func Locate(root, name string) (at Location, below string, err error) {
	name, _ = CutVersion(name)
	base, err := Parse(root)
	if err != nil {
		return at, "", err
	}
	switch {
	case IsURL(name):
		if at, err = Parse(name); at.Scheme == "file" {
			at.Path = filepath.Clean(at.Path)
		}
		return at.WithSettings(base), "", err
	case base.Scheme != "file":
		return base.Under(name), base.Path, nil
	case filepath.IsAbs(name):
		base.Path = filepath.Clean(name)
		return base, "", nil
	}
	below = filepath.ToSlash(base.Path)
	base.Path = filepath.Join(base.Path, name)
	return base, below, nil
}
