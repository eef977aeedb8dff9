package follower

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
)

// A follower trains once on every new file of a job. It runs a chain of ordinary jobs, each of which
// warm-starts from the previous model (spec.from). Package chain decides which files a job gets. That
// decision is stored in the same write as the job, so a file is in exactly one job whichever process
// dies. Only the leader acts, in a goroutine of its own, because object stores may be slow to answer.

// ModelsMax is how many models a follower keeps at most.
const ModelsMax = 50

// record is what is followed, the record follow/job.
type record struct {
	// Text is that of a job file, changed by Sets.
	File string   `json:"file"`
	Text string   `json:"text"`
	Sets []string `json:"sets,omitempty"`
	// Models is the location of the artifact.Line that the models go to, and Keep how many stay there.
	Models string `json:"models"`
	Keep   int    `json:"keep"`
	// Adopted is the digest of the list that another cluster had left there, which this one may replace.
	Adopted string `json:"adopted,omitempty"`
	// Edited is the number of the last link that was made under another job. Its failures say nothing about this one.
	Edited uint64 `json:"edited,omitempty"`
	// Shards replaces the job file's number since a job was resharded; 0: none was. The manager's mutex guards it.
	Shards int `json:"shards,omitempty"`
}

// follower is what the manager knows of the files it follows. The manager's mutex guards it, unless a step's struct says otherwise.
type follower struct {
	// What is stored, and what follows from that. Each is replaced as a whole.
	record record
	source *job.Source
	job    *job.Job // as the record has it: the pattern of all that follow
	steady *job.Job // the same with the default of spec.updates, if that applies
	chain  chain.Chain
	// checkpointDir has the checkpoints of its jobs.
	checkpointDir string
	// version counts the changes of the chain and the record.
	version int
	// aside is why this coordinator cannot go on with it; nil: it can.
	aside error

	// How far the model store is known to agree with the chain. Most steps wait for that.
	listed    bool   // the list beside the models is that of this version
	published uint64 // the number of the model that the pointer or the label names
	// static is the current model as of then, if that was trained once and promoted over the main line's. Otherwise it is empty.
	static string

	// trouble is what the last round of tendFollower has ended with.
	trouble trouble

	// What each step remembers. None of it is stored: a new leader begins without it, and at most repeats some work.
	judgement  judgement
	history    historyKept
	integrity  integrity
	arrivals   arrivals
	decided    decided
	comparison comparison
	backlog    backlog
	intake     intake
	oldModels  oldModels
	catchingUp catchingUp
	run        followerRun

	// Only Run uses the rest. These are the numbers of the heads for which the steps of maintenance were last done.
	merged, spared, folded uint64
	mergeTrouble           trouble
	// repaired is when the published models were last checked.
	repaired time.Time
	// notDue is one more than the version at which no retraining was due, and 0 before the first check.
	notDue int
}

// keepDefault is how many models stay.
const keepDefault = 7

// keys names the records of a cluster's follower.
type keys struct{ cluster string }

func (k keys) followed() string   { return k.cluster + "/followed" }
func (k keys) jobFile() string    { return k.cluster + "/followed-file" }
func (k keys) follow() string     { return k.cluster + "/follow/" }
func (k keys) followJob() string  { return k.follow() + "job" }
func (k keys) followLink() string { return k.follow() + "links/" }
func (k keys) followPart() string { return k.follow() + "parts/" }

func (k keys) linkKey(l chain.Link) string { return fmt.Sprintf("%s%016d", k.followLink(), l.Number) }

// loadFollower reads what is followed; nil: nothing is.
func (m *Manager) loadFollower(ctx context.Context, s store.Store) (*follower, error) {
	stored, err := s.Range(ctx, m.keys.follow())
	if err != nil {
		return nil, fmt.Errorf("load what is followed: %w", err)
	}
	parts := map[string][]byte{}
	for _, e := range stored {
		if name, ok := strings.CutPrefix(e.Key, m.keys.followPart()); ok {
			parts[name] = e.Value
			m.parts[name] = true
		}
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
		link, err := chain.Decode(e.Value, parts)
		if err != nil && f.aside == nil {
			f.aside = fmt.Errorf("record %s: %w", e.Key, err)
		}
		links = append(links, link)
	}
	f.chain = f.chain.Apply(links)
	f.run.firstLink = f.chain.Open()
	if f.aside != nil {
		m.Log.Error("no files are followed: this coordinator cannot continue with it", "error", f.aside)
	}
	return f, nil
}

func (f *follower) decode(value []byte) error {
	if err := json.Unmarshal(value, &f.record); err != nil {
		return err
	}
	f.arrivals.settling.Time = settlingTime
	f.oldModels.inUse = map[uint64]uint64{}
	f.intake.lastFailure = time.Now()
	return f.readJob()
}

// updates returns the spec.updates of a link and its successors, or nil.
func (f *follower) updates(l *chain.Link) *job.Updates {
	if l.Steady && f.steady != nil {
		return f.steady.Spec.Updates
	}
	return f.job.Spec.Updates
}

// line is where the follower publishes. Its own files are at record.Models, and its models in the line's store.
func (f *follower) line() artifact.Line { return artifact.LineAt(f.record.Models) }

func (f *follower) jobName(l *chain.Link) string { return f.job.Metadata.Name + "-" + l.Name() }

// chainOf returns the follower's chain as it is now.
func (m *Manager) chainOf(f *follower) chain.Chain {
	m.mu.Lock()
	defer m.mu.Unlock()
	return f.chain
}

// publishedSince returns the head if it is published, and is not the one that some step has been done for. Otherwise it is nil.
func (f *follower) publishedSince(all chain.Chain, done uint64) *chain.Link {
	if head := all.Head(); head != nil && head.Number == f.published && head.Number != done {
		return head
	}
	return nil
}

// setLinks is the write that changes links of the chain.
func (m *Manager) setLinks(f *follower, changed []chain.Link) *Write {
	if len(changed) == 0 {
		return nil
	}
	return m.changeLinks(f, changed, nil)
}

// amend changes the link with a number as it is now, unless that or the follower has gone.
func (m *Manager) amend(ctx context.Context, f *follower, number uint64, change func(*chain.Link)) error {
	return m.commit(ctx, func(Jobs) (*Write, error) {
		at := slices.IndexFunc(f.chain, func(l chain.Link) bool { return l.Number == number })
		if f != m.follower || at < 0 {
			return nil, nil
		}
		link := f.chain[at]
		change(&link)
		return m.setLinks(f, []chain.Link{link}), nil
	})
}

// changeLinks is setLinks that also removes some.
func (m *Manager) changeLinks(f *follower, changed, removed []chain.Link) *Write {
	w := m.putLinks(changed)
	for _, link := range removed {
		w.Ops = append(w.Ops, store.Delete(m.keys.linkKey(link)))
	}
	w.Apply = func() {
		f.chain = f.chain.Apply(changed).Without(removed)
		f.version++
		f.listed = false
		f.arrivals.unhandled = true
		f.oldModels.done = false
	}
	return w
}

// putLinks is the write that only stores some links.
func (m *Manager) putLinks(links []chain.Link) *Write {
	w := &Write{Apply: func() {}, parts: map[string][]byte{}}
	for _, link := range links {
		record, parts := link.Encode()
		w.Ops = append(w.Ops, store.Put(m.keys.linkKey(link), record))
		maps.Copy(w.parts, parts)
	}
	return w
}
