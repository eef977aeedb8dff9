package budget

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/coordinator/frontier"
)

// crew scores candidates side by side in one process, as a coordinator has several workers do. Those that the search waits for go
// first, and the ones that it expects get the cores that would be idle. It is for one goroutine.
type crew struct {
	// score adds the files of a candidate to the store.
	score func(context.Context, frontier.Candidate) error
	// pointsAtOnce is how many points fit into the memory. A point is a candidate with rows, and any other is a cut.
	pointsAtOnce func() int

	running map[frontier.Candidate]*attempt
	ended   chan *attempt
	// tried has the candidates that have ended, unless they were given up.
	tried map[frontier.Candidate]bool
}

// attempt is a candidate under way.
type attempt struct {
	frontier.Candidate
	cancel  context.CancelFunc
	givenUp bool
	err     error
}

// work is what a crew is to score, the most urgent first.
type work struct {
	// The caller waits for the awaited candidates. The search also needs the needed ones, and the likely ones are guesses.
	awaited, needed, likely []frontier.Candidate
	// cores is how many the crew tries to keep busy.
	cores int
}

const (
	// A cut keeps about one core busy, because its training is serial. A point keeps about pointCores busy.
	pointCores = 3
	// Most guessed cuts are not needed, so they begin only while more than so many cores are idle.
	guessedCutCores = 2
)

func newCrew(score func(context.Context, frontier.Candidate) error, pointsAtOnce func() int) *crew {
	return &crew{score: score, pointsAtOnce: pointsAtOnce,
		running: map[frontier.Candidate]*attempt{}, ended: make(chan *attempt), tried: map[frontier.Candidate]bool{}}
}

// do returns when the awaited candidates are scored, and the others that have begun then go on. It returns the error of the first
// awaited one that fails, and then nothing goes on. The failure of a guess shows only if that candidate is awaited later.
func (c *crew) do(ctx context.Context, w work) error {
	c.giveUpAllBut(slices.Concat(w.awaited, w.needed, w.likely))
	outcomes := map[frontier.Candidate]error{}
	for len(w.awaited) > 0 {
		if err, ended := outcomes[w.awaited[0]]; err != nil {
			c.stop()
			return err
		} else if ended {
			w.awaited = w.awaited[1:]
			continue
		}
		c.assign(ctx, w, outcomes)
		select {
		case <-ctx.Done():
			c.stop()
			return ctx.Err()
		case a := <-c.ended:
			if c.collect(a); !a.givenUp {
				outcomes[a.Candidate] = a.err
			}
		}
	}
	return nil
}

// assign begins the first awaited candidate, and as many others as there is room for.
func (c *crew) assign(ctx context.Context, w work, outcomes map[frontier.Candidate]error) {
	fits := func(one frontier.Candidate) bool {
		points, _ := c.load()
		return one.Method == "" || points < c.pointsAtOnce()
	}
	for i, one := range slices.Concat(w.awaited, w.needed) {
		_, ended := outcomes[one]
		if i == 0 || !ended && len(c.running) < w.cores && fits(one) {
			c.begin(ctx, one)
		}
	}
	for _, one := range w.likely {
		points, cuts := c.load()
		idle := w.cores - pointCores*points - cuts
		if one.Method == "" {
			idle -= guessedCutCores
		}
		if idle > 0 && fits(one) && !c.tried[one] {
			c.begin(ctx, one)
		}
	}
}

// load counts the candidates that are under way.
func (c *crew) load() (points, cuts int) {
	for one := range c.running {
		if one.Method != "" {
			points++
		}
	}
	return points, len(c.running) - points
}

// begin starts a candidate, unless it is under way. It may outlast the context, whose values it keeps.
func (c *crew) begin(ctx context.Context, one frontier.Candidate) {
	if c.running[one] != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	a := &attempt{Candidate: one, cancel: cancel}
	c.running[one] = a
	go func() {
		a.err = c.score(ctx, one)
		c.ended <- a
	}()
}

func (c *crew) collect(a *attempt) {
	a.cancel()
	delete(c.running, a.Candidate)
	c.tried[a.Candidate] = !a.givenUp
}

// giveUpAllBut ends the candidates whose shape is no longer wanted. The points of one shape share most of their work.
func (c *crew) giveUpAllBut(wanted []frontier.Candidate) {
	for _, a := range c.running {
		if !slices.ContainsFunc(wanted, func(one frontier.Candidate) bool { return one.Cuts == a.Cuts }) {
			a.givenUp = true
			a.cancel()
		}
	}
}

// stop gives up all candidates that are under way, and waits for their end.
func (c *crew) stop() {
	c.giveUpAllBut(nil)
	for len(c.running) > 0 {
		c.collect(<-c.ended)
	}
}
