package serve

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/artifact"
)

var errUnknownCaller = errors.New("a rollback needs an admin's certificate, and this server has no --credentials to check one: " +
	"withdraw the model with fathom store back STORE")

// rollbackRoute lets only admins roll back. A rollback changes the store for all servers, so a server without TLS, which cannot tell
// who asks, refuses everybody.
func (s *Server) rollbackRoute(mux *http.ServeMux) {
	back := s.back
	if s.Identity == nil {
		back = func(http.ResponseWriter, *http.Request) (any, error) {
			return nil, failure{http.StatusForbidden, errUnknownCaller}
		}
	}
	admitted := s.Identity.HandlerAs(answering(back), identity.Rollback)
	mux.Handle("POST "+identity.Rollback, http.NewCrossOriginProtection().Handler(admitted))
}

// back answers POST /v1/models/{model}/back. With ?from=VERSION it acts only if that is the current version, so that
// the request can be repeated safely.
func (s *Server) back(_ http.ResponseWriter, r *http.Request) (any, error) {
	m, err := s.model(r.PathValue("model"))
	if err == nil {
		err = m.back(r.Context(), r.URL.Query().Get("from"))
	}
	if err != nil {
		return nil, err
	}
	return m.status(), nil
}

// back withdraws the current version in favor of the latest earlier one that can be loaded. The store records it, so
// that all other servers follow. If the store cannot, the rollback still holds in this process.
func (f *followed) back(ctx context.Context, from string) error {
	f.taking.Lock()
	defer f.taking.Unlock()
	u := &update{followed: f, next: f.standing.Load().clone(), now: time.Now()}
	is, bad := u.next, u.next.current
	if v, _ := is.find(from); v != bad {
		return failure{http.StatusConflict, fmt.Errorf("the current version of model %s is %s, not %.80q: nothing is rolled back", f.name, bad.id(), from)}
	}
	candidates, err := f.candidates(ctx, is)
	var good *version
	for _, r := range candidates {
		if good = u.obtain(ctx, r); good != nil {
			break
		}
		err = errors.Join(err, is.refused[r.at].why)
	}
	if good == nil {
		return failure{http.StatusConflict, errors.Join(fmt.Errorf("model %s has had no other one that it can go back to", f.name), err)}
	}
	if err := f.store.withdraw(context.WithoutCancel(ctx), bad.ref, good.ref); err != nil {
		is.local[bad.at] = good.ref
		f.log.Warn("the rollback holds only in this process, until it restarts", "model", f.name, "from", bad.at, "error", err)
	}
	u.serve(good, true)
	for label, v := range is.labels {
		if v == bad {
			is.labels[label] = good
		}
	}
	u.retain(slices.DeleteFunc(slices.Clone(is.loaded), func(v *version) bool { return v == bad }))
	u.commit()
	return nil
}

// candidates returns what a rollback may go to, the best first. The error is about those that may be missing.
func (f *followed) candidates(ctx context.Context, is *standing) ([]ref, error) {
	bad := is.current.ref
	all, err := f.store.earlier(ctx, bad)
	// Numbers give all servers the same order. Without them, what this server has seen is the better guide.
	if !numbered(bad.name) {
		var served []ref
		for _, r := range slices.Backward(is.history) {
			if withdrawn, unknown := f.store.withdrawn(ctx, r); !withdrawn && unknown == nil {
				served = append(served, r)
			}
		}
		all = append(served, all...)
	}
	return slices.DeleteFunc(all, func(r ref) bool { return r.at == bad.at || is.inUse(r) != r }), err
}

// withdrawn reports whether the store has withdrawn a model.
func (s *store) withdrawn(ctx context.Context, r ref) (bool, error) {
	if s.pointer == nil {
		return false, nil
	}
	instead, err := artifact.Replacement(ctx, s.pointer.Store, r.name)
	return instead != "", err
}

// withdraw records a rollback in the store.
func (s *store) withdraw(ctx context.Context, bad, good ref) error {
	if s.pointer == nil {
		return fmt.Errorf("%s is not a model store", s.location)
	}
	ctx, cancel := s.within(ctx)
	defer cancel()
	return artifact.Withdraw(ctx, s.pointer.Store, bad.name, good.name)
}
