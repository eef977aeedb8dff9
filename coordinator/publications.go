package coordinator

import (
	"cmp"
	"context"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
)

// unpublished reports whether a job was submitted with a model store, which has yet to take or to refuse its model.
func (e *entry) unpublished() bool {
	return e.submitted.Publish != "" && e.position.status.GetPublication() == nil && (!e.ended() || e.phase() == proto.Phase_PHASE_DONE)
}

// tendPublications begins to publish such jobs, one at a time for each store. The caller holds mu.
func (l *leader) tendPublications(ctx context.Context) {
	for _, e := range l.entries {
		if !e.unpublished() || e.publication != nil || e.phase() == proto.Phase_PHASE_PENDING || e.aside != nil || l.cfg.Storage == nil {
			continue
		}
		if slices.ContainsFunc(l.entries, func(o *entry) bool {
			return o.publication != nil && o.ended() && o.submitted.Publish == e.submitted.Publish
		}) {
			continue
		}
		p := &follower.Publication{Cluster: host{l}, Storage: l.cfg.Storage, Log: l.log, Term: uint64(l.rights.Term()),
			Job: e.name, Number: e.number, Models: e.submitted.Publish, Written: e.submitted.Written, Options: e.submitted.PublishOptions}
		e.publication = p
		l.side.Go(func() {
			p.Run(e.confined(ctx))
			l.mu.Lock()
			defer l.mu.Unlock()
			e.publication = nil
		})
	}
}

// publicationOf is how far the publishing of a job is; nil: nobody has asked for it.
func (l *leader) publicationOf(e *entry) *proto.Publication {
	if e.unpublished() && e.publication == nil {
		return &proto.Publication{Models: e.submitted.Publish}
	}
	return cmp.Or(e.publication, &l.publication).Of(e.number, e.position.status)
}
