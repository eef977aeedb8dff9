package ps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/diskspace"
	"github.com/fathom-train/fathom/ps/frame"
	"github.com/fathom-train/fathom/ps/replica"
)

// stopTimeout bounds how long Run waits for requests under way when it ends.
const stopTimeout = 2 * time.Second

// membership is what the server needs of its coordinator session.
type membership interface {
	Run(ctx context.Context, report func() *proto.NodeReport, obey func(*proto.NodeOrder)) error
	Poke()
}

// Server is one parameter server. See the package comment.
type Server struct {
	cfg         Config
	metrics     *metrics
	replicas    *replica.Metrics
	unlock      func() error
	mux         *replica.Mux
	grpc        *grpc.Server
	session     membership
	incarnation uint64

	// pullBytes admits pulls, pushBytes pushes.
	pullBytes, pushBytes *semaphore.Weighted
	// fatal takes the first reason to end the process.
	fatal chan error
	// memory and disk admit pushes, snapshotting the snapshots.
	memory       memory
	disk         disk
	snapshotting *semaphore.Weighted
	// wake tells the host loop to look again; capacity 1.
	wake     chan struct{}
	retained retainedShards

	// mu guards what follows.
	mu     sync.RWMutex
	order  *proto.NodeOrder // newest; nil before the first
	obeyed uint64           // revision
	groups map[groupKey]*hostedGroup
	// reported is when the session last asked for a report: it stands then.
	reported time.Time
}

// New claims the data directory and the port.
func New(cfg Config) (*Server, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("parameter server: %w", err)
	}
	if err := os.MkdirAll(filepath.Join(cfg.DataDir, groupsFolder), 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	unlock, err := lockDir(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	var mux *replica.Mux
	if cfg.Listener != nil {
		mux = replica.NewMux(cfg.Listener, cfg.Dial, cfg.Identity)
	} else if mux, err = replica.ListenMux(cfg.Listen, cfg.Identity); err != nil {
		return nil, errors.Join(err, unlock())
	}
	cfg.Advertise = cmp.Or(cfg.Advertise, cfg.Identity.Announced(cfg.Listen, mux.Addr()))
	if err := cfg.Identity.CheckHost(cfg.Advertise); err != nil {
		return nil, errors.Join(err, mux.Close(), unlock())
	}
	secure := grpc.WithTransportCredentials(cfg.Identity.Dialer(identity.Coordinator))
	session := control.NewSession(cfg.Coordinators, cfg.Logger, append([]grpc.DialOption{secure}, cfg.DialOptions...)...)
	session.RunRemoteTasks(cfg.RemoteTasks)
	s := &Server{
		cfg: cfg, mux: mux, unlock: unlock,
		replicas:     replica.NewMetrics(cfg.Registerer),
		session:      session,
		incarnation:  uint64(time.Now().UnixNano()),
		pullBytes:    semaphore.NewWeighted(cfg.InFlightBytes),
		pushBytes:    semaphore.NewWeighted(cfg.InFlightBytes),
		fatal:        make(chan error, 1),
		memory:       memory{limit: cfg.MemoryLimit},
		disk:         disk{dir: cfg.DataDir, free: diskspace.Free, log: cfg.Logger},
		snapshotting: semaphore.NewWeighted(1),
		wake:         make(chan struct{}, 1),
		groups:       map[groupKey]*hostedGroup{},
	}
	s.metrics = newMetrics(cfg.Registerer, s)
	mux.OnTrouble(func(err error) { cfg.Logger.Error("connections cannot be accepted, it is tried again", "error", err) })
	options := append(cfg.Identity.Interceptors(cfg.Logger),
		grpc.ForceServerCodecV2(frame.Codec{}),
		experimental.BufferPool(frame.Pool),
		grpc.ChainUnaryInterceptor(recycle),
		grpc.MaxRecvMsgSize(frame.MaxMessage),
		grpc.MaxSendMsgSize(frame.MaxReply),
		grpc.MaxConcurrentStreams(1024),
		grpc.NumStreamWorkers(callWorkers),
		grpc.MaxHeaderListSize(identity.HeaderBytesMax),
		grpc.ConnectionTimeout(identity.HandshakeTimeout),
		grpc.InitialWindowSize(16<<20),
		grpc.InitialConnWindowSize(32<<20),
		grpc.ReadBufferSize(frame.ReadBuffer),
		grpc.WriteBufferSize(frame.WriteBuffer),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: 5 * time.Second,
			MaxConnectionIdle: identity.ConnectionIdle, MaxConnectionAge: identity.ConnectionAge, MaxConnectionAgeGrace: time.Minute}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
	)
	if cfg.Identity != nil {
		options = append(options, grpc.Creds(identity.Handshaken(replica.Unwrap)))
	}
	s.grpc = grpc.NewServer(append(options, cfg.ServerOptions...)...)
	proto.RegisterParameterServerServer(s.grpc, &service{server: s})
	proto.RegisterRelayServer(s.grpc, &relayService{server: s})
	return s, nil
}

