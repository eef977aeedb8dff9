package trained

import (
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
)

// Promote makes a version the current one. If a follower has a stake in that, the version's line and the champion exchange their
// roles. Otherwise the version must not be older than the current one, whose data it would lack.
func (s Store) Promote(ctx context.Context, version string) error {
	name, err := s.usable(ctx, version)
	if err != nil {
		return err
	}
	challenger, err := artifact.LineOf(ctx, s.place, name)
	if err != nil {
		return err
	}
	var champion artifact.Line
	var replaced string
	var followed bool
	err = artifact.MoveNewest(ctx, s.place, func(current string) (_ string, err error) {
		replaced = current
		if champion, err = artifact.LineOf(ctx, s.place, current); err != nil {
			return "", err
		}
		if followed, err = anyFollowed(ctx, artifact.Line{Store: s.place}, champion, challenger); err != nil {
			return "", err
		}
		if (!followed || champion == challenger) && artifact.CompareModels(s.place, name, current) < 0 {
			return "", fault.Input(fmt.Errorf("version %s is older than the current version %s: withdraw that with fathom store back, or publish the run again", name, current))
		}
		if !followed {
			return name, artifact.JoinMainLine(ctx, s.place, name)
		}
		return name, artifact.Succeed(ctx, s.place, name, current)
	})
	if err != nil || !followed || champion == challenger {
		return err
	}
	// The roles are exchanged now. If the labels stay behind after a kill, each follower sets its own with its next model.
	if champion.Label != "" && challenger.Label != "" { // the main line gives the former champion's label back, and takes the new one's
		labels, err := artifact.Labels(ctx, s.place)
		if err != nil {
			return err
		}
		if err := artifact.SetLabel(ctx, s.place, challenger.Label, labels[champion.Label]); err != nil {
			return err
		}
	}
	return artifact.SetLabel(ctx, s.place, champion.Role(challenger), replaced)
}

// anyFollowed reports whether one of some lines belongs to a follower.
func anyFollowed(ctx context.Context, lines ...artifact.Line) (found bool, err error) {
	for _, line := range lines {
		followed, failure := line.Followed(ctx)
		found, err = found || followed, errors.Join(err, failure)
	}
	return found, err
}
