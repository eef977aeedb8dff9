package serve

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// codec is the protobuf codec, except that the responses to inference requests are already encoded.
type codec struct{ encoding.CodecV2 }

func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if b, ok := v.(encoded); ok {
		return mem.BufferSlice{mem.SliceBuffer(b)}, nil
	}
	return c.CodecV2.Marshal(v)
}

// encoded is an answer in the wire format.
type encoded []byte

// messages reuses the buffers of answered requests.
var messages = sync.Pool{New: func() any { return new(message) }}

func (m *message) close() {
	m.release()
	if reusable(m.data) {
		messages.Put(m)
	}
}

// service is the Open Inference Protocol with a ModelInfer that reads and writes messages itself, and with Triton's calls.
func service() *grpc.ServiceDesc {
	d := proto.GRPCInferenceService_ServiceDesc
	d.Methods = slices.Clone(d.Methods)
	addTritonCalls(&d)
	for i := range d.Methods {
		m := &d.Methods[i]
		handle := decoding(m.Handler)
		if "/"+d.ServiceName+"/"+m.MethodName == proto.GRPCInferenceService_ModelInfer_FullMethodName {
			handle = handleInfer
		}
		m.Handler = receiving(handle)
	}
	return &d
}

// messageHandler answers a call whose message has been received.
type messageHandler func(server any, ctx context.Context, m *message, between grpc.UnaryServerInterceptor) (any, error)

// receiving makes a call receive its message within the room for bodies.
func receiving(handle messageHandler) grpc.MethodHandler {
	return func(server any, ctx context.Context, _ func(any) error, between grpc.UnaryServerInterceptor) (any, error) {
		m := messages.Get().(*message)
		defer m.close()
		if err := m.receive(ctx); err != nil {
			return nil, server.(inference).s.counted(toStatus(err))
		}
		return handle(server, ctx, m, between)
	}
}

// decoding gives a message to a generated handler.
func decoding(generated grpc.MethodHandler) messageHandler {
	return func(server any, ctx context.Context, m *message, between grpc.UnaryServerInterceptor) (any, error) {
		decode := func(request any) error {
			if err := pb.Unmarshal(m.data, request.(pb.Message)); err != nil {
				return toStatus(err)
			}
			return nil
		}
		return generated(server, ctx, decode, between)
	}
}

// handleInfer does what the generated handler does, without decoding the message.
func handleInfer(server any, ctx context.Context, m *message, between grpc.UnaryServerInterceptor) (any, error) {
	info := &grpc.UnaryServerInfo{Server: server, FullMethod: proto.GRPCInferenceService_ModelInfer_FullMethodName}
	return between(ctx, m, info, func(ctx context.Context, _ any) (any, error) { return server.(inference).infer(ctx, m) })
}

// infer answers a request for scores.
func (i inference) infer(ctx context.Context, m *message) (encoded, error) {
	if err := m.scan(); err != nil {
		return nil, toStatus(err)
	}
	var outputs []model.Output
	q, err := i.s.score(ctx, string(m.name), string(m.version), nil, func(q *engine.Request) (err error) {
		if outputs, err = requested(q.Model().Head, m.outputs); err != nil {
			return err
		}
		if q.Sent() != nil {
			identify(q, append([]string{string(m.id)}, metadata.ValueFromIncomingContext(ctx, requestHeader)...)...)
		}
		return m.addTo(q)
	})
	if err != nil {
		return nil, toStatus(err)
	}
	defer q.Close()
	return m.answer(q, outputs), nil
}

// answer encodes a ModelInferResponse.
func (m *message) answer(q *engine.Request, outputs []model.Output) encoded {
	b := make([]byte, 0, 4*len(q.Scores())+len(m.name)+len(m.id)+64*(1+len(outputs)))
	b = appendField(b, 1, m.name)
	b = appendField(b, 2, q.Model().Hash)
	b = appendField(b, 3, m.id)
	for _, o := range outputs {
		var tensor [64]byte
		shape := protowire.AppendVarint(nil, uint64(q.N))
		if o.Size > 1 {
			shape = protowire.AppendVarint(shape, uint64(o.Size))
		}
		b = appendField(b, 5, appendField(appendField(appendField(tensor[:0], 1, o.Name), 2, "FP32"), 3, shape))
		b = appendRaw(protowire.AppendVarint(protowire.AppendTag(b, 6, protowire.BytesType), uint64(4*q.N*o.Size)), valuesOf(q, o))
	}
	return b
}

// appendField appends a field of text or bytes, unless it is empty.
func appendField[T string | []byte](b []byte, n protowire.Number, v T) []byte {
	if len(v) == 0 {
		return b
	}
	return append(protowire.AppendVarint(protowire.AppendTag(b, n, protowire.BytesType), uint64(len(v))), v...)
}
