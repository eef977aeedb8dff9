package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// assignment is one task under way, with what it has open.
type assignment struct {
	agent *Agent
	// order is never changed once the task runs.
	order  *proto.WorkerOrder
	cancel context.CancelFunc
	// done is closed when the task has ended; data and ps are the task's until then.
	done chan struct{}
	data *openData
	ps   *client.Client
	// refused is the task's, too. It is the last finding that the data are not the job's, or nil.
	refused *otherData

	// mu guards what follows.
	mu sync.Mutex
	// again is set when it is ordered again, ended when it has ended.
	again, ended bool
}

// start begins the ordered task; data may be the already open data of the run.
func (a *Agent) start(ctx context.Context, order *proto.WorkerOrder, data *openData) *assignment {
	ctx, cancel := context.WithCancel(ctx)
	s := &assignment{agent: a, order: order, cancel: cancel, done: make(chan struct{}), data: data,
		ps: client.Dial(order.GetJob(), order.GetRun(), a.cfg.dialOptions(identity.PS)...)}
	if a.cfg.Server != nil {
		s.ps.UseServer(a.cfg.Server)
	}
	s.ps.SetRoutes(client.RoutesOf(order.GetRoutes()))
	a.mu.Lock()
	a.servers = s.ps
	a.mu.Unlock()
	go func() {
		defer close(s.done)
		if err := s.persist(ctx); err != nil && ctx.Err() == nil {
			a.fail(err)
		}
	}()
	return s
}

// serves reports whether the running task is what the order asks for; only the
// routes may differ.
func (s *assignment) serves(o *proto.WorkerOrder) bool {
	was, is := pb.CloneOf(s.order), pb.CloneOf(o)
	for _, w := range []*proto.WorkerOrder{was, is} {
		w.Routes, w.MapVersion = nil, 0
	}
	return pb.Equal(was, is)
}

// adopt takes over the order's routes. An evaluation that is ordered again is to
// be delivered again: the order comes from a leader that does not have its
// scores, because the one that took them lost its office. adopt returns false
// when it has ended already.
func (s *assignment) adopt(o *proto.WorkerOrder) bool {
	s.ps.SetRoutes(client.RoutesOf(o.GetRoutes()))
	switch o.GetTask() {
	case proto.Task_TASK_EVALUATE, proto.Task_TASK_SCORE, proto.Task_TASK_SURVEY:
	default:
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.again = true
	return !s.ended
}

// repeats tells, at the end of an evaluation, whether it was ordered again.
func (s *assignment) repeats() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	again := s.again
	s.again, s.ended = false, !again
	return again
}

// release gives up the open data. Others than the task may call it only after done.
func (s *assignment) release() *openData {
	d := s.data
	s.data = nil
	return d
}

// stop ends the task and closes what it has open. It may be called twice, and on nil.
func (s *assignment) stop() {
	if s == nil {
		return
	}
	s.cancel()
	<-s.done
	if err := s.ps.Close(); err != nil {
		s.agent.log.Warn("close connections", "error", err)
	}
	if s.data != nil {
		if err := s.data.close(); err != nil {
			s.agent.log.Warn("close data", "error", err)
		}
		s.data = nil
	}
}

// run makes one attempt at the task, with the data open.
func (s *assignment) run(ctx context.Context, spec *job.Job) error {
	if s.order.GetTask() == proto.Task_TASK_INSPECT {
		return s.inspect(ctx, spec)
	}
	if c := s.order.GetCalibration(); c != nil {
		spec = spec.WithCalibration(c.Of)
	}
	final := s.order.GetSplit() == job.SplitNewest
	if final {
		if err := s.data.TrainOnHeldOut(ctx, spec); err != nil {
			return err
		}
	}
	var frequent dataset.FrequentValues
	if !final {
		if s.order.GetTask() == proto.Task_TASK_TRAIN && len(s.order.GetLanes()) > 0 {
			if err := s.findFrequentValues(ctx, spec); err != nil {
				return err
			}
		}
		frequent = s.data.frequent
	}
	t, err := trainer.New(trainer.Config{Job: spec, Frequent: frequent, Run: s.order.GetRun(), Data: s.data.Set, Client: s.ps, Base: s.order.GetStart(), Start: s.order.GetStart(), Factor: s.order.GetLearningRateFactor(), Relayed: s.order.GetRelayed(), HeldOut: final, Cache: &s.data.records, Metrics: s.agent.metrics, Tracer: s.agent.cfg.Tracer, Fields: s.agent.noteFields, StandIn: s.agent.cfg.StandIn, Hold: s.agent.cfg.Hold})
	if err != nil {
		return err
	}
	switch s.order.GetTask() {
	case proto.Task_TASK_EVALUATE, proto.Task_TASK_SCORE, proto.Task_TASK_SURVEY:
		return s.measure(ctx, t, spec)
	}
	lanes := make([]int, len(s.order.GetLanes()))
	for i, l := range s.order.GetLanes() {
		lanes[i] = int(l)
	}
	if spec.Spec.From != nil && !final && slices.Contains(lanes, 0) { // the first step waits for this lane
		notices, err := t.NewValues(ctx)
		if err != nil && !errors.Is(err, client.ErrVersionGone) { // another worker has taken the lane over
			return err
		}
		s.agent.notify(notices)
	}
	s.agent.log.Debug("train", "lanes", lanes, "last_step", s.order.GetLastStep())
	if err := t.Train(ctx, lanes, s.order.GetLastStep(), s.agent.progress); err != nil {
		return err
	}
	s.agent.session.Poke()
	return nil
}

