package relay

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/wire"
)

func request(step uint64, jobLanes int, b branch, values ...float32) *proto.RelayRequest {
	return &proto.RelayRequest{Step: step, JobLanes: uint32(jobLanes), Lane: b.first, Lanes: b.lanes,
		Pieces: []*proto.RelayPiece{{Words: 1, Values: wire.Bytes(values)}}}
}

// tree adds numbers as the shards do.
func tree(v []float32) float32 {
	half := 1
	for 2*half < len(v) {
		half *= 2
	}
	if len(v) == 1 {
		return v[0]
	}
	return tree(v[:half]) + tree(v[half:])
}

func TestOverlappingBranchesInAnyOrderGiveTheSumOfTheTree(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	now, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2000 {
		var r Relay
		values := make([]float32, 1+rng.IntN(20))
		missing := map[int]bool{}
		for i := range values {
			values[i], missing[i] = float32(rng.NormFloat64()), true
		}
		for len(missing) > 0 {
			if _, err := r.Take(now, request(1, len(values), branch{})); !errors.Is(err, fsm.ErrNotReached) {
				t.Fatalf("without the lanes %v: %v", missing, err)
			}
			lanes := 1 << rng.IntN(3)
			first := rng.IntN(len(values)) &^ (lanes - 1)
			if first+lanes > len(values) {
				continue
			}
			b, lacks := branch{uint32(first), uint32(lanes)}, false
			for l := first; l < first+lanes; l++ {
				lacks = lacks || missing[l]
				delete(missing, l)
			}
			if reply, err := r.Offer(request(1, len(values), b)); err != nil || reply.GetMissing() != lacks {
				t.Fatalf("asked for %v, which it lacks: %t: %v, %v", b, lacks, reply, err)
			}
			if _, err := r.Offer(request(1, len(values), b, tree(values[first:first+lanes]))); err != nil {
				t.Fatal(err)
			}
		}
		if reply, err := r.Take(now, request(1, len(values), branch{})); err != nil || floats(reply.GetValues()[0])[0] != tree(values) || r.bytes != 4 {
			t.Fatalf("%v, %v, in %d bytes; want the sum %v of %v", reply, err, r.bytes, tree(values), values)
		}
	}
}

func TestAppliedStepsAreForgottenAndNobodyWaitsForThem(t *testing.T) {
	var r Relay
	waited := make(chan error)
	go func() {
		_, err := r.Take(t.Context(), request(1, 2, branch{}))
		waited <- err
	}()
	for step := range uint64(10) {
		req := request(step+1, 2, branch{0, 1}, 1)
		req.Reached = step
		if _, err := r.Offer(req); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-waited; !errors.Is(err, fsm.ErrVersionGone) || len(r.sums) != 1 || r.bytes != 4 {
		t.Errorf("%v; it holds %d pieces in %d bytes, want 1 in 4", err, len(r.sums), r.bytes)
	}
}

func TestMalformedOffersAreRefused(t *testing.T) {
	for _, req := range []*proto.RelayRequest{
		request(1, 4, branch{0, 0}, 1), request(1, 4, branch{0, 3}, 1), request(1, 4, branch{1, 2}, 1), request(1, 4, branch{4, 1}, 1),
		request(1, 4, branch{1 << 31, 1 << 31}, 1), request(1, fsm.MaxLanes+1, branch{0, 1}, 1), request(1, 4, branch{0, 1}, 1, 2),
	} {
		if _, err := new(Relay).Offer(req); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("%v: %v", req, err)
		}
	}
}
