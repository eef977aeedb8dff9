package control

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/fathom-train/fathom/proto"
)

// patience is how long a call looks for a leading coordinator before it says
// that there is none.
const patience = 10 * time.Second

// watchPatience is the same for a caller who waits for a job that was under way: that goes on
// without a coordinator for a while, and ends with it in a local run.
const watchPatience = 3 * time.Minute

type underWayKey struct{}

// UnderWay returns a context for the calls of somebody who waits for a job. They outlast an absent coordinator for as long as Watch does.
func UnderWay(ctx context.Context) context.Context {
	return context.WithValue(ctx, underWayKey{}, true)
}

// Control is the command line's side of the coordinator. Its errors are gRPC
// status errors, wrapped, or the cause with which somebody has ended the context.
type Control struct {
	route    *route
	patience time.Duration
}

// API is what Control does, for those that can also be given other coordinators: those of a
// launched job, or of a test.
type API interface {
	Submit(ctx context.Context, spec []byte) (string, error)
	Restore(ctx context.Context, spec []byte, location string) (string, error)
	Enqueue(ctx context.Context, request *proto.SubmitRequest) (*proto.SubmitReply, error)
	Checkpoint(ctx context.Context, request *proto.CheckpointRequest) (*proto.CheckpointInfo, error)
	Reshard(ctx context.Context, job string, shards int) (*proto.JobStatus, error)
	Groups(ctx context.Context, job string) (*proto.GroupsReply, error)
	List(ctx context.Context) ([]*proto.JobStatus, error)
	Status(ctx context.Context, job string) (*proto.JobStatus, error)
	Watch(ctx context.Context, job string, f func(*proto.JobStatus) error) error
	Cancel(ctx context.Context, job string) (*proto.JobStatus, error)
	Nodes(ctx context.Context) ([]*proto.NodeStatus, error)
	Drain(ctx context.Context, node string, undo bool) (*proto.NodeStatus, error)
	Follow(ctx context.Context, r *proto.FollowRequest) (*proto.Follower, error)
	Following(ctx context.Context) (*proto.Follower, error)
	Close() error
}

// Dial prepares a client of the coordinators at addrs; it connects at the
// first call. The options are added to those of every connection.
func Dial(addrs []string, options ...grpc.DialOption) (*Control, error) {
	if len(addrs) == 0 {
		return nil, errNoAddress
	}
	return &Control{route: newRoute(addrs, options), patience: patience}, nil
}

// SetPatience sets how long later calls look for a leading coordinator.
func (c *Control) SetPatience(d time.Duration) { c.patience = d }

// Close ends all connections.
func (c *Control) Close() error { return c.route.close() }

// services are those that a coordinator has for the command line.
type services struct {
	proto.ControlClient
	proto.FollowersClient
	proto.ShardsClient
}

// ask sends the leader a request that does no harm if it is repeated.
func ask[Q, A any](ctx context.Context, c *Control, what string, method func(services, context.Context, Q, ...grpc.CallOption) (A, error), request Q) (answer A, err error) {
	err = c.call(ctx, what, func(ctx context.Context, cc services, o ...grpc.CallOption) (err error) {
		answer, err = method(cc, ctx, request, o...)
		return err
	})
	return answer, err
}

// call runs f on the leader. f is tried again, for a limited time, while the
// leader is looked for.
func (c *Control) call(ctx context.Context, what string, f func(ctx context.Context, cc services, o ...grpc.CallOption) error) error {
	limit := time.Now().Add(c.patience)
	if ctx.Value(underWayKey{}) != nil {
		limit = time.Now().Add(watchPatience)
	}
	var pace backoff
	for tried := 1; ; tried++ {
		conn, err := c.route.get()
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		var trailer metadata.MD
		err = f(ctx, services{proto.NewControlClient(conn), proto.NewFollowersClient(conn), proto.NewShardsClient(conn)}, grpc.Trailer(&trailer))
		c.route.put(conn)
		if err == nil {
			return nil
		}
		if cause := context.Cause(ctx); cause != ctx.Err() {
			return fmt.Errorf("%s: %w", what, cause) // whoever ended it has said why
		}
		if ctx.Err() != nil || !passing(err) {
			return fmt.Errorf("%s: %w", what, err)
		}
		if time.Now().After(limit) && tried >= len(c.route.addrs) {
			return fmt.Errorf("%s: no coordinator serves at %s: %w", what, strings.Join(c.route.addrs, ", "), err)
		}
		c.route.leave(conn, trailer)
		pace.sleep(ctx)
	}
}

// Submit stores a job given as resolved JSON and returns its name.
func (c *Control) Submit(ctx context.Context, spec []byte) (string, error) {
	return c.Restore(ctx, spec, "")
}

// Restore is Submit for a job that goes on from the checkpoint at a location,
// unless that is empty.
func (c *Control) Restore(ctx context.Context, spec []byte, location string) (string, error) {
	reply, err := c.Enqueue(ctx, &proto.SubmitRequest{Spec: spec, Restore: location})
	return reply.GetJob(), err
}

