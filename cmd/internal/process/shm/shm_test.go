package shm

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/frame"
)

// process is the view of one process with a region of its own.
func process(t *testing.T, file *os.File, name string, region uint32) *Memory {
	t.Helper()
	m, err := open(file, name, region)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func newFile(t *testing.T) *os.File {
	t.Helper()
	file, err := os.CreateTemp(t.TempDir(), "memory")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return file
}

func noise(seed byte, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// A sender may be descheduled in the middle of its copy for longer than a body is kept.
func TestABufferThatIsBeingFilledIsNotReservedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender := process(t, newFile(t), "a", 0)
		slow, _ := sender.reserve()
		time.Sleep(patience)
		if other := sender.put(noise(1, bodyLeast)); other.Ticket == 0 || other.Buffer == slow.Buffer {
			t.Errorf("a body is put at %+v while another goroutine fills %+v", other, slow)
		}
	})
}

func TestABodyArrivesWholeOrNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := newFile(t)
		sender, receiver := process(t, file, "a", 0), process(t, file, "a", 1)
		var sent []reference
		for i := range byte(buffers) {
			sent = append(sent, sender.put(noise(i, bodyLeast)))
		}
		if ref := sender.put(noise(99, bodyLeast)); ref.Ticket != 0 {
			t.Fatal("a body has displaced one that is still awaited")
		}
		time.Sleep(patience)
		late := sender.put(noise(99, bodyLeast))
		if _, err := receiver.take(sent[0]); !errors.Is(err, errGone) {
			t.Errorf("a displaced body gives %v", err)
		}
		if got, err := receiver.take(late); err != nil || !bytes.Equal(got, noise(99, bodyLeast)) {
			t.Errorf("the newer body is lost: %v", err)
		}
		restarted := process(t, file, "a", 0)
		restarted.put(noise(100, bodyLeast))
		restarted.put(noise(101, bodyLeast))
		if _, err := receiver.take(sent[1]); !errors.Is(err, errGone) {
			t.Errorf("a body that the sender's successor has overwritten gives %v", err)
		}
		if got, err := receiver.take(sent[2]); err != nil || !bytes.Equal(got, noise(2, bodyLeast)) {
			t.Errorf("an untouched body of the killed sender is lost: %v", err)
		}
		for _, ref := range []reference{{Ticket: 1, Region: regions}, {Ticket: 1, Buffer: buffers}, {Ticket: 1, Size: bufferBytes}} {
			if _, err := receiver.take(ref); err == nil {
				t.Errorf("%+v names a body", ref)
			}
		}
	})
}

// echo answers a pull with its body, and counts the bytes of requests that have come through the socket.
type echo struct {
	proto.UnimplementedParameterServerServer
	// memory is that of the process which has the address now. before and after are called around its handling of a call.
	memory        atomic.Pointer[Memory]
	before, after func()
	socket        atomic.Int64
}

func (e *echo) Pull(_ context.Context, in *proto.Frame) (*proto.Frame, error) {
	return &proto.Frame{Body: bytes.Clone(in.Body)}, nil
}

func (e *echo) intercept(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (reply any, err error) {
	e.socket.Add(int64(len(req.(*proto.Frame).Body)))
	e.before()
	defer e.after()
	if m := e.memory.Load(); m != nil {
		return m.answer(ctx, req, info, handle)
	}
	return handle(ctx, req)
}

// connect starts a server, and returns a function that fails the test unless a body comes back from it.
func connect(t *testing.T, e *echo, client *Memory) (roundTrip func(body []byte)) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.ForceServerCodecV2(frame.Codec{}), grpc.UnaryInterceptor(e.intercept))
	proto.RegisterParameterServerServer(server, e)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient(listener.Addr().String(), append(client.DialOptions(), grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return func(body []byte) {
		t.Helper()
		got, err := proto.NewParameterServerClient(conn).Pull(t.Context(), &proto.Frame{Body: body})
		if err != nil || !bytes.Equal(got.GetBody(), body) {
			t.Errorf("%d bytes come back as %d others, with the error %v", len(body), len(got.GetBody()), err)
		}
	}
}

func TestLargeBodiesNeedNoSocketAfterTheFirstCall(t *testing.T) {
	file := newFile(t)
	e := &echo{before: func() {}, after: func() {}}
	e.memory.Store(process(t, file, "a", 1))
	roundTrip := connect(t, e, process(t, file, "a", 0))
	roundTrip(noise(0, 1<<20))
	roundTrip(noise(1, 1<<20))
	roundTrip(noise(2, 100))
	if got := e.socket.Load(); got != 1<<20+100 {
		t.Errorf("%d bytes have gone through the socket, want those of the first and of the small body", got)
	}
	var callers sync.WaitGroup
	for i := range 3 * buffers {
		callers.Go(func() { roundTrip(noise(byte(i), bodyLeast+999*i)) })
	}
	callers.Wait()
}

func TestBodiesArriveWhateverHappensToTheMemory(t *testing.T) {
	for _, fault := range []string{"request overwritten", "reply overwritten", "server of another cluster", "server without memory"} {
		t.Run(fault, func(t *testing.T) {
			file := newFile(t)
			e := &echo{before: func() {}, after: func() {}}
			e.memory.Store(process(t, file, "a", 1))
			// The successor of a killed process fills the same buffers.
			overwrite := func(region uint32) func() {
				return func() { process(t, file, "a", region).put(noise(7, 1<<20)) }
			}
			switch fault {
			case "request overwritten":
				e.before = overwrite(0)
			case "reply overwritten":
				e.after = overwrite(1)
			}
			roundTrip := connect(t, e, process(t, file, "a", 0))
			roundTrip(noise(0, 1<<20))
			switch fault {
			case "server of another cluster":
				e.memory.Store(process(t, newFile(t), "b", 1))
			case "server without memory":
				e.memory.Store(nil)
			}
			for i := range byte(2 * buffers) {
				roundTrip(noise(i, 1<<16))
			}
		})
	}
}
