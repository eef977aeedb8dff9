package engine

import (
	"context"
	"errors"
	"log/slog"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/scoring/internal/mapped"
	"github.com/fathom-train/fathom/worker/trained"
)

// Loader opens a version of a served model, and leaves out what the server does not need or has already.
type Loader struct {
	// Before is the version in service, or nil.
	Before *Model
	// Listed says that ReplaceCatalog or ShareCatalog follows, so the artifact's own items get no vectors.
	Listed bool
	// Cache is a directory from whose files the tables are mapped, so that they need not fit into memory. Missing files are built,
	// and Log is told of that. With an empty Cache, the tables are read into memory.
	Cache string
	Log   *slog.Logger
}

// Open reads a whole model.
func (l Loader) Open(ctx context.Context, location string) (*Model, error) {
	if l.Cache != "" {
		return l.openCached(ctx, location, mapped.Dir{Path: l.Cache, Log: l.Log}, nil)
	}
	all, err := trained.OpenLazily(ctx, location) // loading verifies every row
	if err != nil {
		return nil, err
	}
	return l.newModel(ctx, location, all, nil, nil)
}

// Next applies the delta of a model to Before. See artifact.OpenNext.
func (l Loader) Next(ctx context.Context, location string) (*Model, error) {
	m := l.Before
	if m.cache != nil { // it keeps no copy of the artifact to which a delta could be applied
		if next, err := artifact.ManifestAt(ctx, location); err != nil || !next.Incremental() {
			return nil, artifact.ErrNoChanges // opening it as a whole shows what is wrong
		}
		return l.openCached(ctx, location, m.cache.dir, m.tables[0])
	}
	if next, err := artifact.ReadManifest(location); err == nil && !next.Incremental() || errors.Is(err, artifact.ErrEnsemble) {
		return nil, artifact.ErrNoChanges // a whole model on this machine needs no copy
	}
	a, err := artifact.OpenNext(ctx, location, m.artifact)
	if err != nil {
		return nil, err
	}
	j, err := trained.ScoringJobOf(a)
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return l.newModel(ctx, location, trained.Single(a, j), m.tables[0], nil)
}
