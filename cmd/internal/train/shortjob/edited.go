package shortjob

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/worker/trained"
)

// A follower writes its job into its working directory at every start. Once the user has edited that file, it is the job, and
// fathom leaves it alone.

const (
	// startFile is where the working directory has the Start.
	startFile = "started.json"
	// replacedFile keeps a job of which it is not known whether it was edited.
	replacedFile = "job.old.yaml"
)

// Start is how the follower of a working directory was last started.
type Start struct {
	// Digest is that of the job file as fathom last wrote it, and Written the sets that went into it.
	Digest  string   `json:"digest"`
	Written []string `json:"written_sets,omitempty"`
	// Edited says that the file was the user's, and Sets is what was applied on top of it.
	Edited bool     `json:"edited,omitempty"`
	Sets   []string `json:"sets,omitempty"`
	// Publish and Keep are the flags about the model store.
	Publish string `json:"publish"`
	Keep    uint   `json:"keep_models,omitempty"`
	// Dir is where the working directory was, and Root the root of the data that fathom wrote into the job file.
	Dir  string `json:"dir,omitempty"`
	Root string `json:"root,omitempty"`
}

// Followed is the job file of a follower's working directory.
type Followed struct {
	Start
	// Path is where it lies, and text is nil if it is not there.
	Path string
	text []byte
}

// ReadFollowed reads the job file of a working directory, which need not exist.
func ReadFollowed(dir string) (*Followed, error) {
	f := &Followed{Path: filepath.Join(dir, trained.WholeJobFile)}
	var err error
	if f.text, err = os.ReadFile(f.Path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the job: %w", err)
	}
	start, err := os.ReadFile(f.beside(startFile))
	if err == nil {
		err = json.Unmarshal(start, &f.Start)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", f.beside(startFile), err)
	}
	return f, nil
}

func (f *Followed) beside(name string) string { return filepath.Join(filepath.Dir(f.Path), name) }

// Moved reports whether the working directory was somewhere else at its last start. One of an earlier release tells that only
// by its store.
func (f *Followed) Moved() bool {
	if f.Dir != "" {
		return f.Dir != filepath.Dir(f.Path) && !sameFile(f.Dir, filepath.Dir(f.Path))
	}
	_, gone := os.Stat(f.Publish)
	_, here := os.Stat(f.beside(trained.StoreDir))
	return filepath.IsAbs(f.Publish) && filepath.Base(f.Publish) == trained.StoreDir && errors.Is(gone, fs.ErrNotExist) && here == nil
}

// rootOf returns the root of a job's data.
func (w Whole) rootOf(path string) (string, error) {
	j, _, err := jobfile.Resolve(path, w.Text, w.Sets)
	if err != nil {
		return "", err
	}
	return j.Spec.Data.Root, nil
}

func digestOf(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// changed reports whether the file is another than fathom has written.
func (f *Followed) changed() bool {
	return f.text != nil && f.Digest != "" && f.Digest != digestOf(f.text)
}

// Resumed returns the job for a start without a command line. ok is false if the cluster has that job already.
func (f *Followed) Resumed() (_ Whole, ok bool) {
	if f.text == nil || !f.Edited && !f.changed() {
		return Whole{}, false
	}
	f.Edited = true
	return Whole{Text: f.text, Sets: f.Sets}, true
}

// Choose returns the job to follow and its path, given the job that the command line names. An edited file wins over that, and
// over the sets that were written into it. Only other sets are applied to it.
func (f *Followed) Choose(path string, named Whole) (string, Whole, error) {
	f.Edited, f.Sets = true, named.Sets
	if sameFile(path, f.Path) {
		return path, named, nil
	}
	whole, err := named.standalone(path)
	if err != nil {
		return "", Whole{}, err
	}
	if !f.changed() || bytes.Equal(whole, f.text) { // they are equal if the last start was killed before it had stored the digest
		f.Edited, f.Sets = false, nil
		return path, named, nil
	}
	f.Sets = slices.DeleteFunc(slices.Clone(named.Sets), func(set string) bool { return slices.Contains(f.Written, set) })
	if err := f.followRoot(path, named); err != nil {
		return "", Whole{}, err
	}
	return f.Path, Whole{Text: f.text, Sets: f.Sets}, nil
}

// followRoot lets an edited job read the data where the command now names them, unless the root is among the edits.
func (f *Followed) followRoot(path string, named Whole) error {
	now, err := named.rootOf(path)
	if err != nil {
		return err
	}
	edited, err := Whole{Text: f.text, Sets: f.Sets}.rootOf(f.Path)
	if err != nil {
		return err
	}
	f.Root = cmp.Or(f.Root, now)
	if edited == f.Root && now != f.Root {
		f.Sets = append(f.Sets, "spec.data.root="+strconv.Quote(now))
	}
	return nil
}

// Store notes the start with the job that was chosen, and writes that job unless the file is the user's. A directory of an earlier
// release does not tell whether its file was edited, so one that differs is kept, and moved is where.
func (f *Followed) Store(path string, w Whole) (moved string, err error) {
	if !f.Edited {
		whole, err := w.standalone(path)
		if err != nil {
			return "", err
		}
		if f.Digest == "" && f.text != nil && !bytes.Equal(whole, f.text) {
			moved = f.beside(replacedFile)
			if err := train.WriteFile(moved, f.text); err != nil {
				return "", err
			}
		}
		if err := train.WriteFile(f.Path, whole); err != nil {
			return "", err
		}
		f.Digest = digestOf(whole)
		f.Written = w.Sets
		if f.Root, err = w.rootOf(path); err != nil {
			return "", err
		}
	}
	f.Dir = filepath.Dir(f.Path)
	start, err := json.Marshal(f.Start)
	if err != nil {
		return "", err
	}
	return moved, train.WriteFile(f.beside(startFile), start)
}

// sameFile is false if either file is missing.
func sameFile(a, b string) bool {
	infoA, _ := os.Stat(a)
	infoB, _ := os.Stat(b)
	return os.SameFile(infoA, infoB)
}
