package coordinator

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// host is the leader as package follower sees it: its Cluster and, under mu, its Jobs.
type host struct{ l *leader }

// load sets up continuous training for a new leader.
func (h host) load(ctx context.Context, s *Service) (err error) {
	l, term := h.l, uint64(h.l.rights.Term())
	l.dispatcher = remote.Dispatcher{Runners: h.runners, Ordered: l.poke, Log: l.log, Rows: s.cfg.ChainedRows, Term: term, Elected: l.elected}
	if s.cfg.Storage != nil {
		s.cfg.Storage.SetDispatcher(&l.dispatcher)
	}
	l.publication = follower.Publication{Cluster: h, Storage: s.cfg.Storage, Log: l.log, Job: s.publishedJob, Written: s.written, Models: s.cfg.Publish, Term: term}
	l.publication.Options.JobFile = s.cfg.JobFile
	l.follower, err = follower.Load(ctx, follower.Config{Cluster: h, Storage: s.cfg.Storage, Dispatcher: &l.dispatcher, Log: l.log,
		Prefix: l.keys.cluster, Identity: l.identity, CheckpointDir: s.cfg.CheckpointDir, ChainedRows: s.cfg.ChainedRows, AwaitsFile: s.cfg.Follow != nil}, s.store)
	return err
}

func (w *write) exported() *follower.Write { return &follower.Write{Ops: w.ops, Apply: w.apply} }

func imported(w *follower.Write) *write {
	if w == nil {
		return nil
	}
	return &write{ops: w.Ops, apply: w.Apply}
}

func (h host) Commit(ctx context.Context, decide func(follower.Jobs) (*follower.Write, error)) error {
	return h.l.commit(ctx, func(time.Time) (*write, error) {
		w, err := decide(h)
		return imported(w), err
	})
}

func (h host) Admit(ctx context.Context, j *job.Job, snapshot []byte) (*follower.Admission, error) {
	a, err := h.l.admit(ctx, j, "")
	if err != nil {
		return nil, err
	}
	admitted := &follower.Admission{Submit: func(chained, resumes bool) (uint64, *follower.Write, error) {
		if a.resumes = resumes; chained {
			a.before.origin.Chained = true
		}
		a.Follows, a.snapshot = true, snapshot
		w, err := h.l.submit(a, time.Now())
		if err != nil {
			return 0, nil, err
		}
		return w.of.number, w.exported(), nil
	}}
	if a.before != nil {
		admitted.From, admitted.Location = a.before.source, a.before.origin.Location
		admitted.Unlearns = a.before.unlearns
	}
	return admitted, nil
}

func (h host) ReadModel(ctx context.Context, location string) (*checkpoint.Source, error) {
	_, of, err := h.l.readModel(ctx, location)
	return of, err
}

func (h host) Checkpoint(ctx context.Context, number uint64, dir string) (string, error) {
	h.l.mu.Lock()
	e := h.entry(number)
	h.l.mu.Unlock()
	info, err := h.l.checkpointLate(ctx, e, dir)
	return info.GetLocation(), err
}

func (h host) runners() (all []remote.Runner) {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	now := time.Now()
	for _, n := range slices.Concat(h.l.live(rolePS, now), h.l.live(roleWorker, now)) {
		if r := n.report.GetRemoteTask(); r != nil && !n.report.GetLeaving() {
			all = append(all, remote.Runner{Name: n.name, Worker: n.role == roleWorker, Incarnation: n.incarnation, Done: r.GetId(), Error: r.GetError(), Avoided: n.avoided(now)})
		}
	}
	return all
}

func (h host) entry(number uint64) *entry {
	return findFirst(h.l.entries, func(e *entry) bool { return e.number == number })
}

func (e *entry) exported() *follower.Job {
	if e == nil {
		return nil
	}
	j := &follower.Job{JobStatus: e.position.status, Number: e.number, Checkpoint: e.finalCheckpoint(), Runs: e.runs}
	if e.judging() {
		j.JobStatus = e.told()
	}
	if !e.position.Resumes {
		j.Data = e.position.Digest
	}
	return j
}

// runs are the folders of a job's checkpoints.
func (e *entry) runs() []string {
	all := e.ownRuns()
	if j, err := job.FromJSON(e.spec); err == nil && j.DataFolder() != "" { // a job that cannot be read has written nothing
		all = append(all, j.DataFolder())
	}
	for _, c := range e.position.status.GetCheckpoints() { // of the run that it has resumed, too
		_, name := checkpoint.Split(c.GetLocation(), 2)
		all = append(all, path.Dir(name))
	}
	return all
}

func (h host) Numbered(number uint64) *follower.Job { return h.entry(number).exported() }
func (h host) Named(name string) *follower.Job      { return h.l.find(name).exported() }
func (h host) ChainedTo() string                    { return h.l.chainedTo() }

func (h host) Needs(location string) bool { return h.l.needs(location) }

func (h host) Status(number uint64) (*proto.JobStatus, error) {
	l, e := h.l, h.entry(number)
	s := l.status(e, time.Now(), true)
	if l.run == nil || l.run.entry != e { // the status has the search only of the job on the servers
		r, err := newRun(l, e)
		if err != nil {
			return nil, err
		}
		s.Search = r.search.report()
	}
	return s, nil
}

func (h host) Cancel(number uint64) *follower.Write {
	return h.l.cancel(h.entry(number), time.Now(), "").exported()
}

func (h host) Forget(names map[string]bool) *follower.Write {
	l := h.l
	var old []*entry
	w := &follower.Write{Apply: func() {
		l.entries = slices.DeleteFunc(slices.Clone(l.entries), func(e *entry) bool { return slices.Contains(old, e) })
	}}
	for _, e := range l.entries {
		if names[e.name] && e.ended() && len(old) < removeMax && (l.run == nil || l.run.entry != e) {
			old = append(old, e)
			w.Ops = append(w.Ops, store.DeleteAll(l.keys.job(e.number)))
		}
	}
	if len(old) == 0 {
		return nil
	}
	return w
}

func (h host) Published(number uint64, at *proto.Publication) *follower.Write {
	return h.l.setPosition(h.entry(number), time.Now(), func(p *position) { p.status.Publication = at }).exported()
}

func (h host) Stranded(number uint64) bool {
	r := h.l.active()
	if r == nil || r.number != number || r.placement == nil {
		return false
	}
	return slices.ContainsFunc(r.placement.Shards, func(s shardPlacement) bool {
		failing := count(s.Members, func(m member) bool {
			n := h.l.nodes[m.Node]
			return n != nil && n.group(r.groupJob(), uint32(s.ID)).GetError() != ""
		})
		return 2*failing >= len(s.Members)
	})
}
