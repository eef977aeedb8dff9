package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// decoder adds the records of a body to a request, and asks the completion for the columns that they lack. It may be called twice.
type decoder func(*engine.Request, *completion) error

// score answers a request for scores in any protocol. Unless it fails, the caller closes the result.
func (s *Server) score(ctx context.Context, model, version string, decode decoder) (*engine.Request, error) {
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
	q, err := s.decoded(f, version, logs, decode)
	if err != nil {
		return nil, err
	}
	if version == "" && s.split.model == f {
		if q, err = s.inArm(q, logs, decode); err != nil {
			return nil, err
		}
	}
	t.note(q)
	t.joinBatch(q.N)
	if _, err := q.Score(ctx); err != nil {
		return nil, cmp.Or(err, q.Close())
	}
	if logs {
		s.requests.add(f.name, q)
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

// decoded returns a request to a version, with its records.
func (s *Server) decoded(f *followed, version string, logs bool, decode decoder) (*engine.Request, error) {
	q, err := f.request(version)
	if err != nil {
		return nil, err
	}
	items := newCompletion(q, s.itemsOf.items())
	var kept []int
	if items != nil {
		kept = append(kept, items.id)
	}
	if s.split.model == f {
		kept = append(kept, q.Column([]byte(s.split.column)))
	}
	if logs {
		q.Keep()
	} else if kept != nil {
		q.KeepOnly(kept)
	}
	if err := q.Read(f.events.Of, func() error { return decode(q, items) }); err != nil {
		return nil, cmp.Or(err, q.Close())
	}
	return q, nil
}

// inArm returns a request to the version that the split has for the user of q. If that is another one, it closes q.
func (s *Server) inArm(q *engine.Request, logs bool, decode decoder) (_ *engine.Request, err error) {
	f := s.split.model
	user := q.Sent().Text(q.Column([]byte(s.split.column)), 0)
	if user == "" {
		s.split.warned.Do(func() {
			s.Log.Warn("requests lack the user's column, so one user may meet several versions: name it with --split-by", "column", s.split.column)
		})
	}
	version := s.split.versionOf(cmp.Or(user, q.Sent().Request, rand.Text()))
	if v, err := f.standing.Load().find(version); err != nil || v.model != q.Model() {
		if err := q.Close(); err != nil {
			return nil, err
		}
		if q, err = s.decoded(f, version, logs, decode); err != nil {
			return nil, err
		}
	}
	if logs {
		q.Sent().Arm = cmp.Or(version, currentVersion)
	}
	return q, nil
}
