// Package worker is the process that computes: it joins the coordinator, does
// the task it is ordered to do (open the data, train lanes, evaluate blocks),
// and reports. It holds no state that would be missed when it dies.
package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps"
	shards "github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/tracing"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Config configures an Agent.
type Config struct {
	Node         string   // stable name, unique in the cluster
	Coordinators []string // addresses to join
	Threads      int      // goroutines of one matrix product; 0 means 1
	// Until is the name of the job whose end is the agent's; empty: it works on.
	Until          string
	MetricsAddress string // told to the coordinator
	// DataRoot is where this machine has the job's data; empty: where the job says.
	DataRoot string
	// CacheBytesMax bounds what is kept of decoded data, whatever the job says; 0: only
	// the job does. The model does not depend on it.
	CacheBytesMax int64
	// Identity secures all connections; nil: plain text, for tests and loopback.
	Identity    *identity.Source
	DialOptions []grpc.DialOption // added to those of every connection
	// Server is the parameter server in this process, or nil.
	Server     *ps.Server
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// Tracer reports how long the parts of some steps take; nil: nobody wants to know.
	Tracer *tracing.Tracer
	// RemoteTasks exports models and runs the publishing gate for the coordinator; nil: the worker does neither.
	RemoteTasks func(context.Context, *proto.RemoteTask) error
	// StandIn is nil, except in the timed simulation.
	StandIn trainer.StandIn
	// Hold is nil, except in tests. It is called before every step, and with step 0 before every order and remote task, and may wait.
	Hold func(ctx context.Context, step uint64) error
}

// dialOptions are those of the connections to processes of the role.
func (c Config) dialOptions(role identity.Role) []grpc.DialOption {
	secure := grpc.WithTransportCredentials(c.Identity.Dialer(role))
	return append([]grpc.DialOption{secure}, c.DialOptions...)
}

// Agent is one worker process.
type Agent struct {
	cfg         Config
	log         *slog.Logger
	session     *control.Session
	metrics     *trainer.Metrics
	incarnation uint64
	orders      chan *proto.NodeOrder // newest order only
	// ordered belongs to the task under way.
	ordered orderedJob
	// folders had the data that were opened last. They belong to the task under way.
	folders []string
	// snapshot is that of the job in the report, or nil. Only the first orders have it. It changes between tasks.
	snapshot discovery.Snapshot

	// mu guards the report.
	mu     sync.Mutex
	report proto.WorkerReport
	lanes  map[int]*proto.LaneReport
	obeyed uint64
	// servers is the client of the task under way; nil: there is none.
	servers *shards.Client
	leaving bool
}

// New prepares an agent; Run makes it join.
func New(cfg Config) (*Agent, error) {
	if cfg.Node == "" || len(cfg.Coordinators) == 0 {
		return nil, errors.New("a worker needs a name and the address of a coordinator")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	parallel.SetThreads(max(1, cfg.Threads))
	a := &Agent{
		cfg:         cfg,
		log:         cfg.Logger,
		session:     control.NewSession(cfg.Coordinators, cfg.Logger, cfg.dialOptions(identity.Coordinator)...),
		incarnation: uint64(time.Now().UnixNano()),
		orders:      make(chan *proto.NodeOrder, 1),
		lanes:       map[int]*proto.LaneReport{},
	}
	if cfg.RemoteTasks != nil {
		a.session.RunRemoteTasks(a.runRemoteTask)
	}
	if cfg.Registerer != nil {
		a.metrics = trainer.NewMetrics(cfg.Registerer)
	}
	return a, nil
}

func (a *Agent) runRemoteTask(ctx context.Context, e *proto.RemoteTask) error {
	if err := a.hold(ctx); err != nil {
		return err
	}
	return a.cfg.RemoteTasks(ctx, e)
}

// hold lets a test delay work that is not a step.
func (a *Agent) hold(ctx context.Context) error {
	if a.cfg.Hold == nil {
		return nil
	}
	return a.cfg.Hold(ctx, 0)
}

// ErrJobFailed is what Run returns when the job of Config.Until has failed.
var ErrJobFailed = errors.New("the job failed")

// ErrRetryable is the ErrJobFailed of a job whose settings and data are not at fault.
var ErrRetryable = fmt.Errorf("%w", ErrJobFailed)

// handOverMax is how long a worker that is stopped goes on with its lanes, until others deliver them.
const handOverMax = 3 * time.Second

// Run joins the cluster and works until ctx ends and it has handed over its lanes, or until the job of
// Config.Until has ended well or was cancelled; then it returns nil.
func (a *Agent) Run(ctx context.Context) error {
	stop := ctx.Done()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- a.session.Run(ctx, a.nodeReport, a.receive) }()
	outcome := a.work(ctx, stop)
	cancel()
	if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("session with the coordinator: %w", err)
	}
	return outcome
}

