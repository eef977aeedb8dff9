package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/machine"
)

const (
	// embeddedQuotaBytes bounds the database of an embedded server; the
	// coordinator keeps far less than a tenth of it.
	embeddedQuotaBytes = 1 << 30
	// requestBytesMax bounds one request: the largest write there is, with its keys.
	requestBytesMax = ValueBytesMax + 100<<10
	// embeddedStreamsMax bounds the calls of one connection that are under way.
	embeddedStreamsMax = 128
	// embeddedHistory is how many old revisions are kept for watchers.
	embeddedHistory = "1000"
	// segmentBytes is the size of a file of the server's log. Two are allocated as a whole
	// when it starts.
	segmentBytes = 8 << 20
	// Older files go after a snapshot. With etcd's own numbers, the log of a daily follower would grow for two years.
	segmentsKept, snapshotWrites = 2, 1000
	// embeddedStartTimeout bounds opening the database and electing itself.
	embeddedStartTimeout = 60 * time.Second
)

func init() { wal.SegmentSizeBytes = segmentBytes } // read whenever a file is begun

// EmbeddedConfig configures an etcd server inside this process.
type EmbeddedConfig struct {
	Name      string
	DataDir   string
	ClientURL string // such as http://127.0.0.1:2379
	PeerURL   string
	// AdvertiseClientURL and AdvertisePeerURL are told to others; default: the
	// ones above.
	AdvertiseClientURL, AdvertisePeerURL string
	// InitialCluster lists all members of the cluster, as
	// NAME=PEERURL,...; default: this one alone.
	InitialCluster string
	// CredentialsDir holds the server's certificate, key and authorities
	// (identity.CertFile, ...), for https URLs. Only coordinators' certificates
	// are let in. Empty: plain text.
	CredentialsDir string
	// LogFile receives the server's own log; empty: errors only, on stderr.
	LogFile string
	// ErrorsToStdout sends those errors to standard output instead.
	ErrorsToStdout bool
	// Logger is told what the server waits for, and what is done for its upkeep; nil: nobody.
	Logger *slog.Logger

	quota int64 // of the data; 0: embeddedQuotaBytes
}

// Embedded is a running etcd server. Every write is synced to disk before it
// is acknowledged. It keeps its data below its quota and takes up new
// authorities by itself; see upkeep.
type Embedded struct {
	config *embed.Config
	url    string          // of its clients
	level  zap.AtomicLevel // of the server's own log
	log    *slog.Logger
	failed chan error // capacity 1
	cancel context.CancelFunc
	tended sync.WaitGroup // the upkeep, which alone uses server once it runs
	server *embed.Etcd
	direct directCalls
}

// StartEmbedded starts an etcd server and waits until it serves, for a minute at most.
func StartEmbedded(cfg EmbeddedConfig) (*Embedded, error) {
	ctx, cancel := context.WithTimeoutCause(context.Background(), embeddedStartTimeout, fmt.Errorf("not ready after %s", embeddedStartTimeout))
	defer cancel()
	return StartEmbeddedContext(ctx, cfg)
}

// StartEmbeddedContext starts an etcd server and waits until it serves or ctx ends. A member
// of a cluster waits for the others, and logs why. If its data directory is empty and its
// cluster exists, it replaces its former self; see join.
func StartEmbeddedContext(ctx context.Context, cfg EmbeddedConfig) (*Embedded, error) {
	c, err := embeddedConfig(cfg)
	if err != nil {
		return nil, err
	}
	if err := checkLimits(); err != nil {
		return nil, fmt.Errorf("start etcd: %w", err)
	}
	level, err := embeddedLog(c, cfg)
	if err != nil {
		return nil, err
	}
	log := cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	server, err := start(ctx, c, log)
	if err != nil {
		return nil, err
	}
	e := &Embedded{config: c, level: level, log: log, failed: make(chan error, 1), server: server,
		url: c.ListenClientUrls[0].Scheme + "://" + server.Clients[0].Addr().String()}
	// Started again, it listens where it is known to be.
	c.ListenClientUrls[0].Host, c.ListenPeerUrls[0].Host = server.Clients[0].Addr().String(), server.Peers[0].Addr().String()
	e.open()
	ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	e.tended.Go(func() { e.tend(ctx) })
	return e, nil
}

// checkLimits fails where etcd would panic. Its database maps twice its quota, and its file grows by 16 MiB at a time.
func checkLimits() error {
	const mapped, fileBytes = 2 * embeddedQuotaBytes, 17 << 20
	if most, set := machine.Limit(unix.RLIMIT_FSIZE); set && most < fileBytes {
		return fmt.Errorf("it needs files of %d MiB: %w", fileBytes>>20, unix.EFBIG)
	}
	room, err := unix.Mmap(-1, 0, mapped, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return fmt.Errorf("it needs %d GiB of address space, beside that of the program: %w", mapped>>30, err)
	}
	return unix.Munmap(room)
}

// errStopped is that of a server that ended without being told to.
var errStopped = errors.New("it stopped by itself; if its cluster has removed this member, start it with an empty data directory, and it joins again")