// Addr returns the address others reach the server at.
func (s *Server) Addr() string { return s.cfg.Advertise }

// Run serves until ctx ends, then returns nil, or until the process has to
// end: a disk that hangs, a listener that broke. It may be called once.
func (s *Server) Run(ctx context.Context) error {
	work, stop := errgroup.WithContext(ctx)
	work.Go(func() error {
		if err := s.grpc.Serve(s.mux.GRPC()); err != nil && stop.Err() == nil {
			return fmt.Errorf("serve %s: %w", s.cfg.Listen, err)
		}
		return nil
	})
	work.Go(func() error {
		if err := s.session.Run(stop, s.report, s.obey); err != nil && stop.Err() == nil {
			return fmt.Errorf("coordinator session: %w", err)
		}
		return nil
	})
	work.Go(func() error { return s.host(stop) })
	work.Go(func() error {
		select {
		case err := <-s.fatal:
			return err
		case <-stop.Done():
			select {
			case err := <-s.fatal: // both at once
				return err
			default:
				return nil
			}
		}
	})
	work.Go(func() error {
		<-stop.Done()
		s.handOverAll()
		s.stopServing()
		return nil
	})
	err := work.Wait()
	if errors.Is(err, replica.ErrDiskStalled) {
		go s.shut() // it waits for the disk, the process must not
		return err
	}
	return errors.Join(err, s.shut())
}

// stopServing lets requests under way finish, for a while.
func (s *Server) stopServing() {
	limit := time.AfterFunc(stopTimeout, s.grpc.Stop)
	defer limit.Stop()
	s.grpc.GracefulStop()
}

// shut closes the groups, the port and the directory.
func (s *Server) shut() error {
	s.mu.Lock()
	open := slices.Collect(maps.Values(s.groups))
	clear(s.groups)
	s.mu.Unlock()
	errs := make([]error, len(open))
	parallel.For(len(open), len(open), func(_, i int) { errs[i] = open[i].close() })
	s.retained.close()
	return errors.Join(errors.Join(errs...), s.mux.Close(), s.unlock())
}

// obey takes an order; the host loop carries it out.
func (s *Server) obey(order *proto.NodeOrder) {
	if err := belong(s.cfg.DataDir, order.GetCluster()); err != nil {
		s.die(err)
		return
	}
	s.mu.Lock()
	s.order = order
	s.mu.Unlock()
	s.rouse()
}

// releasePushes lets all pushes go that wait to be added to others.
func (s *Server) releasePushes() {
	for _, h := range s.all() {
		if g, err := h.replica(); err == nil {
			g.ReleasePushes()
		}
	}
}

// rouse makes the host loop look at order and groups again.
func (s *Server) rouse() { parallel.Wake(s.wake) }

// die ends Run with err.
func (s *Server) die(err error) {
	select {
	case s.fatal <- err:
	default:
	}
}

// callWorkers is how many goroutines are kept for calls. A new one spends more on growing its stack than on a small pull.
const callWorkers = 16
