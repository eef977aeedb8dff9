package coordinator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/coordinator/calibration"
	"github.com/fathom-train/fathom/coordinator/placement"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// start does what is possible of placing, inspecting and forming, one write at
// a time, and begins the first epoch when all is done.
func (l *leader) start(r *run, now time.Time) *write {
	if l.upgrading(now) {
		return nil
	}
	if w := l.passOver(r, now); w != nil {
		return w
	}
	if w := l.storeSnapshot(r, now); w != nil {
		return w
	}
	// A model that only the servers have gives way once the data have proved sound.
	if r.placement == nil && !r.open() && !r.position.Resumes && (l.held == nil || r.position.Digest != "") {
		return l.placeShards(r, now)
	}
	if r.position.Digest == "" {
		if w := l.inspected(r, now); w != nil || r.fault != nil {
			return w
		}
	}
	if r.placement == nil {
		return nil // the rows are not counted yet, or a checkpoint is looked for
	}
	if !r.placement.Formed {
		if node := cmp.Or(r.lostMember(l.nodes), l.goneMember(r, now)); node != "" {
			return l.formAnew(r, now, node)
		}
		if !r.allFormed(l.nodes, now) || !r.checkOrigin(l.nodes) {
			return nil
		}
		formed := *r.placement
		formed.Formed = true
		return l.setPlacement(r, &formed)
	}
	if r.position.Digest == "" || r.checkpoints.dirCheck != dirChecked {
		return nil
	}
	if then := r.position.Then; then != nil && then.Phase == proto.Phase_PHASE_DONE {
		return l.finish(r, now) // it went back to its best model, and nothing is left to do
	}
	return l.move(r, now, r.begin)
}

// takers names the servers that may be given replicas, and those that may not
// because they are drained.
func (l *leader) takers(now time.Time) (names, drained []string) {
	for _, n := range l.live(rolePS, now) {
		if l.draining[n.name] {
			drained = append(drained, n.name)
		} else {
			names = append(names, n.name)
		}
	}
	return names, drained
}

func (l *leader) placeShards(r *run, now time.Time) *write {
	cluster := r.job.Spec.Cluster
	names, _ := l.takers(now)
	if len(names) < l.serversAwaited(r, now) {
		return nil
	}
	all := len(names)
	names = l.choose(names, cluster.Replicas, now)
	pools := l.pools(names)
	domains := map[string]placement.Domain{}
	for _, name := range names {
		domains[name] = l.domainOf(l.nodes[name])
	}
	short := len(names) < max(all, cluster.PS)
	if short {
		cluster.Replicas = min(max(replicasOn(pools), cluster.Replicas/2+1), cluster.Replicas)
	}
	placed, err := placement.Place(pools, domains, cluster.Shards, cluster.Replicas)
	if err != nil {
		if !r.reshardingIs(proto.Resharding_STATE_FORMING) && !short { // else the servers of a pool are yet to come back
			r.fail(true, "%v", err)
		}
		return nil
	}
	if short {
		l.log.Warn("the job begins without some of its servers", "job", r.name, "servers", len(names), "of", cluster.PS, "replicas", cluster.Replicas)
	}
	placed = l.stayPut(r, placed, names)
	p := &jobPlacement{MapVersion: 1, Dense: shard.PlaceDense(r.layout.sizes, cluster.Shards), Relayed: l.relayed(r, len(names), now)}
	for i, s := range r.job.ShardMap().Shards {
		sp := shardPlacement{ID: s.ID, Lo: uint64(s.Range.Lo), Hi: uint64(s.Range.Hi)}
		for _, name := range placed[i] {
			sp.Members = append(sp.Members, member{Node: name, Address: l.nodes[name].address, Pool: l.nodes[name].report.GetPool()})
		}
		p.Shards = append(p.Shards, sp)
	}
	return l.setPlacement(r, p)
}

func (l *leader) setPlacement(r *run, p *jobPlacement) *write {
	return &write{of: r.entry, ops: []store.Op{store.Put(l.keys.placement(r.number), encode(p))}, apply: func() {
		r.entry.placement = p
		l.held = nil
		l.log.Info("shards are placed", "job", r.name, "shards", len(p.Shards), "formed", p.Formed)
	}}
}

// inspectionPatience is how long a job waits for the other workers after one has read the data.
const inspectionPatience = 20 * time.Second

