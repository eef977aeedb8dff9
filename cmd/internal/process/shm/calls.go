package shm

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/frame"
)

// key names the entry in a call's header and trailer. A client's first call to a server has only the name of its memory. A server with
// the same memory repeats the name. From then on, both add a reference, even if it names no body.
const key = "fathom-memory-bin"

func (m *Memory) encode(ref reference) string {
	value, _ := binary.Append([]byte(m.name), binary.LittleEndian, ref) // it has a fixed size
	return string(value)
}

// decode reports whether the other side has this memory, and whether it has added a reference.
func (m *Memory) decode(values []string) (ref reference, same, added bool) {
	if len(values) != 1 {
		return ref, false, false
	}
	rest, same := strings.CutPrefix(values[0], m.name)
	if !same {
		return ref, false, false
	}
	_, err := binary.Decode([]byte(rest), binary.LittleEndian, &ref)
	return ref, true, err == nil
}

// DialOptions make a client use the memory with every server that has it too. m may be nil.
func (m *Memory) DialOptions() []grpc.DialOption {
	if m == nil {
		return nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor((&caller{Memory: m}).call)}
}

type caller struct {
	*Memory
	// sharing has the addresses whose last answer has shown that they have the memory.
	sharing sync.Map
}

func (c *caller) call(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	in, isFrame := req.(*proto.Frame)
	out, wantsFrame := reply.(*proto.Frame)
	if !isFrame || !wantsFrame {
		return invoke(ctx, method, req, reply, conn, options...)
	}
	send := func(header string, in *proto.Frame) (got reference, same bool, err error) {
		var trailer metadata.MD
		err = invoke(metadata.AppendToOutgoingContext(ctx, key, header), method, in, out, conn, append(options, grpc.Trailer(&trailer))...)
		got, same, _ = c.decode(trailer[key])
		return got, same, err
	}
	if _, shares := c.sharing.Load(conn.Target()); shares {
		if lost, err := c.throughMemory(in, out, send); !lost {
			return err
		}
		c.sharing.Delete(conn.Target()) // pulls and pushes may be repeated, and the socket always works
	}
	_, same, err := send(c.name, in)
	if same {
		c.sharing.Store(conn.Target(), true)
	}
	return err
}

// throughMemory makes a call, and reports whether one of its bodies has not arrived.
func (c *caller) throughMemory(in, out *proto.Frame, send func(string, *proto.Frame) (reference, bool, error)) (lost bool, err error) {
	sent := c.put(in.Body)
	if sent.Ticket != 0 {
		in = new(proto.Frame)
	}
	got, same, err := send(c.encode(sent), in)
	if err == nil && got.Ticket != 0 {
		out.Body, err = c.take(got)
		return err != nil, err
	}
	// A server that has taken over the address without having the memory has seen an empty request.
	answered := slices.Contains([]codes.Code{codes.OK, codes.Aborted, codes.InvalidArgument}, status.Code(err))
	return answered && !same, err
}

// ServerOptions make a server use the memory with every client that has it too. m may be nil.
func (m *Memory) ServerOptions() []grpc.ServerOption {
	if m == nil {
		return nil
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(m.answer)}
}

func (m *Memory) answer(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (reply any, err error) {
	in, isFrame := req.(*proto.Frame)
	got, same, shares := m.decode(metadata.ValueFromIncomingContext(ctx, key))
	if !isFrame || !same {
		return handle(ctx, req)
	}
	if got.Ticket != 0 {
		if in.Body, err = m.take(got); err != nil {
			return nil, status.Error(codes.Aborted, err.Error())
		}
	}
	reply, err = handle(ctx, in)
	var sent reference
	if out, ok := reply.(*proto.Frame); ok && err == nil && shares && ctx.Err() == nil {
		if sent = m.put(out.Body); sent.Ticket != 0 {
			frame.Put(&out.Body)
			reply = new(proto.Frame)
		}
	}
	if failed := grpc.SetTrailer(ctx, metadata.Pairs(key, m.encode(sent))); failed != nil {
		return nil, failed
	}
	return reply, err
}
