package sim

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job/cost"
	"github.com/fathom-train/fathom/ps"
	"github.com/fathom-train/fathom/ps/replica"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker"
	"github.com/fathom-train/fathom/worker/dataset"
)

// tick is the grain of the simulated clock: every moment that it visits costs real time.
const tick = 20 * time.Microsecond

// timing makes links, disks and processors take time. Each serves its users in the order of their coming. The prices of the
// processors' work are those of the estimate.
type timing struct {
	scenario
	records int       // of a worker in a step
	step    cost.Step // has its seconds for them, and the gain of the cores
	lanes   int       // one for each busy worker: the sum of its lanes is all that others see

	mu    sync.Mutex
	free  map[resource]time.Time
	began map[uint64][]time.Time // when the lanes of each step were computed
}

type resource struct{ kind, node string }

func duration(seconds float64) time.Duration { return time.Duration(seconds * 1e9) }
func sleepUntil(t time.Time)                 { time.Sleep(time.Until(t.Round(tick))) }

// use returns when a resource will have done so many seconds of work.
func (m *timing) use(kind, node string, seconds float64) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := resource{kind, node}
	m.free[r] = later(m.free[r], time.Now()).Add(duration(seconds))
	return m.free[r]
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// whole is what a number of bytes, rows or weights stands for.
func (m *timing) whole(n int) float64 { return float64(n * m.Shrink) }

// work spends CPU seconds on a server's cores.
func (m *timing) work(node string, seconds float64) {
	sleepUntil(m.use("cores", node, seconds/m.step.ServerGain))
}

// write sends piece by piece, so that connections share a link evenly, as those of TCP do.
func (m *timing) write(s *stream, b []byte) (int, error) {
	for piece := range slices.Chunk(b, 4<<10) {
		due, seconds := time.Now(), 0.0
		if len(piece) > 512 { // fair queueing lets small messages pass
			seconds = m.whole(len(piece)) / m.Link
			due = later(m.use("out", s.from, seconds), m.use("in", s.to, seconds))
		}
		if _, err := s.send(piece, due.Add(duration(m.RoundTrip/2)).Round(tick)); err != nil {
			return 0, err
		}
		if seconds > 0 {
			sleepUntil(due.Add(-duration(seconds)))
		}
	}
	return len(b), nil
}

// callCost is what one side spends on a request or a reply.
func (m *timing) callCost(message any) float64 {
	of, _ := message.(pb.Message)
	return cost.Prices.Call/2 + m.whole(pb.Size(of))*cost.Prices.Byte
}

func (m *timing) server(cfg *ps.Config, d *disk) {
	price := cost.Prices
	cfg.SnapshotBytes, cfg.DiskTimeout = math.MaxInt32, time.Minute
	cfg.ServerOptions = append(cfg.ServerOptions, grpc.ChainUnaryInterceptor(
		func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			before, after := m.callCost(req), 0.0
			if f, ok := req.(*proto.Frame); ok {
				pulled, pushed := m.rowsOf(f)
				before += pushed * (price.Added + price.Merged*math.Log2(float64(m.lanes)))
				after = m.whole(pulled) * price.Read
			}
			m.work(cfg.Node, before)
			reply, err := handle(ctx, req)
			m.work(cfg.Node, after+m.callCost(reply))
			return reply, err
		}))
	cfg.Tune = func(r *replica.Config) {
		r.Files, r.SegmentBytes = d, 256<<10
		r.Wrap = func(log replica.Disk) replica.Disk { return timedLog{d.wrap(log).(*gated), m, cfg.Node} }
		r.OnApply = func(_, _ uint64, data []byte) {
			rows, weights, dense := weightsOf(data)
			m.work(cfg.Node, m.whole(rows)*price.Row+m.whole(weights)*price.Update+m.whole(dense)*price.Dense+m.whole(len(data))*price.Logged)
		}
	}
}

