package serve

import (
	"context"
	"errors"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	program "github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Fixed flow-control windows, in bytes, for a call and for a connection. With dynamic windows, gRPC would send a
// ping for every request to estimate the bandwidth.
const (
	streamWindow = 256 << 10
	connWindow   = 1 << 20
)

// callWorkers is the number of reused goroutines. A new goroutine for each call would have to grow its stack every time.
const callWorkers = 256

// inference is the Open Inference Protocol over gRPC; ModelInfer is in calls.go.
type inference struct {
	proto.UnimplementedGRPCInferenceServiceServer
	s *Server
}

func (i inference) ServerLive(context.Context, *proto.ServerLiveRequest) (*proto.ServerLiveResponse, error) {
	return &proto.ServerLiveResponse{Live: true}, nil
}

func (i inference) ServerReady(context.Context, *proto.ServerReadyRequest) (*proto.ServerReadyResponse, error) {
	return &proto.ServerReadyResponse{Ready: i.s.Ready() == nil}, nil
}

func (i inference) ModelReady(_ context.Context, r *proto.ModelReadyRequest) (*proto.ModelReadyResponse, error) {
	q, err := i.s.begin(r.GetName(), r.GetVersion())
	if err != nil {
		return &proto.ModelReadyResponse{}, nil
	}
	return &proto.ModelReadyResponse{Ready: true}, q.Close()
}

func (i inference) ServerMetadata(context.Context, *proto.ServerMetadataRequest) (*proto.ServerMetadataResponse, error) {
	return &proto.ServerMetadataResponse{Name: "fathom", Version: program.Read().Fathom, Extensions: extensions}, nil
}

func (i inference) ModelMetadata(_ context.Context, r *proto.ModelMetadataRequest) (*proto.ModelMetadataResponse, error) {
	q, err := i.s.begin(r.GetName(), r.GetVersion())
	if err != nil {
		return nil, toStatus(err)
	}
	defer q.Close()
	m := &proto.ModelMetadataResponse{Name: r.GetName(), Versions: i.s.versionsOf(r.GetName(), q.Model().Hash), Platform: platform}
	for _, out := range outputsOf(q) {
		m.Outputs = append(m.Outputs, &proto.ModelMetadataResponse_TensorMetadata{Name: out.Name, Datatype: out.Datatype, Shape: out.Shape})
	}
	for _, in := range inputsOf(q) {
		m.Inputs = append(m.Inputs, &proto.ModelMetadataResponse_TensorMetadata{Name: in.Name, Datatype: in.Datatype, Shape: in.Shape})
	}
	return m, nil
}

// toStatus converts an error to a gRPC status.
func toStatus(err error) error {
	switch f := (failure{}); {
	case status.Code(err) != codes.Unknown: // from the transport
		return err
	case errors.Is(err, errTooSlow):
		return status.Error(codes.DeadlineExceeded, err.Error())
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	case errors.Is(err, engine.ErrBusy), errors.Is(err, errTooLarge):
		return status.Error(codes.ResourceExhausted, err.Error())
	case errors.Is(err, engine.ErrDamaged):
		return status.Error(codes.Unavailable, err.Error())
	case errors.As(err, new(*engine.Fault)):
		return status.Error(codes.Internal, err.Error())
	case errors.As(err, &f) && f.status == http.StatusNotFound:
		return status.Error(codes.NotFound, err.Error())
	}
	return status.Error(codes.InvalidArgument, err.Error())
}
