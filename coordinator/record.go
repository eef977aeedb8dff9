package coordinator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/coordinator/calibration"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// What is stored, all under the cluster's prefix. A job has a number, in the
// order of submission, and these records:
//
//	jobs/<number>/spec    the resolved job and its run; written by Submit, and again
//	                      when settings follow from the rows that were counted
//	jobs/<number>/plan    where the job stands; one write per phase change
//	jobs/<number>/files   the snapshot of its files; written once, before any worker reads them
//	jobs/<number>/parts   the training files, in the order of time
//	jobs/<number>/scores/ what its validations found, which grows: see scores.go
//	jobs/<number>/search  of a dimension search, its space and trials: written when a
//	                      generation is screened, and when its finalists are scored
//	jobs/<number>/place   members of every shard with number and role, and the shard of
//	                      every dense tensor; written when placed, when formed, and at
//	                      every step of a replica's replacement
//
// and, for the whole cluster:
//
//	drained/<node>        the server is to hold no replicas
//	followed              files have been followed, so that no coordinator begins by itself
//	followed-file         the digest of the job file that --follow has last applied
//	submitted-file/<job>  the digest of the job file that --submit has submitted
//	follow/job            the job whose files are followed; see package follower
//	follow/links/<number> what became of some of them, about 250 bytes a file. Versions that
//	                      follow no files pass over both: they end the job under way and take no
//	                      new file, and a newer one goes on. A copy lies beside the models
//
// A new leader goes on from these. Sessions, progress and the scores of an
// evaluation under way are in memory only: they are reported again.

// specRecord is what was submitted.
type specRecord struct {
	Run  uint64          `json:"run"`
	Spec json.RawMessage `json:"spec"`
	submission
}

// specOp stores a job's spec with its run and its submission.
func (l *leader) specOp(e *entry, spec []byte) store.Op {
	return store.Put(l.keys.spec(e.number), encode(specRecord{Run: e.run, Spec: spec, submission: e.submitted}))
}

// submission is what belongs to a job beside its settings.
type submission struct {
	// Keep asks for a checkpoint of the trained model. The job trains only once that can be written.
	Keep bool `json:"keep,omitempty"`
	// Owner: see owners.go. Allowlist is nil unless the owner is a submitter.
	Owner     string       `json:"owner,omitempty"`
	Allowlist *proto.Fence `json:"fence,omitempty"`
	// Source is the model that spec.from stood for when the job was accepted.
	Source string `json:"source,omitempty"`
	// Expires says that its checkpoints are in the coordinator's folder, and bounded as kept.go says.
	Expires bool `json:"expires,omitempty"`
	// Trial marks a trial of a tuning, which does not count toward Config.KeepJobs.
	Trial bool `json:"trial,omitempty"`
	// Publish is the store that the model goes to, and Written the job's follower.Written.
	Publish string `json:"publish,omitempty"`
	Written string `json:"written,omitempty"`
	// PublishOptions go with Publish.
	PublishOptions follower.PublishOptions `json:"publish_options,omitzero"`
	// Open are the sizes that follow from the cluster: see cluster_size.go.
	Open openSizes `json:"open,omitzero"`
	// Initial marks the job that the coordinator was started with.
	Initial bool `json:"initial,omitempty"`
	// Follows marks the job of a follower, which goes before the others.
	Follows bool `json:"follows,omitempty"`
	// Files are those of a job that 0.6 has interrupted: see proto.DataReport.
	Files []uint32 `json:"files,omitempty"`
}

// position is where a job stands, its record "plan". It is replaced as a whole, never
// changed. DESIGN.md says which members are set in which stage.
type position struct {
	// status is the job's status as of the last phase change, without the spec.
	status *proto.JobStatus
	// Split tells apart the stages of the phase EVALUATING, and is also set while surveying and searching. See stage.stored.
	Split string `json:"split,omitempty"`
	// LastStep is the global step of the next validation, or of the end of the
	// epoch: the target of TRAINING, the version of EVALUATING. 0 before the
	// first epoch.
	LastStep uint64 `json:"last_step"`
	// Factor scales the learning rates of the steps up to LastStep.
	Factor float32 `json:"learning_rate_factor"`
	// Digest of the data all workers agreed on; empty until they have.
	Digest string `json:"data_digest,omitempty"`
	// ReadBy is the build of a worker that has found that digest. Releases up to 0.8 have not noted it.
	ReadBy string `json:"read_by,omitempty"`
	// EnteredNano is when the phase began.
	EnteredNano int64 `json:"entered_unix_nano"`
	// SearchModel is the model that a job with a search is at: modelSupernet or modelWinner.
	SearchModel string `json:"stage,omitempty"`
	// Start is the version that the training under way has begun with: that of a warm start, a winner or the final stage.
	Start uint64 `json:"start,omitempty"`
	// Generation of the groups, Origin the checkpoint it was formed from (nil:
	// none), Then what comes once it is formed (nil: the first step).
	Generation uint64  `json:"generation,omitempty"`
	Origin     *origin `json:"origin,omitempty"`
	Then       *target `json:"then,omitempty"`
	// Pinned are the steps of checkpoints that are kept whatever their age.
	Pinned []uint64 `json:"pinned,omitempty"`
	// Marks are checksums of the records of the final stage: see job.Data.Learned.
	Marks []string `json:"marks,omitempty"`
	// Smoothing is nil unless the job smooths its level: see package calibration.
	Smoothing *calibration.Smoothing `json:"smoothing,omitempty"`
	// Resumes: the job has yet to look for a checkpoint of its own; see checkpoint_resume.go.
	Resumes bool `json:"resumes,omitempty"`
	// Placed says that an earlier generation has had groups, to which the model of the job before has given way.
	Placed bool `json:"placed,omitempty"`
	// Restarts counts how often the job has started over: see lost_majority.go.
	Restarts uint64 `json:"restarts,omitempty"`
	// Turn grows with every start of a job, which need not be in the order of their numbers.
	Turn uint64 `json:"turn,omitempty"`
	// Kept says which of its checkpoints are still there: see kept.go.
	Kept string `json:"kept,omitempty"`
	// Searches is the checkpoint of a job that has left the servers to others, and has only its budget's search to do.
	Searches string `json:"searches,omitempty"`
	// Judging says that a job that is done still waits for its verdict: see judging.go.
	Judging bool `json:"judging,omitempty"`
	// CPU is what each process had used when the usage in status was noted.
	CPU map[string]float64 `json:"cpu_seconds,omitempty"`
}

