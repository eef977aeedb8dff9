package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// status is what is told of a job now. The caller holds mu.
func (l *leader) status(e *entry, now time.Time, withSpec bool) *proto.JobStatus {
	s := e.told()
	if s.Spec = e.spec; !withSpec {
		s.Spec, s.Fields = nil, nil
	}
	if r := l.active(); r != nil && r.entry == e {
		l.measure(r, s, now)
		s.EarliestEnd = r.earliestEnd()
		if r.phase() == proto.Phase_PHASE_TRAINING {
			s.TrainSeconds += seconds(now.Sub(time.Unix(0, r.position.EnteredNano)))
			if rate := r.progress.Rate(now); rate > 0 {
				s.SamplesPerSecond = rate // else the average so far
			}
			s.EtaSeconds = 0
			if s.SamplesPerSecond > 0 {
				s.EtaSeconds = float64(r.samples(max(cmp.Or(s.GetEarliestEnd(), s.GetSteps()), s.GetStep()))-r.samples(s.GetStep())) / s.SamplesPerSecond
			}
		}
		s.Tables = r.sumTables(r.newest(l.nodes))
		s.CheckpointError, s.Outage = r.checkpoints.failure, r.outage.why
	}
	for _, r := range []*run{l.run, l.held} {
		if r == nil || r.entry != e {
			continue
		}
		s.Search = r.search.report()
		if withSpec {
			s.TrainedSpec = r.lastSpec()
		}
	}
	if withSpec && e.phase() == proto.Phase_PHASE_DONE {
		s.Snapshot = e.snapshot
	}
	s.Owner = e.submitted.Owner
	s.Restarts = maps.Clone(e.restarts)
	s.Detail = l.detail(e, now)
	s.Publication = l.publicationOf(e)
	if e == l.outdated {
		s.Notices = append(slices.Clip(s.Notices), &proto.Notice{Text: fileRefused})
	}
	return s
}

// informed reports whether the leader knows how far a job is. One that has just taken over
// knows what was stored at the last change of phase, until it has heard of the shards and
// of everybody who has worked for the job.
func (l *leader) informed(e *entry, now time.Time) bool {
	r := l.active()
	return r == nil || r.entry != e || r.placement == nil || !r.placement.Formed ||
		r.located() && len(r.unheard) == 0 || now.Sub(l.elected) > nodeTTL
}

// note is measure for a position that is about to be stored: a later leader counts processor
// time on from there.
func (l *leader) note(r *run, p *position, now time.Time) {
	l.measure(r, p.status, now)
	p.CPU = map[string]float64{}
	maps.Copy(p.CPU, r.unheard)
	for _, n := range l.nodes {
		p.CPU[n.name] = math.Round(n.report.GetCpuSeconds()*100) / 100
	}
}

// measure fills in what reports tell of a run under way. The average speed is
// what remains when training is over.
func (l *leader) measure(r *run, s *proto.JobStatus, now time.Time) {
	s.Step, s.FirstStep = max(s.GetStep(), r.step()), r.position.Start
	r.progress.AddTo(s.GetFields())
	s.Notices = r.withNotices(s.GetNotices())
	s.Loss = cmp.Or(r.progress.Loss(), r.position.status.GetLoss())
	if r.phase() == proto.Phase_PHASE_TRAINING {
		spent := s.GetTrainSeconds() + seconds(now.Sub(time.Unix(0, r.position.EnteredNano)))
		samples := r.samples(s.GetStep()) + s.GetFinalStage().GetSamplesBefore()
		if r.position.SearchModel == modelWinner { // the time is that of the supernet, too
			samples += uint64(r.sequence().Samples(int64(r.position.Start - 1)))
		}
		if spent > 0 {
			s.SamplesPerSecond = float64(samples) / spent
		}
	}
	s.Usage = nil
	for _, role := range []string{rolePS, roleWorker} {
		s.Usage = append(s.Usage, &proto.RoleUsage{Role: role,
			Processes: uint32(len(l.live(role, now))), CpuSeconds: r.usage[role]})
	}
}

// detail is one line on what a job does or waits for.
func (l *leader) detail(e *entry, now time.Time) string {
	r := l.active()
	if r == nil || r.entry != e {
		switch {
		case e.judging():
			return judgingDetail
		case e.ended():
			return e.position.status.GetError()
		case e.aside != nil:
			return e.asideDetail()
		case e.released():
			return l.releasedDetail(e)
		}
		return l.pendingDetail(e, now)
	}
	does := l.does(r, now)
	return r.outageDetail(now) + strings.TrimPrefix(does+l.lossDetail(r, now)+l.reshardDetail(r, now), "; ") + r.checkpoints.writes() + l.reasons(r, does, now) + l.domainWarning(r)
}

