package continuous

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
)

// A follower trains once on every new file of a job. It runs a chain of ordinary jobs, each of which
// warm-starts from the previous model (spec.from). Package chain decides which files a job gets. That
// decision is stored in the same write as the job, so a file is in exactly one job whichever process
// dies. Only the leader acts, in a goroutine of its own, because object stores may be slow to answer.

// FollowedFile is a file that a coordinator follows.
type FollowedFile = chain.File

// Surroundings give a follower access to data files and the model store. They are an interface so that
// the coordinator links neither the data readers nor the artifact writer.
type Surroundings interface {
	// Arrivals returns the files that the training split names now.
	Arrivals(ctx context.Context, d job.Data) ([]FollowedFile, error)
	// Last is the largest number that a model at a location has for its name; 0: there is none.
	Last(ctx context.Context, models string) (uint64, error)
	// Publish exports a checkpoint as the model of a name, unless it is there already, and lets the
	// pointer to the newest name it.
	Publish(ctx context.Context, models, name, checkpoint string) error
	// Remove deletes a model; one that is not there is no error.
	Remove(ctx context.Context, models, name string) error
}

// ModelsMax is how many models a follower keeps at most.
const ModelsMax = 50

// record is what is followed, the record follow/job.
type record struct {
	// Text is that of a job file, changed by Sets.
	File string   `json:"file"`
	Text string   `json:"text"`
	Sets []string `json:"sets,omitempty"`
	// Models is where the models go, Keep how many stay there.
	Models string `json:"models"`
	Keep   int    `json:"keep"`
	// Adopted is the digest of the list that another cluster had left there, which this one may replace.
	Adopted string `json:"adopted,omitempty"`
	// Shards replaces the job file's number since a job was resharded; 0: none was. The manager's mutex guards it.
	Shards int `json:"shards,omitempty"`
}

// follower is what the manager knows of the files it follows. The manager's mutex guards it; what is
// stored is replaced as a whole.
type follower struct {
	// queued are the files whose job waits for its turn.
	queued []chain.File
	record record
	job    *job.Job // as the record has it: the pattern of all that follow
	steady *job.Job // the same with the default of spec.updates, if that applies
	chain  chain.Chain
	// version counts the changes of the chain and the record.
	version int
	// listed: the list beside the models is that of this version.
	listed bool
	// tidied: nothing is left to delete until the chain changes.
	tidied bool
	// inUse has the old models that could not be deleted because of a label, each with the head at that time. They are
	// tried again after the next model. Only tidy uses it.
	inUse map[uint64]uint64
	// thinned is the head for which thin is done, and retrained one more than the version at which no retraining was due.
	// found are the files of the last look, also those that may still grow. Only Run uses the three.
	thinned   uint64
	retrained int
	found     []chain.File
	upkeep    upkeep
	// aside is why this coordinator cannot go on with it; nil: it can.
	aside error

	settling chain.Settling
	looked   time.Time // when files were last looked for
	seen     []chain.File
	fresh    bool         // what was seen, or the chain, is to be looked at
	changed  []chain.File // since they were trained on
	// waiting and heldBack count files, as of the last look.
	waiting, heldBack int
	judged            judgement
	// repaired is when the published models were last checked.
	repaired time.Time
	// published is the number of the model that the pointer is known to name.
	published uint64
	// trouble is what the last try to go on ended with; notBefore is when a job may begin.
	trouble   string
	notBefore time.Time
	// taken is when this leader last began a job.
	taken time.Time
	// failed is when a job last came to no model, or when this leader took over.
	failed time.Time

	integrity integrity
	// notice is the last damage that was found, in the link with the number noticed.
	notice  string
	noticed uint64
}

const (
	// keepDefault is how many models stay.
	keepDefault = 7
	// settlingTime is how long a file on disk must stand still before it is read.
	settlingTime = 5 * time.Second
)

// keys names the records of a cluster's follower.
type keys struct{ cluster string }

func (k keys) followed() string   { return k.cluster + "/followed" }
func (k keys) jobFile() string    { return k.cluster + "/followed-file" }
func (k keys) follow() string     { return k.cluster + "/follow/" }
func (k keys) followJob() string  { return k.follow() + "job" }
func (k keys) followLink() string { return k.follow() + "links/" }

func (k keys) linkKey(l chain.Link) string { return fmt.Sprintf("%s%016d", k.followLink(), l.Number) }

func (k keys) link(l chain.Link) store.Op { return store.Put(k.linkKey(l), encode(l)) }

