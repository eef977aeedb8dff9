package launch

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// told is a coordinator that knows what a test says.
type told struct {
	control.API
	phase  proto.Phase
	nodes  []*proto.NodeStatus
	groups []*proto.ShardRoute
}

func (c told) Status(context.Context, string) (*proto.JobStatus, error) {
	return &proto.JobStatus{Phase: c.phase}, nil
}
func (c told) Nodes(context.Context) ([]*proto.NodeStatus, error) { return c.nodes, nil }
func (c told) Groups(context.Context, string) (*proto.GroupsReply, error) {
	return &proto.GroupsReply{Shards: c.groups}, nil
}

func TestShardsServeWithALeaderAndAllMembers(t *testing.T) {
	members := []*proto.Member{{Node: "ps-0"}, {Node: "ps-1"}}
	both := []*proto.NodeStatus{{Node: "ps-0", Alive: true}, {Node: "ps-1", Alive: true}}
	for name, c := range map[string]struct {
		told
		want string
	}{
		"all are there":     {told{nodes: both, groups: []*proto.ShardRoute{{Leader: "ps-0", Members: members}}}, ""},
		"nobody leads":      {told{nodes: both, groups: []*proto.ShardRoute{{Shard: 3, Members: members}}}, "shard 3 has no leader"},
		"the leader is out": {told{nodes: both[1:], groups: []*proto.ShardRoute{{Leader: "ps-0", Members: members}}}, "shard 0 has no leader"},
		"a member is out":   {told{nodes: both[:1], groups: []*proto.ShardRoute{{Leader: "ps-0", Members: members}}}, "shard 0 waits for ps-1"},
		"nothing trains":    {told{phase: proto.Phase_PHASE_DONE, groups: []*proto.ShardRoute{{}}}, ""},
	} {
		if err := ShardsServe(t.Context(), c.told); (err == nil) != (c.want == "") || err != nil && err.Error() != c.want {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestServersGoOnlyWithoutShards(t *testing.T) {
	c := told{nodes: []*proto.NodeStatus{{Node: "a-ps-0", Role: "ps", Replicas: 4}, {Node: "a-ps-2", Role: "ps", Replicas: 1}, {Node: "a-ps-fast-0", Role: "ps", Pool: "fast", Replicas: 2}}}
	if err := mayGo(t.Context(), c, "a", map[string]int{"": 3, "fast": 1}); err != nil {
		t.Errorf("all stay: %v", err)
	}
	err := mayGo(t.Context(), c, "a", map[string]int{"": 2})
	var refused *Failure
	if !errors.As(err, &refused) || !refused.Input || !strings.Contains(refused.Text, "a-ps-2 still holds 1 shards") || !strings.Contains(refused.Text, "a-ps-fast-0 still holds 2") || strings.Contains(refused.Text, "a-ps-0 ") {
		t.Errorf("two go: %v", err)
	}
}