// positionRecord is a position as it is stored.
type positionRecord struct {
	Status json.RawMessage `json:"status"` // protojson
	position
}

// jobPlacement says which servers hold a job's shards. It is the job's record "place".
type jobPlacement struct {
	MapVersion uint64           `json:"map_version"`
	Shards     []shardPlacement `json:"shards"`
	// Dense names the shard of every dense tensor.
	Dense []shard.ID `json:"dense"`
	// Relayed says that the dense tensors go through the relays. It decides what pushes contain, so it never changes within a run.
	Relayed bool `json:"relayed,omitempty"`
	// Formed is set once every group has its log on every member: from then on
	// a group that comes up empty has lost its data and must not start over.
	Formed bool `json:"formed"`
}

// shardPlacement is the key range of a shard, and its replicas.
type shardPlacement struct {
	ID      shard.ID `json:"id"`
	Lo      uint64   `json:"key_lo,string"`
	Hi      uint64   `json:"key_hi,string"`
	Members []member `json:"members"`
	// Numbered is the newest number given to a replica of this shard; those it
	// was formed with have none.
	Numbered uint32 `json:"replicas_numbered,omitempty"`
}

// member is one replica of a shard.
type member struct {
	Node    string `json:"node"`
	Address string `json:"address"`        // as of the placement
	Pool    string `json:"pool,omitempty"` // of the node, as of the placement
	// Replica tells apart the replicas a node has held of the shard.
	Replica uint32 `json:"replica,omitempty"`
	// Role is what is to become of it; empty: it votes.
	Role string `json:"role,omitempty"`
}

// The roles of members while a group changes. A learner becomes a voter, and
// only then the leaving one goes; the lost one goes before.
const (
	learning = "learner"
	leaving  = "leaving"
	lost     = "lost"
)

// clone copies the placement for a change of members.
func (p *jobPlacement) clone() *jobPlacement {
	c := *p
	c.Shards = slices.Clone(p.Shards)
	for i := range c.Shards {
		c.Shards[i].Members = slices.Clone(c.Shards[i].Members)
	}
	return &c
}

// entry is one job as it is stored.
type entry struct {
	number    uint64
	name      string
	run       uint64
	spec      []byte
	position  *position
	placement *jobPlacement // nil until placed
	record    *searchRecord // nil until the supernet is surveyed
	scores    storedScores
	parts     []*proto.Part // as read; they belong to the position then
	// snapshot lists the job's files, and is nil until a worker has taken it. See snapshot.go.
	snapshot []byte
	// starved is how long the job had waited for its storage when it last let another one pass, which was at stalled.
	starved time.Duration
	stalled time.Time
	// queuedAfter is the number of the newest job at that time.
	queuedAfter uint64
	// stopJudging is set while this leader has the job judged.
	stopJudging context.CancelFunc
	// tidyAt is when its checkpoints may next be deleted.
	tidyAt time.Time
	// aside is why the job cannot be gone on with here; nil: it can. See set_aside.go.
	aside     error
	submitted submission
	// asked caches spec.cluster. publication is set while the model is on its way to submitted.Publish.
	asked       job.Cluster
	publication *follower.Publication
	// restarts counts, by node, the processes that were replaced while the job ran under this leader.
	restarts map[string]uint32
}

// countRestart notes that a node has come back as a new process.
func (e *entry) countRestart(node string) {
	if e.restarts == nil {
		e.restarts = map[string]uint32{}
	}
	e.restarts[node]++
}

