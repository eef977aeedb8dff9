package serve

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fathom-train/fathom/cmd/internal/serve/triton"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// extensions are those of Triton that the server has in full.
var extensions = []string{"binary_tensor_data", "model_configuration", "statistics"}

// tritonRoutes adds what Triton has over HTTP besides the Open Inference Protocol.
func (s *Server) tritonRoutes(mux *http.ServeMux) {
	statistics := answering(func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return s.statistics(&triton.ModelRequest{Name: r.PathValue("model"), Version: r.PathValue("version")})
	})
	if s.models["stats"] == nil { // else the path is that of this model's metadata
		mux.Handle("GET /v2/models/stats", statistics)
	}
	for _, path := range modelPaths {
		mux.Handle("GET "+path+"/stats", statistics)
		mux.Handle("GET "+path+"/config", s.describing(func(model string, q *engine.Request) any { return configOf(model, q) }))
	}
	mux.HandleFunc("POST /v2/repository/index", func(w http.ResponseWriter, _ *http.Request) { answer(w, s.index().Models) })
}

// addTritonCalls adds the same to the gRPC service, and streams of requests.
func addTritonCalls(d *grpc.ServiceDesc) {
	d.Methods = append(d.Methods,
		method(d, "ModelConfig", (*Server).config),
		method(d, "ModelStatistics", (*Server).statistics),
		method(d, "RepositoryIndex", func(s *Server, _ *triton.IndexRequest) (*triton.IndexResponse, error) { return s.index(), nil }))
	d.Streams = []grpc.StreamDesc{{StreamName: "ModelStreamInfer", Handler: handleStream, ClientStreams: true, ServerStreams: true}}
}

// method does for a call what generated code would.
func method[Request, Response any](d *grpc.ServiceDesc, name string, f func(*Server, *Request) (*Response, error)) grpc.MethodDesc {
	return grpc.MethodDesc{MethodName: name, Handler: func(server any, ctx context.Context, receive func(any) error, between grpc.UnaryServerInterceptor) (any, error) {
		r := new(Request)
		if err := receive(r); err != nil {
			return nil, err
		}
		info := &grpc.UnaryServerInfo{Server: server, FullMethod: "/" + d.ServiceName + "/" + name}
		return between(ctx, r, info, func(context.Context, any) (any, error) {
			response, err := f(server.(inference).s, r)
			if err != nil {
				return nil, toStatus(err)
			}
			return response, nil
		})
	}}
}

// handleStream answers the requests of a stream in their order. One that fails does not end the stream.
func handleStream(server any, stream grpc.ServerStream) error {
	for {
		response, err := server.(inference).answerNext(stream.Context())
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = stream.SendMsg(response)
		}
		if err != nil {
			return err
		}
	}
}

// answerNext receives a request of a stream, and returns its response.
func (i inference) answerNext(ctx context.Context) (encoded, error) {
	m := messages.Get().(*message)
	defer m.close()
	m.id = nil
	var scores encoded
	err := m.receive(ctx)
	switch {
	case err == nil:
		scores, err = i.infer(ctx, m)
	case errors.Is(err, io.EOF):
		return nil, err
	case errors.Is(err, engine.ErrBusy):
		err = toStatus(err)
	default:
		return nil, i.s.counted(toStatus(err))
	}
	var response []byte // 1: the error; 2: a ModelInferResponse
	if i.s.counted(err) != nil {
		response, scores = appendField(nil, 1, status.Convert(err).Message()), appendField(nil, 3, m.id)
	}
	return protowire.AppendBytes(protowire.AppendTag(response, 2, protowire.BytesType), scores), nil
}

func (s *Server) config(r *triton.ModelRequest) (*triton.ConfigResponse, error) {
	q, err := s.begin(r.GetName(), r.GetVersion())
	if err != nil {
		return nil, err
	}
	return &triton.ConfigResponse{Config: configOf(r.GetName(), q)}, q.Close()
}

// configOf says what the metadata say, in Triton's terms.
func configOf(model string, q *engine.Request) *triton.Config {
	c := &triton.Config{Name: model, Platform: platform, Backend: "fathom", MaxBatchSize: new(int32)}
	for _, out := range outputsOf(q) {
		c.Output = append(c.Output, &triton.Output{Name: out.Name, DataType: triton.DataType_TYPE_FP32, Dims: out.Shape})
	}
	for _, in := range inputsOf(q) {
		datatype := map[string]triton.DataType{"BYTES": triton.DataType_TYPE_STRING, "FP32": triton.DataType_TYPE_FP32, "FP64": triton.DataType_TYPE_FP64}[in.Datatype]
		c.Input = append(c.Input, &triton.Input{Name: in.Name, DataType: datatype, Dims: in.Shape, Optional: true})
	}
	return c
}

// index lists the loaded versions of all models.
func (s *Server) index() *triton.IndexResponse {
	all := new(triton.IndexResponse)
	for _, name := range slices.Sorted(maps.Keys(s.models)) {
		for _, v := range s.models[name].standing.Load().all() {
			all.Models = append(all.Models, &triton.IndexEntry{Name: name, Version: v.number(), State: "READY"})
		}
	}
	return all
}

// statistics reports on the loaded versions. An empty name stands for all models, and an empty version for all of a model.
func (s *Server) statistics(r *triton.ModelRequest) (*triton.StatisticsResponse, error) {
	names := []string{r.GetName()}
	if r.GetName() == "" {
		names = slices.Sorted(maps.Keys(s.models))
	}
	all := new(triton.StatisticsResponse)
	for _, name := range names {
		_, versions, err := s.selected(name, r.GetVersion())
		if err != nil {
			return nil, err
		}
		for _, v := range versions {
			all.ModelStats = append(all.ModelStats, v.usage.statistics(name, v.number()))
		}
	}
	return all, nil
}
