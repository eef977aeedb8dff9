package coordinator

import (
	"bytes"
	"fmt"
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// eligible lists the living workers that have opened the job's data and found
// what was agreed. Only they get lanes and blocks: opening takes long, and the
// others need not wait for it.
func (l *leader) eligible(r *run, now time.Time) []string {
	if l.upgrading(now) {
		return nil
	}
	var names []string
	for _, n := range l.live(roleWorker, now) {
		if l.ready(r, n) && !n.unfit(now) && !n.report.GetLeaving() {
			names = append(names, n.name)
		}
	}
	return l.preferred(names, 1, now)
}

// leavers are the workers that are about to end.
func (l *leader) leavers(now time.Time) (names []string) {
	for _, n := range l.nodes {
		if n.report.GetLeaving() && n.stream != nil && n.alive(now) {
			names = append(names, n.name)
		}
	}
	return names
}

func (l *leader) ready(r *run, n *node) bool {
	return r.position.Digest != "" && n.worker(r.id()).GetData().GetDigest() == r.position.Digest
}

// settling reports whether a new leader still waits for the workers of a phase
// that began under the one before.
func (l *leader) settling(r *run, now time.Time) bool {
	return now.Sub(l.elected) < settleTime && r.position.EnteredNano < l.elected.UnixNano()
}

// shareOut gives lanes or blocks to the workers there are.
func (l *leader) shareOut(now time.Time) {
	r := l.active()
	if r == nil || l.settling(r, now) {
		return
	}
	moved := false
	switch r.phase() {
	case proto.Phase_PHASE_TRAINING:
		var late []int
		r.lanes.Reached(r.step(), now)
		r.lanes.Leaving(l.leavers(now))
		if moved, late = r.lanes.Assign(l.eligible(r, now), now); len(late) > 0 {
			l.metrics.overtaken.Add(float64(len(late)))
			l.log.Warn("lanes are late and go to another worker as well", "job", r.name, "step", r.step(), "lanes", late)
		}
	case proto.Phase_PHASE_EVALUATING, proto.Phase_PHASE_SURVEYING, proto.Phase_PHASE_SEARCHING:
		if r.evaluation == nil {
			return
		}
		workers := l.eligible(r, now)
		moved = r.evaluation.share.Rebalance(workers)
		if late := r.evaluation.share.Overtake(workers, now); len(late) > 0 {
			l.log.Warn("blocks are late and go to another worker as well", "job", r.name, "split", r.evaluation.split, "blocks", late)
		}
	}
	if moved {
		l.metrics.reassignments.Inc()
	}
}

// refreshOrders gives every living node the order it should have now. A
// revision names one content: it changes exactly when the order does.
func (l *leader) refreshOrders(now time.Time) {
	var routes []*proto.ShardRoute
	if r := l.active(); r != nil && r.placement != nil {
		routes = l.routes(r, now)
	}
	var leaders []string
	if r := l.hosted(); r != nil && r.placement != nil {
		leaders = l.leaders(r, now)
	}
	for _, n := range l.nodes {
		if !n.alive(now) {
			continue
		}
		want := l.wanted(n, routes, leaders, now)
		if want == nil {
			continue
		}
		want.RemoteTask = l.dispatcher.Of(n.name)
		// Comparing the bytes takes a fraction of the time of pb.Equal. An order that cannot be encoded fails when it is sent.
		var err error
		if l.encoded, err = (pb.MarshalOptions{Deterministic: true}).MarshalAppend(l.encoded[:0], want); err == nil && n.order != nil && bytes.Equal(l.encoded, n.encoded) {
			continue
		}
		n.encoded = append(n.encoded[:0], l.encoded...)
		l.revision++
		want.Revision = l.revision
		n.order = want
		l.metrics.orders.Inc()
		if n.stream != nil {
			n.stream.announce()
		}
	}
}

func (k *joinStream) announce() { parallel.Wake(k.changed) }

// wanted is the order a node should have; nil: it may go on with what it has.
func (l *leader) wanted(n *node, routes []*proto.ShardRoute, leaders []string, now time.Time) *proto.NodeOrder {
	if n.role == rolePS {
		return &proto.NodeOrder{Groups: l.groupOrders(n, leaders), Cluster: l.identity, Keep: l.keepsOthers(), Relievable: l.relievable(l.active(), n, now)}
	}
	r := l.active()
	if r == nil {
		return &proto.NodeOrder{Worker: &proto.WorkerOrder{Task: proto.Task_TASK_IDLE, Ended: l.lastEnded()}}
	}
	if l.settling(r, now) {
		return nil
	}
	if n.unfit(now) { // it forgets its failure, and begins anew when it is tried again
		return &proto.NodeOrder{Worker: &proto.WorkerOrder{Task: proto.Task_TASK_IDLE}}
	}
	return &proto.NodeOrder{Worker: l.workerOrder(r, n, routes)}
}

// lastEnded names the job that ended last; nil: none has.
func (l *leader) lastEnded() *proto.EndedJob {
	var last *entry
	for _, e := range l.entries {
		if e.ended() && (last == nil || e.position.status.GetEndedUnixNano() >= last.position.status.GetEndedUnixNano()) {
			last = e
		}
	}
	if last == nil || last == l.unfinished || last.judging() { // for which the workers stay
		return nil
	}
	s := last.position.status
	return &proto.EndedJob{Job: last.name, Phase: last.phase(), Error: s.GetError(), Retryable: control.Retryable(s)}
}

func (l *leader) workerOrder(r *run, n *node, routes []*proto.ShardRoute) *proto.WorkerOrder {
	w := &proto.WorkerOrder{Job: r.id(), Run: r.groupRun(), Spec: r.stageSpec, DataDigest: r.position.Digest, Task: proto.Task_TASK_INSPECT, Files: r.submitted.Files}
	w.Fence = r.submitted.Allowlist
	if !l.ready(r, n) {
		w.TakeSnapshot = r.awaitsSnapshot()
		w.Snapshot = r.snapshot
		return w
	}
	switch r.phase() {
	case proto.Phase_PHASE_TRAINING:
		w.Task, w.Epoch, w.LastStep = proto.Task_TASK_TRAIN, r.position.status.GetEpoch(), r.orderedStep()
		w.LearningRateFactor, w.Relayed, w.Opening = r.position.Factor, r.placement.Relayed, r.opening(l.nodes)
		if r.position.inFinalStage() {
			w.Split = job.SplitNewest
		}
		for _, lane := range r.lanes.Of(n.name) {
			w.Lanes = append(w.Lanes, uint32(lane))
		}
	case proto.Phase_PHASE_EVALUATING:
		w.Task, w.Epoch = proto.Task_TASK_EVALUATE, r.position.status.GetEpoch()
		w.Split, w.Round, w.Version = r.evaluation.split, r.evaluation.round, r.position.LastStep
		if s := r.position.stage(); s == stageRevalidating || s == stageTesting { // the job of the final stage has its calibration
			w.Calibration = r.calibrationAt(w.Version)
		} else {
			w.Calibration = r.position.status.GetFinalStage().GetLevel()
		}
		if w.Split == splitTrain {
			lo, hi := r.scored(splitTrain)
			w.FirstRow, w.EndRow = uint64(lo), uint64(hi)
		}
		w.Blocks = r.evaluation.blocksOf(n.name)
	case proto.Phase_PHASE_SURVEYING, proto.Phase_PHASE_SEARCHING:
		e := r.evaluation
		if e == nil {
			return w
		}
		w.Task, w.Epoch, w.Split, w.Version = proto.Task_TASK_SCORE, e.epoch, e.split, r.position.LastStep
		w.Round = e.round
		switch found := e.found.(type) {
		case *rowCounts:
			w.Task = proto.Task_TASK_SURVEY
		case *candidateScores:
			w.Candidates = found.request
		}
		w.Blocks = e.blocksOf(n.name)
	default:
		if then := r.position.Then; r.position.inFinalStage() && then != nil && then.Phase == proto.Phase_PHASE_TRAINING {
			w.Split = job.SplitNewest // the worker reads these records ahead
		}
		return w
	}
	w.Start = r.position.Start
	w.MapVersion, w.Routes = r.placement.MapVersion, routes
	return w
}

// routes reports where a run's shards are.
func (l *leader) routes(r *run, now time.Time) []*proto.ShardRoute {
	routes := make([]*proto.ShardRoute, len(r.placement.Shards))
	for i, s := range r.placement.Shards {
		routes[i] = &proto.ShardRoute{Shard: uint32(s.ID), KeyLo: s.Lo, KeyHi: s.Hi,
			Leader: r.leaderOf(s, l.nodes, now), Dense: r.denseIDs(s.ID)}
		for j, m := range r.members(s, l.nodes) {
			if s.Members[j].votes() {
				routes[i].Members = append(routes[i].Members, &proto.Member{Node: m.GetNode(), Address: m.GetAddress()})
			}
		}
	}
	return routes
}

// groupOrders lists the groups a server hosts: those of the active job, or of
// the last one until the next begins.
func (l *leader) groupOrders(n *node, leaders []string) []*proto.GroupOrder {
	r := l.hosted()
	if r == nil || r.placement == nil {
		return nil
	}
	var groups []*proto.GroupOrder
	for i, s := range r.placement.Shards {
		own, ok := s.hosted(n.name)
		if !ok {
			continue
		}
		order := &proto.GroupOrder{
			Job: r.groupJob(), Shard: uint32(s.ID), KeyLo: s.Lo, KeyHi: s.Hi, Members: r.members(s, l.nodes),
			Bootstrap: !r.placement.Formed && !r.ended(), Schema: r.schema(s.ID), NotifyVersion: r.position.LastStep,
			Replica: own.Replica, Leader: leaders[i], Checkpoint: r.checkpoints.orderOf(i, n.name), Recomputes: r.recomputes(), Fence: r.submitted.Allowlist,
		}
		if r.shards[s.ID].diverged[own.id()] {
			order.Diverged = fmt.Sprintf("the other replicas of shard %d hold different data", s.ID)
		}
		if order.Bootstrap {
			order.Restore = r.restoreSource()
		}
		groups = append(groups, order)
	}
	return groups
}