// start opens the data and waits until the server serves and votes.
func start(ctx context.Context, c *embed.Config, log *slog.Logger) (*embed.Etcd, error) {
	if err := join(ctx, c, log); err != nil {
		return nil, fmt.Errorf("start etcd in %s: %w", c.Dir, err)
	}
	// An election while an old log is replayed can make raft panic, because the replay may compact that log.
	var soon <-chan time.Time
	if !wal.Exist(filepath.Join(c.Dir, "member", "wal")) {
		soon = time.Tick(5 * time.Millisecond)
	}
	server, err := embed.StartEtcd(c)
	if err != nil {
		return nil, fmt.Errorf("start etcd in %s: %w", c.Dir, err)
	}
	late, often := time.Tick(remindEvery), time.Tick(joinPause)
	for err == nil {
		select {
		case <-server.Server.ReadyNotify():
			if err = promote(ctx, server.Server, log); err == nil {
				return server, nil
			}
		case <-soon:
			err = electAlone(server)
		case <-often:
			err = nudge(ctx, server.Server)
		case err = <-server.Err():
		case <-server.Server.StopNotify():
			err = errStopped
		case <-late:
			log.Warn("this etcd member waits for a majority of its cluster; if most members have lost their data, " + majorityLost)
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	select {
	case <-server.Server.StoppingNotify():
		err = errStopped // its listeners report this, too, but without a reason
	default:
	}
	server.Server.HardStop() // Close alone would wait for the server to become ready
	server.Close()
	return nil, fmt.Errorf("start etcd in %s: %w", c.Dir, err)
}

// electAlone lets the only member of a new cluster stand for election now: its timer would wait for up to a second, most of a
// small run. raft ignores the message while the log's members are not applied, and once it leads.
func electAlone(server *embed.Etcd) error {
	if len(server.Server.Cluster().Members()) != 1 {
		return nil
	}
	self := uint64(server.Server.MemberID())
	return server.Server.Process(context.Background(), &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &self, To: &self})
}

func embeddedConfig(cfg EmbeddedConfig) (*embed.Config, error) {
	if cfg.Name == "" || cfg.DataDir == "" {
		return nil, errors.New("start etcd: a name and a data directory are needed")
	}
	client, err := url.Parse(cfg.ClientURL)
	if err != nil {
		return nil, fmt.Errorf("start etcd: client url: %w", err)
	}
	peer, err := url.Parse(cfg.PeerURL)
	if err != nil {
		return nil, fmt.Errorf("start etcd: peer url: %w", err)
	}
	advertised := []url.URL{*client, *peer}
	for i, s := range []string{cfg.AdvertiseClientURL, cfg.AdvertisePeerURL} {
		if s == "" {
			continue
		}
		u, err := url.Parse(s)
		if err != nil {
			return nil, fmt.Errorf("start etcd: advertised url: %w", err)
		}
		advertised[i] = *u
	}
	c := embed.NewConfig()
	c.Name, c.Dir = cfg.Name, cfg.DataDir
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{*client}, advertised[:1]
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{*peer}, advertised[1:]
	c.InitialCluster = cmp.Or(cfg.InitialCluster, c.InitialClusterFromName(cfg.Name))
	c.InitialClusterToken = "fathom"
	c.QuotaBackendBytes = cmp.Or(cfg.quota, embeddedQuotaBytes)
	c.AutoCompactionMode, c.AutoCompactionRetention = embed.CompactorModeRevision, embeddedHistory
	c.MaxRequestBytes, c.MaxConcurrentStreams = requestBytesMax, embeddedStreamsMax
	c.SnapshotCount = snapshotWrites
	c.MaxWalFiles = segmentsKept
	c.EnableGRPCGateway = false
	if cfg.CredentialsDir != "" {
		for _, u := range append(c.ListenClientUrls, c.ListenPeerUrls...) {
			if u.Scheme != "https" { // etcd would ignore the certificates, and serve in plain text
				return nil, fmt.Errorf("start etcd: %s: with credentials the URLs must be https", u.String())
			}
		}
		c.TlsMinVersion = string(tlsutil.TLSVersion13)
		c.ClientTLSInfo = secured(cfg.CredentialsDir, identity.Coordinator)
		c.PeerTLSInfo = secured(cfg.CredentialsDir, identity.Etcd)
	}
	return c, nil
}

// secured lets in the certificates of one role.
func secured(dir string, role identity.Role) transport.TLSInfo {
	return transport.TLSInfo{
		CertFile:       filepath.Join(dir, identity.CertFile),
		KeyFile:        filepath.Join(dir, identity.KeyFile),
		TrustedCAFile:  filepath.Join(dir, identity.CAFile),
		ClientCertAuth: true,
		// The name in the certificate decides, not where the peer connects from.
		SkipClientSANVerify: true,
		AllowedCNs:          []string{identity.Identity{Role: role}.CommonName()},
	}
}

// embeddedLog gives the server its logger and returns the logger's level.
func embeddedLog(c *embed.Config, cfg EmbeddedConfig) (zap.AtomicLevel, error) {
	z := zap.NewProductionConfig()
	z.Level = zap.NewAtomicLevelAt(zap.ErrorLevel)
	if cfg.ErrorsToStdout {
		z.OutputPaths = []string{"stdout"}
	}
	if file := cfg.LogFile; file != "" {
		z.Level.SetLevel(zap.InfoLevel)
		z.OutputPaths, z.ErrorOutputPaths = []string{file}, []string{file}
	}
	log, err := z.Build()
	if err != nil {
		return z.Level, fmt.Errorf("open etcd log: %w", err)
	}
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(log)
	return z.Level, nil
}

// ClientURL is where the server serves its clients, with the port it really
// listens on.
func (e *Embedded) ClientURL() string { return e.url }

// Err delivers the error that ended the server by itself.
func (e *Embedded) Err() <-chan error { return e.failed }

// Close stops the server; what it acknowledged is on disk.
func (e *Embedded) Close() error {
	e.cancel()
	e.tended.Wait()
	if e.server != nil {
		e.stop()
	}
	return nil
}

// stop ends the server in an orderly way, which makes every listener of it report an error.
func (e *Embedded) stop() {
	e.direct.set(nil)
	before := e.level.Level()
	e.level.SetLevel(zap.FatalLevel)
	e.server.Close()
	e.level.SetLevel(before)
	e.server = nil
}
