package ps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/replica"
	"github.com/fathom-train/fathom/ps/tracing"
	"github.com/fathom-train/fathom/shard"
)

// Config describes one server. The zero value of everything after
// Coordinators is the documented default.
type Config struct {
	// Node is the server's name, stable over restarts.
	Node string
	// Listen is the address of gRPC and raft ("host:port").
	Listen string
	// DataDir holds the logs and snapshots; one process at a time may use it.
	DataDir string
	// DataRoot is where this machine has the job's data, of which a server reads vectors only; empty:
	// where the job says.
	DataRoot string
	// RemoteTasks exports models and runs the publishing gate for the coordinator; nil: the server does neither.
	RemoteTasks func(context.Context, *proto.RemoteTask) error
	// ReadVectors reads the pretrained vectors of a field. Without it, a job that has such vectors fails.
	ReadVectors func(ctx context.Context, d job.Data, field string, log *slog.Logger, each func(keys []shard.Key, vectors []float32) error) (job.FoundVectors, error)
	// ReadShape reads the smaller model that a budget's search has cut out of the checkpoint with the given state hash.
	// It returns nil if that file is missing or damaged. Without ReadShape, a warm start from such a model fails.
	ReadShape func(ctx context.Context, b checkpoint.Bucket, hash, cuts string) (*Shape, error)
	// Coordinators are the coordinators' addresses.
	Coordinators []string

	// Identity secures all connections; nil: plain text, for tests and loopback.
	Identity *identity.Source
	// Advertise is the address others dial; default: the one listened on.
	Advertise string
	// Pool is of which servers a shard's replicas are kept together (default the
	// pool without a name).
	Pool string
	// Host and Zone are the machine of the server and the zone of that machine. The replicas
	// of a shard are spread over zones, then hosts. Empty: not known.
	Host, Zone string
	// MetricsAddress is reported to the coordinator, not listened on.
	MetricsAddress string
	// Guest says that the server runs in the process of a worker, which then reports the CPU time of both.
	Guest bool
	// Logger gets what matters; default: nothing is logged.
	Logger *slog.Logger
	// Registerer gets the metrics; default: none.
	Registerer prometheus.Registerer
	// Tracer reports how long the parts of some steps take; nil: nobody wants to know.
	Tracer *tracing.Tracer

	// Heartbeat of the raft groups (default 500 ms); see replica.Config.
	Heartbeat time.Duration
	// SnapshotBytes and DiskTimeout: see replica.Config.
	SnapshotBytes int64
	DiskTimeout   time.Duration
	// PullWait bounds how long a pull waits for its version, PushWait how long a
	// push waits for its commit (default 10 s each).
	PullWait, PushWait time.Duration
	// InFlightBytes bounds the bodies of the pulls being answered, and those of the
	// pushes (default 512 MiB each); further pulls wait, further pushes are refused
	// and sent again. Sums of pushes take up to as much again.
	InFlightBytes int64
	// MemoryLimit bounds the bytes of rows and tensors, with what a snapshot
	// copies (default no limit; see DefaultMemoryLimit). A push that would pass it
	// is refused for good.
	MemoryLimit uint64
	// DeleteAfter is how long an order must have left out a group before its data
	// is deleted (default 10 s).
	DeleteAfter time.Duration
	// Listener is used instead of Listen, Dial instead of TCP to reach the raft
	// groups of other servers; DialOptions are added to those of the session.
	Listener    net.Listener
	Dial        replica.Dialer
	DialOptions []grpc.DialOption
	// ServerOptions override those of the gRPC server.
	ServerOptions []grpc.ServerOption
	// Tune may change the configuration of a replica before it is opened.
	Tune func(*replica.Config)
	// RetryAfter is the pause before a group that failed is opened again (default
	// 5 s); one with damaged data is not.
	RetryAfter time.Duration
}

func (c Config) withDefaults() Config {
	c.PullWait = cmp.Or(c.PullWait, 10*time.Second)
	c.PushWait = cmp.Or(c.PushWait, 10*time.Second)
	c.InFlightBytes = cmp.Or(c.InFlightBytes, 512<<20)
	c.DeleteAfter = cmp.Or(c.DeleteAfter, 10*time.Second)
	c.RetryAfter = cmp.Or(c.RetryAfter, 5*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// domainBytesMax is the longest name of a host or a zone that coordinators accept.
const domainBytesMax = 253

// Validate reports all faults of the configuration.
func (c Config) Validate() error {
	var errs []error
	if c.Node == "" {
		errs = append(errs, errors.New("the node has no name"))
	}
	if c.DataDir == "" {
		errs = append(errs, errors.New("the data directory is not named"))
	}
	if _, _, err := net.SplitHostPort(c.Listen); err != nil && c.Listener == nil {
		errs = append(errs, fmt.Errorf("address to listen on: %w", err))
	}
	if c.Advertise != "" {
		if _, _, err := net.SplitHostPort(c.Advertise); err != nil {
			errs = append(errs, fmt.Errorf("advertised address: %w", err))
		}
	}
	if max(len(c.Host), len(c.Zone)) > domainBytesMax {
		errs = append(errs, fmt.Errorf("the name of a host or a zone has at most %d bytes", domainBytesMax))
	}
	if len(c.Coordinators) == 0 {
		errs = append(errs, errors.New("no coordinator is named"))
	}
	return errors.Join(errs...)
}
