package engine

import "github.com/fathom-train/fathom/worker/network"

// Busy takes all processors of the model until free is called.
func (m *Model) Busy() (free func()) {
	var taken []*network.Scorer
	for range cap(m.scorers) {
		taken = append(taken, <-m.scorers)
	}
	return func() {
		for _, s := range taken {
			m.scorers <- s
		}
	}
}

// Waiting is how many requests wait for a processor.
func (m *Model) Waiting() int { return int(m.waiting.Load()) }
