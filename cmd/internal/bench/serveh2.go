package bench

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/fathom-train/fathom/proto"
)

// grpcLine is a connection of gRPC that sends messages which were encoded before. The client of grpc-go would take as
// much of the processors that it shares with the server as the server itself.
type grpcLine struct {
	address  string
	messages [][]byte // with the prefix of gRPC
	answers  *answers

	conn *grpcConn // the newest one
}

func dialGRPC(address string, messages [][]byte, a *answers) (line, error) {
	l := &grpcLine{address: address, messages: messages, answers: a}
	var err error
	l.conn, err = l.dial()
	return l, err
}

// send sends a request, over a new connection if the server wants no more on the one before.
func (l *grpcLine) send(r dueRequest) error {
	if l.conn.send(r) {
		return nil
	}
	next, err := l.dial()
	if err != nil {
		return err
	}
	if l.conn = next; !next.send(r) {
		return errors.New("the server takes no requests on a new connection")
	}
	return nil
}

func (l *grpcLine) hangUp() error { return l.conn.Close() }

// The server may send so much before it hears how much was read.
const (
	answerWindow = 1 << 20
	connWindow   = 1 << 30
)

// firstStream is the number of the first call; those of clients are odd.
const firstStream = 3

// grpcConn is a connection of HTTP/2 with calls of one method.
type grpcConn struct {
	net.Conn
	line    *grpcLine
	out     bytes.Buffer
	framer  *http2.Framer
	headers []byte // of a call, as they are from the second one on
	encoder *hpack.Encoder
	encoded bytes.Buffer

	mu    sync.Mutex
	room  *sync.Cond       // there may be some to send
	calls map[uint32]*call // under way, by stream
	over  []*call          // their memory is used again: this process should collect no garbage while it measures
	last  uint32           // stream
	most  uint32           // how many calls may be under way
	// What may be sent: in all, and in a new call.
	window, callWindow int64
	read               uint32 // since the server was told
	gone               bool   // it takes no more calls
}

// call is a request and what there is of its answer.
type call struct {
	dueRequest
	window int64
	answer []byte
	status string // of gRPC
	why    string
}

func (l *grpcLine) dial() (*grpcConn, error) {
	conn, err := net.Dial("tcp", l.address)
	if err != nil {
		return nil, err
	}
	c := &grpcConn{Conn: conn, line: l, calls: map[uint32]*call{}, last: firstStream - 2, most: 100, window: 65535, callWindow: 65535}
	c.room = sync.NewCond(&c.mu)
	c.framer = http2.NewFramer(&c.out, bufio.NewReader(conn))
	c.framer.SetReuseFrames()
	c.encoder = hpack.NewEncoder(&c.encoded)
	c.out.WriteString(http2.ClientPreface)
	err = errors.Join(c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: answerWindow}),
		c.framer.WriteWindowUpdate(0, connWindow), c.flush())
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	go c.listen()
	return c, nil
}

// flush sends what the framer has written.
func (c *grpcConn) flush() error {
	_, err := c.out.WriteTo(c.Conn)
	return err
}

// headersOf returns those of a call.
func (c *grpcConn) headersOf() []byte {
	if c.headers != nil {
		return c.headers
	}
	c.encoded.Reset()
	for _, f := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", proto.GRPCInferenceService_ModelInfer_FullMethodName}, {":authority", c.line.address},
		{"content-type", "application/grpc"}, {"user-agent", "fathom-bench"}, {"te", "trailers"}} {
		c.encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}) // into memory
	}
	if c.last > firstStream { // the server knows all fields by their numbers now
		c.headers = bytes.Clone(c.encoded.Bytes())
	}
	return c.encoded.Bytes()
}

// frameBytes is the longest frame that every server takes.
const frameBytes = 16 << 10

// send sends a request, unless the connection is gone.
func (c *grpcConn) send(r dueRequest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.calls) >= int(c.most) && !c.gone {
		c.room.Wait()
	}
	if c.gone {
		return false
	}
	c.last += 2
	one := new(call)
	if n := len(c.over); n > 0 {
		one, c.over = c.over[n-1], c.over[:n-1]
	}
	*one = call{dueRequest: r, window: c.callWindow, answer: one.answer[:0]}
	c.calls[c.last] = one
	if err := c.write(c.last, one); err != nil {
		c.Close() // listen notices, and ends all calls
	}
	return true
}