// receive keeps the newest order for the working loop.
func (a *Agent) receive(order *proto.NodeOrder) {
	for {
		select {
		case a.orders <- order:
			return
		default:
		}
		select {
		case <-a.orders:
		default:
		}
	}
}

// work obeys one order after the other; a new order that asks for something
// else ends the task before.
func (a *Agent) work(ctx context.Context, stop <-chan struct{}) error {
	var current *assignment
	defer func() { current.stop() }()
	var late <-chan time.Time
	for late == nil || current != nil && len(current.order.GetLanes()) > 0 {
		select {
		case <-stop:
			stop = nil
			late = time.After(handOverMax)
			a.leave()
		case <-late:
			return nil
		case order := <-a.orders:
			if ended := order.GetWorker().GetEnded(); ended != nil && ended.GetJob() == a.cfg.Until {
				if ended.GetRetryable() {
					return fmt.Errorf("%w: %s", ErrRetryable, ended.GetError())
				}
				if ended.GetPhase() == proto.Phase_PHASE_FAILED {
					return fmt.Errorf("%w: %s", ErrJobFailed, ended.GetError())
				}
				return nil
			}
			if err := a.hold(ctx); err != nil {
				return err
			}
			current = a.obey(ctx, current, order)
		}
	}
	return nil
}

// leave asks the coordinator to give this worker's lanes to others.
func (a *Agent) leave() {
	a.mu.Lock()
	a.leaving = true
	a.mu.Unlock()
	a.session.Poke()
}

// obey returns the assignment that serves the order: the current one when it
// still does, a new one otherwise.
func (a *Agent) obey(ctx context.Context, current *assignment, order *proto.NodeOrder) *assignment {
	w := order.GetWorker()
	if current != nil && w != nil && current.serves(w) && current.adopt(w) {
		// It goes on.
	} else {
		var keep *openData
		if current != nil {
			current.cancel()
			<-current.done
			if w != nil && w.GetJob() == current.order.GetJob() { // the data serve all runs of one submission
				keep = current.release()
			}
			current.stop()
		}
		current = nil
		if w != nil && w.GetJob() != "" {
			a.beginReport(w)
			current = a.start(ctx, w, keep)
		}
	}
	a.mu.Lock()
	a.obeyed = order.GetRevision()
	if current == nil && a.report.Failure != nil { // the coordinator has heard of it, and may order the job again
		a.report = proto.WorkerReport{}
	}
	a.mu.Unlock()
	return current
}

// beginReport forgets what was reported for another job.
func (a *Agent) beginReport(w *proto.WorkerOrder) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.report.GetJob() != w.GetJob() {
		a.report = proto.WorkerReport{Job: w.GetJob()}
		clear(a.lanes)
		a.snapshot = nil
	}
	if len(w.GetSnapshot()) > 0 {
		a.snapshot = w.GetSnapshot()
	}
	a.report.Snapshot = nil
}

