package intake

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// These tests run on simulated time, which begins in the year 2000. The log of testdata/model ends a day before.

// settled is enough simulated time for one server to write a file, and for another to read it.
const settled = 10 * time.Second

// server is an Intake that runs until stop is called.
type server struct {
	*Intake
	stop func() error
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start begins with the default settings, and applies the changes.
func start(t *testing.T, folder string, changes ...func(*Config)) server {
	t.Helper()
	model, err := engine.Open(t.Context(), "testdata/model")
	must(t, err)
	config := Defaults
	config.Folder = folder
	for _, change := range changes {
		change(&config)
	}
	models := func(use func([]*engine.Model) error) error { return use([]*engine.Model{model}) }
	in, err := New(t.Context(), config, "shop", models, nil, slog.New(slog.NewTextHandler(t.Output(), nil)))
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- in.Run(ctx) }()
	stopped := false
	stop := func() error {
		stopped = true
		cancel()
		return errors.Join(<-ended, model.Close())
	}
	t.Cleanup(func() {
		if !stopped {
			must(t, stop())
		}
	})
	return server{in, stop}
}

// visits returns a user's events, a microsecond apart from now on.
func visits(user string, items ...string) (all []eventlog.SentEvent) {
	for i, item := range items {
		all = append(all, eventlog.SentEvent{User: user, Item: item, Time: time.Now().UnixMicro() + int64(i)})
	}
	return all
}

func (s server) send(t *testing.T, events []eventlog.SentEvent, durable bool, want error) {
	t.Helper()
	if _, err := s.Add(t.Context(), events, durable); !errors.Is(err, want) {
		t.Errorf("adding %d events gives %v, want %v", len(events), err, want)
	}
}

func (s server) expect(t *testing.T, user string, want ...string) {
	t.Helper()
	var got []string
	for _, e := range s.Of(user) {
		got = append(got, e.Item)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the items %v, want %v", user, got, want)
	}
}

func TestServersAgreeWhateverTheOrderAndTheDuplicates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		servers := []server{start(t, folder), start(t, folder), start(t, folder)}
		items := strings.Fields("p5 p1 p4 new p2 p1 p3")
		var clients sync.WaitGroup
		for i, e := range slices.Backward(visits("guest", items...)) {
			for _, s := range []server{servers[i%3], servers[i%2]} {
				clients.Go(func() { s.send(t, []eventlog.SentEvent{e}, i%2 == 0, nil) })
				clients.Go(func() { s.Of("guest") })
				clients.Go(s.Prune)
			}
		}
		clients.Wait()
		time.Sleep(settled)
		for _, s := range append(servers, start(t, folder)) {
			s.expect(t, "guest", items...)
		}
	})
}

func TestDurableEventsAreWrittenAtOnceAndOthersAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		s := start(t, folder, func(c *Config) { c.Flush = time.Hour })
		began := time.Now()
		s.send(t, visits("buyer", "p1"), true, nil)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the client has waited for %v", waited)
		}
		start(t, folder).expect(t, "buyer", "p1")
		s.send(t, visits("viewer", "p2"), false, nil)
		must(t, s.stop())
		start(t, folder).expect(t, "viewer", "p2")
	})
}

func TestEveryAcknowledgedEventHasAFileAndTheFilesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		s := start(t, folder)
		s.send(t, visits("buyer", "p1"), true, nil)
		s.send(t, visits("viewer", "p2"), true, nil) // in the same millisecond
		restarted := start(t, folder)
		restarted.expect(t, "buyer", "p1")
		restarted.expect(t, "viewer", "p2")
		must(t, restarted.stop())

		const seconds = 2
		began := time.Now()
		var clients sync.WaitGroup
		for i := range 4 {
			clients.Go(func() {
				for time.Since(began) < seconds*time.Second {
					s.send(t, visits(fmt.Sprint("guest", i), "p1"), true, nil)
				}
			})
		}
		clients.Wait()
		files, err := filepath.Glob(filepath.Join(folder, "served-*"))
		must(t, err)
		if want := filesAtOnce + seconds*filesPerSecond; len(files) < filesAtOnce/2 || len(files) > want+1 {
			t.Errorf("there are %d files, want about %d", len(files), want)
		}
	})
}

