package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/ps/internal/relay"
	"github.com/fathom-train/fathom/ps/wire"
)

// relaysOf returns the relays of a job with two lanes and two shards. Lane 0 carries the first tensor, and lane 1 the second.
func relaysOf(c *Client) *Relays { return c.Relays(2, []int{3, 3}, nil) }

// pullFirstTensor returns how long the worker of a lane needs for the first tensor's initial weights.
func pullFirstTensor(t *testing.T, r *Relays, step uint64, lane int) time.Duration {
	t.Helper()
	began := time.Now()
	dense := [][]float32{make([]float32, 3), nil}
	if err := r.Pull(t.Context(), step, 0, []int{lane}, nil, dense); err != nil {
		t.Fatal(err)
	}
	if want := []float32{1, 1, 1}; !slices.Equal(dense[0], want) {
		t.Errorf("lane %d gets the weights %v, want %v", lane, dense[0], want)
	}
	clear(dense[0]) // a worker reuses this memory
	return time.Since(began)
}

func TestTheCarrierRestoresWeightsThatARelayHasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, routes := states(t, 2)
		c := NewLocal(run, routes, s)
		carrier := relaysOf(c)
		pullFirstTensor(t, carrier, 1, 0)
		c.transport.(*local).relays[0] = relay.Relay{} // the shard has a new leader

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		pushed := make(chan error, 1)
		go func() {
			grads := &Gradients{Dense: [][]float32{{1, 2, 3}, {4, 5, 6}}}
			pushed <- carrier.Push(ctx, wire.PushID{Factor: 1, Run: run, Step: 1}, grads, func() {})
		}()
		if waited := pullFirstTensor(t, relaysOf(c), 1, 1); waited != time.Second {
			t.Errorf("the other worker waits %v for the weights, want 1s", waited)
		}
		cancel()
		if err := <-pushed; !errors.Is(err, context.Canceled) {
			t.Errorf("the carrier's push ends with %v, want it to wait for the other lane", err)
		}
		if len(carrier.carried) != 0 {
			t.Errorf("the carrier still remembers the steps %v", carrier.carried)
		}
	})
}

func TestAWorkerWithNewLanesRemembersHowSoonWeightsCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, routes := states(t, 2)
		c := NewLocal(run, routes, s)
		if waited := pullFirstTensor(t, relaysOf(c), 1, 1); waited != 8*time.Second {
			t.Errorf("a new worker waits %v for a missing carrier, want 8s", waited)
		}
		pullFirstTensor(t, relaysOf(c), 2, 0)
		if waited := pullFirstTensor(t, relaysOf(c), 2, 1); waited != 0 {
			t.Errorf("a worker waits %v for weights that the relay has", waited)
		}
		if waited := pullFirstTensor(t, relaysOf(c), 3, 1); waited != 2*time.Second {
			t.Errorf("after a quick step, a worker waits %v for a missing carrier, want 2s", waited)
		}
	})
}
