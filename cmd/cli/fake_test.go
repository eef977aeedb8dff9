package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// fakeControl is a coordinator that knows the given statuses.
type fakeControl struct {
	control.API // panics when a command calls what no test of it expects

	jobs     []*proto.JobStatus
	watched  []*proto.JobStatus // what Watch tells
	nodes    []*proto.NodeStatus
	err      error
	submits  [][]byte
	restored string // location
	canceled []string
	drained  []string // node and whether it was undone
	closed   bool
	wait     bool   // Watch goes on until ctx ends
	told     func() // called after every status

	checkpointErr error

	follower *proto.Follower // what is followed; nil: nothing
	follows  []*proto.FollowRequest
}

func (f *fakeControl) Submit(_ context.Context, spec []byte) (string, error) {
	f.submits = append(f.submits, spec)
	return "small", f.err
}

func (f *fakeControl) Restore(_ context.Context, spec []byte, location string) (string, error) {
	f.submits, f.restored = append(f.submits, spec), location
	return "small", f.err
}

func (f *fakeControl) Enqueue(ctx context.Context, r *proto.SubmitRequest) (*proto.SubmitReply, error) {
	name, err := f.Restore(ctx, r.GetSpec(), r.GetRestore())
	return &proto.SubmitReply{Job: name}, err
}

func (f *fakeControl) Checkpoint(_ context.Context, request *proto.CheckpointRequest) (*proto.CheckpointInfo, error) {
	return &proto.CheckpointInfo{Location: "/checkpoints/" + request.GetJob() + "-00/7", Step: 7, StateHash: "ab", Bytes: 2048}, errors.Join(f.err, f.checkpointErr)
}

func (f *fakeControl) Groups(context.Context, string) (*proto.GroupsReply, error) {
	return &proto.GroupsReply{Job: "small"}, nil
}

func (f *fakeControl) Following(context.Context) (*proto.Follower, error) {
	if f.follower == nil {
		return nil, status.Error(codes.NotFound, "nothing")
	}
	return f.follower, f.err
}

func (f *fakeControl) Follow(_ context.Context, r *proto.FollowRequest) (*proto.Follower, error) {
	f.follows = append(f.follows, r)
	return f.follower, f.err
}

func (f *fakeControl) List(context.Context) ([]*proto.JobStatus, error) { return f.jobs, f.err }

func (f *fakeControl) Status(_ context.Context, job string) (*proto.JobStatus, error) {
	for _, s := range f.jobs {
		if job == "" || s.GetJob() == job {
			return s, f.err
		}
	}
	return nil, fmt.Errorf("get job status: %w", status.Errorf(codes.NotFound, "no job %q", job))
}

func (f *fakeControl) Watch(ctx context.Context, _ string, tell func(*proto.JobStatus) error) error {
	for _, s := range f.watched {
		if err := tell(s); err != nil {
			return err
		}
		if f.told != nil {
			f.told()
		}
	}
	if f.wait {
		<-ctx.Done()
	}
	if f.err == nil {
		return ctx.Err()
	}
	return f.err
}

func (f *fakeControl) Cancel(_ context.Context, job string) (*proto.JobStatus, error) {
	f.canceled = append(f.canceled, job)
	return &proto.JobStatus{Job: job, Phase: proto.Phase_PHASE_CANCELLED}, f.err
}

func (f *fakeControl) Nodes(context.Context) ([]*proto.NodeStatus, error) { return f.nodes, f.err }

func (f *fakeControl) Drain(_ context.Context, node string, undo bool) (*proto.NodeStatus, error) {
	f.drained = append(f.drained, fmt.Sprint(node, " ", undo))
	left := max(0, 3-len(f.drained))
	return &proto.NodeStatus{Node: node, Role: "ps", Draining: !undo, Replicas: uint32(left)}, f.err
}

func (f *fakeControl) Close() error { f.closed = true; return nil }

// command runs one command line against the fake and returns what it printed.
func command(t *testing.T, c *fakeControl, args ...string) (code int, out, errs string) {
	t.Helper()
	a, stdout, stderr := newTestApp(t, c)
	return execute(a, args), stdout.String(), stderr.String()
}

func newTestApp(t *testing.T, c *fakeControl) (a *app.App, out, errs *lockedBuffer) {
	t.Helper()
	out, errs = &lockedBuffer{}, &lockedBuffer{}
	kept := t.TempDir()
	a = &app.App{
		In: &bytes.Buffer{}, Out: out, Err: errs,
		Interrupts: app.NewInterrupts(t.Context()),
		Dial:       func([]string, *identity.Source, ...grpc.DialOption) (control.API, error) { return c, nil },
		ExportServers: func(_ context.Context, _ control.API, _ *identity.Source, s *proto.JobStatus, dir string, _ func(float64)) (*artifact.Manifest, error) {
			return &artifact.Manifest{Step: s.GetStep(), Name: s.GetJob(), StateHash: s.GetModelHash()}, os.MkdirAll(dir, 0o755)
		},
		RunsDir: func() (string, error) { return kept, nil },
		Now:     func() time.Time { return jobtest.Start },
	}
	return a, out, errs
}

// lockedBuffer is a buffer that a test may read while a command writes.
type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// bareApp is enough to read a job.
func bareApp(t *testing.T) *app.App { return &app.App{Interrupts: app.NewInterrupts(t.Context())} }