// block puts a file in the place of a folder, which stops root too.
func block(t *testing.T, folder string) (undo func()) {
	must(t, os.Rename(folder, folder+".away"))
	must(t, os.WriteFile(folder, nil, 0o600))
	return func() {
		must(t, os.Remove(folder))
		must(t, os.Rename(folder+".away", folder))
	}
}

func TestEventsWaitForAFolderThatIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		s := start(t, folder)
		undo := block(t, folder)
		s.send(t, visits("guest", "p1", "p2"), true, ErrNotDurable)
		s.expect(t, "guest", "p1", "p2")
		undo()
		time.Sleep(settled)
		start(t, folder).expect(t, "guest", "p1", "p2")
	})
}

func TestTheBacklogIsBoundedAndItsLossIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		s := start(t, folder, func(c *Config) { c.Rate = 2 * waitingMax })
		block(t, folder)
		s.writer.add(make([]eventlog.SentEvent, waitingMax-1), waitingMax-1, false)
		s.send(t, visits("last", "p1"), false, nil)
		s.send(t, visits("refused", "p1"), false, ErrBacklog)
		s.expect(t, "refused")
		if err := s.stop(); !strings.Contains(fmt.Sprint(err), fmt.Sprint(waitingMax, " events are lost")) {
			t.Errorf("the server ends with %v", err)
		}
	})
}

func TestTheRateAndTheMemoryAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, t.TempDir(), func(c *Config) { c.Max, c.Rate = BatchMax, 1 })
		items := slices.Repeat([]string{"p1"}, userMax)
		for user := range BatchMax / userMax {
			s.send(t, visits(fmt.Sprint("guest", user), items...), false, nil)
			time.Sleep(time.Millisecond)
		}
		s.send(t, visits("late", "p2"), false, ErrRate)
		s.expect(t, "late")

		time.Sleep(settled)
		s.send(t, visits("guest0", "p3"), false, nil)
		s.send(t, visits("late", "p2"), false, nil)
		s.expect(t, "late", "p2")
		s.expect(t, "guest0", append(items[1:], "p3")...)
		s.expect(t, "guest1") // who has been away longest
	})
}

func TestEventsOfTheModelAndOfRemovedUsersAreNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		log, err := os.ReadFile("testdata/events.csv")
		must(t, err)
		must(t, os.WriteFile(filepath.Join(folder, "events.csv"), log, 0o600))
		s := start(t, folder)
		removed, err := s.Add(t.Context(), append(visits("u0", "p1"), visits("u1", "p2")...), true)
		if removed != 1 || err != nil {
			t.Errorf("%d events are dropped, want that of u0: %v", removed, err)
		}
		s.expect(t, "u0")
		s.expect(t, "u1", "p2")
	})
}

func TestABadFileHidesNoOtherAndIsReadOnceItIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		s := start(t, folder)
		write := func(name, text string) {
			must(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
			time.Sleep(settled)
		}
		write("a.csv", "other,columns\n1,2\n")
		write("b.csv", "user,item,time\nguest,p2,2000-01-01 00:00:02\nguest,p3,2030-01-01 00:00:00\n")
		s.expect(t, "guest", "p2")
		write("a.csv", "user,item,time\nguest,p1,2000-01-01 00:00:01\n")
		s.expect(t, "guest", "p1", "p2")
	})
}

func TestTimesOfEvents(t *testing.T) {
	s := start(t, t.TempDir())
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	for text, ahead := range map[string]time.Duration{"": 0, "2026-01-02T03:00:00+01:00": -time.Hour, "2026-01-03 03:00:00": aheadMax} {
		if got, err := s.Time(text, now); err != nil || got != now.Add(ahead).UnixMicro() {
			t.Errorf("%q is read as %v: %v", text, time.UnixMicro(got), err)
		}
	}
	for _, text := range []string{"2026-01-03 03:00:01", "1899-06-01", "soon"} {
		if _, err := s.Time(text, now); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
