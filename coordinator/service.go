// Package coordinator is the control plane: it elects one leader, takes jobs
// from the command line, places shards on parameter servers, hands lanes to
// workers, and drives every job through its phases. It keeps its state in
// package store, never talks to a server or worker by itself (they report and
// obey over their sessions), and never sees a parameter.
//
// A job goes through these phases:
//
//	PENDING -> STARTING -> TRAINING -> EVALUATING valid -> TRAINING -> ... -> EVALUATING test -> DONE
//	in the order of time, every part:  EVALUATING train -> TRAINING -> EVALUATING train (the next) ...
//	a search, after the supernet:   SURVEYING -> SEARCHING -> RESHAPING -> TRAINING (the winner) ...
//	from any of these:              FAILED, CANCELLED
//
// Every phase change is one write (record.go), made before anybody is told of it. decide looks at
// the stored position and the reports, and returns the one change that is due; node_orders.go derives
// the wanted state of every node. Neither remembers anything, so lost messages, repeated reports and
// new leaders need no handling. The shards' versions are the only record of progress: leases per step
// and lane could disagree with them. Lanes of a dead or late worker move without fencing, because two
// workers that compute one lane push the same bytes.
//
// The workers inspect the data and score the candidates of a search: they have the data, which the
// coordinator may not reach, and the model's code. The learning-rate factor is in every push, because
// it depends on scores, which servers do not know, and a command of its own would have to be placed
// between two steps of every shard's log. New tables after a search are one log entry of every shard:
// new groups would need twice the memory and a protocol for copying.
package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	// requestBytesMax bounds one message to the coordinator: a job's spec, a
	// block's scores, or the report of a server with many groups.
	requestBytesMax = 8 << 20
	// campaignPause is how long to wait after the store refused a candidacy or
	// could not be read.
	campaignPause = 500 * time.Millisecond
	// leaderTimeout bounds looking up who leads.
	leaderTimeout = time.Second
	// leaderCache is how long that answer is used again.
	leaderCache = 200 * time.Millisecond
	// streamsMax bounds the calls of one connection that are under way.
	streamsMax = 128
	// stopTimeout bounds the orderly end of requests under way.
	stopTimeout = 3 * time.Second
)

// Service is one coordinator. Several of one cluster stand for election; the
// one that leads serves, the others name it.
type Service struct {
	keys    keys
	self    store.Candidate
	log     *slog.Logger
	metrics *metrics
	store   store.Store
	cfg     Config
	owned   bool // the store is closed by Run
	// publishedJob is the name of the initial job if its model goes to Config.Publish.
	publishedJob string
	written      string // see follower.Written
	listener     net.Listener
	server       *grpc.Server
	// receivers are the goroutines that read Join streams.
	receivers sync.WaitGroup
	// led is the state while this coordinator leads, else nil.
	led atomic.Pointer[leader]
	// zones are those of hosts; see SetZones.
	zones atomic.Pointer[map[string]string]

	// mu guards the cached leader, and why this coordinator could not lead when it last
	// tried; nil: it waits or leads.
	mu       sync.Mutex
	known    string
	lookedUp time.Time
	obstacle error
}

// New opens the listener and the store; Run serves.
func New(cfg Config) (*Service, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("configure coordinator: %w", err)
	}
	cfg = cfg.withDefaults()
	s := &Service{keys: keys{cfg.Cluster}, cfg: cfg, log: cfg.Logger, store: cfg.Store, listener: cfg.Listener}
	if cfg.Publish != "" {
		j, err := job.FromJSON(cfg.Submit)
		if err != nil {
			return nil, fmt.Errorf("configure coordinator: %w", err)
		}
		s.publishedJob, s.written = j.Metadata.Name, follower.Written(j)
	}
	var err error
	if s.listener == nil {
		if s.listener, err = net.Listen("tcp", cfg.Listen); err != nil {
			return nil, fmt.Errorf("listen: %w", err)
		}
	}
	s.listener = cfg.Identity.Bound(s.listener, identity.ConnectionsMax, identity.AddressConnectionsMax)
	s.self = store.Candidate{Node: cfg.Node, Address: cmp.Or(cfg.Advertise, cfg.Identity.Announced(cfg.Listen, s.Addr()))}
	if err := cfg.checkHost(s.self.Address); err != nil {
		return nil, errors.Join(err, s.listener.Close())
	}
	if s.store == nil {
		if s.store, err = store.OpenEtcd(cfg.Etcd, cfg.etcdCredentials(), cfg.OwnEtcd); err != nil {
			s.listener.Close()
			return nil, err
		}
		s.owned = true
	}
	s.metrics = newMetrics(cfg.Registerer)
	s.server = grpc.NewServer(append(cfg.Identity.Interceptors(cfg.Logger),
		grpc.Creds(cfg.Identity.Listener()),
		grpc.MaxConcurrentStreams(streamsMax),
		grpc.MaxHeaderListSize(identity.HeaderBytesMax),
		grpc.ConnectionTimeout(identity.HandshakeTimeout),
		grpc.MaxRecvMsgSize(requestBytesMax), grpc.MaxSendMsgSize(control.MessageBytesMax),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: 3 * time.Second,
			MaxConnectionIdle: identity.ConnectionIdle, MaxConnectionAge: identity.ConnectionAge, MaxConnectionAgeGrace: time.Minute}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
	)...)
	c := &controlService{service: s}
	proto.RegisterControlServer(s.server, c)
	proto.RegisterFollowersServer(s.server, c)
	proto.RegisterShardsServer(s.server, c)
	proto.RegisterMembershipServer(s.server, &membership{service: s})
	proto.RegisterIndexingServer(s.server, &indexing{service: s})
	return s, nil
}

