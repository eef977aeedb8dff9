package coordinator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/internal/firstpass"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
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
}

// indexStep is a step for a worker, and what takes in its answer.
type indexStep struct {
	message *proto.IndexMessage
	blobs   [][]byte
	take    func(ctx context.Context, answer *proto.IndexMessage, blobs [][]byte) error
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
		var step *indexStep
		if step, stored = l.nextIndexStep(r, pass, join, x.service); step != nil {
			if err := step.ask(ctx, stream); err != nil {
				return err
			}
		} else if stored == nil {
			select {
			case <-look:
			case <-ctx.Done():
				return ctx.Err()
			case <-l.done:
				return x.service.refuse(ctx)
			}
		}
	}
	return client.SendIndexStep(stream, &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_INDEX}, stored)
}

func (s *indexStep) ask(ctx context.Context, stream client.IndexStream) error {
	if err := client.SendIndexStep(stream, s.message, s.blobs...); err != nil {
		return err
	}
	answer, blobs, err := client.ReceiveIndexStep(stream)
	if err != nil {
		return err
	}
	if len(blobs) == 0 {
		return status.Errorf(codes.InvalidArgument, "the answer to %s is empty", s.message.GetStep())
	}
	return s.take(ctx, answer, blobs)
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
	if all.byShape == nil {
		all.byShape, all.shapes = map[string]*firstPass{}, map[string]string{}
	}
	// A worker with other files may have made an index that is not the job's. Whoever comes later need not have those.
	if pass := all.byShape[join.GetShape()]; pass == nil || pass.index != nil && r.position.digest != "" {
		all.byShape[join.GetShape()] = &firstPass{round: firstpass.NewRound(nil, nil)}
	}
	all.shapes[join.GetNode()] = join.GetShape()
	return r, all.byShape[join.GetShape()], r.position.digest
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
		// Those that have not joined yet are about to, unless they have their data.
		if shape, joined := r.passes.shapes[n.name]; n.worker(r.id()).GetData() == nil && !n.unfit(now) && (!joined || shape == join.GetShape()) {
			workers = append(workers, n.name)
		}
	}
	if number, work, ok := round.Next(worker, workers, now); ok {
		return &indexStep{&proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_PIECE}, [][]byte{work}, func(_ context.Context, answer *proto.IndexMessage, blobs [][]byte) error {
			l.mu.Lock()
			defer l.mu.Unlock()
			round.Done(number, blobs[0], answer.GetFailed(), time.Now())
			return nil
		}}, nil
	}
	results, ok := round.Merge(worker, workers, now)
	if !ok {
		return nil, nil
	}
	merge := &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_MERGE, Workers: uint32(max(len(workers), r.job.Spec.Cluster.Workers))}
	return &indexStep{merge, append([][]byte{round.State}, results...), func(ctx context.Context, answer *proto.IndexMessage, blobs [][]byte) error {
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
			pass.round, pass.rounds = firstpass.NewRound(blobs[0], blobs[1:]), pass.rounds+1
		}
		return nil
	}}, nil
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
