package live

import (
	"context"
	"regexp"
	"slices"
	"strconv"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report"
)

// lookAtFollower notes the cluster's follower. Without an answer, the page keeps what was told last.
func (b *Board) lookAtFollower(ctx context.Context, c Coordinator) {
	f, err := c.Following(ctx)
	if err != nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !protobuf.Equal(f, b.follower) {
		b.follower = f
		b.change()
	}
}

// linkJob matches the name of a job on new files, which ends with the number of its link.
var linkJob = regexp.MustCompile(`^(.*)-(\d{6,})$`)

// phaseOf is the phase of a job for people. A job of a follower, which may be nil, is done only if its model is used.
func phaseOf(s *proto.JobStatus, f *proto.Follower) string {
	phase := report.Phase(s.GetPhase())
	name := linkJob.FindStringSubmatch(s.GetJob())
	if s.GetPhase() != proto.Phase_PHASE_DONE || name == nil || name[1] != f.GetName() {
		return phase
	}
	number, err := strconv.ParseUint(name[2], 10, 64)
	if err != nil {
		return phase
	}
	var later, files uint64
	for _, l := range f.GetLinks() {
		if l.GetNumber() == number {
			return linkPhase(l, phase)
		}
		if l.GetState() == "trained" {
			files += l.GetCount()
			if l.GetNumber() > number {
				later += l.GetCount()
			}
		}
	}
	if later == files && files < f.GetFiles() { // it is older than the links that were told
		return phase
	}
	return "not published" // its files have gone to another link
}

func linkPhase(l *proto.FollowLink, done string) string {
	switch {
	case l.GetState() == "trained" || l.GetState() == "training":
		return done
	case l.GetStateHash() != "":
		return "rolled back"
	case slices.ContainsFunc(l.GetFiles(), func(f *proto.FollowedFile) bool { return f.GetHeldBack() != "" }):
		return "held back"
	}
	return "not published"
}