func (c *grpcConn) write(id uint32, one *call) error {
	if err := c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: c.headersOf(), EndHeaders: true}); err != nil {
		return err
	}
	for rest := c.line.messages[one.n%len(c.line.messages)]; len(rest) > 0; {
		n := min(int64(len(rest)), frameBytes, c.window, one.window)
		if n <= 0 {
			if err := c.flush(); err != nil {
				return err
			}
			if c.room.Wait(); c.calls[id] == nil {
				return nil // it is answered
			}
			continue
		}
		if err := c.framer.WriteData(id, n == int64(len(rest)), rest[:n]); err != nil {
			return err
		}
		rest, c.window, one.window = rest[n:], c.window-n, one.window-n
	}
	return c.flush()
}

// listen reads until the connection ends.
func (c *grpcConn) listen() {
	var of *call
	headers := hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		switch f.Name {
		case "grpc-status":
			of.status = f.Value
		case "grpc-message":
			of.why = f.Value
		}
	})
	var err error
	for err == nil {
		var f http2.Frame
		if f, err = c.framer.ReadFrame(); err != nil {
			break
		}
		id := f.Header().StreamID
		c.mu.Lock()
		if of = c.calls[id]; of == nil {
			of = new(call) // it is over, or none
		}
		ended := f.Header().Flags.Has(http2.FlagDataEndStream) && (f.Header().Type == http2.FrameData || f.Header().Type == http2.FrameHeaders)
		switch f := f.(type) {
		case *http2.HeadersFrame:
			if _, err = headers.Write(f.HeaderBlockFragment()); !f.HeadersEnded() {
				err = errors.New("an answer has headers of several frames")
			}
		case *http2.DataFrame:
			of.answer = append(of.answer, f.Data()...)
			err = c.told(f.Length)
		case *http2.RSTStreamFrame:
			of.status, of.why, ended = "reset", f.ErrCode.String(), true
		case *http2.GoAwayFrame:
			c.gone = true
		default:
			err = c.manage(f, of)
		}
		if ended {
			delete(c.calls, id)
		}
		c.room.Broadcast()
		c.mu.Unlock()
		if ended && of.of != nil {
			of.answered(of.check(c.line.answers))
			c.mu.Lock()
			c.over = append(c.over, of)
			c.mu.Unlock()
		}
	}
	c.end(err)
}

// told gives the server room for more answers.
func (c *grpcConn) told(read uint32) error {
	if c.read += read; c.read < connWindow/2 {
		return nil
	}
	read, c.read = c.read, 0
	return errors.Join(c.framer.WriteWindowUpdate(0, read), c.flush())
}

// manage does what a frame says that is of no answer.
func (c *grpcConn) manage(f http2.Frame, of *call) error {
	switch f := f.(type) {
	case *http2.WindowUpdateFrame:
		if f.StreamID == 0 {
			c.window += int64(f.Increment)
		} else {
			of.window += int64(f.Increment)
		}
	case *http2.PingFrame:
		if !f.IsAck() {
			return errors.Join(c.framer.WritePing(true, f.Data), c.flush())
		}
	case *http2.SettingsFrame:
		if f.IsAck() {
			return nil
		}
		if n, ok := f.Value(http2.SettingMaxConcurrentStreams); ok {
			c.most = n
		}
		if n, ok := f.Value(http2.SettingInitialWindowSize); ok {
			for _, one := range c.calls {
				one.window += int64(n) - c.callWindow
			}
			c.callWindow = int64(n)
		}
		return errors.Join(c.framer.WriteSettingsAck(), c.flush())
	}
	return nil
}

// end fails the calls that have no answer.
func (c *grpcConn) end(err error) {
	c.mu.Lock()
	left := c.calls
	c.calls, c.gone = nil, true
	c.room.Broadcast()
	c.mu.Unlock()
	for _, one := range left {
		one.answered(fmt.Errorf("the connection ended: %w", err))
	}
}

// check reports whether the answer is as it has to be.
func (one *call) check(a *answers) error {
	if one.status != "0" {
		return fmt.Errorf("status %s: %s", one.status, one.why)
	}
	if b := one.answer; len(b) < 5 || b[0] != 0 || int(binary.BigEndian.Uint32(b[1:])) != len(b)-5 {
		return errors.New("an answer is not a gRPC message")
	}
	return a.check(one.n, one.answer[5:])
}
