package task

import (
	"math/rand/v2"
	"testing"
)

// crew feeds some Lanes with the reports of four workers.
type crew struct {
	*Lanes
	round  int
	totals [4]effort
}

var crewNames = []string{"a", "b", "c", "d"}

// work lets rounds pass in which each worker has a cost, and returns the shares and how often they have changed.
func (c *crew) work(rounds int, cost func(worker int) float64) (shares [4]int, moves int) {
	const steps = 5
	for range rounds {
		for i, w := range crewNames {
			lanes := steps * len(c.Of(w))
			c.totals[i].lanes += uint64(lanes)
			c.totals[i].seconds += 0.05 * cost(i) * float64(lanes)
			c.Worked(w, c.totals[i].seconds, c.totals[i].lanes)
		}
		c.round++
		if moved, _ := c.Assign(crewNames, at(1000*c.round)); moved && c.round > 1 {
			moves++
		}
	}
	for i, w := range crewNames {
		shares[i], _ = c.Share(w)
	}
	return shares, moves
}

func TestLanesFollowTheSpeedAndReturn(t *testing.T) {
	c := &crew{Lanes: NewLanes(16)}
	for _, phase := range []struct {
		costs [4]float64
		want  [4]int
	}{
		{[4]float64{1, 1, 1, 3}, [4]int{5, 5, 5, 1}},
		{[4]float64{1, 1, 1, 10}, [4]int{6, 5, 5, 0}},
		{[4]float64{1, 1, 1, 1}, [4]int{4, 4, 4, 4}}, // it was measured on the lanes that it has duplicated
		{[4]float64{0.2, 1, 1, 1}, [4]int{10, 2, 2, 2}},
	} {
		got, moves := c.work(20, func(w int) float64 { return phase.costs[w] })
		if got != phase.want || moves != 1 {
			t.Errorf("with the costs %v, the shares are %v after %d moves, want %v after one", phase.costs, got, moves, phase.want)
		}
	}
}

func TestNoiseAndEvenOverloadMoveNothing(t *testing.T) {
	c := &crew{Lanes: NewLanes(16)}
	rng := rand.New(rand.NewPCG(1, 1))
	_, moves := c.work(1000, func(w int) float64 {
		cost := float64(1+c.round/100) * (0.8 + 0.4*rng.Float64())
		if c.round%20 == 5*w { // a brief stall
			cost *= 5
		}
		return cost
	})
	if moves > 0 {
		t.Errorf("the lanes have moved %d times", moves)
	}
}

func TestALeavingWorkerGoesOnUntilItsSuccessorDelivers(t *testing.T) {
	l := steady()
	l.Leaving([]string{"b"})
	l.Assign([]string{"a"}, at(1100))
	if len(l.Of("a")) != 4 || len(l.Of("b")) != 2 {
		t.Fatalf("the lanes are %v and %v", l.Of("a"), l.Of("b"))
	}
	l.PushedBy("a", 2, 11, at(1200))
	l.PushedBy("a", 3, 11, at(1200))
	l.Assign([]string{"a"}, at(1200))
	if len(l.Of("b")) > 0 {
		t.Errorf("it still has %v", l.Of("b"))
	}
}
