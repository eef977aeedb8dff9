package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// decoder adds the records of a body to a request. It may be called several times.
type decoder func(*engine.Request) error

// score answers a request for scores in any protocol. Unless it fails, the caller closes the result.
// asked is the reader that decode uses, or nil in a protocol without explanations.
func (s *Server) score(ctx context.Context, model, version string, asked *reader, decode decoder) (*engine.Request, error) {
	f, err := s.model(model)
	if err != nil {
		return nil, err
	}
	t, err := f.enter(ctx, version)
	if err != nil {
		return nil, err
	}
	defer t.leave()
	logs := s.requests.draws("")
	var q *engine.Request
	if read := s.reading(f, logs, decode); version == "" && s.split.model == f {
		q, err = s.inArm(logs, read)
	} else {
		q, err = f.begin(version, version != "", read)
	}
	if err != nil {
		return nil, err
	}
	t.note(q)
	if asked == nil || !asked.explain { // explanations cost far more than their scores, so they keep the place
		t.joinBatch(q.N)
	}
	if _, err := q.Score(ctx); err != nil {
		return nil, cmp.Or(err, q.Close())
	}
	if logs {
		s.requests.add(f.name, q)
	}
	if asked != nil {
		if asked.explained, err = asked.explanations(ctx, q); err != nil {
			return nil, cmp.Or(err, q.Close())
		}
	}
	return q, nil
}

// enter waits for a place in the model's queue, and counts a request that gets none.
func (f *followed) enter(ctx context.Context, version string) (turn, error) {
	t, err := f.queue.enter(ctx)
	if err == nil {
		return t, nil
	}
	f.observer.refused.Inc()
	if v, unknown := f.standing.Load().find(version); unknown == nil {
		v.usage.refuse(t.waited)
	}
	return t, err
}

// note adds the wait for the place to the stages of a request.
func (t *turn) note(q *engine.Request) {
	q.Stages.Queued = t.waited
	q.Stages.Begun = q.Stages.Begun.Add(-t.waited)
}

// spans returns how long a scored request was decoded, has waited and was scored, and how long ago that was.
func spans(s *engine.Stages, now time.Time) (read, wait, score, write time.Duration) {
	return s.Read.Sub(s.Begun) - s.Queued, s.Taken.Sub(s.Read) + s.Queued, s.Scored.Sub(s.Taken), now.Sub(s.Scored)
}

// reading returns the function that gives a request to a version of a model its records.
func (s *Server) reading(f *followed, logs bool, decode decoder) func(*engine.Request) error {
	return func(q *engine.Request) error {
		if logs {
			q.Keep()
		}
		if items := s.itemsOf.items(); items != nil && q.Model().Data.Events == nil { // the model of an event log has the catalog
			q.LookUp(items.Lookup(q.Model()))
		}
		if s.split.model == f {
			q.KeepAlso(q.Column([]byte(s.split.column)))
		}
		return q.Read(f.events.Of, func() error { return decode(q) })
	}
}

// inArm returns a request to the version that the split has for its user. The current version reads it first, to find the user.
func (s *Server) inArm(logs bool, read func(*engine.Request) error) (*engine.Request, error) {
	f := s.split.model
	lacksColumn := false
	q, err := f.begin("", true, func(q *engine.Request) error {
		err := read(q)
		if _, lacksColumn = errors.AsType[*request.AbsentError](err); lacksColumn {
			return nil // the user's version may not need it
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	user := q.Sent().Text(q.Column([]byte(s.split.column)), 0)
	if user == "" {
		s.split.warned.Do(func() {
			s.Log.Warn("requests lack the user's column, so one user may meet several versions: name it with --split-by", "column", s.split.column)
		})
	}
	version := s.split.versionOf(cmp.Or(user, q.Sent().Request, rand.Text()))
	if v, err := f.standing.Load().find(version); err != nil || v.model != q.Model() || lacksColumn {
		if err := q.Close(); err != nil {
			return nil, err
		}
		if q, err = f.begin(version, false, read); err != nil {
			return nil, err
		}
	}
	if logs {
		q.Sent().Arm = cmp.Or(version, currentVersion)
	}
	return q, nil
}
