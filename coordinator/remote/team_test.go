package remote

import (
	"encoding/json"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
)

// slowWorkers take a second for a task, and fail at those whose cuts are "bad".
type slowWorkers struct {
	mu    sync.Mutex
	names []string
	since map[string]time.Time
	// begun has the workers that have got each task.
	begun map[frontier.Task][]string
	// orders has the last one of each task.
	orders map[frontier.Task]frontier.Order
}

func newSlowTeam(t *testing.T, names ...string) (*Team, *slowWorkers) {
	w := &slowWorkers{names: names, since: map[string]time.Time{}, begun: map[frontier.Task][]string{}, orders: map[frontier.Task]frontier.Order{}}
	d := &Dispatcher{Log: slog.New(slog.DiscardHandler)}
	d.Runners = func() (all []Runner) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, name := range w.names {
			r := Runner{Name: name, Worker: true, Avoided: strings.HasPrefix(name, "avoided")}
			if order := d.Of(name); order != nil {
				var task frontier.Order
				if err := json.Unmarshal(order.GetCandidate(), &task); err != nil {
					t.Error(err)
				}
				if w.since[order.GetId()].IsZero() {
					w.since[order.GetId()] = time.Now()
					w.begun[task.Task] = append(w.begun[task.Task], name)
					w.orders[task.Task] = task
				}
				if task.Cuts == "bad" {
					r.Done, r.Error = order.GetId(), "it is bad"
				} else if time.Since(w.since[order.GetId()]) >= time.Second {
					r.Done = order.GetId()
				}
			}
			all = append(all, r)
		}
		return all
	}
	return d.NewTeam(t.Context(), "checkpoint", time.Hour), w
}

func pointOf(cuts string, loss float64) frontier.Task {
	return frontier.Task{Method: frontier.Supernet, Cuts: cuts, TableLoss: loss}
}

// secondsFor has some tasks done while others are expected, and returns how long that has taken.
func secondsFor(t *testing.T, team *Team, needed []frontier.Task, expected ...frontier.Task) int {
	t.Helper()
	var likely []frontier.Candidate
	for _, task := range expected {
		likely = append(likely, task.Candidate)
	}
	team.Expect(likely)
	began, done := time.Now(), 0
	if err := team.Do(needed, func() { done++ }); err != nil || done != len(needed) {
		t.Fatalf("%d of %v are done: %v", done, needed, err)
	}
	return int(time.Since(began).Round(time.Second).Seconds())
}

func TestIdleWorkersScoreWhatTheSearchExpects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		team, w := newSlowTeam(t, "a", "b", "c", "avoided")
		defer team.Close()
		l := pointOf("l", 1)
		f := pointOf("f", 1)
		secondsFor(t, team, []frontier.Task{l}, f)
		if len(w.begun[f]) != 1 || w.begun[f][0] == "avoided" {
			t.Errorf("the expected point has gone to %v", w.begun[f])
		}
		synctest.Wait() // both points end at the same instant
		finer := []frontier.Task{pointOf("f", 2), pointOf("l", 2)}
		secondsFor(t, team, finer)
		if w.begun[finer[0]][0] != w.begun[f][0] || w.begun[finer[1]][0] != w.begun[l][0] {
			t.Errorf("the points of a shape do not stay on its worker: %v", w.begun)
		}
		secondsFor(t, team, []frontier.Task{pointOf("l", 3)}, pointOf("bad", 1)) // which fails no search
		if err := team.Do([]frontier.Task{pointOf("bad", 2)}, func() {}); err == nil || !strings.Contains(err.Error(), "it is bad") {
			t.Errorf("a needed task has failed with %v", err)
		}
	})
}

func TestAPointThatWasExpectedInVainIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		team, w := newSlowTeam(t, "a", "b", "c", "d")
		defer team.Close()
		d := pointOf("d", 1)
		if err := errors.Join(team.begin(frontier.Order{Task: pointOf("u", 1)}, "a"), team.begin(frontier.Order{Task: d}, "b")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if took := secondsFor(t, team, []frontier.Task{d, pointOf("dd", 1), pointOf("ddd", 1), pointOf("dddd", 1)}); took != 1 || len(w.begun[d]) != 1 {
			t.Errorf("four workers take %d seconds for four points, after one was expected in vain: %v", took, w.begun)
		}
	})
}

func TestASoleWorkerGetsRemoteTasksOnlyForWhatIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		team, w := newSlowTeam(t, "a")
		defer team.Close()
		if took := secondsFor(t, team, []frontier.Task{pointOf("l", 1), pointOf("f", 1)}, pointOf("d", 1)); took != 2 || len(w.begun) != 2 {
			t.Errorf("after %d seconds it has begun %v", took, w.begun)
		}
	})
}

func TestCandidatesThatNoWorkerIsIdleForAreOfferedToOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		team, w := newSlowTeam(t, "a", "b")
		defer team.Close()
		l, f, d, guess := pointOf("l", 1), pointOf("f", 1), pointOf("d", 1), pointOf("u", 1)
		secondsFor(t, team, []frontier.Task{l, f, d}, guess)
		want := frontier.Order{Task: l, Needed: []frontier.Candidate{d.Candidate}, Likely: []frontier.Candidate{guess.Candidate}, Workers: 2}
		if !reflect.DeepEqual(w.orders[l], want) || !reflect.DeepEqual(w.orders[f], frontier.Order{Task: f, Workers: 2}) {
			t.Errorf("the workers have got %+v and %+v", w.orders[l], w.orders[f])
		}
		ranges := []frontier.Task{{Pass: frontier.Sample}, {Pass: frontier.Sample, Range: 1}, {Pass: frontier.Sample, Range: 2}}
		secondsFor(t, team, ranges, pointOf("uu", 1))
		if first := w.orders[ranges[0]]; len(first.Needed)+len(first.Likely) > 0 {
			t.Errorf("candidates that would repeat a pass are offered beside it: %+v", first)
		}
	})
}

func TestAReportEndsTheWaitForARemoteTaskAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Dispatcher
		var ended atomic.Bool
		go func() {
			synctest.Wait()
			ended.Store(true)
			d.Reported()
		}()
		began := time.Now()
		d.await(t.Context(), ended.Load)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("it has waited for %v", waited)
		}
	})
}

func TestATeamWithoutWorkersFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		team, _ := newSlowTeam(t)
		defer team.Close()
		if err := team.Do([]frontier.Task{pointOf("l", 1)}, func() {}); err != errNoRunner {
			t.Errorf("it has ended with %v", err)
		}
	})
}
