package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// itemTable is the catalog of a server without a retrieval model.
type itemTable struct {
	items atomic.Pointer[engine.Catalog]
	// files are those that were last read, and err is why they are not in service.
	files []discovery.Arrived
	err   error
}

// openItems chooses the catalog that completes requests for scores. Without a retrieval model, its first column has the ids, unless
// all models have side tables.
func (s *Server) openItems(ctx context.Context) error {
	if len(s.Catalog) == 0 {
		return nil
	}
	if able := s.retrievers(); len(able) > 0 {
		s.itemsOf = s.models[able[0]]
	} else if !slices.ContainsFunc(slices.Collect(maps.Values(s.models)), (*followed).lacksSideTables) {
		return s.replaceSideTables(ctx)
	} else {
		f := s.models[slices.Min(slices.Collect(maps.Keys(s.models)))]
		f.table = new(itemTable)
		files, _ := f.catalogFiles(ctx) // reading them reports what is wrong
		if err := f.loadTable(ctx, files); err != nil {
			return err
		}
		s.itemsOf = f
	}
	columns := s.itemsOf.items().Columns
	used := false
	for _, f := range s.models {
		read := f.standing.Load().current.model.Data.TowerColumns
		if slices.ContainsFunc(append(read(true), read(false)...), func(name string) bool { return s.itemsOf.items().Column(name) >= 0 }) {
			f.accept(columns[0])
			used = true
		}
	}
	if !used {
		return fault.Input(fmt.Errorf("--catalog: no model reads any of its columns, which are %s", show.Clip(strings.Join(columns, ", "), 200)))
	}
	return nil
}

func (f *followed) lacksSideTables() bool {
	return len(f.standing.Load().current.model.Data.SideTables) == 0
}

// replaceSideTables gives all versions of all models the files of the catalog, each of which must be a side table of some version.
func (s *Server) replaceSideTables(ctx context.Context) error {
	unused := slices.Clone(s.Catalog)
	for _, f := range s.models {
		f.replaces = true
		files, _ := f.catalogFiles(ctx) // reading them reports what is wrong
		for _, v := range f.standing.Load().all() {
			others, err := v.model.ReplaceSideTables(ctx, f.catalog)
			if errors.As(err, new(dataset.TableFaults)) { // a restart in a bad night must not end the service
				f.noteCatalog(err)
			} else if err != nil {
				return err
			}
			v.catalogFiles, v.catalogError = files, err
			unused = slices.DeleteFunc(unused, func(pattern string) bool { return !slices.Contains(others, pattern) })
		}
	}
	if len(unused) > 0 {
		return dataset.NoSideTable(unused[0])
	}
	return nil
}

// items returns the catalog of the current version, or nil. The receiver may be nil too.
func (f *followed) items() *engine.Catalog {
	switch {
	case f == nil:
		return nil
	case f.table != nil:
		return f.table.items.Load()
	}
	return f.standing.Load().current.model.CurrentCatalog()
}

// loadTable reads some files, which were listed before.
func (f *followed) loadTable(ctx context.Context, files []discovery.Arrived) error {
	items, err := f.standing.Load().current.model.ReadItems(ctx, f.catalog, f.text)
	switch old := f.items(); {
	case err != nil || old == nil:
	case old.Columns[0] != items.Columns[0]:
		err = fmt.Errorf("its first column is now %q, but requests name their items in %q: put that first, or restart the server", items.Columns[0], old.Columns[0])
	default:
		err = f.replacing().OfCatalog(f.catalog[0], old.Catalog, items.Catalog).Err()
	}
	if err == nil {
		f.table.items.Store(items)
	}
	if err == nil || !bucket.Passing(err, false) {
		f.table.files = files
		f.table.err = err
	}
	return err
}
