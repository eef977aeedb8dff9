package serve

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// work is what a request costs in these tests, whose clock is simulated. One processor answers 200 in a second.
const work = 5 * time.Millisecond

// load sends requests to a queue with one place, and notes how long they take.
type load struct {
	queue            queue
	mu               sync.Mutex
	answers, refusal []time.Duration
	// unanswered counts the clients that have given up.
	unanswered int
}

func (l *load) ask(patience time.Duration) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	t, err := l.queue.enter(ctx)
	if err == nil {
		time.Sleep(work)
		t.leave()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(err, engine.ErrBusy) {
		l.refusal = append(l.refusal, time.Since(began))
	} else if ctx.Err() == nil {
		l.answers = append(l.answers, time.Since(began))
	} else {
		l.unanswered++
	}
}

func within(all []time.Duration, most time.Duration) (n int) {
	for _, took := range all {
		if took <= most {
			n++
		}
	}
	return n
}

func TestOverloadLeavesTheCapacityToPromptAnswers(t *testing.T) {
	for _, patience := range []time.Duration{time.Minute, 300 * time.Millisecond, 50 * time.Millisecond} {
		for _, times := range []float64{1.3, 2, 10} {
			synctest.Test(t, func(t *testing.T) {
				l := &load{queue: queue{places: 1}}
				r := rand.New(rand.NewPCG(1, 1))
				var all sync.WaitGroup
				for began := time.Now(); time.Since(began) < 10*time.Second; {
					all.Go(func() { l.ask(patience) })
					time.Sleep(time.Duration(r.ExpFloat64() * float64(work) / times))
				}
				all.Wait()
				if n := within(l.answers, 300*time.Millisecond); n < 1800 {
					t.Errorf("at %v times the capacity, clients who wait %v get %d prompt answers of the 2,000 that are possible", times, patience, n)
				}
				if 5*l.unanswered > len(l.refusal) {
					t.Errorf("at %v times the capacity, %d clients who wait %v give up, and only %d are refused", times, l.unanswered, patience, len(l.refusal))
				}
				if quick := within(l.refusal, 2*shortWait); 10*quick < 8*len(l.refusal) {
					t.Errorf("at %v times the capacity, %d of %d refusals are quick", times, quick, len(l.refusal))
				}
			})
		}
	}
}

// TestNobodyIsRefusedWhoCanBeAnsweredInTime: neither in a burst, nor of a pool whose clients ask again at once.
func TestNobodyIsRefusedWhoCanBeAnsweredInTime(t *testing.T) {
	for _, c := range []struct{ clients, each int }{{190, 1}, {16, 200}, {150, 20}} {
		synctest.Test(t, func(t *testing.T) {
			l := &load{queue: queue{places: 1}}
			var all sync.WaitGroup
			for range c.clients {
				all.Go(func() {
					for range c.each {
						l.ask(time.Minute)
					}
				})
			}
			all.Go(func() { l.ask(10 * work) }) // one who may give up
			all.Wait()
			if len(l.refusal) > 0 || l.queue.taken != 0 {
				t.Errorf("%+v: %d are refused, and %d places stay taken", c, len(l.refusal), l.queue.taken)
			}
		})
	}
}

// Any server has a client that gives up now and then. Only several within a short time prove overload.
func TestRareQuitsDoNotAddUpToOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bursts = 3 * quitsMin
		l := &load{queue: queue{places: 1}}
		for range bursts {
			var all sync.WaitGroup
			for range 100 {
				all.Go(func() { l.ask(time.Minute) })
			}
			synctest.Wait()
			l.ask(work / 2) // it gives up behind the burst
			all.Wait()
			time.Sleep(time.Minute)
		}
		if l.unanswered != bursts || len(l.refusal) > 0 {
			t.Errorf("%d clients give up and %d are refused, want %d and none", l.unanswered, len(l.refusal), bursts)
		}
	})
}

func TestTheQueueIsBounded(t *testing.T) {
	for places, most := range map[int]int{1: 1024, 2: 2048, 64: 4096} {
		synctest.Test(t, func(t *testing.T) {
			q := &queue{places: places}
			for range places + most {
				q.arrive()
			}
			if len(q.waiting) != most {
				t.Errorf("with %d places, %d of a burst of %d wait", places, len(q.waiting), most)
			}
			if q.arrive(); len(q.waiting) > shortQueue*places {
				t.Errorf("with %d places, %d still wait after one too many", places, len(q.waiting))
			}
		})
	}
}

// A queue that grows serves its newest request first, however long an earlier queue was.
func TestAnEarlierBurstDoesNotHideAGrowingQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &queue{places: 1}
		for range 10 {
			q.arrive()
		}
		for range 9 {
			q.passOn()
		}
		time.Sleep(2 * shortWait)
		oldest := q.arrive()
		time.Sleep(2 * inOrder)
		newest := q.arrive()
		q.passOn()
		if len(newest.told) == 0 || len(oldest.told) > 0 {
			t.Error("the oldest request comes first")
		}
	})
}

func TestSmallRequestsMeetUpToABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &queue{places: 1}
		var turns []*turn
		for range batchRecords + 1 {
			one, err := q.enter(t.Context())
			if err != nil {
				t.Fatalf("request %d: %v", len(turns), err)
			}
			one.joinBatch(1)
			turns = append(turns, &one)
		}
		if _, err := q.enter(t.Context()); !errors.Is(err, engine.ErrBusy) {
			t.Errorf("behind a full batch: %v", err)
		}
		for _, one := range turns {
			one.leave()
			one.leave()
		}
		if q.taken != 0 || q.batched != 0 {
			t.Errorf("%d places and %d records stay", q.taken, q.batched)
		}
	})
}

func TestAClientThatHasLeftIsNoBadRequest(t *testing.T) {
	s := clicks(t)
	f := s.models["clicks"]
	for range processors {
		busy, err := f.queue.enter(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer busy.leave()
	}
	left, leave := context.WithCancel(t.Context())
	leave()
	r := httptest.NewRequestWithContext(left, http.MethodPost, "/v1/predict", strings.NewReader(`{"records": [{"user": 17}]}`))
	s.http.Handler.ServeHTTP(httptest.NewRecorder(), r)
	failed := func(code string) float64 { return testutil.ToFloat64(s.metrics.failed.WithLabelValues(code)) }
	if refused := testutil.ToFloat64(f.observer.refused); failed("400") != 0 || failed("499") != 1 || refused != 1 {
		t.Errorf("%v are counted under 400, %v under 499, and %v as refused", failed("400"), failed("499"), refused)
	}
}

// watching calls look whenever its error is asked for, as an explanation does between its steps.
type watching struct {
	context.Context
	look func()
}

func (w watching) Err() error {
	w.look()
	return nil
}

func TestAnExplanationKeepsItsPlaceInTheQueue(t *testing.T) {
	s := clicks(t)
	q := &s.models["clicks"].queue
	var taken []int
	ctx := watching{context.Background(), func() { taken = append(taken, q.taken) }}
	w := httptest.NewRecorder()
	s.http.Handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/predict",
		strings.NewReader(`{"records": [{"user": 17}], "explain": true, "background": [{"user": 18}]}`)))
	if !strings.Contains(w.Body.String(), "explanations") || len(taken) == 0 || slices.Contains(taken, 0) || q.taken != 0 {
		t.Errorf("the places taken were %v, and are %d; the answer is %s", taken, q.taken, w.Body)
	}
}