// does is what a run does, or what it waits for.
func (l *leader) does(r *run, now time.Time) string {
	if s := l.frontier; s != nil && s.run == r {
		return s.detail()
	}
	if r.phase() == proto.Phase_PHASE_STARTING {
		return l.startDetail(r, now)
	}
	if wait := l.trainWait(r, now); wait != "" {
		return wait
	}
	if r.phase() == proto.Phase_PHASE_TRAINING {
		if r.step() >= r.position.LastStep {
			return r.whereabouts() + ": compares the replicas"
		}
		return r.whereabouts() + r.placement.changes()
	}
	if wait := r.checkpoints.wait(); wait != "" {
		return wait
	}
	if r.phase() != proto.Phase_PHASE_EVALUATING {
		return r.search.detail()
	}
	if r.position.stage() == stageFittingBlend {
		return "fits the blend on the newest events"
	}
	e := r.evaluation
	what := "scores the " + e.split + " split"
	switch {
	case r.position.stage() == stageScoringServed:
		what = "scores the new records with the earlier model"
	case r.position.stage() == stageScoringFile:
		what = "scores it before it trains on it"
	case e.split == job.SplitLearned:
		what = "scores the training records"
	}
	return fmt.Sprintf("%s: %s, %d%% scored", r.whereabouts(), what, 100*(e.blocks-e.share.Left())/max(1, e.blocks))
}

// whereabouts names the epoch that is under way, or in the order of time the part.
func (r *run) whereabouts() string {
	if r.position.inFinalStage() {
		if r.job.Spec.Data.Events != nil {
			return "final stage on the newest events"
		}
		return "final stage on the held-out records"
	}
	s := r.position.status
	if n := s.GetPart(); n > 0 && int(n) <= len(s.GetParts()) {
		return fmt.Sprintf("part %d of %d, %s", n, len(s.GetParts()), s.GetParts()[n-1].GetName())
	}
	if r.earliestEnd() > 0 {
		return fmt.Sprintf("epoch %d of at most %d", s.GetEpoch(), s.GetEpochs())
	}
	return fmt.Sprintf("epoch %d of %d", s.GetEpoch(), s.GetEpochs())
}

// earliestEnd is the step at which early stopping ends the training if no validation is better from now on. It is 0 if the last epoch
// ends it anyway.
func (r *run) earliestEnd() uint64 {
	s, t, first := r.position.status, &r.job.Spec.Train, r.position.Start
	if t.EarlyStopping == nil || s.GetEpochs() == 0 || s.GetSteps() <= first || r.position.inFinalStage() || r.job.Spec.Data.InTime() {
		return 0
	}
	first += uint64(r.job.Growth().ExtraSteps())
	epoch := (s.GetSteps() - first) / s.GetEpochs()
	steps := func(validations int) uint64 { return epoch * uint64(validations) / uint64(max(t.Monitor.PerEpoch, 1)) }
	best := max(first+steps(1), first+epoch*uint64(t.Monitor.MinEpochs))
	for _, score := range r.position.stageScores() {
		if score.GetBest() {
			best = max(best, score.GetVersion())
		}
	}
	if end := max(best+steps(t.EarlyStopping.Patience), r.position.LastStep); end < s.GetSteps() {
		return end
	}
	return 0
}

func (l *leader) startDetail(r *run, now time.Time) string {
	var waits []string
	if servers, drained := l.takers(now); r.placement == nil && len(servers) < l.serversAwaited(r, now) {
		wait := fmt.Sprintf("waits for parameter servers: %d of %d have joined", len(servers), l.serversAwaited(r, now))
		if len(drained) > 0 {
			wait += fmt.Sprintf(", not counting those that are drained (%s): fathom node undrain NAME takes one back", strings.Join(drained, ", "))
		}
		waits = append(waits, wait)
	}
	if r.position.Digest == "" {
		workers := l.live(roleWorker, now)
		done := count(workers, func(n *node) bool { return n.worker(r.id()).GetData().GetDigest() != "" })
		if len(workers) == 0 {
			waits = append(waits, "waits for a worker to join")
		} else if shared := r.passes.detail(); shared != "" {
			waits = append(waits, shared)
		} else {
			waits = append(waits, fmt.Sprintf("reads the data: %d of %d workers are done", done, len(workers)))
		}
	}
	if r.placement != nil && !r.placement.Formed {
		formed := 0
		for i, s := range r.placement.Shards {
			if len(r.shards[i].ready) == len(s.Members) && r.shards[i].configured {
				formed++
			}
		}
		waits = append(waits, fmt.Sprintf("starts the shards: %d of %d are ready", formed, len(r.placement.Shards)))
	}
	if r.checkpoints.resuming && r.position.Resumes {
		waits = append(waits, strings.TrimSuffix("looks for a checkpoint to continue from: "+r.checkpoints.unlisted, ": "))
	}
	if r.checkpoints.awaitsDir() {
		waits = append(waits, "waits until its checkpoints can be written: "+r.checkpoints.failure)
	}
	if len(waits) == 0 && r.checkpoints.dirCheck == dirChecking {
		waits = append(waits, "checks whether checkpoints can be written")
	}
	return strings.Join(waits, "; ")
}

