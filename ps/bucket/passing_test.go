package bucket

import (
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
)

func TestOutagesAreToldFromBadInput(t *testing.T) {
	t.Parallel()
	answered := func(status int, code string) error {
		s := newFaulty(t)
		s.fail(always, answerWith(status, code))
		return readAll(t.Context(), s.Store, "a")
	}
	at := func(url string) error {
		s := &faulty{}
		s.connect(t, url)
		return readAll(t.Context(), s.Store, "a")
	}
	private := httptest.NewUnstartedServer(http.NotFoundHandler())
	private.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	private.StartTLS()
	untrusted := at(private.URL)
	private.Close()
	for _, c := range []struct {
		err          error
		unseen, seen bool
	}{
		{answered(503, "SlowDown"), true, true},
		{at(private.URL), true, true}, // the process starts during the outage
		{&fs.PathError{Err: syscall.ESTALE}, true, true},
		{untrusted, false, true},
		{answered(403, "AccessDenied"), false, true},
		{answered(404, "NoSuchBucket"), false, true},
		{&fs.PathError{Err: syscall.ENOENT}, false, true},
		{&Error{kind: ErrChanged}, false, false},
		{errors.New("no number"), false, false},
		{nil, false, false},
	} {
		if unseen, seen := Passing(c.err, false), Passing(c.err, true); unseen != c.unseen || seen != c.seen {
			t.Errorf("%v: passes %t, and %t if the files were seen", c.err, unseen, seen)
		}
	}
}
