package coordinator

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto"
)

// A job whose state this leader cannot load is set aside: its records stay as they are,
// the status names it with the reason, the servers keep its data, and the other jobs go
// on. The cause may simply be that this leader is an older version than the one that wrote
// the records, so a later leader that can load the job resumes it. Whether a job is aside is not
// stored: every leader finds out.

// setAside notes the first reason.
func (e *entry) setAside(why error) {
	e.aside = cmp.Or(e.aside, why)
}

// complete makes a job of what was read of it.
func (e *entry) complete() {
	if e.spec == nil || e.position == nil {
		e.setAside(errors.New("its spec or plan is missing from the store"))
	}
	if e.position == nil {
		e.name = fmt.Sprintf("job-%d", e.number)
		var header struct{ Metadata struct{ Name string } }
		if json.Unmarshal(e.spec, &header) == nil && header.Metadata.Name != "" {
			e.name = header.Metadata.Name
		}
		e.position = &position{status: &proto.JobStatus{Job: e.name}}
	}
	e.position.status.Scores = append(e.position.status.Scores, e.scores.all...)
	e.position.status.Parts = e.parts
	e.scores.all, e.parts = nil, nil
}

// started reports whether the servers may hold data of the job that are still needed. The
// phase of a position that cannot be read is none.
func (e *entry) started() bool {
	return !e.ended() && !e.released() && e.phase() != proto.Phase_PHASE_PENDING
}

// load makes a run of a job, or sets it aside and returns nil.
func (l *leader) load(e *entry) *run {
	if e.aside != nil {
		return nil
	}
	r, err := newRun(l, e)
	if err != nil {
		e.setAside(err)
		l.log.Error("a job is set aside: this coordinator cannot continue with it", "job", e.name, "error", err)
		return nil
	}
	return r
}

// chooseRun takes up the job that is under way, or else the last one that had groups,
// which are still hosted.
func (l *leader) chooseRun() {
	var last *entry // that has had groups
	for _, e := range l.entries {
		if e.started() && l.run == nil {
			l.run = l.load(e)
		}
		if (e.placement != nil || e.position.Placed) && (last == nil || e.position.Turn >= last.position.Turn) && (e.ended() || e.aside == nil) {
			last = e
		}
	}
	switch {
	case last == nil || !last.ended() || last.placement == nil:
	case l.run == nil:
		l.run = l.load(last)
	case l.run.placement == nil && last.unsaved():
		l.held = l.load(last)
	}
}

// keepsOthers reports whether the servers may hold data of a job besides those they are
// ordered to host.
func (l *leader) keepsOthers() bool {
	return slices.ContainsFunc(l.entries, func(e *entry) bool {
		own := l.run != nil && l.run.entry == e
		return !own && (e.started() || l.run == nil && e.aside != nil)
	})
}

// asideDetail is what the status says of such a job.
func (e *entry) asideDetail() string {
	return fmt.Sprintf("is set aside, because this coordinator cannot continue with it: %v. Its data are kept, and a coordinator that can takes it up again; fathom cancel %s gives it up", e.aside, e.name)
}

// tooLarge deals with a write of a job that the store refuses for its size: the job
// ends. If its end is too large as well, it is set aside.
func (l *leader) tooLarge(e *entry, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.active(); r != nil && r.entry == e && r.fault == nil {
		advice := ""
		if r.record != nil {
			advice = "; let the search try fewer candidates in all (spec.search.generations, spec.search.population)"
		}
		r.fail(true, "the job's state is %v%s", err, advice)
		return
	}
	e.setAside(err)
	if l.run != nil && l.run.entry == e {
		l.run = nil
	}
	l.log.Error("a job is set aside", "job", e.name, "error", err)
}
