// Package logs reads the log of one process of a cluster: its file in the working directory of a
// run, or what the process serves.
package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/fathom-train/fathom/deploy/local"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"

	"github.com/fathom-train/fathom/proto/control"
)

// followEvery is how often a followed log file is looked at.
const followEvery = 200 * time.Millisecond

// Path is the log of a process of a local run, where the only one of its role has no
// number: coordinator/0 is the coordinator.
func Path(workdir, name string) string {
	if only, first := strings.CutSuffix(name, "-0"); first {
		if _, err := os.Stat(local.LogFile(workdir, name)); err != nil {
			return local.LogFile(workdir, only)
		}
	}
	return local.LogFile(workdir, name)
}

// findNode finds a node by its name, or by its role and number: names end with numbers
// where there are several.
func findNode(nodes []*proto.NodeStatus, name string) *proto.NodeStatus {
	for _, n := range nodes {
		if n.GetNode() == name {
			return n
		}
	}
	for _, n := range nodes {
		if role, number, _ := strings.Cut(name, "-"); n.GetRole() == role && (strings.HasSuffix(n.GetNode(), "-"+number) || number == "0" && n.GetNode() == role) {
			return n
		}
	}
	return nil
}

// File copies a log file, and with follow also what is added to it until
// ctx ends.
func File(ctx context.Context, w io.Writer, path string, follow bool) error {
	f, err := os.Open(path)
	if err != nil {
		return fault.Input(fmt.Errorf("open log: %w", err))
	}
	defer f.Close() // read only
	for {
		if _, err := io.Copy(w, f); err != nil {
			return fmt.Errorf("read log: %w", err)
		}
		if !follow {
			return nil
		}
		if !ctxtime.Sleep(ctx, followEvery) {
			return ctx.Err()
		}
	}
}

// Node copies the log that the node itself serves.
func Node(ctx context.Context, w io.Writer, c control.API, self *identity.Source, name string, follow bool) (err error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, n := range nodes {
		names = append(names, n.GetNode())
	}
	address := findNode(nodes, name).GetMetricsAddress()
	if address == "" {
		return fault.Input(fmt.Errorf("no node %s that serves its log; the nodes are: %s", name, strings.Join(names, ", ")))
	}
	client, scheme := self.HTTP()
	u := url.URL{Scheme: scheme, Host: address, Path: "/logs"}
	if follow {
		u.RawQuery = "follow=1"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return fmt.Errorf("log of %s: %w", name, err)
	}
	reply, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("log of %s: %w", name, err)
	}
	defer func() { err = errors.Join(err, reply.Body.Close()) }()
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("log of %s: %s answers %s", name, address, reply.Status)
	}
	if _, err := io.Copy(w, reply.Body); err != nil {
		return fmt.Errorf("log of %s: %w", name, err)
	}
	return nil
}