// Enqueue is Submit with all that a request can ask for. It sets the request's Run, by which the
// coordinator recognizes a repeated attempt.
func (c *Control) Enqueue(ctx context.Context, request *proto.SubmitRequest) (*proto.SubmitReply, error) {
	request.Run = rand.Uint64()
	return ask(ctx, c, "submit job", services.Submit, request)
}

// Checkpoint makes a checkpoint of a job that trains and returns it when it
// exists; the empty name means the newest job.
func (c *Control) Checkpoint(ctx context.Context, request *proto.CheckpointRequest) (*proto.CheckpointInfo, error) {
	return ask(ctx, c, "make checkpoint", services.Checkpoint, request)
}

// Reshard asks for a job to have so many shards, or with 0 as many as suit the cluster. The answer comes
// at once; the job's status tells when it is done. The empty name means the newest job.
func (c *Control) Reshard(ctx context.Context, job string, shards int) (*proto.JobStatus, error) {
	return ask(ctx, c, "reshard", services.Reshard, &proto.ReshardRequest{Job: job, Shards: uint32(shards)})
}

// Groups reports where the shards of a job are; the empty name means the newest.
func (c *Control) Groups(ctx context.Context, job string) (*proto.GroupsReply, error) {
	return ask(ctx, c, "find the job's shards", services.Groups, &proto.StatusRequest{Job: job})
}

// List returns all jobs, newest first.
func (c *Control) List(ctx context.Context) ([]*proto.JobStatus, error) {
	r, err := ask(ctx, c, "list jobs", services.List, &proto.ListRequest{})
	return r.GetJobs(), err
}

// Status returns one job, the newest of that name; the empty name means the
// newest of all.
func (c *Control) Status(ctx context.Context, job string) (*proto.JobStatus, error) {
	return ask(ctx, c, "get job status", services.Status, &proto.StatusRequest{Job: job})
}

// Cancel ends a job.
func (c *Control) Cancel(ctx context.Context, job string) (*proto.JobStatus, error) {
	return ask(ctx, c, "cancel job", services.Cancel, &proto.CancelRequest{Job: job})
}

// Nodes lists the members of the cluster.
func (c *Control) Nodes(ctx context.Context) ([]*proto.NodeStatus, error) {
	r, err := ask(ctx, c, "list nodes", services.Nodes, &proto.NodesRequest{})
	return r.GetNodes(), err
}

// Drain moves all replicas off a parameter server, or lets it have some again;
// the moves happen after the answer.
func (c *Control) Drain(ctx context.Context, node string, undo bool) (*proto.NodeStatus, error) {
	return ask(ctx, c, "drain node", services.Drain, &proto.DrainRequest{Node: node, Undo: undo})
}

// Follow lets the cluster follow files, or corrects what became of some.
func (c *Control) Follow(ctx context.Context, r *proto.FollowRequest) (*proto.Follower, error) {
	return ask(ctx, c, "follow files", services.Follow, r)
}

// Following reports what the cluster follows.
func (c *Control) Following(ctx context.Context) (*proto.Follower, error) {
	return ask(ctx, c, "see what is followed", services.Following, &proto.FollowingRequest{})
}

// Watch calls f with the job's status now and after every change, and returns
// nil after the final one. It outlives a change of the leading coordinator; an
// error of f ends it and is returned as it is.
func (c *Control) Watch(ctx context.Context, job string, f func(*proto.JobStatus) error) error {
	var stop error
	for {
		ended := false
		heard := false
		err := c.call(ctx, "watch job", func(ctx context.Context, cc services, o ...grpc.CallOption) error {
			stream, err := cc.Watch(ctx, &proto.StatusRequest{Job: job}, o...)
			for err == nil {
				var s *proto.JobStatus
				if s, err = stream.Recv(); err != nil {
					break
				}
				heard = true
				job = NameOf(s) // the newest job may be another one later
				if stop = f(s); stop != nil {
					return nil
				}
				ended = Ended(s.GetPhase())
			}
			if ended {
				return nil
			}
			return err
		})
		if stop != nil || err == nil {
			return stop
		}
		// Patience begins again after every message.
		if !heard || ctx.Err() != nil || !passing(errors.Unwrap(err)) {
			return err
		}
		ctx = UnderWay(ctx)
	}
}

// Ended reports whether a phase is a job's last.
func Ended(p proto.Phase) bool {
	return p == proto.Phase_PHASE_DONE || p == proto.Phase_PHASE_FAILED || p == proto.Phase_PHASE_CANCELLED
}

// Retryable reports whether a job has failed although neither its settings nor its data are at fault.
func Retryable(s *proto.JobStatus) bool {
	return s.GetPhase() == proto.Phase_PHASE_FAILED && !s.GetErrorIsInput()
}

// NameOf is the name by which further calls reach the job of a status, and no colleague's of the same name.
func NameOf(s *proto.JobStatus) string {
	if len(s.GetNamesakes()) == 0 {
		return s.GetJob()
	}
	return s.GetOwner() + "/" + s.GetJob()
}