// rowsOf returns the rows that a call pulls, or the bytes that it pushes.
func (m *timing) rowsOf(f *proto.Frame) (pulled int, pushed float64) {
	var pull wire.PullRequest
	if wire.ParsePullRequest(f.GetBody(), &pull) == nil {
		for _, t := range pull.Tables {
			pulled += len(t.Keys)
		}
	} else if _, chunks, err := wire.ParsePushBody(f.GetBody()); err == nil {
		for _, c := range chunks {
			pushed += m.whole(len(c))
		}
	}
	return pulled, pushed
}

// weightsOf counts the rows, their weights and the dense weights that a command has gradients for.
func weightsOf(command []byte) (rows, weights, dense int) {
	var p wire.Push
	if wire.ParsePush(command, &p) != nil {
		return 0, 0, 0
	}
	for _, r := range p.Rows {
		rows += len(r.Keys)
		weights += len(r.Keys) * r.Width
	}
	for _, d := range p.Dense {
		if dense += len(d.Values); d.BF16 {
			dense += len(d.Values)
		}
	}
	return rows, weights, dense
}

// timedLog adds the time of writing to that of the sync.
type timedLog struct {
	*gated
	timing *timing
	node   string
}

func (l timedLog) StoreLogs(entries []*raft.Log) error {
	seconds := 0.0
	for _, e := range entries {
		seconds += l.timing.whole(len(e.Data)) / l.timing.Disk
	}
	done := l.timing.use("disk", l.node, seconds)
	l.timing.use("disk", l.node, seconds) // the snapshots of a large model write as much as its log
	sleepUntil(done)
	return l.gated.StoreLogs(entries)
}

// standIn is the data and the processors of one worker.
type standIn struct {
	*timing
	calls atomic.Int64 // nanoseconds of one core since the last lane
}

func (m *timing) worker(cfg *worker.Config) {
	w := &standIn{timing: m}
	cfg.StandIn = w
	cfg.DialOptions = append(cfg.DialOptions, grpc.WithUnaryInterceptor(
		func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			err := invoke(ctx, method, req, reply, cc, opts...)
			w.calls.Add(int64(duration(m.callCost(req) + m.callCost(reply))))
			return err
		}))
}

// criteoValues are the numbers of distinct values in the fields of Criteo 1TB: the buckets of its counters, and its ids.
var criteoValues = []float64{9, 14, 19, 26, 33, 42, 51, 62, 9, 14, 19, 26, 33, 227605432, 39060, 17295, 7424, 20265, 3, 7122, 1543, 63,
	130229467, 3067956, 405282, 10, 2209, 11938, 155, 4, 976, 14, 292775614, 40790948, 187188510, 590152, 12973, 108, 36}

// Load draws values by Zipf's law with the exponent 1.1.
func (w *standIn) Load(b *dataset.Batch, step uint64, lane int) {
	rng := rand.New(rand.NewPCG(step, uint64(lane)))
	b.Keys = b.Keys[:0]
	for field, values := range criteoValues {
		span := 1 - math.Pow(values+1, -0.1)
		for range w.records {
			x := 1 - rng.Float64()*span
			x5 := x * x * x * x * x
			if key := random.Word(uint64(field)<<40, uint64(1/(x5*x5))); key&uint64(w.Shrink-1) == 0 {
				b.Keys = append(b.Keys, shard.Key(key))
			}
		}
	}
}

func (w *standIn) Compute(step uint64, lane int) {
	w.mu.Lock()
	w.began[step] = append(w.began[step], time.Now())
	w.mu.Unlock()
	seconds := w.step.Compute + time.Duration(w.calls.Swap(0)).Seconds()/w.step.WorkerGain
	seconds *= 1 + w.Jitter*(rand.New(rand.NewPCG(uint64(lane), step)).ExpFloat64()-1)
	if lane == w.lanes-1 {
		seconds *= w.Slowest
	}
	sleepUntil(time.Now().Add(duration(seconds)))
}
