package serve

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// A new version may need a column that the old one did not, and that working clients do not send. The old version then
// stays loaded as a spare, and answers the requests that lack the column. All other requests get the new version at once.

const (
	// spareIdle is how long a spare stays loaded without a request.
	spareIdle = time.Hour
	// sparesMax bounds the spares of a model, because each takes the memory of a version.
	sparesMax = 2
	// spareLogEvery is how often the log says that spares answer.
	spareLogEvery = time.Minute
)

// spare is an earlier current version that needs fewer columns than the current one.
type spare struct {
	*version
	// used is when it last answered or was replaced.
	used atomic.Pointer[time.Time]
}

// needsMore reports whether a version needs a column that an earlier one did not.
func needsMore(v, earlier *version) bool {
	return slices.ContainsFunc(v.model.Data.Needed, func(column string) bool { return !earlier.model.Data.Needs(column) })
}

// addSpare keeps a version that is being replaced. If there are too many spares, the one that was idle longest goes.
func (u *update) addSpare(v *version) {
	s := &spare{version: v}
	s.used.Store(new(u.now))
	all := u.next.spares
	if len(all) == sparesMax {
		idle := slices.MinFunc(all, func(a, b *spare) int { return a.used.Load().Compare(*b.used.Load()) })
		all = slices.DeleteFunc(all, func(of *spare) bool { return of == idle })
	}
	u.next.spares = slices.Insert(all, 0, s)
}

// dropSpares forgets the spares that are idle, withdrawn, damaged or of no use beside the current version.
func (u *update) dropSpares(withdrawn map[string]bool) {
	is := u.next
	is.spares = slices.DeleteFunc(is.spares, func(s *spare) bool {
		idle := u.now.Sub(*s.used.Load()) > spareIdle
		return idle || withdrawn[s.at] || is.at(s.at) != s.version || !needsMore(is.current, s.version)
	})
}

// begin returns a request to a version, after read has given it its records. If they lack a column that the version needs,
// the request goes to the newest version that can score them, unless the client has named the version.
func (f *followed) begin(text string, named bool, read func(*engine.Request) error) (*engine.Request, error) {
	q, err := f.request(text)
	if err != nil {
		return nil, err
	}
	first := q.Model().Version
	if err = readOrClose(q, read); err == nil {
		return q, nil
	}
	absent, ok := errors.AsType[*request.AbsentError](err)
	if !ok || named {
		return nil, err
	}
	is := f.standing.Load()
	others := is.spares
	if text != "" { // the arm of a split
		others = slices.Concat([]*spare{{version: is.current}}, others)
	}
	for _, s := range others {
		q := s.Request() // nil: it was unloaded just now
		if q == nil || readOrClose(q, read) != nil {
			continue
		}
		now := time.Now()
		s.used.Store(&now)
		f.observer.diverted.Inc()
		if last := f.divertedAt.Load(); (last == nil || now.Sub(*last) > spareLogEvery) && f.divertedAt.CompareAndSwap(last, &now) {
			f.log.Warn("requests lack a column that their version needs, so another version answers them: make the clients send it",
				"model", f.name, "column", absent.Column, "version", first, "answers", s.id())
		}
		return q, nil
	}
	return nil, err
}

// readOrClose calls read, and closes the request if that fails.
func readOrClose(q *engine.Request, read func(*engine.Request) error) error {
	if err := read(q); err != nil {
		return cmp.Or(err, q.Close())
	}
	return nil
}
