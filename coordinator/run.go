package coordinator

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/coordinator/calibration"
	"github.com/fathom-train/fathom/coordinator/internal/progress"
	"github.com/fathom-train/fathom/coordinator/task"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// splits a job may have.
const (
	splitTrain = "train"
	splitValid = "valid"
	splitTest  = "test"
)

// run is the job under way: what is stored, and what is known from reports
// only. The leader's mutex guards it.
type run struct {
	*entry
	log *slog.Logger // nil without a leader
	// job, layout and stageSpec are those of the stage under way.
	job       *job.Job
	layout    *layout
	stageSpec []byte
	// measured is the job of the model that the final stage has begun with, and nil before that stage.
	measured *job.Job
	encoded  encodedSpec
	// search is nil in a job without one.
	search      *widthSearch
	checkpoints *checkpoints
	reshard     resharding

	passes firstPasses
	lanes  *task.Lanes
	shards []shardState
	// before is where the shards of the job or the generation before it were, if this leader knows.
	before *jobPlacement
	// evaluation is under way in the phases EVALUATING, SURVEYING and SEARCHING; nil in
	// every other.
	evaluation *evaluation
	progress   progress.Meter
	// trainingNotices are what a worker has noticed about the data in training.
	trainingNotices []*proto.Notice
	// fault is what ends the job as failed; nil: none.
	fault    *fault
	outage   outage
	failures failures
	loss     majorityLoss
	// taken is when this leader has taken the job up, and trains when it first saw it train.
	taken, trains time.Time
	// yields says that it is to stop at a checkpoint, and let a follower's job pass.
	yields bool
	// starving says that it is in an outage, and that no worker can read its data.
	starving bool
	// firstInspected is when a worker had first read the data.
	firstInspected time.Time
	// finalSince is when all shards were first seen at the last step of the job.
	finalSince time.Time
	// leadersSeen is who led the shards, leadersSince since when.
	leadersSeen  []string
	leadersSince time.Time
	// behind is since when a worker has delivered no lane while others did, by
	// name. The clock stands outside of training, since paused.
	behind map[string]time.Time
	paused time.Time
	// usage is the processor time spent on the job, by role; unheard is what processes
	// that this leader has not heard of had used when the position was written.
	usage, unheard map[string]float64
}

// fault is why a job failed.
type fault struct {
	message string
	input   bool   // the spec or the data is at fault
	outage  string // the fault of storage that has outlasted the deadline
	// cause and file are those of a worker's failure.
	cause, file string
}

// shardState is what the members of one shard have reported since this leader
// was elected. Only emptied ever goes back.
type shardState struct {
	heard      bool             // a replica in service has told its version
	version    uint64           // newest of any replica in service
	ready      map[string]bool  // members whose log holds the schema
	configured bool             // by a leader
	rounds     map[string]round // of learners, by replica
	diverged   map[string]bool  // replicas in another state than most
	emptied    map[string]bool  // replicas that have lost their data, unless it has come back
}

// newRun goes on with a job as it is stored. Without a leader it is only looked at.
func newRun(l *leader, e *entry) (*run, error) {
	j, err := job.FromJSON(e.spec)
	if err != nil {
		return nil, fmt.Errorf("spec of job %s: %w", e.name, err)
	}
	r := &run{entry: e, job: j, lanes: task.NewLanes(j.Spec.Train.Lanes), usage: make(map[string]float64), unheard: maps.Clone(e.position.CPU)}
	r.checkpoints = &checkpoints{leader: l, run: r, failure: e.position.status.GetCheckpointError()}
	r.failures.of = map[string]failure{}
	r.behind = map[string]time.Time{}
	r.passes = firstPasses{byShape: map[string]*firstPass{}, shapes: map[string]string{}}
	r.taken = time.Now()
	if l != nil {
		r.log = l.log
	}
	r.setShards(j)
	for _, u := range e.position.status.GetUsage() {
		r.usage[u.GetRole()] = u.GetCpuSeconds()
	}
	if j.Spec.Search != nil {
		r.search = &widthSearch{leader: l, run: r}
		if err := r.search.resume(j); err != nil {
			return nil, fmt.Errorf("job %s: %w", e.name, err)
		}
	}
	if err := r.setStage(); err != nil {
		return nil, err
	}
	r.beginPhase()
	return r, nil
}

// setShards makes room for what is reported of a job's shards, unless they are as many as before.
func (r *run) setShards(j *job.Job) {
	if n := j.Spec.Cluster.Shards; n != len(r.shards) {
		r.shards = make([]shardState, n)
		r.forgetShards()
	}
}