// inspected stores what the workers found in the data once all living ones
// have found the same. One that is late is compared with that when it is done.
func (l *leader) inspected(r *run, now time.Time) *write {
	live := l.live(roleWorker, now)
	// One that joined while the job had a digest has only confirmed that. A job that resumes asks again.
	workers := slices.DeleteFunc(slices.Clone(live), func(n *node) bool { return len(n.worker(r.id()).GetData().GetSplits()) == 0 })
	if len(workers) == 0 {
		return nil
	}
	if r.firstInspected.IsZero() {
		r.firstInspected = now
	}
	reading := func(n *node) bool { return !n.avoided(now) && !slices.Contains(workers, n) }
	if slices.ContainsFunc(live, reading) && now.Sub(r.firstInspected) < inspectionPatience {
		return nil
	}
	agreed := workers[0].worker(r.id()).GetData()
	for _, n := range workers {
		data := n.worker(r.id()).GetData()
		if data.GetDigest() != agreed.GetDigest() {
			r.fail(true, "the workers see different data: %s has digest %s, %s has %s%s; data.root must name the same files on every machine",
				workers[0].name, agreed.GetDigest(), n.name, data.GetDigest(), r.difference(n, workers[0]))
			return nil
		}
	}
	if from := r.position.Origin; from != nil && from.DataDigest != "" && from.DataDigest != agreed.GetDigest() {
		r.fail(true, "the data are not those of the checkpoint %s: they have digest %s, it was made with %s%s",
			from.Location, agreed.GetDigest(), from.DataDigest, r.difference(workers[0]))
		return nil
	}
	train := splitNamed(agreed.GetSplits(), splitTrain)
	rows := train.GetRows()
	if rows == 0 {
		r.fail(true, "the training split has no rows")
		return nil
	}
	_, known := l.serversThere(now)
	awaitsServers := r.submitted.Open.Servers && !known
	if awaitsServers && r.position.status.GetSteps() > 0 {
		return nil
	}
	stage, full := r.job, (*job.Job)(nil)
	if r.open() || !slices.Equal(seenSplits(agreed), r.job.Spec.Data.Seen) || leftOutLearned(r.job, agreed) {
		var err error
		if full, stage, err = l.settled(r, train, agreed, now); err != nil {
			r.fail(true, "%v", err)
			return nil
		}
	}
	steps := sequence(stage, int64(rows), agreed.GetParts())
	if err := steps.Check(); err != nil {
		r.fail(true, "%v", err)
		return nil
	}
	if awaitsServers { // these do not depend on the cluster, and show that the data are read
		return l.setPosition(r.entry, now, func(p *position) {
			p.status.Splits = agreed.GetSplits()
			p.status.Steps = p.Start + uint64(steps.Steps())
		})
	}
	w := l.setPosition(r.entry, now, func(p *position) {
		l.note(r, p, now)
		p.Digest, p.Marks = agreed.GetDigest(), agreed.GetMarks()
		p.ReadBy = workers[0].report.GetBuild()
		p.status.Splits, p.status.TeacherAuc = agreed.GetSplits(), agreed.GetTeacherAuc()
		p.status.Notices = r.notices(stage, int64(rows), agreed)
		if fields := agreed.GetFields(); len(fields) <= fieldsMax {
			p.status.Fields = p.withMissingBefore(fields)
		}
		if r.submitted.Follows && p.Then == nil { // else it has begun already
			p.Smoothing = calibration.SmoothingOf(stage, agreed)
		}
		p.status.Parts = agreed.GetParts()
		p.status.Steps = p.Start + uint64(p.sequence(stage).Steps())
		if full != nil {
			p.status.Epochs, p.status.SpecDigest = uint64(stage.Spec.Train.Epochs), full.Digest()
		}
	})
	if full != nil {
		w = l.withSpec(r, w, full)
	}
	if parts := agreed.GetParts(); len(parts) > 0 {
		w.ops = append(w.ops, l.partsOp(r.entry, parts))
	}
	return w
}

// fieldsMax is up to how many fields are told of: they are in every position that is stored.
const fieldsMax = 1000

// noticesMax and noticeBytesMax bound what is kept of the notices about the data.
const noticesMax, noticeBytesMax = 100, 500

func bounded(all []*proto.Notice) []*proto.Notice {
	var kept []*proto.Notice
	for _, n := range all[:min(len(all), noticesMax)] {
		n = pb.CloneOf(n)
		for _, text := range []*string{&n.Text, &n.Field, &n.File} {
			*text = strings.ToValidUTF8((*text)[:min(len(*text), noticeBytesMax)], "")
		}
		kept = append(kept, n)
	}
	return kept
}

// allFormed reports whether every group has its log on every member and a leader.
func (r *run) allFormed(nodes map[string]*node, now time.Time) bool {
	for i, s := range r.placement.Shards {
		unready := func(m member) bool { return !r.shards[i].ready[m.Node] }
		if !r.shards[i].configured || r.leaderOf(s, nodes, now) == "" || slices.ContainsFunc(s.Members, unready) {
			return false
		}
	}
	return true
}
