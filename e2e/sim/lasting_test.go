package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/ps"
	"github.com/fathom-train/fathom/worker"
)

func TestWorkFollowsSpeed(t *testing.T) {
	tier.CI(t)
	fleet{workers: 16, lanes: 64, steps: 165}.check(t, []lastingFault{
		{name: "one at half speed", speed: 0.75, pause: 2 * time.Second, says: `worker-1 has [45]\d% of the usual speed, and 2 of 64 lanes`,
			during: func(u *uneven, _ string) { u.slowDown(2, 1) }},
		{name: "eight at a third", speed: 0.5, pause: 2 * time.Second, says: `worker-0 has 3\d% of the usual speed`,
			during: func(u *uneven, _ string) { u.slowDown(3, 0, 2, 4, 6, 8, 10, 12, 14) }},
	})
}

func TestPreemptedWorkersHandOverTheirLanes(t *testing.T) {
	tier.CI(t)
	fleet{workers: 8, lanes: 64, steps: 115}.check(t, []lastingFault{
		{name: "one of eight", speed: 0.8, pause: time.Second, during: func(u *uneven, _ string) {
			for i := 0; u.wait(5 * time.Second); i++ {
				n := u.node(fmt.Sprint("worker-", i%8))
				back := time.Now().Add(10 * time.Second)
				u.terminate(n)
				u.wait(time.Until(back))
				u.start(n)
			}
		}},
	})
}

func TestFaultsThatStay(t *testing.T) {
	tier.CI(t)
	fleet{workers: 4, lanes: 16, steps: 165}.check(t, []lastingFault{
		{name: "all workers slow", speed: 0.49, pause: time.Second,
			during: func(u *uneven, _ string) { u.slowDown(2, 0, 1, 2, 3) }},
		{name: "a slow worker recovers", speed: 0.6, pause: 3 * time.Second, says: `worker-1 has .* and 0 of 16 lanes`,
			during: func(u *uneven, _ string) {
				u.slowDown(5, 1)
				u.wait(15 * time.Second)
				u.slowDown(1, 1)
			}},
		{name: "stuck worker", speed: 0.55, pause: 5 * time.Second, says: `worker-1 is late`,
			during: func(u *uneven, _ string) { u.slowDown(1e5, 1) }},
		{name: "silent leader", speed: 0.9, pause: 3 * time.Second, says: `LEADER is gone, so 3 of 3 shards lack a replica`,
			during: func(u *uneven, leader string) { u.cutOff([]string{leader}, u.names(""), true) }},
		{name: "slow disk", speed: 0.85, pause: 3 * time.Second, says: `LEADER is avoided: its disk takes 40\d ms`,
			during: func(u *uneven, leader string) { u.node(leader).disk.slow.Store(int64(400 * time.Millisecond)) }},
		{name: "full disk", speed: 0.9, pause: 3 * time.Second, says: `LEADER is avoided: .*no space left`,
			during: func(u *uneven, leader string) { u.node(leader).disk.full.Store(true) }},
		{name: "full disk and a spare", speed: 0.9, pause: 3 * time.Second, says: `replace a replica`,
			during: func(u *uneven, leader string) {
				u.node(leader).disk.full.Store(true)
				u.start(u.node(spareServer))
			}},
		{name: "leader that no worker reaches", speed: 0.8, pause: 6 * time.Second, says: `LEADER is avoided: . of 4 workers cannot reach it`,
			during: func(u *uneven, leader string) { u.cutOff([]string{leader}, u.names(roleWorker), true) }},
		{name: "one broken link", speed: 0.8, pause: 6 * time.Second, says: `LEADER is avoided: .* such as worker-1`,
			during: func(u *uneven, leader string) { u.cutOff([]string{leader}, []string{"worker-1"}, true) }},
		{name: "worker that reaches no server", speed: 0.5, pause: 6 * time.Second, says: `worker-1 is avoided: it cannot reach ps-`,
			during: func(u *uneven, _ string) { u.cutOff(u.names(rolePS), []string{"worker-1"}, true) }},
		{name: "forgotten connection", speed: 0.9, pause: 3 * time.Second, during: forgetConnection},
		{name: "rolling restart", speed: 0.9, pause: 2 * time.Second, says: `ps-0 is gone`, during: restartServers},
	})
}

// forgetConnection silences the connections of a worker to a server, as a gateway may. New ones work.
func forgetConnection(u *uneven, server string) {
	u.net.mu.Lock()
	defer u.net.mu.Unlock()
	for p := range u.net.pairs {
		if p.ends[0].name == "worker-1" && p.ends[1].name == server {
			p.streams[0].lose(false)
			p.streams[1].lose(false)
		}
	}
}

// restartServers stops each server as soon as the one before is ready again, as Kubernetes does.
func restartServers(u *uneven, _ string) {
	for _, name := range u.size.names(rolePS) {
		n := u.node(name)
		u.terminate(n)
		u.wait(6 * time.Second)
		u.start(n)
		began := time.Now()
		for n.proc.ready() != nil && u.wait(50*time.Millisecond) {
		}
		if took := time.Since(began); took > 2*time.Second {
			u.t.Errorf("%s was ready after %s", name, took)
		}
	}
}

func TestFaultsBeforeAJobStarts(t *testing.T) {
	tier.CI(t)
	fleet{workers: 4, lanes: 12, steps: 60}.check(t, []lastingFault{
		{name: "missing server", speed: 0.95, pause: time.Second, says: `3 of 3 shards lack a replica`,
			before: func(u *uneven) { u.node("ps-2").spare = true }},
		{name: "full disk", speed: 0.95, pause: time.Second, says: `ps-2 is avoided: .*no space left`,
			before: func(u *uneven) { u.node("ps-2").disk.full.Store(true) }},
		{name: "server that no other reaches", speed: 0.9, pause: time.Second, says: `ps-2 is avoided`,
			before: func(u *uneven) { u.cutOff([]string{"ps-2"}, []string{"ps-0", "ps-1"}, true) }},
		{name: "small server", speed: 0.9, pause: 3 * time.Second, says: `ps-spare is avoided: its memory limit`,
			before: func(u *uneven) {
				u.node(spareServer).spare = false
				u.server = func(cfg *ps.Config) {
					if cfg.Node == spareServer {
						cfg.MemoryLimit = 100
					}
				}
			}},
		{name: "worker without its mount", speed: 0.7, pause: time.Second, says: `worker-1 is avoided: .*train.csv`,
			before: func(u *uneven) {
				usual := u.worker
				u.worker = func(cfg *worker.Config) {
					usual(cfg)
					if cfg.Node == "worker-1" {
						cfg.DataRoot = u.t.TempDir()
					}
				}
			}},
	})
}
