package coordinator

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/credentials"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
)

// Config configures one coordinator process.
type Config struct {
	Node      string // name, stable over restarts
	Listen    string // address the gRPC services listen on
	Advertise string // advertised address; default: the one listened on
	// MetricsAddress is where this process serves its metrics and its log.
	MetricsAddress string
	Etcd           []string // client URLs of the store
	// OwnEtcd is the server at Etcd if it runs in this process, and else nil.
	OwnEtcd *store.Embedded
	// Store is used instead of Etcd, in tests; the service does not close it.
	Store   store.Store
	Cluster string // prefix of all keys in the store; default "fathom"
	// Identity secures all connections; nil: plain text, for tests and loopback.
	Identity *identity.Source
	// EtcdCredentials are used towards etcd; nil: those of Identity, or plain text.
	EtcdCredentials credentials.TransportCredentials
	// Submit is a job, as resolved JSON, that a new leader submits unless one of
	// its name is known, in whatever phase; nil: none. It continues from its newest
	// checkpoint, if one is of the same settings and data.
	Submit []byte
	// Publish is the place of models that the model of that job goes to; empty: none.
	Publish string
	// JobFile is that job as a file, which is stored beside its model. It may be empty.
	JobFile []byte
	// Follow is what a new leader begins to follow unless the cluster has ever followed files;
	// nil: nothing.
	Follow     *proto.FollowJob
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// ReplaceAfter is how long a server may be gone before its replicas are made
	// anew on others (default one minute).
	ReplaceAfter time.Duration
	// CheckpointDir is the spec.checkpoint.dir of submitted jobs that name none.
	CheckpointDir string
	// LocalDir stands in for an empty CheckpointDir if a job's model is to be kept, or the initial job needs checkpoints.
	// Set it only if all nodes are on this machine. Without either, such a job is refused unless it names a place.
	LocalDir string
	// KeepJobs is how many of each person's ended jobs keep their checkpoints in CheckpointDir. With 0, all do.
	KeepJobs int
	// Allowed confines the jobs of the role submitter.
	Allowed AllowedLocations
	// OneVersion pauses jobs while a server or a worker has another version of fathom than the coordinator.
	OneVersion bool
	// Storage lets the coordinator follow files, publish models, and continue from a model store. With nil, it does none of these.
	Storage follower.Storage
	// ChainedRows is the number of rows from which a follower's checkpoints are incremental (default 50,000).
	ChainedRows uint64
	// Relays decides whether a job's dense tensors go through the relays (default cost.UsesRelays).
	Relays func(j *job.Job) bool
	// Listener is used instead of Listen.
	Listener net.Listener
}

func (c Config) withDefaults() Config {
	c.Cluster = cmp.Or(c.Cluster, "fathom")
	if c.Relays == nil {
		c.Relays = cost.UsesRelays
	}
	c.ReplaceAfter = cmp.Or(c.ReplaceAfter, time.Minute)
	c.ChainedRows = cmp.Or(c.ChainedRows, chainedRowsDefault)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// etcdCredentials are those of the connections to the store.
func (c Config) etcdCredentials() credentials.TransportCredentials {
	if c.EtcdCredentials != nil {
		return c.EtcdCredentials
	}
	return c.Identity.Dialer(identity.Etcd)
}

// checkHost refuses a certificate that cannot work. Only other coordinators pass the announced address on, so a single
// one that listens on a numeric address can be reached by any name that its certificate has.
func (c Config) checkHost(address string) error {
	err := c.Identity.CheckHost(address)
	if err == nil {
		return nil
	}
	host, _, _ := net.SplitHostPort(address)
	own := c.Identity.Certificate()
	if c.Advertise != "" || net.ParseIP(host) == nil || len(own.DNSNames)+len(own.IPAddresses) == 0 {
		return err
	}
	c.Logger.Warn("other coordinators cannot send anybody to this one", "error", err)
	return nil
}

// Validate reports all faults.
func (c Config) Validate() error {
	var faults []error
	if c.Node == "" {
		faults = append(faults, errors.New("node: a coordinator needs a name"))
	}
	if c.Listen == "" && c.Listener == nil {
		faults = append(faults, errors.New("listen: an address is needed"))
	}
	if len(c.Etcd) == 0 && c.Store == nil {
		faults = append(faults, errors.New("etcd: at least one URL is needed"))
	}
	if c.Publish != "" && (c.Submit == nil || c.Storage == nil) {
		faults = append(faults, errors.New("publish: a job to submit and a storage are needed"))
	}
	if c.CheckpointDir != "" {
		faults = append(faults, stored.CheckLocation(c.CheckpointDir))
	}
	if c.KeepJobs < 0 {
		faults = append(faults, errors.New("keep-jobs: it must not be negative"))
	}
	for _, place := range slices.Concat(c.Allowed.Data, c.Allowed.Checkpoints, c.Allowed.Stores) {
		faults = append(faults, stored.CheckLocation(place))
	}
	return errors.Join(faults...)
}
