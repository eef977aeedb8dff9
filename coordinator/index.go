package coordinator

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/internal/firstpass"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/newfile"
)

// indexing serves workers that share the first pass over the data of the active job.
type indexing struct {
	proto.UnimplementedIndexingServer
	service *Service
}

// firstPasses are those of a run, by the shape of the data: workers that see other files must not mix their results. The
// leader's mu guards them. The next leader begins a pass anew that has not ended.
type firstPasses struct {
	byShape map[string]*firstPass
	// shapes has that of every worker that has joined one.
	shapes map[string]string
}

type firstPass struct {
	round *firstpass.Round
	// rounds counts those that have begun; index is nil until they are over.
	rounds int
	index  []byte
	// moved is closed, and made anew, when a worker has answered.
	moved chan struct{}
}

// advance wakes the workers that wait for a step.
func (p *firstPass) advance() {
	close(p.moved)
	p.moved = make(chan struct{})
}

// indexStep is a step for a worker, and what receives its answer.
type indexStep struct {
	message *proto.IndexMessage
	blobs   []*firstpass.Blob
	take    func(ctx context.Context, stream control.IndexStream) error
}

// resultsMemory is how many bytes of results a round holds. The others wait in a temporary file, which the garbage collector
// closes after the round.
const resultsMemory = 16 << 20

// newRound returns a round of the first pass in which nothing is done.
func (l *leader) newRound(state []byte, pieces [][]byte) *firstpass.Round {
	round := firstpass.NewRound(state, pieces)
	round.Results.Memory = resultsMemory
	round.Results.Create = func() (*os.File, error) { return newfile.Scratch("") }
	round.Results.Warn = func(err error) {
		l.log.Warn("the results of the first pass are kept in memory, which may run out, because their temporary file cannot be written; point TMPDIR to a disk with room", "error", err)
	}
	return round
}

// Share gives a worker the index of the data: one that is stored, or the one that it then helps to make.
func (x *indexing) Share(stream grpc.BidiStreamingServer[proto.IndexMessage, proto.IndexMessage]) error {
	ctx := stream.Context()
	l, err := x.service.leading(ctx)
	if err != nil {
		return err
	}
	join, err := stream.Recv()
	if err != nil {
		return err
	}
	if caller, ok := identity.Caller(ctx); ok && !caller.Covers(join.GetNode()) {
		return status.Errorf(codes.PermissionDenied, "the certificate is of %s, the request of %s", caller, join.GetNode())
	}
	r, pass, digest := l.joinPass(join)
	if r == nil {
		return status.Errorf(codes.Aborted, "job %s is not the active one", join.GetJob())
	}
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		pass.round.Leave(join.GetNode())
	}()
	stored, err := l.indexes.find(ctx, x.service.store, l, join, digest)
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	look := time.Tick(tick)
	for stored == nil {
		l.mu.Lock()
		moved := pass.moved
		l.mu.Unlock()
		var step *indexStep
		if step, stored = l.nextIndexStep(r, pass, join, x.service); step != nil {
			if err := l.sendIndexStep(r, stream, step); err != nil {
				return err
			}
			if err := step.take(ctx, stream); err != nil {
				return err
			}
			l.mu.Lock()
			pass.advance()
			l.mu.Unlock()
		} else if stored == nil {
			select {
			case <-moved:
			case <-look:
			case <-ctx.Done():
				return ctx.Err()
			case <-l.done:
				return x.service.refuse(ctx)
			}
		}
	}
	return control.SendIndexStep(stream, &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_INDEX}, stored)
}

// sendIndexStep is client.SendIndexStep for blobs that need not be in memory.
func (l *leader) sendIndexStep(r *run, stream control.IndexStream, step *indexStep) error {
	for _, b := range step.blobs {
		step.message.Sizes = append(step.message.Sizes, b.Size())
	}
	if err := stream.Send(step.message); err != nil {
		return err
	}
	for _, b := range step.blobs {
		for part, err := range b.Parts() {
			if err != nil {
				l.mu.Lock()
				r.fail(false, "%v; check the disk of the coordinator's temporary directory", err)
				l.mu.Unlock()
				return status.Error(codes.Unavailable, err.Error())
			}
			if err := stream.Send(&proto.IndexMessage{Part: part}); err != nil {
				return err
			}
		}
	}
	return nil
}

