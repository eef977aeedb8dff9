package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fathom-train/fathom/proto/identity"
)

// layer is the raft.StreamLayer of one group. It knows every connection of the
// group and closes all of them with the group, which raft's transport does not.
type layer struct {
	*acceptor           // of raft's transport
	entries   *acceptor // of streams of entries
	mux       *Mux
	name      string
	onHungUp  func()
	// dials ends at Close. Raft does not stop while it dials, which takes its whole timeout if the machine is gone.
	dials    context.Context
	endDials context.CancelFunc

	// mu guards conns and shut.
	mu    sync.Mutex
	conns map[*tracked]struct{}
	shut  bool
}

// Accept returns the next connection of a peer.
func (l *layer) Accept() (net.Conn, error) {
	conn, err := l.acceptor.Accept()
	if err != nil {
		return nil, err
	}
	t, err := l.track(conn)
	if err != nil {
		return nil, err
	}
	return &accepted{Conn: t}, nil
}

// errUnknownReplica answers a dial to a replica that is not assigned to a server any more.
var errUnknownReplica = errors.New("this replica is not assigned here")

// Dial connects to a replica of the same group; its number stands behind the address.
func (l *layer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	t, err := l.connect(to, raftByte, timeout)
	if err != nil {
		return nil, err // not a nil *tracked
	}
	return t, nil
}

// connect is Dial for a connection that begins with the byte.
func (l *layer) connect(to raft.ServerAddress, first byte, timeout time.Duration) (*tracked, error) {
	host, number, _ := strings.Cut(string(to), string(replicaMark))
	if host == "" {
		return nil, errUnknownReplica
	}
	name, _, _ := strings.Cut(l.name, string(replicaMark))
	if number != "" {
		name += string(replicaMark) + number
	}
	ctx, cancel := context.WithTimeout(l.dials, timeout)
	defer cancel()
	conn, err := l.dial(ctx, host)
	if err != nil {
		return nil, err
	}
	hello := append([]byte{first, byte(len(name))}, name...)
	if err = conn.SetWriteDeadline(time.Now().Add(timeout)); err == nil {
		_, err = conn.Write(hello)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("greet %s: %w", to, err)
	}
	if err := conn.SetWriteDeadline(time.Time{}); err != nil {
		conn.Close()
		return nil, err
	}
	return l.track(conn)
}

// absent reports whether a replica is gone from its address for certain: nobody
// listens there, or who does closes the connection because he does not serve the
// replica, as a process that has just been started again.
func (l *layer) absent(at raft.ServerAddress, wait time.Duration) bool {
	t, err := l.connect(at, raftByte, wait)
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	defer t.Close()
	conn := t.Conn // not by way of tracked, which would report the end of this one, too
	if err := conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return false
	}
	_, err = conn.Read(make([]byte, 1))
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}

// dial connects to a node, inside of TLS if this one has an identity.
func (l *layer) dial(ctx context.Context, to string) (net.Conn, error) {
	conn, err := l.mux.dial(ctx, to)
	if err != nil || l.mux.identity == nil {
		return conn, err
	}
	host, _, err := net.SplitHostPort(to)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	secured, err := l.mux.identity.Connect(ctx, conn, host, identity.PS)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return secured, nil
}

// Close unregisters the group and closes its connections.
func (l *layer) Close() error {
	l.mux.mu.Lock()
	if l.mux.groups[l.name] == l {
		delete(l.mux.groups, l.name)
	}
	l.mux.mu.Unlock()
	l.endDials()
	l.acceptor.Close()
	l.entries.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shut = true
	for conn := range l.conns {
		conn.release()
	}
	clear(l.conns)
	return nil
}

func (l *layer) track(conn net.Conn) (*tracked, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.shut {
		conn.Close()
		return nil, net.ErrClosed
	}
	t := &tracked{Conn: conn, layer: l}
	l.conns[t] = struct{}{}
	if l.mux.identity != nil {
		// It must not outlive the certificates it began with for long.
		t.age = time.AfterFunc(identity.ConnectionAge, func() { t.Close() })
	}
	return t, nil
}

// tracked leaves its layer when it is closed.
type tracked struct {
	net.Conn
	layer *layer
	age   *time.Timer // nil: it may grow old
	// allowance is how long the message under way may take.
	allowance atomic.Int64
}