// Addr is the address listened on.
func (s *Service) Addr() string { return s.listener.Addr().String() }

// Run stands for election and serves until ctx ends, then gives the
// leadership back and returns nil. It is called once.
func (s *Service) Run(ctx context.Context) error {
	served := make(chan error, 1)
	go func() { served <- s.server.Serve(s.listener) }()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	campaigns := make(chan struct{})
	go func() {
		defer close(campaigns)
		for ctx.Err() == nil {
			s.campaign(ctx)
		}
	}()
	var err error
	select {
	case <-ctx.Done():
	case err = <-served:
		err = fmt.Errorf("serve: %w", err)
		cancel(err)
	}
	<-campaigns
	s.stop()
	if s.owned {
		err = errors.Join(err, s.store.Close())
	}
	return err
}

// stop ends the server; requests under way have stopTimeout.
func (s *Service) stop() {
	limit := time.AfterFunc(stopTimeout, s.server.Stop)
	s.server.GracefulStop()
	limit.Stop()
	s.receivers.Wait()
}

// campaign lives through one candidacy: it waits to lead, leads, and gives up.
func (s *Service) campaign(ctx context.Context) {
	rights, err := s.store.Campaign(ctx, s.keys.election(), s.self)
	if err != nil {
		s.pause(ctx, "cannot stand for election", err)
		return
	}
	// Resigning needs no living context: it is a courtesy to the next one.
	defer func() {
		if err := rights.Resign(context.WithoutCancel(ctx)); err != nil {
			s.log.Warn("leadership is left to expire", "error", err)
		}
	}()
	l, err := newLeader(ctx, s, rights)
	if err != nil {
		s.pause(ctx, "cannot take over", err)
		return
	}
	s.setObstacle(nil)
	s.log.Info("coordinator leads", "node", s.self.Node, "term", rights.Term())
	s.metrics.leads.Set(1)
	l.unfinished = l.interruptedAs(s.cfg.Submit)
	s.led.Store(l)
	if s.cfg.Submit != nil {
		s.receivers.Go(func() { s.submitInitial(ctx, l) })
	}
	if s.cfg.Follow != nil {
		s.receivers.Go(func() { s.followInitial(ctx, l) })
	}
	err = l.lead(ctx)
	s.led.Store(nil)
	s.metrics.stepDown()
	if ctx.Err() == nil {
		s.log.Warn("coordinator no longer leads", "node", s.self.Node, "error", err)
	}
}

func (s *Service) pause(ctx context.Context, what string, err error) {
	if ctx.Err() != nil {
		return
	}
	s.log.Error(what, "error", err)
	s.setObstacle(fmt.Errorf("it %s: %w", what, err))
	ctxtime.Sleep(ctx, campaignPause)
}

func (s *Service) setObstacle(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.obstacle = err
}

// leading returns the leader's state, or the refusal of a coordinator that
// does not lead.
func (s *Service) leading(ctx context.Context) (*leader, error) {
	if l := s.led.Load(); l != nil {
		return l, nil
	}
	return nil, s.refuse(ctx)
}

// refuse answers in place of the leader and names it in the trailer.
func (s *Service) refuse(ctx context.Context) error {
	addr := s.leaderAddress(ctx)
	if err := grpc.SetTrailer(ctx, metadata.Pairs(control.LeaderTrailer, addr)); err != nil {
		return status.Errorf(codes.Internal, "set trailer: %v", err)
	}
	s.mu.Lock()
	obstacle := s.obstacle
	s.mu.Unlock()
	if addr == "" && obstacle != nil {
		return status.Errorf(codes.Unavailable, "coordinator %s does not lead and knows no leader: %v", s.self.Node, obstacle)
	}
	if addr == "" {
		return status.Errorf(codes.Unavailable, "coordinator %s does not lead and knows no leader; is its store reachable?", s.self.Node)
	}
	return status.Errorf(codes.Unavailable, "coordinator %s does not lead, %s does", s.self.Node, addr)
}

// failure maps the error of a commit to the answer of its request.
func (s *Service) failure(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, store.ErrFenced):
		return s.refuse(ctx) // certainly not written
	case errors.Is(err, store.ErrTooLarge):
		return status.Error(codes.InvalidArgument, err.Error())
	case errors.As(err, new(*storeError)):
		return status.Error(codes.Unavailable, err.Error())
	}
	return err
}

// leaderAddress is where the leader serves, or "" when nobody else leads.
func (s *Service) leaderAddress(ctx context.Context) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.lookedUp) < leaderCache {
		return s.known
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	c, err := s.store.Leader(ctx, s.keys.election())
	s.known, s.lookedUp = "", time.Now()
	if err == nil && c.Node != s.self.Node {
		s.known = c.Address
	}
	return s.known
}
