package shortjob

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
)

// BytesMax bounds a job file, as package job does; real ones have a few kilobytes.
const BytesMax = 1 << 20

// jobKey finds the beginning of a job whose file has an unusual name.
var jobKey = regexp.MustCompile(`apiVersion"?\s*:|(?m)^(spec|data):`)

// NamesData reports whether an argument is a file, folder, pattern or URL with records, and not a job.
func NamesData(path string) bool {
	if path == "-" || slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(path))) {
		return false
	}
	info, err := os.Stat(path)
	if err != nil {
		// Below the metadata file of an Iceberg table are its partitions.
		return errors.Is(err, syscall.ENOTDIR) || bucket.IsURL(path) || strings.ContainsAny(path, "*?[")
	}
	if !info.Mode().IsRegular() {
		return info.IsDir()
	}
	f, err := os.Open(path)
	if err != nil {
		return false // reading it as a job reports that
	}
	defer f.Close() // read only
	head, err := io.ReadAll(io.LimitReader(f, BytesMax+1))
	return err == nil && len(head) > 0 && !jobKey.Match(head)
}

// ForData returns the short job that trains on the data at a path, and at any further ones.
func ForData(path string, more ...string) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(path, "job.json")); err == nil {
		return nil, fault.Input(fmt.Errorf("%s is a working directory: name a job file or data, or continue there with fathom run --resume --workdir %s", text.Line(path), text.Shell(path)))
	}
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	var train any = path // followers have stored this text
	if len(more) > 0 {
		train = append([]string{path}, more...)
	}
	return json.Marshal(map[string]any{"data": map[string]any{"root": root, "train": train}})
}
