package launch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/transport/spdy"
)

// The headers of a forwarded connection, as Kubernetes names them.
const (
	forwardProtocol = "portforward.k8s.io"
	streamType      = "streamType"
	portHeader      = "port"
	requestHeader   = "requestID"
)

// errInside: the API let the connection through, and it ended inside the cluster.
var errInside = errors.New("inside the cluster")

// whyBytesMax bounds what is read of why a connection ended.
const whyBytesMax = 4096

// coordinatorPort is where coordinators take calls.
const coordinatorPort = 7070

// DialPod connects to a port of a pod through the cluster's API.
func (c *Cluster) DialPod(ctx context.Context, pod string, port int) (net.Conn, error) {
	what := fmt.Sprintf("connect to port %d of pod %s", port, pod)
	transport, upgrader, err := spdy.RoundTripperFor(c.config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	at := c.raw.Post().AbsPath("/api/v1/namespaces", c.namespace, "pods", pod, "portforward").URL()
	conn, _, err := spdy.NewDialer(upgrader, &http.Client{Transport: transport}, http.MethodPost, at).Dial(forwardProtocol)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	headers := http.Header{}
	headers.Set(portHeader, strconv.Itoa(port))
	headers.Set(requestHeader, "0") // one connection each
	headers.Set(streamType, "error")
	faults, err := conn.CreateStream(headers)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", what, err), conn.Close())
	}
	headers.Set(streamType, "data")
	data, err := conn.CreateStream(headers)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", what, err), conn.Close())
	}
	// A pipe has the deadlines that a stream lacks.
	near, far := net.Pipe()
	f := &forwarded{Conn: near, under: conn}
	said := make(chan struct{})                      // closed when the other side has had its say
	go func() { io.Copy(data, far); data.Close() }() // whoever reads learns of the end
	go func() {
		if n, _ := io.Copy(far, data); n == 0 {
			<-said // why there was nothing
		}
		far.Close()
	}()
	go func() { // the other side says why, and ends; cut short, it says less
		if why, _ := io.ReadAll(io.LimitReader(faults, whyBytesMax)); len(why) > 0 {
			err := fmt.Errorf("%s: %w: %s", what, errInside, bytes.TrimSpace(why))
			f.why.Store(&err)
		}
		close(said)
		far.Close()
	}()
	go func() {
		select {
		case <-conn.CloseChan():
			<-said
		case <-ctx.Done():
		}
		far.Close()
	}()
	return f, nil
}

// forwarded is the near end of a connection through the API.
type forwarded struct {
	net.Conn
	under io.Closer
	why   atomic.Pointer[error] // what the other side says went wrong
}

// Read says why the connection ended where the other side said it.
func (f *forwarded) Read(b []byte) (int, error) {
	n, err := f.Conn.Read(b)
	return n, f.explained(err)
}

// Write likewise.
func (f *forwarded) Write(b []byte) (int, error) {
	n, err := f.Conn.Write(b)
	return n, f.explained(err)
}

func (f *forwarded) explained(err error) error {
	if why := f.why.Load(); err != nil && why != nil {
		return *why
	}
	return err
}

// Close ends the connection below, too.
func (f *forwarded) Close() error {
	_ = f.under.Close() // the other side may have ended it first, and then it cannot be told
	return f.Conn.Close()
}

// Forward lets connections to l through to a port of a pod until ctx ends.
func (c *Cluster) Forward(ctx context.Context, l net.Listener, pod string, port int, failed func(error)) error {
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	var wait sync.WaitGroup
	defer wait.Wait()
	for {
		near, err := l.Accept()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return fmt.Errorf("port-forward: %w", err)
		}
		wait.Go(func() {
			defer near.Close()
			far, err := c.DialPod(ctx, pod, port)
			if err != nil {
				failed(err)
				return
			}
			defer far.Close()
			ended := make(chan error, 2)
			go func() { io.Copy(far, near); ended <- nil }()
			go func() { _, err := io.Copy(near, far); ended <- err }()
			select {
			case err := <-ended:
				if errors.Is(err, errInside) {
					failed(err)
				}
			case <-ctx.Done():
			}
		})
	}
}

// HasPod is an error when no pod of the job runs under the name.
func (c *Cluster) HasPod(ctx context.Context, job, name string) error {
	all, err := list[pod](ctx, c, pods, job)
	if err != nil {
		return err
	}
	var running []string
	for _, p := range all {
		if p.Status.Phase == "Running" {
			running = append(running, p.Metadata.Name)
		}
	}
	if slices.Contains(running, name) {
		return nil
	}
	there := "none of its pods runs"
	if slices.Sort(running); len(running) > 0 {
		there = "those that run: " + strings.Join(running, ", ")
	}
	return fmt.Errorf("%w: job %s in namespace %s has no pod %s that runs; %s", ErrRefused, job, c.namespace, name, there)
}

// Coordinators are the addresses of a job's coordinators inside the cluster;
// DialAddress reaches them from outside.
func (c *Cluster) Coordinators(ctx context.Context, job string) ([]string, error) {
	all, err := list[pod](ctx, c, pods, job)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for _, p := range all {
		if p.coordinates() && p.Status.Phase == "Running" && !p.silent() {
			addrs = append(addrs, fmt.Sprintf("%s.%s-coordinator.%s.svc:%d", p.Metadata.Name, job, c.namespace, coordinatorPort))
		}
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%w of job %s in namespace %s", ErrNoCoordinator, job, c.namespace)
	}
	slices.Sort(addrs)
	return addrs, nil
}

// DialAddress connects to a pod by its name inside the cluster.
func (c *Cluster) DialAddress(ctx context.Context, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	pod, _, _ := strings.Cut(host, ".")
	type result struct {
		conn net.Conn
		err  error
	}
	dialled, late := make(chan result), make(chan struct{})
	go func() { // the client of the API cannot be interrupted while it waits for a kubelet
		conn, err := c.DialPod(ctx, pod, n)
		select {
		case dialled <- result{conn, err}:
		case <-late:
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case r := <-dialled:
		return r.conn, r.err
	case <-time.After(dialTimeout):
		close(late)
		return nil, fmt.Errorf("the node of pod %s has not answered within %s", pod, dialTimeout)
	}
}

// dialTimeout leaves a call the time to try another coordinator. Kubernetes takes most of a
// minute to notice a lost node, and half a minute to give up a connection to it.
const dialTimeout = 5 * time.Second
