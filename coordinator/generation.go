package coordinator

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
)

// The groups of a job belong to a generation. It grows whenever the tables are
// formed anew in other groups: a job that goes on from a checkpoint is in
// generation 1, and reform makes another. Every generation has a run number of
// its own, which is in the names of its groups and in every push and pull: no
// worker, message or disk of an earlier generation can be mistaken for one of
// the present.
//
// The workers know a job by its first run number in all generations, so that
// they keep their data open.

// origin is the checkpoint from which a generation was formed.
type origin struct {
	Location string `json:"location"`
	Step     uint64 `json:"step"`
	// Hash is the state hash of the whole model: the groups are checked against it.
	Hash string `json:"state_hash"`
	// DataDigest is that of the data the checkpoint was made with; empty when the
	// checkpoint is of this very job.
	DataDigest string `json:"data_digest,omitempty"`
	// WarmStart: the checkpoint, or with Artifact the exported model, is of another job, of which
	// this one takes over what both have. It begins behind Version.
	WarmStart bool   `json:"heir,omitempty"`
	Version   uint64 `json:"version,omitempty"`
	Artifact  bool   `json:"artifact,omitempty"`
	// Chained: see follow_chained.go.
	Chained bool `json:"chained,omitempty"`
	// Amends says that the checkpoint is of this job, which began as a chained one.
	Amends bool `json:"amends,omitempty"`
	// Frozen has the digests of that job's frozen vectors, by field.
	Frozen map[string]string `json:"frozen,omitempty"`
	// Rearranged says that tensors of that job are matched with other dense inputs or classes.
	Rearranged bool `json:"rearranged,omitempty"`
	// Constants are the numbers that were constant in that job, and are fitted again.
	Constants []string `json:"constants,omitempty"`
	// Missing names the fields that a training record of that job, or of one before it, had no value for.
	Missing []string `json:"missing,omitempty"`
}

// withMissingBefore returns the fields of a job's data, and marks those that had missing values in a model that the job
// continues from. Otherwise one day without a missing value would make servers demand the column.
func (p *position) withMissingBefore(fields []*proto.FieldStatus) []*proto.FieldStatus {
	missing := map[string]bool{}
	for _, f := range p.status.GetFields() { // of an earlier stage, which may have had another origin
		missing[f.GetName()] = f.GetMissingBefore()
	}
	if p.Origin != nil {
		for _, name := range p.Origin.Missing {
			missing[name] = true
		}
	}
	marked := slices.Clone(fields)
	for i, f := range fields {
		if missing[f.GetName()] {
			marked[i] = pb.CloneOf(f)
			marked[i].MissingBefore = true
		}
	}
	return marked
}

// originOf is a checkpoint of the job as an origin.
func originOf(c *proto.CheckpointInfo) *origin {
	return &origin{Location: c.GetLocation(), Step: c.GetStep(), Hash: c.GetStateHash()}
}

// target is the stage that a job enters once its groups are formed, as it is stored.
type target struct {
	Phase    proto.Phase `json:"phase"`
	Split    string      `json:"split,omitempty"`
	LastStep uint64      `json:"last_step"`
}

// groupRun is the run number of the present generation.
func (e *entry) groupRun() uint64 { return e.runOf(e.position.Generation) }

func (e *entry) runOf(generation uint64) uint64 {
	if generation == 0 {
		return e.run
	}

	// Different for all generations of all runs, but for chance.
	return random.Mix(e.run + generation*0x9e3779b97f4a7c15)
}

// groupJob names the job in orders to servers and their reports.
func (e *entry) groupJob() string { return e.jobOf(e.position.Generation) }

func (e *entry) jobOf(generation uint64) string {
	var run [8]byte // every decision asks for it many times, and fmt would take a sixth of its time
	binary.BigEndian.PutUint64(run[:], e.runOf(generation))
	return e.name + "-" + hex.EncodeToString(run[:])
}

