// Command collect writes licenses.txt.gz for package licenses, from the modules
// in Go's cache: go generate ./cmd/internal/licenses
package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// program is what the licenses are for, ours the module it is of.
const (
	ours    = "github.com/fathom-train/fathom"
	program = ours + "/cmd/fathom"
)

func main() {
	if err := write("licenses.txt.gz"); err != nil {
		fmt.Fprintln(os.Stderr, "collect licenses:", err)
		os.Exit(1)
	}
}

func write(path string) error {
	text, err := collect()
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return err
	}
	if _, err := w.Write(text); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(path, packed.Bytes(), 0o644)
}

const head = `fathom is licensed under the Apache License 2.0. Linked into it are the modules below, each
under the license that follows its name. The source of every one, also of those under the Mozilla
Public License 2.0, is at https://proxy.golang.org/MODULE/@v/VERSION.zip, with an exclamation mark and a
small letter for each capital letter of the module's name.
`

// collect returns the texts, each once, after the names of all that it is for.
func collect() ([]byte, error) {
	files, err := licenseFiles()
	if err != nil {
		return nil, err
	}
	owners := map[string][]string{} // by text
	for _, path := range slices.Sorted(maps.Keys(files)) {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		owners[string(text)] = append(owners[string(text)], files[path])
	}
	texts := slices.SortedFunc(maps.Keys(owners), func(a, b string) int {
		return cmp.Or(slices.Compare(owners[a], owners[b]), strings.Compare(a, b))
	})
	out := bytes.NewBufferString(head)
	for _, text := range texts {
		slices.Sort(owners[text])
		fmt.Fprintf(out, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), strings.Join(slices.Compact(owners[text]), "\n"), strings.TrimSpace(text))
	}
	return out.Bytes(), nil
}

// licenseFile matches the names that licenses have, and the notices that go with them.
var licenseFile = regexp.MustCompile(`(?i)^(un)?(licen[cs]e|copying|copyright|notice|patents)([-._].*)?$`)

// licenseFiles finds the files with licenses, and what each is for: those beside the
// packages of the program, and above them in their module.
func licenseFiles() (files map[string]string, err error) {
	files = map[string]string{}
	for _, arch := range []string{"amd64", "arm64"} {
		// GOFLAGS may have tags that leave out a part of the program.
		list := exec.Command("go", "list", "-tags=", "-deps", "-f", "{{with .Module}}{{.Path}}\t{{.Version}}\t{{.Dir}}\t{{$.Dir}}{{end}}", program)
		list.Env = append(os.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0")
		list.Stderr = os.Stderr
		packages, err := list.Output()
		if err != nil {
			return nil, fmt.Errorf("list the packages of %s: %w", program, err)
		}
		for line := range strings.Lines(string(packages)) {
			f := strings.Split(strings.TrimSpace(line), "\t")
			if len(f) != 4 || f[0] == ours {
				continue // of Go itself, or ours
			}
			if err := addModule(files, f[0]+" "+f[1], f[2], f[3]); err != nil {
				return nil, err
			}
		}
	}
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("find Go: %w", err)
	}
	files[filepath.Join(strings.TrimSpace(string(root)), "LICENSE")] = "Go and its standard library"
	return files, nil
}

// addModule adds what there is from a package's folder up to its module's.
func addModule(files map[string]string, name, module, dir string) error {
	for ; ; dir = filepath.Dir(dir) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		found := false
		for _, e := range entries {
			if e.Type().IsRegular() && licenseFile.MatchString(e.Name()) && filepath.Ext(e.Name()) != ".go" {
				files[filepath.Join(dir, e.Name())], found = name, true
			}
		}
		if dir != module {
			continue
		}
		if readme := filepath.Join(dir, "README.md"); !found { // some have it there
			text, err := os.ReadFile(readme)
			if errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Contains(text, []byte("Permission is hereby granted")) {
				return fmt.Errorf("%s has no license: do without it, or say here where it is", name)
			}
			if err != nil {
				return err
			}
			files[readme] = name
		}
		return nil
	}
}