// nodeReport is the actual state, as the session asks for it.
func (a *Agent) nodeReport() *proto.NodeReport {
	a.mu.Lock()
	defer a.mu.Unlock()
	w := &proto.WorkerReport{Job: a.report.Job, Data: a.report.Data, Failure: a.report.Failure, Outage: a.report.Outage, Fields: a.report.Fields, Notices: a.report.Notices, StageSeconds: a.metrics.Spent()}
	w.Snapshot, w.OtherData = a.report.Snapshot, a.report.OtherData
	w.SameFiles = a.report.SameFiles
	for _, l := range a.lanes {
		w.Lanes = append(w.Lanes, &proto.LaneReport{Lane: l.Lane, Step: l.Step, LossSum: l.LossSum, Samples: l.Samples})
	}
	if a.servers != nil {
		w.Waiting = cmp.Or(w.Outage, a.servers.Waiting())
		w.Unreachable = a.servers.Unreachable()
	}
	w.BusySeconds, w.ComputedLanes = a.metrics.Busy()
	return &proto.NodeReport{
		Node: a.cfg.Node, Role: "worker", MetricsAddress: a.cfg.MetricsAddress,
		Incarnation: a.incarnation, CpuSeconds: control.CPUSeconds(), OrderRevision: a.obeyed, Worker: w,
		CertificateEndsUnix: a.cfg.Identity.Ends(), Build: control.Build(), Leaving: a.leaving,
	}
}

// progress records an acknowledged push. Those of several steps are under way
// at a time, and may be acknowledged in another order.
func (a *Agent) progress(step uint64, lane int, lossSum float64, samples int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.lanes[lane]
	if l == nil {
		l = &proto.LaneReport{Lane: uint32(lane)}
		a.lanes[lane] = l
	}
	l.Step, l.LossSum, l.Samples = max(l.Step, step), l.LossSum+lossSum, l.Samples+uint64(samples)
}

// noteFields keeps the newest measures of the fields.
func (a *Agent) noteFields(m network.FieldMeasures) {
	a.mu.Lock()
	a.report.Fields = &proto.FieldMeasures{Step: m.Step, Norms: m.Norms, Gradients: m.Gradients}
	a.mu.Unlock()
}

// notify reports what the training has noticed about the data.
func (a *Agent) notify(notices []dataset.Notice) {
	a.mu.Lock()
	for _, n := range notices {
		a.report.Notices = append(a.report.Notices, &proto.Notice{Split: n.Split, Text: n.Text})
	}
	a.mu.Unlock()
	a.session.Poke()
}

// fail reports an error that ends the task.
func (a *Agent) fail(err error) {
	// No other worker can mend wrong numbers, or what a shard or the coordinator has judged, such as two results for one lane.
	answer := status.Convert(err)
	fatal := errors.As(err, new(*network.NumericalError)) || len(answer.Details()) > 0 || answer.Code() == codes.InvalidArgument
	a.log.Error("task failed", "error", err)
	a.mu.Lock()
	a.report.Failure = &proto.Failure{Message: err.Error(), Input: errors.As(err, new(*dataset.InputError)), Local: !fatal}
	a.report.Failure.Cause, a.report.Failure.File = causeOf(err)
	a.mu.Unlock()
	a.session.Poke()
}

// causeOf returns one of the causes of package job, or none, and the file whose content is at fault.
func causeOf(err error) (cause, file string) {
	var caused interface{ JobCause() string }
	var input *dataset.InputError
	switch {
	case errors.As(err, &caused):
		return caused.JobCause(), ""
	case errors.As(err, &input) && input.File != "":
		return job.CauseContent, strings.ToValidUTF8(input.File, "?")
	}
	return "", ""
}

func (a *Agent) reportData(d *proto.DataReport) {
	a.mu.Lock()
	a.report.Data = d
	a.mu.Unlock()
	a.session.Poke()
}

// confirmData reports that the data have a digest, unless the report says so already.
func (a *Agent) confirmData(digest string) {
	a.mu.Lock()
	if a.report.Data.GetDigest() != digest {
		a.report.Data = &proto.DataReport{Digest: digest}
	}
	a.mu.Unlock()
	a.session.Poke()
}
