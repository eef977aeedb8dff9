package coordinator

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

// Whatever a server says it waits for stands in the status, in every phase.
func TestReasonsOfServersAreTold(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		full := make(chan struct{})
		c.server("ps-0", func(g *proto.GroupReport) {
			select {
			case <-full:
				if g.GetVersion() > 0 {
					g.Waiting = "no room for a snapshot"
				}
			default:
				g.Error, g.Configured, g.HasData = "no space left on device", false, false
			}
		}, "c0")
		c.server("ps-1", nil, "c0")
		c.server("ps-2", nil, "c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 1000}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "full", nil))
		await(t, ctl, name, func(s *proto.JobStatus) bool {
			return s.GetDetail() == "starts the shards: 0 of 2 are ready (ps-0 is avoided: no space left on device)"
		})
		close(full)
		await(t, ctl, name, func(s *proto.JobStatus) bool {
			return strings.HasPrefix(s.GetDetail(), "epoch 1 of 2 (ps-0, shard 0: no room for a snapshot;")
		})
	})
}

// A shard that can never be opened ends its job with the reason.
func TestShardThatCannotBeOpenedEndsTheJob(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		for _, name := range []string{"ps-0", "ps-1"} { // one alone may just lack a mount
			c.server(name, func(g *proto.GroupReport) {
				g.Error = "tensor hidden_1 has 268435456 weights, at most 67108864 fit"
				g.Unusable = true
				g.Configured = false
			}, "c0")
		}
		c.server("ps-2", nil, "c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		checkError(t, c.failed(t, nil), true, ": tensor hidden_1 has 268435456 weights")
	})
}
