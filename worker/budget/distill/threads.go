package distill

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/parallel"
)

// Batches are computed side by side, each by a copy of the network with buffers of its own. The caller adds up the results in the
// order of the batches, so every sum has the same bits with any number of threads.

// threadsMax bounds the threads of one pass, and so the copies of a network. Other candidates use the remaining cores.
const threadsMax = 8

func threads() int { return parallel.Cores(threadsMax) }

// sideBySide calls f for the numbers below n, on several threads.
func sideBySide(n int, f func(i int)) {
	parallel.For(n, threads(), func(_, i int) {
		defer parallel.Occupy()()
		f(i)
	})
}

// each returns what f makes of each batch with a copy of a model. It only reads the model, so several goroutines may call it.
func each[T any](n *Net, batches []*batch, f func(own *Net, b *batch) T) []T {
	results := make([]T, len(batches))
	sideBySide(len(batches), func(i int) {
		own := n.borrow()
		defer n.giveBack(own)
		results[i] = f(own, batches[i])
	})
	return results
}

// borrow returns a copy of the model that shares its current weights.
func (n *Net) borrow() (own *Net) {
	select {
	case own = <-n.idle:
	default:
		network, err := NetworkOf(n.Job)
		if err != nil {
			panic(fmt.Sprintf("distill: BUG: a network cannot be built a second time: %v", err))
		}
		own = &Net{Job: n.Job, Plan: n.Plan, network: network, tables: make([]embedding.TableRows, len(n.tables))}
	}
	own.Shape = n.Shape
	return own
}

// giveBack keeps a copy for the next pass, unless there are enough.
func (n *Net) giveBack(own *Net) {
	select {
	case n.idle <- own:
	default:
	}
}

// FreeCopies releases the buffers of the copies, for a model that is kept while it computes nothing.
func (n *Net) FreeCopies() {
	for {
		select {
		case <-n.idle:
		default:
			return
		}
	}
}
