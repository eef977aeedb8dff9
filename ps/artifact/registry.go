package artifact

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Besides its pointer to the newest model, a model store records rollbacks and labels:
//
//	models/withdrawn/000012     000011, the model to use instead
//	models/labels.json          {"canary": "000013", "stable": "000011"}
//	models/000013/staged        present while a model that was published under a label has not been promoted
//
// Each withdrawal is a file of its own, so that concurrent rollbacks cannot undo each other. Neither needs the right
// to list, which inference servers often lack.
const (
	WithdrawnDir = "withdrawn"
	LabelsName   = "labels.json"
	stagedName   = "staged"
)

const (
	// labelsMax limits the labels of a store, because a server loads every labelled model.
	labelsMax      = 32
	labelsBytesMax = 64 << 10
	// In a store that may not be listed, Earlier tries numbers until it has found probedMax models or a gap of gapMax.
	probedMax, gapMax = 10, 20
)

// absent reports whether an error means that an optional file does not exist. To a role that may not list, S3
// answers 403 for a missing file.
func absent(place string, err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || bucket.IsURL(place) && errors.Is(err, fs.ErrPermission)
}

// Replacement returns the model to use instead of a withdrawn one, or "" if the model is not withdrawn.
func Replacement(ctx context.Context, place, name string) (string, error) {
	if checkName(name) != nil {
		return "", nil // a link that leads out of the store
	}
	instead, err := readName(ctx, place, WithdrawnDir+"/"+name)
	if absent(place, err) {
		return "", nil
	}
	return instead, err
}

// InUse returns the model that stands for a name: that model itself, unless it is withdrawn.
func InUse(ctx context.Context, place, name string) (string, error) {
	for seen := []string{name}; ; seen = append(seen, name) {
		instead, err := Replacement(ctx, place, name)
		if instead == "" {
			return name, err
		}
		if slices.Contains(seen, instead) {
			return "", fmt.Errorf("%s: the models %s are all withdrawn in favor of each other: restore one with fathom store restore", place, strings.Join(seen, ", "))
		}
		name = instead
	}
}

// Withdraw takes a model out of use until it is restored, and those that continue from it. Pointers and labels that name
// one of them then stand for instead.
func Withdraw(ctx context.Context, place, name, instead string) error {
	if err := errors.Join(checkName(name), checkName(instead)); err != nil {
		return err
	}
	if err := checkpoint.WriteFileAt(ctx, place, WithdrawnDir+"/"+name, []byte(instead+"\n")); err != nil {
		return err
	}
	if err := withdrawDescendants(ctx, place, name, instead); err != nil {
		return err
	}
	// The pointer moves too, for programs that read nothing else.
	return MoveNewest(ctx, place, func(current string) (string, error) { return current, nil })
}

// Restore undoes Withdraw, also for the ancestors of the model, whose data it has. The model becomes the newest unless a later one is,
// or it is staged.
func Restore(ctx context.Context, place, name string) error {
	if _, err := ModelAt(ctx, place, name); err != nil {
		return err
	}
	b, err := checkpoint.Open(ctx, place)
	if err != nil {
		return err
	}
	all, err := ReadLineage(ctx, place)
	for _, e := range all {
		if err == nil && e.Instead != "" && all.Named(name).Descends(e.Name) {
			err = b.Delete(ctx, WithdrawnDir+"/"+e.Name)
		}
	}
	if err != nil {
		return err
	}
	return MoveNewest(ctx, place, func(current string) (string, error) {
		staged, err := Staged(ctx, place, name)
		if err != nil || current == "" {
			return name, err
		}
		if later, err := Precedes(ctx, place, current, name); err != nil || staged || !later {
			return current, err
		}
		return name, nil
	})
}

// Stage marks a model as one that has never been current, so that no rollback leads to it.
func Stage(ctx context.Context, place, name string) error {
	return checkpoint.WriteFileAt(ctx, place, name+"/"+stagedName, nil)
}

// Staged reports whether a model has the mark of Stage.
func Staged(ctx context.Context, place, name string) (bool, error) {
	_, err := readSmall(ctx, place, name+"/"+stagedName, 1)
	if absent(place, err) {
		return false, nil
	}
	return err == nil, err
}

// Unstage undoes Stage. For any other model it needs no right to delete.
func Unstage(ctx context.Context, place, name string) error {
	if staged, err := Staged(ctx, place, name); !staged {
		return err
	}
	return checkpoint.With(ctx, place, func(b checkpoint.Bucket) error { return b.Delete(ctx, name+"/"+stagedName) })
}

// Labels returns the name of the model that each label of a store is on.
func Labels(ctx context.Context, place string) (map[string]string, error) {
	labels := map[string]string{}
	text, err := readSmall(ctx, place, LabelsName, labelsBytesMax)
	if absent(place, err) {
		return labels, nil
	}
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &labels)
	for label, name := range labels {
		err = cmp.Or(err, CheckLabel(label), checkName(name))
	}
	if err == nil && (labels == nil || len(labels) > labelsMax) {
		err = fmt.Errorf("want an object with at most %d labels", labelsMax)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", checkpoint.Join(place, LabelsName), err)
	}
	return labels, nil
}

