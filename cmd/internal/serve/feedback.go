package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/fathom-train/fathom/cmd/internal/correction"
	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// openFeedback reads the labelled records that the one model with a binary label lacks.
func (s *Server) openFeedback(ctx context.Context) (err error) {
	var reasons []error
	for _, name := range slices.Sorted(maps.Keys(s.models)) {
		f := s.models[name]
		if err := correction.Check(f.standing.Load().current.model.Head); err != nil {
			reasons = append(reasons, fmt.Errorf("model %s: %w", name, err))
			continue
		}
		if s.feedbackOf != nil {
			return fault.Input(errors.New("--events takes feedback for one model with a binary label, and there are several: serve them as versions of one store, or with a server each"))
		}
		s.feedbackOf = f
	}
	f := s.feedbackOf
	if f == nil {
		return fault.Input(fmt.Errorf("--events needs a model with a binary label, or one that was trained on an event log; %w", errors.Join(reasons...)))
	}
	var loaded []*engine.Model
	for _, v := range f.standing.Load().all() {
		loaded = append(loaded, v.model)
	}
	f.feedback, err = intake.NewFeedback(ctx, s.Events, f.name, loaded, f.withModels, labelled{s, f}, s.Registry, s.Log)
	return err
}

// labelled implements intake.Requests.
type labelled struct {
	server *Server
	model  *followed
}

func (l labelled) Read(q *engine.Request, body []byte) error {
	x := exchanges.Get().(*exchange)
	defer x.close()
	return l.server.reading(l.model, false, func(q *engine.Request) error {
		return x.reader.read(q, bytes.NewBuffer(body), false)
	})(q)
}

func (l labelled) Check(body []byte) error {
	q, err := l.model.begin("", false, func(q *engine.Request) error { return l.Read(q, body) })
	if err != nil {
		return err
	}
	return errors.Join(q.Check(), q.Close())
}

func (l labelled) Tables(m *engine.Model) any {
	return [2]any{l.server.itemsOf.items(), m.SideTables()}
}

// takeFeedback answers POST /v1/feedback.
func (s *Server) takeFeedback(w http.ResponseWriter, r *http.Request) (any, error) {
	if err := s.checkFeedback(r.URL.Query().Get("model")); err != nil {
		return nil, failure{http.StatusNotFound, err}
	}
	x := exchanges.Get().(*exchange)
	defer x.close()
	ctx, cancel := context.WithTimeout(r.Context(), durableTimeout)
	defer cancel()
	if err := x.read(w, r); err != nil {
		return nil, err
	}
	taken, err := s.feedbackOf.feedback.Add(ctx, standardJSON(x.body))
	if errors.Is(err, intake.ErrTooMany) {
		err = failure{http.StatusRequestEntityTooLarge, err}
	}
	return receipt{Taken: taken}, err
}

// checkFeedback says why a model takes none. The name may be empty.
func (s *Server) checkFeedback(name string) error {
	if s.feedbackOf != nil && (name == "" || name == s.feedbackOf.name) {
		return nil
	}
	f, err := s.model(name)
	if err != nil {
		return err
	}
	if err := correction.Check(f.standing.Load().current.model.Head); err != nil {
		return fmt.Errorf("model %s takes no feedback: %w", f.name, err)
	}
	if s.eventsOf != nil {
		return fmt.Errorf("model %s takes no feedback, because the folder of --events has the events of model %s: give it a server of its own", f.name, s.eventsOf.name)
	}
	return errors.New("the server takes no feedback: start it with --events FOLDER")
}
