package serve

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// codec is the protobuf codec, except that inference requests stay undecoded and their responses are already encoded.
type codec struct{}

func (codec) Name() string { return grpcproto.Name }

func (codec) Marshal(v any) (mem.BufferSlice, error) {
	if b, ok := v.(encoded); ok {
		return mem.BufferSlice{mem.SliceBuffer(b)}, nil
	}
	return encoding.GetCodecV2(grpcproto.Name).Marshal(v)
}

func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(*message)
	if !ok {
		return encoding.GetCodecV2(grpcproto.Name).Unmarshal(data, v)
	}
	m.data = slices.Grow(m.data[:0], data.Len())[:data.Len()]
	data.CopyTo(m.data)
	return nil
}

// encoded is an answer in the wire format.
type encoded []byte

// messages reuses the buffers of answered requests, up to keptBytes each.
var messages = sync.Pool{New: func() any { return new(message) }}

const keptBytes = 1 << 20

func (m *message) close() {
	if cap(m.data) <= keptBytes {
		messages.Put(m)
	}
}

// service is the Open Inference Protocol with a ModelInfer that reads and writes messages itself, and with Triton's calls.
func service() *grpc.ServiceDesc {
	d := proto.GRPCInferenceService_ServiceDesc
	d.Methods = slices.Clone(d.Methods)
	for i := range d.Methods {
		if m := &d.Methods[i]; "/"+d.ServiceName+"/"+m.MethodName == proto.GRPCInferenceService_ModelInfer_FullMethodName {
			m.Handler = handleInfer
		}
	}
	addTritonCalls(&d)
	return &d
}

// handleInfer does what the generated handler does, with a message.
func handleInfer(server any, ctx context.Context, receive func(any) error, between grpc.UnaryServerInterceptor) (any, error) {
	m := messages.Get().(*message)
	defer m.close()
	if err := receive(m); err != nil {
		return nil, err
	}
	info := &grpc.UnaryServerInfo{Server: server, FullMethod: proto.GRPCInferenceService_ModelInfer_FullMethodName}
	return between(ctx, m, info, func(ctx context.Context, _ any) (any, error) { return server.(inference).infer(ctx, m) })
}

// infer answers a request for scores.
func (i inference) infer(ctx context.Context, m *message) (encoded, error) {
	if err := m.scan(); err != nil {
		return nil, toStatus(err)
	}
	var outputs []model.Output
	q, err := i.s.score(ctx, string(m.name), string(m.version), func(q *engine.Request) (err error) {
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