// SetDeadline bounds the time of a message. Raft gives a snapshot one deadline by its
// size: a link that is slower would carry the beginning again and again. So every write
// that gets through restarts the time.
func (t *tracked) SetDeadline(at time.Time) error {
	t.allowance.Store(max(0, int64(time.Until(at)))) // a time that is zero is no deadline
	return t.Conn.SetDeadline(at)
}

// SetWriteDeadline bounds the writes of a pipeline, which sets it for every message.
func (t *tracked) SetWriteDeadline(at time.Time) error {
	t.allowance.Store(0)
	return t.Conn.SetWriteDeadline(at)
}

// Write restarts the time of the message.
func (t *tracked) Write(b []byte) (int, error) {
	n, err := t.Conn.Write(b)
	if allowed := t.allowance.Load(); err == nil && allowed > 0 {
		err = t.Conn.SetDeadline(time.Now().Add(time.Duration(allowed)))
	}
	return n, err
}

// writeAll writes the parts with as few calls of the system as there can be.
func (t *tracked) writeAll(parts net.Buffers) error {
	if c, ok := t.Conn.(*identity.Conn); ok {
		return c.WriteAll(parts)
	}
	_, err := parts.WriteTo(t.Conn)
	return err
}

// Read tells the layer when there is nothing more to read.
func (t *tracked) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	if err != nil {
		t.layer.onHungUp()
	}
	return n, err
}

func (t *tracked) Close() error {
	t.layer.mu.Lock()
	delete(t.layer.conns, t)
	t.layer.mu.Unlock()
	return t.release()
}

// release closes the connection and stops its timer, which would keep the whole replica in memory.
func (t *tracked) release() error {
	if t.age != nil {
		t.age.Stop()
	}
	return t.Conn.Close()
}

// carrier is what carries raft's messages.
type carrier interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// transport is raft's transport with remedies for what raft does wrong around
// it: see inbound, pipeline, deposed and SetHeartbeatHandler.
type transport struct {
	carrier
	// layer and peers are for streams of entries; nil: there are none.
	layer *layer
	peers raft.ServerAddressProvider
	// held, term, log, commands, onStart and beat are set before raft is started.
	held     held
	term     func() uint64 // the current one of raft
	log      *recent       // nil where layer is
	commands raft.LogStore // for readCommands
	onStart  func()
	beat     time.Duration // between two heartbeats
	// inbound is nil before raft is started.
	inbound *inbound
	// committed is the newest entry that is known to be.
	committed atomic.Uint64
	// beating has the peers that have answered a heartbeat since a message to them last failed.
	beating sync.Map

	closed chan struct{}

	// mu guards what follows.
	mu   sync.Mutex
	open map[*pipeline]struct{}                       // of a leader to its followers
	told map[raft.ServerID]*raft.AppendEntriesRequest // the last message that each accepted outside of one, see behind
	shut bool
}

func newTransport(c carrier) *transport {
	return &transport{carrier: c, term: func() uint64 { return 0 }, closed: make(chan struct{}),
		open: map[*pipeline]struct{}{}, told: map[raft.ServerID]*raft.AppendEntriesRequest{}}
}

// Consumer returns what peers send. Raft calls it once, when it is created.
func (t *transport) Consumer() <-chan raft.RPC {
	in := newInbound(t.carrier.Consumer(), t.held, t.term)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inbound = in
	if t.shut {
		in.close()
	}
	go in.run()
	if t.layer != nil {
		go t.serveEntries()
	}
	return in.to
}

// Close ends the transport with its pipelines.
func (t *transport) Close() error {
	t.mu.Lock()
	if !t.shut {
		close(t.closed)
	}
	t.shut = true
	open := slices.Collect(maps.Keys(t.open))
	if t.inbound != nil {
		t.inbound.close()
	}
	t.mu.Unlock()
	var errs []error
	for _, p := range open {
		errs = append(errs, p.Close())
	}
	return errors.Join(append(errs, t.carrier.Close())...)
}

// SetHeartbeatHandler ignores the handler: on the transport's goroutine, a
// heartbeat may change the term under the leader's main loop (hashicorp/raft
// #695). Without a handler it goes through that loop. Raft calls it when all is
// ready and before it starts its goroutines.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) { t.onStart() }