// setStage prepares the run for the model that its position trains (the first one, a search's winner, or that of the final
// stage): the job its workers are given, and the tables.
func (r *run) setStage() error {
	full, err := job.FromJSON(r.spec)
	if err != nil {
		return fmt.Errorf("spec of job %s: %w", r.name, err)
	}
	r.job, r.stageSpec = full, r.spec
	if r.search != nil {
		if r.job, err = r.search.stage(full); err != nil {
			return err
		}
		r.stageSpec = r.job.JSON()
	}
	if r.position.inFinalStage() {
		if r.measured = full; full.Spec.Data.Events != nil {
			weights, _ := blendOf(r.position.status.GetRecommender()) // it was checked when it came
			r.measured = full.WithBlend(weights)
		} else if c := calibration.At(r.position.stageScores(), r.position.Start); c != nil {
			r.measured = full.WithCalibration(c.Of)
		}
		r.job = r.position.finalJob(r.measured)
		r.measured = r.measured.HavingLearned(r.position.Marks)
		r.stageSpec = r.job.JSON()
	}
	if r.layout, err = newLayout(r.job); err != nil {
		return err
	}
	if r.position.SearchModel == modelWinner {
		return r.search.carry(full)
	}
	return nil
}

// beginPhase prepares the memory of the stage that the position names.
func (r *run) beginPhase() {
	r.evaluation, r.reshard.floor = nil, nil
	r.keepBehind(time.Unix(0, r.position.EnteredNano))
	switch r.position.stage() {
	case stageSurveying:
		n := r.job.Spec.Cluster.Shards
		r.evaluation = r.newEvaluation(splitSurvey, 0, n, &rowCounts{shards: make([]*strategy.Survey, n)})
	case stageFittingBlend:
		r.evaluation = r.newEvaluation(job.SplitBlend, 0, 1, &fittedBlend{})
	case stageScoringServed:
		r.evaluation = r.newSampledScoring(splitTrain, 0)
	case stageScoringFile:
		r.evaluation = r.newScoring(splitTrain, 0)
	case stageValidating:
		r.evaluation = r.newSampledScoring(splitValid, 0)
	case stageRevalidating: // a round of its own keeps out late blocks of a validation at the same step
		r.evaluation = r.newScoring(splitValid, 1)
	case stageFittingLevel:
		r.evaluation = r.newSampledScoring(r.levelSplit(), 1)
	case stageTesting, stageFinalTesting:
		r.evaluation = r.newScoring(splitTest, 0)
	}
}

// newScoring returns the evaluation of the model on a split.
func (r *run) newScoring(split string, round uint64) *evaluation {
	lo, hi := r.scored(split)
	return r.newEvaluation(split, round, blocks(hi-lo), &splitScores{blocks: r.newCollector(1), fit: r.fitter()})
}

// newSampledScoring is newScoring for the sample of a split, if it has one.
func (r *run) newSampledScoring(split string, round uint64) *evaluation {
	e := r.newScoring(split, round)
	if e.sample = r.sampleOf(split); e.sample != nil {
		e.blocks = len(e.sample)
		e.share = task.NewEvaluation(e.blocks)
	}
	return e
}

// sampleOf returns the blocks that stand for a split where its scores only steer the training, or nil if all are scored.
func (r *run) sampleOf(split string) []uint64 {
	_, rows := r.scored(split)
	return r.job.Spec.Train.Monitor.SampledBlocks(rows)
}

// blocks is the number of evaluation blocks of a split.
func blocks(rows int64) int {
	return int((rows + job.EvaluationBlockRows - 1) / job.EvaluationBlockRows)
}

// scored returns the rows [lo, hi) of a split that are evaluated: of the training split those of the next file, and else all.
func (r *run) scored(split string) (lo, hi int64) {
	switch {
	case split == job.SplitLearned || r.position.stage() == stageScoringServed:
		return 0, r.rows(splitTrain)
	case split == splitTrain:
		return r.sequence().Part(int(r.position.status.GetPart()))
	}
	return 0, r.rows(split)
}

// rows of a split as the workers counted them; 0 when there is none, or when an earlier model has trained on it.
func (r *run) rows(split string) int64 { return r.position.rows(split) }

func (p *position) rows(split string) int64 {
	if s := splitNamed(p.status.GetSplits(), split); !s.GetSeen() {
		return int64(s.GetRows())
	}
	return 0
}

// splitNamed returns the split with the name, or nil.
func splitNamed(splits []*proto.SplitInfo, name string) *proto.SplitInfo {
	return findFirst(splits, func(s *proto.SplitInfo) bool { return s.GetSplit() == name })
}

// sequence is what the steps of the stage under way consist of. It is known once the data
// have been inspected.
func (r *run) sequence() *job.Sequence { return r.position.sequence(r.job) }

func (p *position) sequence(j *job.Job) *job.Sequence {
	if p.inFinalStage() {
		records, _ := p.finalRecords(j)
		return j.Sequence(records)
	}
	return sequence(j, p.rows(splitTrain), p.status.GetParts())
}

