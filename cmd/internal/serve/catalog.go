package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// catalogEvery is how often the files of the catalog are checked for changes.
const catalogEvery = time.Second

// catalogFiles returns them with their sizes and versions.
func (f *followed) catalogFiles(ctx context.Context) ([]discovery.Arrived, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return discovery.Arrivals(ctx, job.Data{Rules: job.RulesDefault, Train: f.catalog})
}

// readCatalog is what some files have. All versions share it.
type readCatalog struct {
	files []discovery.Arrived
	items *dataset.Catalog
}

// replacement is the check of the catalog's files. Any model may read their columns, as a ranker does.
func (s *Server) replacement() dataset.Replacement {
	r := dataset.Replacement{Forced: s.ForceCatalog}
	for _, f := range s.models {
		r.Readers = append(r.Readers, f.standing.Load().current.model.Data)
	}
	return r
}

// firstCatalog is loadCatalog for a new version. A broken export keeps no model out of service: a retrieval model begins with the
// catalog in service, and any other keeps its own side tables. followCatalog then reports the files.
func (f *followed) firstCatalog(ctx context.Context, v *version) error {
	if last := f.lastRead.Load(); last != nil {
		return f.loadCatalog(ctx, v, last.files)
	}
	files, _ := f.catalogFiles(ctx) // reading them reports what is wrong
	if err := f.loadCatalog(ctx, v, files); !f.replaces || bucket.Passing(err, false) {
		return err
	}
	return nil
}

// loadCatalog gives a version the items of some files, which were listed before.
func (f *followed) loadCatalog(ctx context.Context, v *version, files []discovery.Arrived) error {
	var err error
	if f.replaces {
		_, err = v.model.ReplaceSideTables(ctx, f.catalog)
	} else if last := f.lastRead.Load(); last != nil && len(files) > 0 && slices.Equal(last.files, files) {
		err = v.model.ShareCatalog(ctx, last.items, f.catalog, f.text)
	} else {
		err = v.model.ReplaceCatalog(ctx, f.catalog, f.text)
	}
	if err == nil && !f.replaces {
		f.lastRead.Store(&readCatalog{files, v.model.CurrentCatalog().Catalog})
	}
	if err == nil || !bucket.Passing(err, false) { // bad files are tried again once they have changed
		v.catalogFiles, v.catalogError = files, err
	}
	return err
}

// followCatalog keeps the catalog of all loaded versions up to date until ctx ends.
func (f *followed) followCatalog(ctx context.Context) {
	var before []discovery.Arrived
	for ctxtime.Sleep(ctx, catalogEvery) {
		files, err := f.catalogFiles(ctx)
		// A file that is written in place must stand still first, because a part of it may be a valid catalog.
		if err == nil && !slices.Equal(files, before) && slices.ContainsFunc(files, func(f discovery.Arrived) bool { return !f.Whole }) {
			before = files
			continue
		}
		if err == nil {
			err = f.updateCatalogs(ctx, files)
		}
		if ctx.Err() == nil {
			f.noteCatalog(err)
		}
	}
}

func (f *followed) updateCatalogs(ctx context.Context, files []discovery.Arrived) (failed error) {
	if f.table != nil && slices.Equal(files, f.table.files) {
		return f.table.err
	} else if f.table != nil {
		return f.loadTable(ctx, files)
	}
	for _, v := range f.standing.Load().all() {
		q := v.Request() // it keeps the model loaded
		if q == nil {
			continue
		}
		err := v.catalogError
		if (q.Catalog() != nil || f.replaces) && !slices.Equal(files, v.catalogFiles) {
			began := time.Now()
			if err = f.loadCatalog(ctx, v, files); err == nil {
				f.log.Info("a catalog is loaded", "model", f.name, "version", v.id(), "files", len(files), "took", time.Since(began).Round(time.Millisecond))
				defer settleHeap()
			}
		}
		failed = cmp.Or(failed, errors.Join(err, q.Close()))
	}
	return failed
}

// noteCatalog tells the metrics, the status and the log whether the files are in service.
func (f *followed) noteCatalog(err error) {
	text, stale := "", 0.0
	if err != nil {
		text, stale = fmt.Sprint(err), 1
	}
	if was := f.catalogError.Swap(&text); text != "" && (was == nil || *was != text) {
		f.log.Error("the changed catalog cannot be loaded, so the one before stays in service", "model", f.name, "error", err)
	}
	f.metrics.catalogStale.WithLabelValues(f.name).Set(stale)
}

// largeHeap is the size from which on a catalog changes how garbage is collected.
const largeHeap = 128 << 20

// settleHeap keeps the garbage small beside a large catalog, which would otherwise take twice its memory. It has few
// pointers, so collections stay short.
func settleHeap() {
	live := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}}
	runtimemetrics.Read(live)
	if live[0].Value.Uint64() < uint64(engine.GarbageBytes())+largeHeap {
		return
	}
	runtime.GC() // the pools of an unloaded version keep it alive for one collection
	debug.FreeOSMemory()
	runtimemetrics.Read(live)
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(int(max(5, min(100, 100*largeHeap/2/live[0].Value.Uint64()))))
	}
}
