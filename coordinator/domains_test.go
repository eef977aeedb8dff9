package coordinator

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// gaugeOf is the value of a gauge that has a series with these label values.
func gaugeOf(t *testing.T, g *prometheus.GaugeVec, labels ...string) (value float64, exists bool) {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(g)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if len(labels) == 0 || m.GetLabel()[0].GetValue() == labels[0] {
				return m.GetGauge().GetValue(), true
			}
		}
	}
	return 0, false
}

func TestShardsAreSpreadOverHostsAndZonesOrTheStatusWarns(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.hosts = map[string]string{"ps-0": "x", "ps-1": "x", "ps-2": "y", "ps-3": "z", "ps-4": "w"}
		s, _ := c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 5000}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "spread", func(j *job.Job) { j.Spec.Cluster.Shards, j.Spec.Train.Epochs = 2, 100 }))
		warns := func(warning string, hosts, zones float64) {
			t.Helper()
			await(t, ctl, name, func(status *proto.JobStatus) bool {
				_, got, _ := strings.Cut(status.GetDetail(), "; warning: ")
				h, _ := gaugeOf(t, s.metrics.concentrated, "host")
				z, _ := gaugeOf(t, s.metrics.concentrated, "zone")
				return status.GetStep() > 0 && got == warning && h == hosts && z == zones
			})
		}
		warns("2 of 2 shards have most of their replicas on one host (x) and would not survive its loss", 2, 0)

		s.SetZones(map[string]string{"x": "a", "y": "a", "z": "a"}) // one zone for all is no reason to warn
		c.server("ps-3", nil, "c0")
		settledAs(t, ctl, name, map[string]uint32{"ps-0": 1, "ps-1": 1, "ps-2": 2, "ps-3": 2})
		warns("", 0, 0)

		s.SetZones(map[string]string{"x": "a", "y": "a", "z": "b", "w": "c"})
		warns("2 of 2 shards have most of their replicas in one zone (a) and would not survive its loss", 0, 2)
		c.server("ps-4", nil, "c0")
		settledAs(t, ctl, name, map[string]uint32{"ps-3": 2, "ps-4": 2})
		warns("", 0, 0)

		nodes, err := ctl.Nodes(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if n := nodes[len(nodes)-2]; n.GetNode() != "ps-4" || n.GetHost() != "w" || n.GetZone() != "c" {
			t.Errorf("the last server is listed as %v", n)
		}
	})
}

// The zones were told to a standby, which uses them for the first placement once it leads.
func TestStandbyKeepsZonesForTheFirstPlacement(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.hosts = map[string]string{"ps-0": "w", "ps-1": "x", "ps-2": "y", "ps-3": "z"}
		_, stop := c.coordinator("c0")
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "spread", func(j *job.Job) { j.Spec.Cluster.Shards, j.Spec.Cluster.PS = 4, 4 }))
		standby, _ := c.coordinator("c1")
		standby.SetZones(map[string]string{"w": "a", "x": "a", "y": "b", "z": "c"})
		stop()
		for server := range c.hosts {
			c.server(server, nil, "c1")
		}
		c.worker("worker-0", simWorker{digest: "d", stepMs: 5000}, "c1")
		await(t, ctl, name, func(s *proto.JobStatus) bool {
			if strings.Contains(s.GetDetail(), "warning") || strings.Contains(s.GetDetail(), "replace") {
				t.Errorf("the job says: %s", s.GetDetail())
			}
			return s.GetStep() > 0
		})
		settledAs(t, ctl, name, map[string]uint32{"ps-0": 2, "ps-1": 2, "ps-2": 4, "ps-3": 4})
	})
}

func TestDeposedCoordinatorDropsItsJobGauges(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		first, _ := c.coordinator("c0")
		c.servers("c0", "c1")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 100}, "c0", "c1")
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "long", func(j *job.Job) { j.Spec.Train.Epochs = 100 }))
		second, _ := c.coordinator("c1")
		exports := func(s *Service, want bool) {
			t.Helper()
			m := s.metrics
			for i, g := range []*prometheus.GaugeVec{m.nodes, m.step, m.samplesPerSecond, m.loss, m.scores, m.concentrated} {
				if _, exists := gaugeOf(t, g); exists != want {
					t.Errorf("%s exports gauge %d: %v", s.self.Node, i, exists)
				}
			}
		}
		before := await(t, ctl, name, func(s *proto.JobStatus) bool { return len(s.GetScores()) > 1 })
		exports(first, true)
		exports(second, false)
		c.memory.Expire(first.keys.election())
		await(t, ctl, name, func(s *proto.JobStatus) bool { return second.Leading() && s.GetStep() > before.GetStep()+10 })
		exports(first, false)
		exports(second, true)
	})
}
