package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text/show"
)

func NewNodes(a *app.App) *cobra.Command {
	return a.ControlCommand(&cobra.Command{
		Use:   "nodes",
		Short: "List the coordinators, parameter servers and workers of a cluster",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c control.API, o app.Output, _ string) error {
		nodes, err := c.Nodes(ctx)
		if err != nil {
			return err
		}
		if o == app.OutputJSON {
			all := []nodeJSON{}
			for _, n := range nodes {
				all = append(all, toNodeJSON(n))
			}
			return app.WriteJSON(a.Out, all)
		}
		app.PrintEscaped(a.Out, append(nodeLines(nodes), app.CertificateWarnings(nodes, a.Now())...))
		return nil
	})
}

// nodeLines is the table of nodes. It has columns for host and zone when any is known, and for lanes and speed while a job runs.
func nodeLines(nodes []*proto.NodeStatus) []string {
	rows := [][]string{{"node", "role", "pool", "alive", "replicas", "leads", "memory", "address", "metrics", "cpu", "host", "zone"}}
	align := "llllrrrllr"
	for _, n := range nodes {
		rows = append(rows, []string{n.GetNode(), n.GetRole(), cmp.Or(n.GetPool(), "-"), aliveOf(n), replicasOf(n, n.GetReplicas()), replicasOf(n, n.GetLeaders()),
			memoryOf(n), cmp.Or(n.GetAddress(), "-"), cmp.Or(n.GetMetricsAddress(), "-"), show.Seconds(n.GetCpuSeconds()), cmp.Or(n.GetHost(), "-"), cmp.Or(n.GetZone(), "-")})
	}
	if slices.ContainsFunc(nodes, func(n *proto.NodeStatus) bool { return n.GetHost()+n.GetZone() != "" }) {
		align += "ll"
	}
	for i := range rows {
		rows[i] = rows[i][:len(align)]
	}
	if slices.ContainsFunc(nodes, func(n *proto.NodeStatus) bool { return n.GetSpeed() > 0 }) {
		align += "rr"
		rows[0] = append(rows[0], "lanes", "speed")
		for i, n := range nodes {
			work := []string{"-", "-"}
			if n.GetSpeed() > 0 {
				work = []string{fmt.Sprint(n.GetLanes()), fmt.Sprintf("%.0f%%", 100*n.GetSpeed())}
			}
			rows[1+i] = append(rows[1+i], work...)
		}
	}
	lines := show.Columns(align, rows)
	for _, n := range nodes {
		if n.GetAvoided() != "" {
			lines = append(lines, n.GetNode()+" is avoided: "+n.GetAvoided())
		}
	}
	return lines
}

// nodeJSON is one node for programs.
type nodeJSON struct {
	Node           string  `json:"node"`
	Role           string  `json:"role"`
	Address        string  `json:"address,omitempty"`
	MetricsAddress string  `json:"metrics_address,omitempty"`
	Alive          bool    `json:"alive"`
	CPUSeconds     float64 `json:"cpu_seconds"`
	// What follows is of parameter servers.
	Pool        string `json:"pool,omitempty"`
	Draining    bool   `json:"draining,omitempty"`
	Replicas    uint32 `json:"replicas,omitempty"`
	Leaders     uint32 `json:"leaders,omitempty"`
	MemoryBytes uint64 `json:"memory_bytes,omitempty"`
	MemoryLimit uint64 `json:"memory_limit,omitempty"`
	Host        string `json:"host,omitempty"`
	Zone        string `json:"zone,omitempty"`
	// Lanes and Speed are of workers. The usual speed is 1.
	Lanes   uint32  `json:"lanes,omitempty"`
	Speed   float64 `json:"speed,omitempty"`
	Avoided string  `json:"avoided,omitempty"`
}

func toNodeJSON(n *proto.NodeStatus) nodeJSON {
	return nodeJSON{n.GetNode(), n.GetRole(), n.GetAddress(), n.GetMetricsAddress(), n.GetAlive(), show.Finite(n.GetCpuSeconds()),
		n.GetPool(), n.GetDraining(), n.GetReplicas(), n.GetLeaders(), n.GetMemoryBytes(), n.GetMemoryLimit(), n.GetHost(), n.GetZone(),
		n.GetLanes(), show.Finite(n.GetSpeed()), n.GetAvoided()}
}

func aliveOf(n *proto.NodeStatus) string {
	alive := "no"
	if n.GetAlive() {
		alive = "yes"
	}
	switch {
	case !n.GetDraining() && n.GetAvoided() != "":
		return alive + ", avoided"
	case !n.GetDraining():
		return alive
	case n.GetReplicas() == 0:
		return alive + ", drained"
	}
	return alive + ", draining"
}

// replicasOf shows a count of a parameter server; others have none.
func replicasOf(n *proto.NodeStatus, count uint32) string {
	if n.GetRole() != "ps" {
		return "-"
	}
	return strconv.FormatUint(uint64(count), 10)
}

func memoryOf(n *proto.NodeStatus) string {
	switch {
	case n.GetRole() != "ps":
		return "-"
	case n.GetMemoryLimit() == 0:
		return show.Bytes(n.GetMemoryBytes())
	}
	return show.Bytes(n.GetMemoryBytes()) + " of " + show.Bytes(n.GetMemoryLimit())
}
