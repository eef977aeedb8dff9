package cli

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

func (a *app) newNodes() *cobra.Command {
	var f controlFlags
	cmd := &cobra.Command{
		Use:   "nodes",
		Short: "List the coordinators, parameter servers and workers of a cluster",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withControl(&f, func(c client.API) error {
				nodes, err := c.Nodes(cmd.Context())
				if err != nil {
					return err
				}
				if f.output == outputJSON {
					all := []nodeJSON{}
					for _, n := range nodes {
						all = append(all, toNodeJSON(n))
					}
					return writeJSON(a.out, all)
				}
				for _, l := range append(nodeLines(nodes), expiryOfNodes(nodes, a.now())...) {
					fmt.Fprintln(a.out, text.Line(l))
				}
				return nil
			})
		},
	}
	f.add(cmd)
	return cmd
}

// nodeLines is the table of nodes. It has columns for host and zone when any is known.
func nodeLines(nodes []*proto.NodeStatus) []string {
	rows := [][]string{{"node", "role", "pool", "alive", "replicas", "leads", "memory", "address", "metrics", "cpu", "host", "zone"}}
	align := "llllrrrllr"
	for _, n := range nodes {
		rows = append(rows, []string{n.GetNode(), n.GetRole(), dash(n.GetPool()), aliveOf(n), replicasOf(n, n.GetReplicas()), replicasOf(n, n.GetLeaders()),
			memoryOf(n), dash(n.GetAddress()), dash(n.GetMetricsAddress()), show.Seconds(n.GetCpuSeconds()), dash(n.GetHost()), dash(n.GetZone())})
	}
	if slices.ContainsFunc(nodes, func(n *proto.NodeStatus) bool { return n.GetHost()+n.GetZone() != "" }) {
		align += "ll"
	}
	for i := range rows {
		rows[i] = rows[i][:len(align)]
	}
	return show.Columns(align, rows)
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
}

func toNodeJSON(n *proto.NodeStatus) nodeJSON {
	return nodeJSON{n.GetNode(), n.GetRole(), n.GetAddress(), n.GetMetricsAddress(), n.GetAlive(), show.Finite(n.GetCpuSeconds()),
		n.GetPool(), n.GetDraining(), n.GetReplicas(), n.GetLeaders(), n.GetMemoryBytes(), n.GetMemoryLimit(), n.GetHost(), n.GetZone()}
}

func aliveOf(n *proto.NodeStatus) string {
	if n.GetDraining() && n.GetReplicas() == 0 {
		return yesNo(n.GetAlive()) + ", drained"
	}
	if n.GetDraining() {
		return yesNo(n.GetAlive()) + ", draining"
	}
	return yesNo(n.GetAlive())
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

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
