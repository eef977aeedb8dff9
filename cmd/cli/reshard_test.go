package cli

import (
	"context"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
)

// Reshard accepts every request. The statuses of fakeControl say what becomes of it.
func (f *fakeControl) Reshard(_ context.Context, job string, shards int) (*proto.JobStatus, error) {
	return &proto.JobStatus{Job: "a", Phase: proto.Phase_PHASE_TRAINING, Resharding: &proto.Resharding{From: 4, To: uint32(shards)}}, nil
}

func TestReshardTellsWhatCameOfIt(t *testing.T) {
	status := func(phase proto.Phase, r *proto.Resharding) *fakeControl {
		r.From = 4
		return &fakeControl{watched: []*proto.JobStatus{{Job: "a", Phase: phase, Resharding: r}}}
	}
	done := &proto.Resharding{State: proto.Resharding_STATE_DONE, To: 8, Step: 17}
	for _, c := range []struct {
		control *fakeControl
		flag    string
		code    int
		want    string
	}{
		{status(proto.Phase_PHASE_TRAINING, done), "--wait", app.ExitDone, "job a has changed from 4 to 8 shards at step 17\n"},
		{status(proto.Phase_PHASE_TRAINING, done), "-ojson", app.ExitDone, `"step": 17`},
		{status(proto.Phase_PHASE_TRAINING, done), "--wait=false", app.ExitDone, "job a will change from 4 to 8 shards\n"},
		{status(proto.Phase_PHASE_TRAINING, done), "--shards=0", app.ExitInput, "want 1 to 1024"},
		{status(proto.Phase_PHASE_TRAINING, done), "--shards=9", app.ExitFailed, "no longer to have 9 shards"},
		{status(proto.Phase_PHASE_DONE, &proto.Resharding{To: 8}), "--wait", app.ExitFailed, "has ended before it was resharded"},
		{status(proto.Phase_PHASE_TRAINING, &proto.Resharding{State: proto.Resharding_STATE_FAILED, To: 8, Error: "no room"}), "--wait", app.ExitFailed, "keeps its 4 shards and does not change to 8: no room"},
	} {
		code, out, errs := command(t, c.control, "reshard", "--coordinator", "127.0.0.1:1", "--insecure", "--shards", "8", c.flag)
		want(t, code, c.code, out+errs, c.want)
	}

	k := newKube(t)
	k.control = status(proto.Phase_PHASE_TRAINING, done)
	k.launch("--wait", "false")
	code, out, errs := k.run("reshard", "--on", "kubernetes", "--shards", "8")
	want(t, code, app.ExitDone, out+errs, "has changed from 4 to 8 shards")
}
