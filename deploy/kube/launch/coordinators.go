package launch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/resolver"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
)

// Dialer connects to coordinators.
type Dialer func(addrs []string, self *identity.Source, options ...grpc.DialOption) (control.API, error)

// Reach dials the coordinators of a job with the admin's certificate from the
// cluster's secret, through the cluster's API, and calls do.
func (c *Cluster) Reach(ctx context.Context, job string, dial Dialer, do func(control.API) error) error {
	return c.ReachServers(ctx, job, dial, func(control control.API, _ *identity.Source, _ []grpc.DialOption) error { return do(control) })
}

// ReachServers is Reach for who dials the job's servers, too: do also gets the admin's identity, and the
// options that lead a connection through the cluster's API.
func (c *Cluster) ReachServers(ctx context.Context, job string, dial Dialer, do func(control.API, *identity.Source, []grpc.DialOption) error) (err error) {
	self, err := c.admin(ctx, job)
	if err != nil {
		return err
	}
	addrs, err := c.Coordinators(ctx, job)
	if err != nil {
		return err
	}
	// The names are those of the cluster: certificates carry them, and one
	// coordinator names another by them, but here nobody can look them up.
	options := []grpc.DialOption{grpc.WithResolvers(asGiven{}), grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) {
		if port, local := strings.CutPrefix(addr, "localhost:"); local { // the processes of one pod know each other by this name
			pod, _, _ := strings.Cut(addrs[0], ".")
			addr = pod + ":" + port
		}
		return c.DialAddress(ctx, addr) // the connection ends with ctx, and not with its dialling
	})}
	control, err := dial(addrs, self, options...)
	if err != nil {
		return fmt.Errorf("dial coordinator: %w", err)
	}
	defer func() { err = errors.Join(err, control.Close()) }()
	return do(coordinators{control, c, job}, self, options)
}

// coordinators are those of a launched job. They go with it, so whoever watches hears
// from the cluster that it was deleted.
type coordinators struct {
	control.API
	cluster *Cluster
	job     string
}

// Watch follows a job while the launched one is there.
func (l coordinators) Watch(ctx context.Context, job string, f func(*proto.JobStatus) error) error {
	return l.cluster.whileThere(ctx, l.job, func(ctx context.Context) error { return l.API.Watch(ctx, job, f) })
}

// asGiven hands addresses to the dialer as they are, in the place of DNS.
type asGiven struct{}

// Scheme is that of addresses without one.
func (asGiven) Scheme() string { return "dns" }

// Build tells the only address there is.
func (asGiven) Build(target resolver.Target, cc resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	return asGiven{}, cc.UpdateState(resolver.State{Addresses: []resolver.Address{{Addr: target.Endpoint()}}})
}

// ResolveNow has nothing to look up.
func (asGiven) ResolveNow(resolver.ResolveNowOptions) {}

// Close has nothing to end.
func (asGiven) Close() {}

// LeadingCoordinator is the pod of the coordinator that leads: others refer whoever asks
// to it by a name that is known in the cluster only.
func LeadingCoordinator(ctx context.Context, c control.API) (pod string, err error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(nodes, func(n *proto.NodeStatus) bool { return n.GetRole() == "coordinator" })
	if i < 0 {
		return "", errors.New("no coordinator says that it leads")
	}
	return nodes[i].GetNode(), nil
}

// ShardsServe is an error while a server is missing or a shard has no leader.
func ShardsServe(ctx context.Context, c control.API) error {
	newest, err := c.Status(ctx, "")
	if err != nil {
		return err
	}
	if control.Ended(newest.GetPhase()) {
		return nil // nothing trains that could be disturbed
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	alive := map[string]bool{}
	for _, n := range nodes {
		alive[n.GetNode()] = n.GetAlive()
	}
	groups, err := c.Groups(ctx, "")
	if err != nil {
		return err
	}
	for _, s := range groups.GetShards() {
		if s.GetLeader() == "" || !alive[s.GetLeader()] {
			return fmt.Errorf("shard %d has no leader", s.GetShard())
		}
		for _, m := range s.GetMembers() {
			if !alive[m.GetNode()] {
				return fmt.Errorf("shard %d waits for %s", s.GetShard(), m.GetNode())
			}
		}
	}
	return nil
}

// Checkpoint makes a checkpoint of the job that trains. name is empty when none does,
// location when the job has no place for checkpoints.
func Checkpoint(ctx context.Context, c control.API) (name, location string, err error) {
	all, err := c.List(ctx)
	if err != nil {
		return "", "", err
	}
	i := slices.IndexFunc(all, trains)
	if i < 0 {
		return "", "", nil
	}
	s, err := c.Status(ctx, all[i].GetJob())
	if err != nil {
		return "", "", err
	}
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return "", "", fmt.Errorf("job %s: %w", s.GetJob(), err)
	}
	if j.Spec.Checkpoint.Dir == "" {
		return s.GetJob(), "", nil
	}
	made, err := c.Checkpoint(ctx, &proto.CheckpointRequest{Job: s.GetJob()})
	return s.GetJob(), made.GetLocation(), err
}