func sequence(j *job.Job, rows int64, parts []*proto.Part) *job.Sequence {
	if len(parts) == 0 {
		return j.Sequence(rows)
	}
	each := make([]int64, len(parts))
	for i, p := range parts {
		each[i] = int64(p.GetRows())
	}
	return j.Sequence(each...)
}

// step is the last global step every shard has applied.
func (r *run) step() uint64 {
	least := r.shards[0].version
	for _, s := range r.shards {
		least = min(least, s.version)
	}
	return least
}

// located reports whether step is known: a leader that has just taken over has to hear
// of every shard first.
func (r *run) located() bool {
	return !slices.ContainsFunc(r.shards, func(s shardState) bool { return !s.heard })
}

// cpuSeconds is the processor time spent on the job so far.
func (r *run) cpuSeconds() float64 {
	return r.usage[rolePS] + r.usage[roleWorker]
}

// samples is how many training samples the first steps consumed.
func (r *run) samples(steps uint64) uint64 {
	return uint64(r.sequence().Samples(int64(steps - min(steps, r.position.Start))))
}

// fail notes the first reason to end the job as failed.
func (r *run) fail(input bool, format string, a ...any) {
	if r.fault == nil && !r.ended() {
		r.fault = &fault{message: fmt.Sprintf(format, a...), input: input}
	}
}

// noteGroups takes in what a server reports of this run's shards.
func (r *run) noteGroups(n *node, nodes map[string]*node, now time.Time) {
	if r.placement == nil {
		return
	}
	for _, g := range n.report.GetGroups() {
		if g.GetJob() != r.groupJob() || int(g.GetShard()) >= len(r.shards) {
			continue
		}
		if g.GetError() != "" {
			from := r.position.Origin
			own := from != nil && (!from.WarmStart || r.position.inFinalStage()) && from.DataDigest == "" // a checkpoint of this very job
			if !r.placement.Formed && g.GetUnusable() && !(own && g.GetOutage()) && r.unusable(r.placement.Shards[g.GetShard()], nodes) {
				r.fail(!own, "%s: %s", n.name, g.GetError())
			}
			continue
		}
		at := r.placement.Shards[g.GetShard()]
		if m, ok := at.hosted(n.name); !ok || m.Replica != g.GetReplica() {
			continue
		}
		s := &r.shards[g.GetShard()]
		s.heard, s.version = true, max(s.version, g.GetVersion())
		if g.GetConfigured() && g.GetHasData() {
			s.ready[n.name] = true
		}
		s.configured = s.configured || g.GetConfigured() && g.GetLeader()
		if limit := r.position.LastStep; g.GetVersion() > limit {
			r.fail(false, "shard %d on %s is at step %d, but only %d were ordered", g.GetShard(), n.name, g.GetVersion(), limit)
		}
		r.compareHashes(at, g.GetVersion(), nodes, now)
		for _, m := range g.GetMarks() {
			r.compareHashes(at, m.GetVersion(), nodes, now)
		}
	}
}

// unusable reports whether so many replicas of a shard refuse its origin that it is not the fault of a server.
func (r *run) unusable(s shardPlacement, nodes map[string]*node) bool {
	refusing := count(s.Members, func(m member) bool { return r.reportOf(s, m, nodes).GetUnusable() })
	return 2*refusing >= len(s.Members)
}

// members of a shard with the addresses they have now.
func (r *run) members(s shardPlacement, nodes map[string]*node) []*proto.Member {
	members := make([]*proto.Member, len(s.Members))
	for i, m := range s.Members {
		members[i] = &proto.Member{Node: m.Node, Address: m.Address, Replica: m.Replica, Role: roles[m.Role]}
		if n := nodes[m.Node]; n != nil && n.role == rolePS {
			members[i].Address = n.address
		}
	}
	return members
}

// leaderOf names the node that leads a shard, or "". Only living nodes are
// asked; one that says it leads itself goes before hearsay. Of two such claims the newer counts,
// because a leader that has fallen silent is replaced before it counts as dead.
func (r *run) leaderOf(s shardPlacement, nodes map[string]*node, now time.Time) string {
	heard := ""
	var claims *node
	for _, m := range s.Members {
		n := nodes[m.Node]
		if n == nil || !n.alive(now) || !m.votes() {
			continue
		}
		g := r.reportOf(s, m, nodes)
		if g == nil || g.GetError() != "" {
			continue
		}
		if g.GetLeader() && (claims == nil || n.heard.After(claims.heard)) {
			claims = n
		}
		if other := nodes[g.GetLeaderNode()]; other != nil && other.alive(now) {
			heard = g.GetLeaderNode()
		}
	}
	if claims != nil {
		return claims.name
	}
	return heard
}