// inspect reports what the data have. Once the coordinator has stored that, it needs only their digest.
func (s *assignment) inspect(ctx context.Context, spec *job.Job) error {
	a := s.agent
	if digest := s.order.GetDataDigest(); digest != "" {
		a.confirmData(digest)
		if s.order.GetSplit() == job.SplitNewest { // the servers form the tables of the final stage meanwhile
			return s.data.ReadFinalStageAhead(ctx, spec)
		}
		return nil
	}
	if s.data.events == nil { // fathom divides an event log itself
		if err := cmp.Or(s.data.CheckOverlap(spec), s.data.CheckNotices(spec)); err != nil {
			return err
		}
	}
	a.reportData(nil) // only workers without a report get a share of the fingerprints
	r := describe(s.data.Set, spec)
	r.Difference = s.data.difference
	s.data.describeSideTables(r)
	if s.data.events != nil {
		s.data.describeEvents(r, spec.Spec.Data)
	} else if err := s.describeFingerprints(ctx, r, spec); err != nil {
		return err
	}
	if err := s.data.describeTimes(ctx, r, spec); err != nil {
		return err
	}
	if err := s.data.describeWidth(ctx, r); err != nil {
		return err
	}
	a.describeColumns(ctx, r, spec, s.data.settings)
	a.reportData(r)
	return nil
}

// partNameBytes bounds what is kept of a part's name: the end tells files apart.
const partNameBytes = 100

func partName(file string) string {
	return strings.ToValidUTF8(file[max(0, len(file)-partNameBytes):], "")
}

// describe reports what opening the data found.
func describe(d *dataset.Set, of *job.Job) *proto.DataReport {
	r := &proto.DataReport{Digest: d.Digest()}
	for _, name := range []string{"train", "valid", "test"} {
		split, ok := d.Split(name)
		if !ok {
			continue
		}
		info := &proto.SplitInfo{Split: name, Rows: uint64(split.Rows()), Positives: -1, Merged: split.Merged()}
		if _, ok := split.Positives(); ok && split.Rows() > 0 {
			info.Positives = split.PositiveShare()
		}
		r.Splits = append(r.Splits, info)
	}
	if train, ok := d.Split("train"); ok && of.Spec.Data.InTime() {
		for _, p := range train.Parts() {
			r.Parts = append(r.Parts, &proto.Part{Name: partName(p.Name), Rows: uint64(p.Rows)})
		}
	}
	if auc, ok := d.TeacherAUC(); ok {
		r.TeacherAuc = auc
	}
	for _, v := range d.Vectors() {
		r.Vectors = append(r.Vectors, &proto.FieldVectors{Field: v.Field, Width: uint32(v.Width), Digest: v.Digest})
	}
	for _, f := range d.Fits() {
		r.Fits = append(r.Fits, &proto.FieldFit{Field: f.Field, Edges: f.Edges, Mean: f.Mean, Deviation: f.Deviation, Shares: f.Shares, Identity: f.Identity})
	}
	occurrences := d.Occurrences(of)
	for _, f := range d.FieldValues() {
		status := &proto.FieldStatus{Name: f.Field, Values: uint64(f.Distinct), Compared: f.Unknown != nil, Missing: f.Missing, Several: f.Several, Forms: f.Forms, Rare: f.Rare}
		status.Occurrences = occurrences[f.Field]
		if status.Compared {
			status.Unknown = *f.Unknown
		}
		r.Fields = append(r.Fields, status)
	}
	for _, n := range d.Notices() {
		if n.Unmet && of.Spec.From != nil {
			continue // the earlier model may know them: see Trainer.NewValues
		}
		r.Notices = append(r.Notices, &proto.Notice{Field: n.Field, Split: n.Split, File: n.File, Line: uint64(n.Line), Count: uint64(n.Count), Text: n.Text})
	}
	return r
}