// loadFollower reads what is followed; nil: nothing is.
func (m *Manager) loadFollower(ctx context.Context, s store.Store) (*follower, error) {
	stored, err := s.Range(ctx, m.keys.follow())
	if err != nil {
		return nil, fmt.Errorf("load what is followed: %w", err)
	}
	at := slices.IndexFunc(stored, func(e store.Entry) bool { return e.Key == m.keys.followJob() })
	if at < 0 {
		return nil, nil // links alone are what an interrupted storeChain leaves
	}
	f := &follower{}
	f.aside = f.decode(stored[at].Value)
	var links []chain.Link
	for _, e := range stored {
		if !strings.HasPrefix(e.Key, m.keys.followLink()) {
			continue
		}
		var link chain.Link
		err := json.Unmarshal(e.Value, &link)
		if err == nil {
			err = link.Check()
		}
		if err != nil && f.aside == nil {
			f.aside = fmt.Errorf("record %s: %w", e.Key, err)
		}
		links = append(links, link)
	}
	f.chain = f.chain.Apply(links)
	if f.aside != nil {
		m.Log.Error("no files are followed: this coordinator cannot continue with it", "error", f.aside)
	}
	return f, nil
}

func (f *follower) decode(value []byte) (err error) {
	if err := json.Unmarshal(value, &f.record); err != nil {
		return err
	}
	f.settling.Time, f.inUse, f.failed = settlingTime, map[uint64]uint64{}, time.Now()
	if f.job, err = f.record.parse(); err != nil {
		return err
	}
	if spec := f.job.Spec; spec.Updates == nil && spec.Defaults >= 2 && spec.Data.Events == nil {
		f.steady, err = f.record.parse(defaultUpdates)
	}
	return err
}

// updates returns the spec.updates of a link and its successors, or nil.
func (f *follower) updates(l *chain.Link) *job.Updates {
	if l.Steady && f.steady != nil {
		return f.steady.Spec.Updates
	}
	return f.job.Spec.Updates
}

func (f *follower) jobName(l *chain.Link) string { return f.job.Metadata.Name + "-" + l.Name() }

// setLinks is the write that changes links of the chain.
func (m *Manager) setLinks(f *follower, changed []chain.Link) *Write {
	if len(changed) == 0 {
		return nil
	}
	return m.changeLinks(f, changed, nil)
}

// changeLinks is setLinks that also removes some.
func (m *Manager) changeLinks(f *follower, changed, removed []chain.Link) *Write {
	w := &Write{}
	for _, link := range removed {
		w.Ops = append(w.Ops, store.Delete(m.keys.linkKey(link)))
	}
	for _, link := range changed {
		w.Ops = append(w.Ops, m.keys.link(link))
	}
	w.Apply = func() {
		f.chain = f.chain.Apply(changed).Without(removed)
		f.version++
		f.fresh, f.tidied, f.listed = true, false, false
	}
	return w
}

// ended is the write after the job of the link under way has ended; nil: it goes on.
func (m *Manager) ended(f *follower, jobs Jobs) *Write {
	link := f.chain.Active()
	f.queued = nil
	if link == nil || link.Orphan() {
		return nil
	}
	e := jobs.Numbered(link.JobNumber)
	if e != nil && !e.ended() {
		if e.GetPhase() == proto.Phase_PHASE_PENDING {
			f.queued = link.Files
		}
		return nil
	}
	var changed []chain.Link
	switch {
	case e == nil:
		changed = f.chain.Interrupted("its job is gone", false)
	case e.GetPhase() == proto.Phase_PHASE_CANCELLED:
		changed = f.chain.Cancelled()
	case e.GetPhase() == proto.Phase_PHASE_FAILED && faultsContent(e, link.Files):
		changed = f.chain.Failed(e.GetError(), true)
	case e.GetPhase() == proto.Phase_PHASE_FAILED:
		changed = f.chain.Interrupted(e.GetError(), e.GetErrorIsInput())
	case e.Checkpoint == "":
		changed = f.chain.Interrupted("its job has made no checkpoint of the model", false)
	case f.judged.job != link.JobNumber:
		return nil // the gate comes first
	case f.judged.damage != nil:
		changed = f.chain.Interrupted(f.judged.damage.Error(), false)
	case f.judged.rejection != nil:
		changed = f.chain.Rejected(*f.judged.rejection)
		for _, file := range changed[0].Files {
			if file.HeldBack != "" {
				m.Log.Error("the publishing gate holds a file back", "file", file.Name, "job", link.Job, "reason", file.HeldBack)
			}
		}
	default:
		changed = f.chain.Done(e.GetModelHash(), e.Checkpoint)
		changed[0].Age = f.judged.age
	}
	if to := changed[0]; to.State != chain.Trained {
		if f.failed = time.Now(); to.Once {
			f.notBefore = time.Now().Add(TroublePause) // what was missing may come back
		}
		m.Log.Error("files are not trained on", "job", link.Job, "files", len(link.Files), "now", to.State, "error", to.Why)
	}
	return m.setLinks(f, changed)
}
