package serve

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// transportStream is what gRPC's own stream offers beyond grpc.ServerTransportStream. Calls are read from it, because RecvMsg
// holds a whole message before anybody can count or refuse it.
type transportStream interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
	WriteStatus(*status.Status) error
}

// payload reads one message of a stream.
type payload struct {
	stream transportStream
	// header has the flag of compression and the size.
	header [5]byte
	left   int
}

func (p *payload) Read(b []byte) (int, error) {
	if p.left == 0 {
		return 0, io.EOF
	}
	data, err := p.stream.Read(min(len(b), p.left, keptBytes)) // gRPC holds these bytes a second time
	if err == io.EOF {
		return 0, errors.New("the request is truncated")
	}
	if err != nil {
		return 0, err
	}
	defer data.Free()
	p.left -= data.Len()
	return data.CopyTo(b), nil
}

// receive reads the next message of a call into m.data. It returns io.EOF if there is none.
func (m *message) receive(ctx context.Context) (err error) {
	stream := grpc.ServerTransportStreamFromContext(ctx).(transportStream)
	p := &m.payload
	*p = payload{stream: stream}
	defer func() { p.stream = nil }() // a pooled message must not keep a connection
	if err := stream.ReadMessageHeader(p.header[:]); err != nil {
		return err
	}
	size := int64(binary.BigEndian.Uint32(p.header[1:]))
	if size > RequestBytesMax {
		return errTooLarge
	}
	p.left = int(size)
	late := time.AfterFunc(readTimeout, func() { // a client that stalls must not keep its room
		_ = stream.WriteStatus(status.Convert(toStatus(errTooSlow))) // it fails only if the call has ended
	})
	defer late.Stop()
	var from io.Reader = p
	if compressed := p.header[0] != 0; compressed {
		compressor := encoding.GetCompressor(stream.RecvCompress())
		if compressor == nil {
			return errors.New("the request is compressed, but does not say how")
		}
		if from, err = compressor.Decompress(p); err != nil {
			return fmt.Errorf("the request is not valid %s: %v", compressor.Name(), err)
		}
		size = -1
	}
	if m.data, err = m.readAll(m.data, from, size); err != nil {
		m.release()
	}
	if p.left > 0 && (err == nil || errors.Is(err, engine.ErrBusy)) { // a stream goes on with the next message
		_, rest := io.Copy(io.Discard, p)
		return cmp.Or(rest, err)
	}
	return err
}