// receiveResult takes in the answer to a piece. Many workers answer at once, so none of the results is held whole.
func (l *leader) receiveResult(stream control.IndexStream, round *firstpass.Round, number int) error {
	answer, err := stream.Recv()
	if err != nil {
		return err
	}
	if n := len(answer.GetSizes()); n != 1 {
		return status.Errorf(codes.InvalidArgument, "the answer to a piece of the first pass has %d results", n)
	}
	result := round.Results.New()
	if err := control.ReceiveIndexBlob(stream, answer.GetSizes()[0], result.Add); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	round.Done(number, result, answer.GetFailed(), time.Now())
	return nil
}

// joinPass returns the run and the pass that a worker asks for, and the digest that the job's data had when it began. The
// run is nil if the job is not active.
func (l *leader) joinPass(join *proto.IndexMessage) (*run, *firstPass, string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.active()
	if r == nil || r.id() != join.GetJob() {
		return nil, nil, ""
	}
	all := &r.passes
	// A worker with other files may have made an index that is not the job's. Whoever comes later need not have those.
	if pass := all.byShape[join.GetShape()]; pass == nil || pass.index != nil && r.position.Digest != "" {
		all.byShape[join.GetShape()] = &firstPass{round: firstpass.NewRound(nil, nil), moved: make(chan struct{})}
	}
	all.shapes[join.GetNode()] = join.GetShape()
	return r, all.byShape[join.GetShape()], r.position.Digest
}

// nextIndexStep returns what a worker is to do next, or the index, or neither.
func (l *leader) nextIndexStep(r *run, pass *firstPass, join *proto.IndexMessage, s *Service) (*indexStep, []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if pass.index != nil {
		return nil, pass.index
	}
	now, round, worker := time.Now(), pass.round, join.GetNode()
	var workers []string
	for _, n := range l.live(roleWorker, now) {
		if !n.unfit(now) && r.takesPart(n, join.GetShape()) {
			workers = append(workers, n.name)
		}
	}
	if number, work, ok := round.Next(worker, workers, now); ok {
		take := func(_ context.Context, stream control.IndexStream) error {
			return l.receiveResult(stream, round, number)
		}
		return &indexStep{&proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_PIECE}, []*firstpass.Blob{firstpass.Held(work)}, take}, nil
	}
	results, ok := round.Merge(worker, workers, now)
	if !ok {
		return nil, nil
	}
	merge := &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_MERGE, Workers: uint32(max(len(workers), r.job.Spec.Cluster.Workers))}
	return &indexStep{merge, append([]*firstpass.Blob{firstpass.Held(round.State)}, results...), func(ctx context.Context, stream control.IndexStream) error {
		answer, blobs, err := control.ReceiveIndexStep(stream)
		if err != nil {
			return err
		}
		if len(blobs) == 0 {
			return status.Errorf(codes.InvalidArgument, "the answer to %s is empty", merge.GetStep())
		}
		over := answer.GetStep() == proto.IndexStep_INDEX_STEP_INDEX
		if over && answer.GetDigest() != "" { // before any worker has it, so that none that comes later lacks it
			if err := l.indexes.add(ctx, l, storedIndex{Key: answer.GetKey(), Shape: join.GetShape(), Digest: answer.GetDigest()}, blobs[0]); err != nil {
				return s.failure(ctx, err)
			}
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		switch {
		case pass.round != round: // another worker has merged it meanwhile
		case over:
			pass.round, pass.index = firstpass.NewRound(nil, nil), blobs[0]
		default:
			pass.round = l.newRound(blobs[0], blobs[1:])
			pass.rounds++
		}
		return nil
	}}, nil
}

// takesPart reports whether a worker has joined the pass of a shape, or is about to.
func (r *run) takesPart(n *node, shape string) bool {
	if strings.HasPrefix(shape, control.CountingShape) {
		return r.lanes != nil && len(r.lanes.Of(n.name)) > 0
	}
	own, joined := r.passes.shapes[n.name]
	return n.worker(r.id()).GetData() == nil && (!joined || own == shape)
}

// detail says how far the pass is; "" unless one is under way.
func (all *firstPasses) detail() string {
	for _, shape := range slices.Sorted(maps.Keys(all.byShape)) {
		pass := all.byShape[shape]
		if done, pieces := pass.round.Progress(); pieces > 0 {
			return fmt.Sprintf("reads the data: %d of %d pieces of round %d are done", done, pieces, pass.rounds)
		}
	}
	return ""
}