// changes describes the replicas that are being replaced.
func (p *jobPlacement) changes() string {
	n := count(p.Shards, shardPlacement.changing)
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("; %d of %d shards replace a replica", n, len(p.Shards))
}

// trainWait says what keeps a run from going on, or "".
func (l *leader) trainWait(r *run, now time.Time) string {
	for _, s := range r.placement.Shards {
		serving, voters, missing := 0, 0, []string(nil)
		for _, m := range s.Members {
			n := l.nodes[m.Node]
			if m.Role == learning {
				continue
			}
			voters++
			g := r.reportOf(s, m, l.nodes)
			switch {
			case n == nil || !n.alive(now):
				missing = append(missing, m.Node+" is gone")
			case g.GetError() != "":
				missing = append(missing, m.Node+": "+g.GetError())
			case m.Role == lost:
				missing = append(missing, m.Node+": replaced")
			default:
				serving++
			}
		}
		if serving <= voters/2 {
			return fmt.Sprintf("waits for shard %d: %d of %d replicas are in service (%s)", s.ID, serving, voters, strings.Join(missing, "; "))
		}
		if r.leaderOf(s, l.nodes, now) == "" {
			return fmt.Sprintf("waits for shard %d to elect a leader", s.ID)
		}
	}
	if len(l.eligible(r, now)) == 0 {
		return "waits for a worker that has the data"
	}
	return ""
}

// holds counts the replicas on a server and the shards it leads.
func (l *leader) holds(node string, now time.Time) (replicas, leaders uint32) {
	r := l.hosted()
	if r == nil || r.placement == nil {
		return 0, 0
	}
	for _, s := range r.placement.Shards {
		if _, ok := s.hosted(node); !ok {
			continue
		}
		replicas++
		if r.leaderOf(s, l.nodes, now) == node {
			leaders++
		}
	}
	return replicas, leaders
}

// nodeStatuses lists the members, the leader itself included.
func (l *leader) nodeStatuses(now time.Time) []*proto.NodeStatus {
	all := []*proto.NodeStatus{{Node: l.self.Node, Role: roleCoordinator, Address: l.self.Address, MetricsAddress: l.cfg.MetricsAddress, Alive: true, CpuSeconds: control.CPUSeconds()}}
	for _, n := range l.nodes {
		s := &proto.NodeStatus{Node: n.name, Role: n.role, Address: n.address,
			Pool: n.report.GetPool(), MetricsAddress: n.report.GetMetricsAddress(), Alive: n.alive(now), CpuSeconds: n.report.GetCpuSeconds(),
			MemoryBytes: n.report.GetMemoryBytes(), MemoryLimit: n.report.GetMemoryLimit(),
			CertificateEndsUnix: n.report.GetCertificateEndsUnix(), StageSeconds: n.report.GetWorker().GetStageSeconds()}
		if n.role == rolePS {
			d := l.domainOf(n)
			s.Host, s.Zone, s.Draining = d.Host, d.Zone, l.draining[n.name]
			s.Replicas, s.Leaders = l.holds(n.name, now)
		}
		if r := l.active(); r != nil && n.alive(now) && l.ready(r, n) {
			s.Lanes = uint32(len(r.lanes.Of(n.name)))
			s.Speed = r.lanes.Speed(n.name)
		}
		if n.avoided(now) {
			s.Avoided = n.avoidance.why
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b *proto.NodeStatus) int {
		return cmp.Or(strings.Compare(a.GetRole(), b.GetRole()), strings.Compare(a.GetNode(), b.GetNode()))
	})
	return all
}

// withNotices returns the notices of a status with those of the training added, once each.
func (r *run) withNotices(all []*proto.Notice) []*proto.Notice {
	for _, n := range bounded(r.trainingNotices) {
		if !slices.ContainsFunc(all, func(o *proto.Notice) bool { return o.GetText() == n.GetText() }) {
			all = append(slices.Clip(all), n)
		}
	}
	return all
}
