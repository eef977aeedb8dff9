package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/scoring/engine"
	"github.com/fathom-train/fathom/worker/trained"
)

// durableTimeout is how long a client may wait for its events to be written. It is less than answerTimeout.
const durableTimeout = 25 * time.Second

// sentEvents is the body of POST /v1/events.
type sentEvents struct {
	Events []struct {
		User    id `json:"user"`
		Item    id `json:"item"`
		Action  id `json:"action"`
		Time    id `json:"time"`
		Request id `json:"request"`
	} `json:"events"`
	// Durable makes the answer wait until the events are in the folder. It is true unless the client says otherwise.
	Durable *bool `json:"durable"`
}

// receipt is the answer to it.
type receipt struct {
	Taken int `json:"taken"`
	// Removed counts the events that are dropped, because their users are removed.
	Removed int `json:"removed,omitempty"`
}

// openEvents reads the events that the one model of an event log lacks. Without such a model, the folder is for feedback.
func (s *Server) openEvents(ctx context.Context) (err error) {
	for _, f := range s.models {
		if f.standing.Load().current.model.Data.Events == nil {
			continue
		}
		if s.eventsOf != nil {
			return fault.Input(errors.New("--events is for one model of an event log, and there are several: serve them as versions of one store, or with a server each"))
		}
		s.eventsOf = f
	}
	f := s.eventsOf
	if f == nil {
		return s.openFeedback(ctx)
	}
	f.events, err = intake.New(ctx, s.Events, f.name, f.withModels, s.Registry, s.Log)
	return err
}

// noteRemovals adds those of a new version and of its store to the ones that hold for all versions.
func (f *followed) noteRemovals(ctx context.Context, m *engine.Model) (err error) {
	var stored []uint64
	if f.store.pointer != nil {
		stored, err = trained.Removed(ctx, f.store.pointer.Store)
	}
	if errors.Is(err, fs.ErrPermission) { // S3 also answers that for a missing file, unless the server may list
		f.log.Warn("the store's removed users cannot be read, so only those of the loaded versions count", "error", err)
		err = nil
	}
	all := slices.Concat(f.removed, m.Removed(), stored)
	slices.Sort(all)
	f.removed = slices.Compact(all)
	return err
}

// withModels implements intake.Models.
func (f *followed) withModels(use func([]*engine.Model) error) error {
	for {
		is := f.standing.Load()
		if used, err := holdingAll(is.all(), use); used {
			return err
		}
		if is == f.standing.Load() { // else a version was unloaded just now
			return failure{http.StatusServiceUnavailable, errStops}
		}
	}
}

// holdingAll calls use, unless one of the versions is no longer loaded.
func holdingAll(versions []*version, use func([]*engine.Model) error) (used bool, err error) {
	var models []*engine.Model
	for _, v := range versions {
		q := v.Request()
		if q == nil {
			return false, nil
		}
		defer q.Close() // read only
		models = append(models, q.Model())
	}
	return true, use(models)
}

// takeEvents answers POST /v1/events.
func (s *Server) takeEvents(w http.ResponseWriter, r *http.Request) (any, error) {
	switch name := r.URL.Query().Get("model"); {
	case s.feedbackOf != nil:
		return nil, failure{http.StatusNotFound, errors.New("the server has no model of an event log: send labelled records to /v1/feedback")}
	case s.eventsOf == nil:
		return nil, failure{http.StatusNotFound, errors.New("the server takes no events: start it with --events FOLDER")}
	case name != "" && name != s.eventsOf.name:
		return nil, failure{http.StatusNotFound, fmt.Errorf("the server takes events only for model %s", s.eventsOf.name)}
	}
	x, body := exchanges.Get().(*exchange), new(sentEvents)
	defer x.close()
	if err := x.read(w, r); err != nil {
		return nil, err
	}
	if err := decodeSmall(x.body, body, `{"events": [{"user": "u17", "item": "p3", "time": "2026-04-08T10:00:00Z"}]}`); err != nil {
		return nil, err
	}
	return s.eventsOf.take(r.Context(), body)
}

func (f *followed) take(ctx context.Context, body *sentEvents) (found receipt, err error) {
	if body.Events == nil {
		return found, errors.New(`the request needs the member "events", with a list`)
	}
	if len(body.Events) > intake.BatchMax {
		return found, failure{http.StatusRequestEntityTooLarge, fmt.Errorf("the request has more than %d events: send fewer at a time", intake.BatchMax)}
	}
	all, now, model := make([]eventlog.SentEvent, len(body.Events)), time.Now(), f.standing.Load().current.model
	for i, e := range body.Events {
		all[i] = eventlog.SentEvent{User: e.User.trimmed(), Item: e.Item.trimmed(), Action: e.Action.trimmed(), Request: e.Request.trimmed()}
		// Events without a time keep their order.
		if all[i].Time, err = f.events.Time(e.Time.trimmed(), now.Add(time.Duration(i)*time.Microsecond)); err == nil {
			err = cmp.Or(f.events.Check(all[i]), model.CheckAction(all[i].Action))
		}
		if err != nil {
			return found, fmt.Errorf("event %d: %w; no event of the request was taken", i+1, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, durableTimeout)
	defer cancel()
	found.Removed, err = f.events.Add(ctx, all, body.Durable == nil || *body.Durable)
	found.Taken = len(all) - found.Removed
	return found, err
}