// labelPattern keeps labels apart from version numbers and, by their length, from model hashes.
var labelPattern = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_-]{0,30}$`)

// CheckLabel refuses a text that cannot be a label.
func CheckLabel(label string) error {
	if label == NewestName || !labelPattern.MatchString(label) {
		return fmt.Errorf("%.40q is not a label: want a letter and up to 30 more letters, digits, dashes or underscores, other than %q", label, NewestName)
	}
	return nil
}

// SetLabel puts a label on a model. An empty name removes the label.
func SetLabel(ctx context.Context, place, label, name string) error {
	if err := CheckLabel(label); err != nil {
		return err
	}
	return checkpoint.Update(ctx, place, LabelsName, func(write func([]byte) error) error {
		labels, err := Labels(ctx, place)
		if err != nil {
			return err
		}
		if labels[label] = name; name == "" {
			delete(labels, label)
		}
		if len(labels) > labelsMax {
			return fmt.Errorf("%s has %d labels already: remove one", place, labelsMax)
		}
		text, err := json.MarshalIndent(labels, "", "  ")
		if err != nil {
			return err
		}
		return write(append(text, '\n'))
	})
}

// Pinned returns the models that must not be deleted: those that the labels stand for, and last that of the pointer.
func Pinned(ctx context.Context, place string) ([]string, error) {
	labels, err := Labels(ctx, place)
	if err != nil {
		return nil, err
	}
	names := slices.Collect(maps.Values(labels))
	if newest, err := Newest(ctx, place); err == nil {
		names = append(names, newest)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for i := range names {
		if names[i], err = InUse(ctx, place, names[i]); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// Models returns the names of the complete models in a store, withdrawn or not, the oldest first.
func Models(ctx context.Context, place string) ([]string, error) {
	names, _, err := listModels(ctx, place)
	return names, err
}

// listModels is Models, and also returns all files of the store.
func listModels(ctx context.Context, place string) (names, files []string, err error) {
	b, err := checkpoint.Open(ctx, place)
	if err != nil {
		return nil, nil, err
	}
	files, err = b.List(ctx, "")
	for _, file := range files {
		if name, ok := strings.CutSuffix(file, "/"+ManifestName); ok && checkName(name) == nil {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return CompareModels(place, a, b) })
	return names, files, err
}

// CompareModels orders two models of a store by age: by number if they have numbers. People also fill stores by hand,
// with any names. Those are ordered by when they were written, on disk, and otherwise by name.
func CompareModels(place, a, b string) int {
	m, errA := strconv.ParseUint(a, 10, 64)
	n, errB := strconv.ParseUint(b, 10, 64)
	if errA == nil && errB == nil {
		return cmp.Compare(m, n)
	}
	written := func(name string) time.Time {
		for _, file := range []string{name + "/" + ManifestName, name} {
			if info, err := os.Stat(filepath.Join(localPath(place), file)); err == nil {
				return info.ModTime()
			}
		}
		return time.Time{}
	}
	if x, y := written(a), written(b); localPath(place) != "" && !x.IsZero() && !y.IsZero() && !x.Equal(y) {
		return x.Compare(y)
	}
	return strings.Compare(a, b)
}

// probe finds the numbered models before a name without listing the store, the oldest first.
func probe(ctx context.Context, place, name string) (names []string, err error) {
	last, _ := strconv.ParseUint(name, 10, 64) // 0 for other names, before which nothing can be found
	for n := last; n > 0 && last-n < gapMax && len(names) < probedMax; {
		n--
		other := strconv.FormatUint(n, 10)
		if name[0] == '0' {
			other = fmt.Sprintf("%0*d", len(name), n)
		}
		switch err := wantArtifact(ctx, checkpoint.Join(place, other)); {
		case err == nil:
			names, last = slices.Insert(names, 0, other), n
		case !errors.Is(err, ErrNone) && !absent(place, err):
			return nil, err
		}
	}
	return names, nil
}

// PublishedAt returns when the artifact at a location was completed. Artifacts contain no time, because equal models
// have equal bytes, so this is the modification time of the manifest.
func PublishedAt(ctx context.Context, location string) (time.Time, error) {
	return checkpoint.Modified(ctx, location, ManifestName)
}

// localPath returns the path of a location on this machine, or "" for one in a bucket.
func localPath(location string) string {
	if l, err := bucket.Parse(location); err == nil && l.Scheme == "file" {
		return filepath.FromSlash(l.Path)
	}
	return ""
}

// readName reads a file of a store that has the name of a model.
func readName(ctx context.Context, place, file string) (string, error) {
	text, err := readSmall(ctx, place, file, nameBytesMax+2)
	if err != nil {
		return "", err
	}
	name := strings.TrimSpace(string(text))
	if err := checkName(name); err != nil {
		return "", fmt.Errorf("%s: %w", checkpoint.Join(place, file), err)
	}
	return name, nil
}

// readSmall reads the first bytes of a file of a store.
func readSmall(ctx context.Context, place, file string, most int64) ([]byte, error) {
	r, err := checkpoint.OpenAt(ctx, place, file)
	if err != nil {
		return nil, err
	}
	defer r.Close() // read only
	text, err := io.ReadAll(io.LimitReader(r, most))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", checkpoint.Join(place, file), err)
	}
	return text, nil
}
