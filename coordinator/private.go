package coordinator

import (
	"context"
	"fmt"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/coordinator/internal/redact"
	"github.com/fathom-train/fathom/proto"
)

// shownTo returns an answer about the data of an owner as the caller may see it. The owner is empty if only admins may see them.
func shownTo[M pb.Message](ctx context.Context, owner string, answer M) M {
	if callerOf(ctx).SeesData(owner) {
		return answer
	}
	answer = pb.CloneOf(answer) // it may share parts with the leader's state
	redact.Message(answer.ProtoReflect())
	return answer
}

// followerShownTo is shownTo for the follower, whose history is JSON and says why days have failed.
func followerShownTo(ctx context.Context, f *proto.Follower) (*proto.Follower, error) {
	f = shownTo(ctx, "", f)
	if callerOf(ctx).SeesData("") || len(f.GetHistory()) == 0 {
		return f, nil
	}
	var err error
	if f.History, err = redact.JSON(f.GetHistory()); err != nil {
		return nil, fmt.Errorf("the follower's history: %w", err)
	}
	return f, nil
}
