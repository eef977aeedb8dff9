package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// lookMost is how long a store may take to answer. It is a variable so that tests need not wait as long.
var lookMost = 15 * time.Second

// listEvery is how often a store is listed for its recent versions while nothing else changes.
const listEvery = time.Minute

// store is where a served model comes from.
type store struct {
	location string
	// pointer is nil if the location is an artifact. That can change too, if it is a symbolic link.
	pointer *artifact.Pointer
	// versions is how many recent versions are wanted, including the current one.
	versions int

	// What read found last. It stands in while the labels or the listing cannot be read.
	labelled map[string]ref
	recent   []ref
	listedOf ref
	listedAt time.Time
}

// wanted is what a store asks a server to have loaded.
type wanted struct {
	current ref
	labels  map[string]ref
	recent  []ref
	// withdrawn has the locations of the loaded versions that are withdrawn.
	withdrawn map[string]bool
	// trouble is why labels or recent may be out of date. That must not keep a new current version out.
	trouble error
}

func (s *store) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, lookMost, fmt.Errorf("no answer within %v", lookMost))
}

// read asks the store what to serve.
func (s *store) read(ctx context.Context, is *standing) (*wanted, error) {
	ctx, cancel := s.within(ctx)
	defer cancel()
	if s.pointer == nil {
		at, err := artifact.Locate(ctx, s.location)
		return &wanted{current: ref{at: at}}, err
	}
	name, err := s.pointer.Model(ctx)
	if err != nil {
		return nil, err
	}
	w := &wanted{current: s.ref(ctx, name), withdrawn: map[string]bool{}}
	labels, labelsErr := s.labels(ctx)
	for _, v := range is.loaded {
		if v.ref == w.current || slices.Contains(slices.Collect(maps.Values(labels)), v.ref) {
			continue
		}
		instead, err := artifact.Replacement(ctx, s.pointer.Store, v.name)
		if err != nil {
			return nil, err
		}
		if instead != "" {
			w.withdrawn[v.at], s.listedOf = true, ref{}
		}
	}
	if labelsErr == nil {
		s.labelled = labels
	}
	w.trouble = errors.Join(labelsErr, s.list(ctx, w.current))
	maps.DeleteFunc(s.labelled, func(_ string, r ref) bool { return w.withdrawn[r.at] })
	s.recent = slices.DeleteFunc(s.recent, func(r ref) bool { return w.withdrawn[r.at] })
	w.labels, w.recent = s.labelled, s.recent
	return w, nil
}

// ref returns the ref of a model of the store. If the model is missing, loading it says so.
func (s *store) ref(ctx context.Context, name string) ref {
	at := checkpoint.Join(s.pointer.Store, name)
	if l, err := bucket.Parse(at); err == nil && l.Scheme == "file" { // links have to be followed
		if fixed, err := artifact.ModelAt(ctx, s.pointer.Store, name); err == nil {
			at = fixed
		}
	}
	return ref{at, name}
}

// labels returns the model that each label stands for.
func (s *store) labels(ctx context.Context) (map[string]ref, error) {
	labels, err := artifact.Labels(ctx, s.pointer.Store)
	if err != nil {
		return nil, err
	}
	refs := map[string]ref{}
	for label, name := range labels {
		if name, err = artifact.InUse(ctx, s.pointer.Store, name); err != nil {
			return nil, err
		}
		refs[label] = s.ref(ctx, name)
	}
	return refs, nil
}

// list updates the recent versions that are wanted besides the current one, if that is due.
func (s *store) list(ctx context.Context, current ref) error {
	if s.versions <= 1 || s.listedOf == current && time.Since(s.listedAt) < listEvery {
		return nil
	}
	earlier, err := s.earlier(ctx, current)
	if err == nil {
		s.recent, s.listedOf, s.listedAt = earlier[:min(len(earlier), s.versions-1)], current, time.Now()
	}
	return err
}

// earlier returns the models before one that are not withdrawn, the latest first.
func (s *store) earlier(ctx context.Context, than ref) (refs []ref, err error) {
	if s.pointer == nil {
		return nil, nil
	}
	ctx, cancel := s.within(ctx)
	defer cancel()
	names, err := artifact.Earlier(ctx, s.pointer.Store, than.name)
	for _, name := range names {
		refs = append(refs, s.ref(ctx, name))
	}
	return refs, err
}
