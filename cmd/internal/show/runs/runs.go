// Package runs keeps what was trained on this machine: a file for every run, so that several may end
// at once, and nothing serves them.
package runs

import (
	"compress/gzip"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/report"
)

// DirEnv names the folder of the runs.
const DirEnv = "FATHOM_RUNS"

// suffix is that of a run's file. Before it are the time of its end, its job, and what tells it apart.
const suffix = ".json.gz"

// stamp sorts by time, and is a file name everywhere.
const stamp = "20060102-150405.000"

// bytesMax bounds what is read of a file: a search with 22,000 candidates has 20 MB.
const bytesMax = 256 << 20

// Kept is a run as it is kept.
type Kept struct {
	Ended time.Time `json:"ended"`
	// Dir is the working directory, which may be gone.
	Dir  string `json:"dir"`
	Data string `json:"data"` // where its data were
	// Given is the job before the defaults that follow from the data. Runs of earlier releases lack it.
	Given json.RawMessage `json:"given,omitempty"`
	// Changes are set by Compare.
	Changes []string `json:"changes,omitempty"`
	*report.Run
}

// Compare gives each run the settings in which it differs from the last earlier run with its job's name or its training files.
// An update is compared only with updates. The newest run comes first.
func Compare(all []*Kept) {
	var earlier []*job.Job
	for _, k := range slices.Backward(all) {
		spec := k.Given
		if len(spec) == 0 {
			spec = k.Spec
		}
		j, err := job.FromJSON(spec)
		if err != nil {
			continue // another release has written it
		}
		for _, before := range slices.Backward(earlier) {
			d, was := j.Spec.Data, before.Spec.Data
			related := before.Metadata.Name == j.Metadata.Name || d.Root == was.Root && slices.Equal(d.Train, was.Train)
			if related && (before.Spec.From == nil) == (j.Spec.From == nil) {
				k.Changes = job.Edits(before, j)
				break
			}
		}
		earlier = append(earlier, j)
	}
}

// Dir is where the runs of this user are kept.
func Dir() (string, error) {
	if dir := os.Getenv(DirEnv); dir != "" {
		return dir, nil
	}
	if dir := os.Getenv("XDG_DATA_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "fathom", "runs"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("no place for runs is known, set %s: %w", DirEnv, err)
	}
	return filepath.Join(home, ".local", "share", "fathom", "runs"), nil
}

// Keep writes a run into dir.
func Keep(dir string, k *Kept) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	id := k.Ended.UTC().Format(stamp) + "-" + k.Result.Job + "-" + strings.ToLower(rand.Text()[:6])
	return newfile.Write(filepath.Join(dir, id+suffix), func(w io.Writer) error {
		packed := gzip.NewWriter(w)
		return errors.Join(json.NewEncoder(packed).Encode(k), packed.Close())
	})
}

// IDs lists the runs in dir, newest first. Without such a folder there are none.
func IDs(dir string) (ids []string, err error) {
	all, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range slices.Backward(all) {
		if id, ok := strings.CutSuffix(f.Name(), suffix); ok {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// Open reads a run.
func Open(dir, id string) (k *Kept, err error) {
	if id != filepath.Base(id) {
		return nil, fmt.Errorf("%q is not the name of a run", id)
	}
	f, err := os.Open(filepath.Join(dir, id+suffix))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	packed, err := gzip.NewReader(f)
	if err == nil {
		err = json.NewDecoder(io.LimitReader(packed, bytesMax)).Decode(&k)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	if k == nil || k.Run == nil || k.Result == nil {
		return nil, fmt.Errorf("%s: not a run that fathom has kept", f.Name())
	}
	k.ID = id
	return k, nil
}

// JobOf is the name of the job in a run's name.
func JobOf(id string) string {
	if len(id) < len(stamp)+len("--123456") {
		return id
	}
	return id[len(stamp)+1 : len(id)-len("-123456")]
}

// EndOf is when the run of a name ended, here; zero if the name does not say.
func EndOf(id string) time.Time {
	t, err := time.Parse(stamp, id[:min(len(id), len(stamp))])
	if err != nil {
		return time.Time{}
	}
	return t.Local()
}

// seedOf ends the names of jobs that one job with several seeds stands for.
var seedOf = regexp.MustCompile(`-seed-\d+$`)

// Seeds is the name of the job whose seed a run was trained with; empty: it had one seed.
func Seeds(id string) string {
	job := JobOf(id)
	if at := seedOf.FindStringIndex(job); at != nil {
		return job[:at[0]]
	}
	return ""
}

// TogetherMax bounds the runs that are compared.
const TogetherMax = 12

// Find returns the runs that a word names, the newest TogetherMax of them: by its own name, its job, the job of
// its seed, or the day on which it ended (2006-01-02).
func Find(ids []string, word string) (found []string) {
	for _, id := range ids {
		if id == word {
			return []string{id}
		}
		if len(found) < TogetherMax && (JobOf(id) == word || Seeds(id) == word || EndOf(id).Format(time.DateOnly) == word) {
			found = append(found, id)
		}
	}
	return found
}
