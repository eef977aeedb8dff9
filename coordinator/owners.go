package coordinator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// A job belongs to the name in the certificate that has submitted it. Those of a follower, of a coordinator's own flags and
// of a cluster without certificates belong to nobody, and only admins control them.

// callerOf has no name and no role in a cluster without certificates.
func callerOf(ctx context.Context) identity.Identity {
	who, _ := identity.Caller(ctx)
	return who
}

// named returns the job that somebody means by NAME or OWNER/NAME, or nil. A colleague's job never hides one's own. Without a
// name it is the newest job, and for a submitter their own newest.
func (l *leader) named(who identity.Identity, name string) *entry {
	owner, plain, qualified := strings.Cut(name, "/")
	for _, e := range slices.Backward(l.entries) {
		switch of := e.submitted.Owner; {
		case qualified && e.name == plain && of == owner,
			e.name == name && (of == who.Name || of == ""),
			name == "" && who.Role == identity.Submitter && of == who.Name:
			return e
		}
	}
	return l.find(name)
}

// namesakes lists the other people who have a job of the same name.
func (l *leader) namesakes(name, owner string) (owners []string) {
	for _, e := range l.entries {
		if of := e.submitted.Owner; e.name == name && of != owner && of != "" && !slices.Contains(owners, of) {
			owners = append(owners, of)
		}
	}
	return owners
}

// statusFor is status with what keeps the caller from taking one person's job for another's, and without others' data.
func (l *leader) statusFor(ctx context.Context, e *entry, now time.Time, withSpec bool) *proto.JobStatus {
	s := l.status(e, now, withSpec)
	s.Foreign = s.GetOwner() != "" && s.GetOwner() != callerOf(ctx).Name
	s.Namesakes = l.namesakes(e.name, s.GetOwner())
	return shownTo(ctx, s.GetOwner(), s)
}

// mayControl fails unless the caller may cancel, reshard or checkpoint a job.
func mayControl(ctx context.Context, e *entry) error {
	who := callerOf(ctx)
	if who.Role != identity.Submitter || who.Name == e.submitted.Owner {
		return nil
	}
	return status.Errorf(codes.PermissionDenied, "%s is not yours, and a submitter controls only their own jobs: ask its owner or an admin", e.called())
}

// called names a job with its owner.
func (e *entry) called() string {
	if e.submitted.Owner == "" {
		return "job " + e.name
	}
	return fmt.Sprintf("job %s of %s", e.name, e.submitted.Owner)
}

// checkName keeps a submitter from the names of others' jobs, and from those that the follower will need.
func (l *leader) checkName(who identity.Identity, name string) error {
	if who.Role != identity.Submitter {
		return nil
	}
	if e := l.named(who, name); e != nil && e.submitted.Owner != who.Name {
		return status.Errorf(codes.AlreadyExists, "%s has that name already: %s", e.called(), otherName)
	}
	if l.follows(&entry{name: name}) || name == l.follower.Name() {
		return status.Errorf(codes.AlreadyExists, "names that begin with %s are the follower's: %s", l.follower.Name(), otherName)
	}
	return nil
}

const otherName = "choose another name with --set metadata.name=NAME"