// id names this run of the job towards servers and workers: a name may be used
// again, and must not meet the logs of the run before. It changes when the job starts over, because a worker
// that has been in the final stage must open its data anew.
func (e *entry) id() string { return fmt.Sprintf("%s-%016x", e.name, e.run+e.position.Restarts) }

func (e *entry) phase() proto.Phase { return e.position.status.GetPhase() }
func (e *entry) ended() bool        { return control.Ended(e.phase()) }

// bytes is about what the job takes in the store.
func (e *entry) bytes() int {
	n := len(e.spec) + len(e.snapshot) + partBytes*len(e.position.status.GetParts())
	if scores := e.position.status.GetScores(); len(scores) > 0 {
		n += scoreBytes * len(scores) * (1 + len(scores[0].GetTasks()))
	}
	if e.record != nil {
		n += e.record.size
	}
	return n
}

func (p *position) clone() *position {
	c := *p
	c.status = pb.CloneOf(p.status)
	return &c
}

// stageScores are the scores of the model under way: in a search, those of the supernet or of the winner.
func (p *position) stageScores() []*proto.Score {
	var scores []*proto.Score
	for _, s := range p.status.GetScores() {
		if s.GetStage() == p.SearchModel {
			scores = append(scores, s)
		}
	}
	return scores
}

// encode is the record of the position, without the scores and the parts, which have their
// own. It is called before anybody else knows the position.
func (p *position) encode() ([]byte, error) {
	scores, parts := p.status.Scores, p.status.Parts
	p.status.Scores, p.status.Parts = nil, nil
	r, err := p.record()
	p.status.Scores, p.status.Parts = scores, parts
	if err != nil {
		return nil, err
	}
	return json.Marshal(r)
}

func (p *position) record() (positionRecord, error) {
	status, err := protojson.Marshal(p.status)
	if err != nil {
		return positionRecord{}, fmt.Errorf("encode job status: %w", err)
	}
	return positionRecord{status, *p}, nil
}

func decodePosition(b []byte) (*position, error) {
	var r positionRecord
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, err
	}
	p := &r.position
	p.status = new(proto.JobStatus)
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(r.Status, p.status); err != nil {
		return nil, err
	}
	if p.stage() == stageUnknown || p.status.GetJob() == "" {
		return nil, errors.New("its job or phase is missing or unknown")
	}
	return p, nil
}

// keys builds the names of the records.
type keys struct{ cluster string }

func (k keys) election() string { return k.cluster + "/leader" }
func (k keys) jobs() string     { return k.cluster + "/jobs/" }

// identity is of the store's identity, made by the first leader.
func (k keys) identity() string { return k.cluster + "/identity" }

// drained marks a server, or with an empty name begins the marks of all.
func (k keys) drained(node string) string { return k.cluster + "/drained/" + node }

// job begins the keys of a job's records. The number is padded so that the order of
// keys is that of submission.
func (k keys) job(number uint64) string { return fmt.Sprintf("%s%016d/", k.jobs(), number) }

func (k keys) spec(number uint64) string      { return k.job(number) + "spec" }
func (k keys) plan(number uint64) string      { return k.job(number) + "plan" }
func (k keys) search(number uint64) string    { return k.job(number) + "search" }
func (k keys) parts(number uint64) string     { return k.job(number) + "parts" }
func (k keys) files(number uint64) string     { return k.job(number) + "files" }
func (k keys) placement(number uint64) string { return k.job(number) + "place" }

// decodeEntries reads all jobs, in the order of submission. One with a record that
// cannot be read is set aside: going on without it would forget a job.
func (k keys) decodeEntries(stored []store.Entry) ([]*entry, error) {
	var entries []*entry
	for _, s := range stored {
		number, kind, _ := strings.Cut(strings.TrimPrefix(s.Key, k.jobs()), "/")
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("record %s: its key is not a job's", s.Key)
		}
		if len(entries) == 0 || entries[len(entries)-1].number != n {
			entries = append(entries, &entry{number: n})
		}
		e := entries[len(entries)-1]
		if err := e.decode(kind, s.Value); err != nil {
			e.setAside(fmt.Errorf("record %s: %w", s.Key, err))
		}
	}
	for _, e := range entries {
		e.complete()
	}
	return entries, nil
}

func (e *entry) decode(kind string, value []byte) (err error) {
	switch kind {
	case "spec":
		var r specRecord
		if err := json.Unmarshal(value, &r); err != nil {
			return err
		}
		e.run, e.spec = r.Run, r.Spec
		e.submitted = r.submission
	case "plan":
		p, err := decodePosition(value)
		if err != nil {
			return err
		}
		e.position, e.name = p, p.status.GetJob()
	case "search":
		e.record, err = decodeSearch(value)
	case "files":
		e.snapshot = value
	case "parts":
		e.parts, err = decodeParts(value)
	case "place":
		e.placement = new(jobPlacement)
		err = json.Unmarshal(value, e.placement)
	default:
		if from, ok := strings.CutPrefix(kind, "scores/"); ok {
			return e.scores.decode(from, value)
		}
		err = fmt.Errorf("unknown kind %q", kind)
	}
	return err
}