// reform is the write that forms a running job's tables anew: in a new generation
// of groups, on the servers there are then, beginning from the checkpoint from
// (nil: from version 0). When they are formed and hold what the checkpoint says,
// the job goes on as then tells; changes are made to the position in the same write.
// A leader that takes over on the way goes on with it.
//
// To score the test split with the model of an earlier validation:
//
//	info := r.checkpoints.at(best.GetVersion()) // see checkpoint.go
//	l.reform(r, now, originOf(info), stageTesting.at(info.GetStep()))
func (l *leader) reform(r *run, now time.Time, from *origin, then target, changes ...func(p *position)) *write {
	if was := r.position.Origin; from != nil && was != nil && (was.Chained || was.Amends) {
		from.Amends = true
		from.Chained = from.WarmStart // the final stage
	}
	w := l.disband(r, now, append(changes, func(p *position) {
		if p.stage() != stagePending { // else a change has put it back into the queue
			stageStarting.enter(p)
		}
		p.LastStep = then.LastStep
		p.Origin, p.Then = from, &then
	})...)
	install := w.apply
	w.apply = func() {
		r.before = r.entry.placement
		install()
		l.log.Info("the tables are rebuilt", "job", r.name, "generation", r.position.Generation, "from", from)
	}
	return w
}

// lostMember names a server whose replica was damaged or wiped before the groups
// were formed; empty: there is none. There is nobody to take its data from yet, and
// it must not vote with what it has left.
func (r *run) lostMember(nodes map[string]*node) string {
	for _, s := range r.placement.Shards {
		for _, m := range s.Members {
			if r.reportOf(s, m, nodes).GetLost() {
				return m.Node
			}
		}
	}
	return ""
}

// formAnew gives up groups that are not formed yet, in which nothing is trained,
// and begins again with others.
func (l *leader) formAnew(r *run, now time.Time, node string) *write {
	return l.disband(r, now).then(func() {
		l.log.Warn("a replica was lost before its group was formed: all groups start again", "job", r.name, "node", node, "generation", r.position.Generation)
	})
}

// disband gives up a job's groups, so that those of the next generation are formed.
func (l *leader) disband(r *run, now time.Time, changes ...func(p *position)) *write {
	w := l.move(r, now, append(changes, func(p *position) {
		p.Generation++
		p.Placed = true
	})...)
	w.ops = append(w.ops, store.Delete(l.keys.placement(r.number)))
	install := w.apply
	w.apply = func() {
		r.entry.placement = nil
		r.forgetShards()
		install()
	}
	return w
}

// forgetShards drops what is known of the groups, of an earlier generation or of
// none.
func (r *run) forgetShards() {
	for i := range r.shards {
		r.shards[i] = shardState{ready: make(map[string]bool), rounds: make(map[string]round), diverged: make(map[string]bool), emptied: make(map[string]bool)}
	}
	r.finalSince = time.Time{}
	r.checkpoints.attempt, r.checkpoints.written = nil, nil
}

// begin leaves STARTING: for what the job was formed for, or the first step.
func (r *run) begin(p *position) {
	if p.Then == nil {
		p.Factor = 1
		if r.job.Spec.Search != nil {
			p.SearchModel, p.status.Stage = modelSupernet, modelSupernet
			p.status.Epochs = uint64(r.job.Spec.Train.Epochs)
		}
		r.goOn(p)
		return
	}
	p.status.Phase, p.Split, p.LastStep = p.Then.Phase, p.Then.Split, p.Then.LastStep
	if !p.inFinalStage() {
		p.status.Epochs = uint64(r.job.Spec.Train.Epochs) // of the stage
	}
	p.Then = nil
	if s := p.status.GetResharding(); s.GetState() == proto.Resharding_STATE_FORMING {
		s.State = proto.Resharding_STATE_DONE
	}
}

// checkOrigin compares groups that were formed from a checkpoint with it; it
// notes a fault when they hold something else.
func (r *run) checkOrigin(nodes map[string]*node) (ok bool) {
	from := r.position.Origin
	if from == nil {
		return true
	}
	groups := r.newest(nodes)
	if len(groups) != len(r.placement.Shards) {
		return false
	}
	begins := from.Step
	if from.WarmStart {
		begins = from.Version
	}
	if slices.ContainsFunc(groups, func(g *proto.GroupReport) bool { return g.GetVersion() != begins || len(g.GetHash()) != hashBytes }) {
		return false
	}
	if from.WarmStart {
		return true // its hash is that of another model
	}
	if got := modelHash(groups); got != from.Hash {
		r.fail(false, "the model restored from %s has the model hash %s, the checkpoint says %s", from.Location, got, from.Hash)
		return false
	}
	return true
}
