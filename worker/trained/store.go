package trained

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Store is a model store, as fathom store shows and changes it.
type Store struct{ place string }

// OpenStore checks that a location is a model store, or the working directory of a follower.
func OpenStore(ctx context.Context, location string) (Store, error) {
	r, err := Resolve(ctx, location)
	switch p := r.Pointer; {
	case errors.Is(err, artifact.ErrNone):
		return Store{}, fault.Input(fmt.Errorf("%s is not a model store: it has no pointer %q", location, artifact.NewestName))
	case err != nil:
		return Store{}, err
	case p == nil || p.Label != artifact.NewestName && artifact.LineAt(location).Label == "":
		return Store{}, fault.Input(fmt.Errorf("%s is a single model: name the store that contains it", location))
	}
	return Store{r.Pointer.Store}, nil
}

// Version describes one model of a store.
type Version struct {
	Name      string    `json:"version"`
	Published time.Time `json:"published"`
	Hash      string    `json:"state_hash,omitempty"`
	// Current is set for the model that the store stands for.
	Current bool `json:"current"`
	// Staged is set for a model that was published under a label, and has not been promoted.
	Staged bool `json:"staged,omitempty"`
	// ReplacedBy is set if the model is withdrawn.
	ReplacedBy string `json:"replaced_by,omitempty"`
	// Labels includes those of withdrawn models that this one replaces.
	Labels []string `json:"labels,omitempty"`
	// Error is why the manifest cannot be read.
	Error string `json:"error,omitempty"`
}

// Versions lists the models, the oldest first.
func (s Store) Versions(ctx context.Context) ([]Version, error) {
	names, err := artifact.Models(ctx, s.place)
	if err != nil {
		return nil, err
	}
	current, err := Current(ctx, s.place)
	if err != nil {
		return nil, err
	}
	labels, err := artifact.Labels(ctx, s.place)
	if err != nil {
		return nil, err
	}
	labelsOf := map[string][]string{}
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		name, err := artifact.InUse(ctx, s.place, labels[label])
		if err != nil {
			return nil, err
		}
		labelsOf[name] = append(labelsOf[name], label)
	}
	all := make([]Version, len(names))
	for i, name := range names {
		v := Version{Name: name, Current: name == current, Labels: labelsOf[name]}
		if v.ReplacedBy, err = artifact.Replacement(ctx, s.place, name); err != nil {
			return nil, err
		}
		if v.Staged, err = artifact.Staged(ctx, s.place, name); err != nil {
			return nil, err
		}
		at := checkpoint.Join(s.place, name)
		if v.Published, err = artifact.PublishedAt(ctx, at); err == nil {
			v.Hash, err = hashAt(ctx, at)
		}
		if err != nil {
			v.Error = err.Error()
		}
		all[i] = v
	}
	return all, ctx.Err()
}

// Current returns the name of the model that a store stands for.
func Current(ctx context.Context, store string) (string, error) {
	return (&artifact.Pointer{Store: store, Label: artifact.NewestName}).Model(ctx)
}

// find returns the name of the model that a user means by a label or a version. Leading zeros of a number may be left out.
func (s Store) find(ctx context.Context, version string) (string, error) {
	names, err := artifact.Models(ctx, s.place)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if VersionOf(name) == VersionOf(version) {
			return name, nil
		}
	}
	if labels, err := artifact.Labels(ctx, s.place); err != nil || labels[version] != "" {
		return labels[version], err
	}
	return "", fault.Input(fmt.Errorf("%s has no version %q, only %s", s.place, version, strings.Join(names, ", ")))
}

// VersionOf returns the version by which requests name a model of a store: its name, or its number without leading zeros.
func VersionOf(name string) string {
	if n, err := strconv.ParseUint(name, 10, 64); err == nil {
		return strconv.FormatUint(n, 10)
	}
	return name
}

// Back withdraws a version, or the current one if version is empty, in favor of the latest earlier one that is intact.
// A staged version is replaced by the current one. Withdrawing a version again changes nothing.
func (s Store) Back(ctx context.Context, version string) (err error) {
	var name string
	if version == "" {
		name, err = Current(ctx, s.place)
	} else {
		name, err = s.find(ctx, version)
	}
	if err != nil {
		return err
	}
	if instead, err := artifact.Replacement(ctx, s.place, name); err != nil {
		return err
	} else if instead != "" { // the first attempt may have been interrupted
		return artifact.Withdraw(ctx, s.place, name, instead)
	}
	earlier, err := s.replacements(ctx, name)
	if err != nil {
		return err
	}
	refused := []error{fmt.Errorf("%s has no usable version before %s to go back to", s.place, name)}
	for _, instead := range earlier {
		err := s.check(ctx, instead)
		if err == nil {
			return artifact.Withdraw(ctx, s.place, name, instead)
		}
		refused = append(refused, err)
	}
	return fault.Input(errors.Join(refused...))
}

// replacements returns the models that may take the place of one that is withdrawn, the best first.
func (s Store) replacements(ctx context.Context, name string) ([]string, error) {
	staged, err := artifact.Staged(ctx, s.place, name)
	if err != nil {
		return nil, err
	}
	if current, err := Current(ctx, s.place); err == nil && staged && current != name {
		return []string{current}, nil
	}
	return artifact.Earlier(ctx, s.place, name)
}

// check reads a model and verifies its checksums.
func (s Store) check(ctx context.Context, name string) error {
	a, err := Open(ctx, checkpoint.Join(s.place, name))
	if err != nil {
		return err
	}
	return a.Close()
}

// Restore undoes the withdrawal of a version.
func (s Store) Restore(ctx context.Context, version string) error {
	name, err := s.find(ctx, version)
	if err != nil {
		return err
	}
	return artifact.Restore(ctx, s.place, name)
}

// Label puts a label on a version.
func (s Store) Label(ctx context.Context, label, version string) error {
	if err := artifact.CheckLabel(label); err != nil {
		return fault.Input(err)
	}
	if _, err := artifact.ModelAt(ctx, s.place, label); err == nil {
		return fault.Input(fmt.Errorf("%s is the name of a model in the store: choose another label", label))
	}
	name, err := s.usable(ctx, version)
	if err != nil {
		return err
	}
	return artifact.SetLabel(ctx, s.place, label, name)
}

// usable is find for a model that is to be served.
func (s Store) usable(ctx context.Context, version string) (string, error) {
	name, err := s.find(ctx, version)
	if err != nil {
		return "", err
	}
	instead, err := artifact.Replacement(ctx, s.place, name)
	if err != nil {
		return "", err
	}
	if instead != "" {
		return "", fault.Input(fmt.Errorf("version %s is withdrawn: fathom store restore undoes that", name))
	}
	return name, s.check(ctx, name)
}

// Unlabel removes a label.
func (s Store) Unlabel(ctx context.Context, label string) error {
	labels, err := artifact.Labels(ctx, s.place)
	if err != nil {
		return err
	}
	if labels[label] == "" {
		return fault.Input(fmt.Errorf("%s has no label %q", s.place, label))
	}
	return artifact.SetLabel(ctx, s.place, label, "")
}
