package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/reporting/follow"
	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/launch"
	"github.com/fathom-train/fathom/deploy/manifest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
)

// addForPods is add for the commands that render pods. They publish any job, and their coordinators look --from up.
func (f *jobFlags) addForPods(cmd *cobra.Command) {
	f.add(cmd, "URL of the model to warm-start from: a checkpoint, an artifact or a model store", publishesJobs)
	f.addForce(cmd)
}

// checkForPods is check for those commands.
func (f *jobFlags) checkForPods(cmd *cobra.Command) error {
	if err := f.checkOnly(cmd, "new-only"); err != nil {
		return err
	}
	inBucket := func(location, need string) error {
		if at, err := bucket.Parse(location); err != nil || at.Scheme == "file" {
			return fault.Input(errors.Join(errors.New(need+" such as s3://models/clicks: pods have no directory in common"), err))
		}
		return nil
	}
	if cmd.Flags().Changed("from") {
		if err := inBucket(f.from, "--from needs the URL of a model in a bucket,"); err != nil {
			return err
		}
	}
	switch {
	case f.follow:
		return inBucket(f.publish, "--follow needs --publish URL, a bucket for the models")
	case cmd.Flags().Changed("publish"):
		return inBucket(f.publish, "--publish needs the URL of a bucket,")
	case cmd.Flags().Changed("keep-models"):
		return fault.Input(errors.New("--keep-models needs --publish"))
	case f.force:
		return fault.Input(errors.New("--force-publish needs --publish"))
	}
	return nil
}

// jobForPods resolves a job, and adds to what the pods need where its model goes and whether its files are followed.
func (a *app) jobForPods(cmd *cobra.Command, path string, text []byte, f *jobFlags, m *manifestFlags) (what *proto.FollowJob, j *job.Job, err error) {
	if err := f.checkForPods(cmd); err != nil {
		return nil, nil, err
	}
	if f.follow {
		what, j, err = f.followText(path, text, f.settings(), false)
		m.o.Follow = &manifest.Follow{Text: string(what.GetText()), Sets: what.GetSets(), Models: what.GetModels(), Keep: f.keep, NewOnly: f.newOnly}
	} else {
		j, err = a.resolveForCluster(path, text, f.settings(), f.publish != "")
		if err == nil && f.publish != "" && len(j.Spec.Train.Seeds) > 0 {
			err = fault.Input(errors.New("--publish publishes one model: name one seed (train.seed)"))
		}
		m.o.Publish = manifest.Publish{Models: f.publish, Keep: f.keep, Force: f.force}
	}
	if err == nil {
		j, err = m.planShards(j, what)
	}
	return what, j, err
}

// attendFollower hands what is followed to a launched cluster, and reports what happens, if that is wanted, until
// nothing is followed any more.
func (a *app) attendFollower(ctx context.Context, c *launch.Cluster, name string, f *launchFlags) error {
	var events follow.Events
	begun := false
	waits := func(why error) {
		fmt.Fprintf(a.err, "%s: no progress is shown until a coordinator leads: %s\n", name, errorText(why))
	}
	return c.Attend(ctx, name, a.dial, waits, func(ctx context.Context, control client.API) error {
		if !begun {
			told, err := control.Follow(ctx, &proto.FollowRequest{Begin: f.what})
			if err != nil {
				return err
			}
			begun = true
			fmt.Fprintln(a.err, followLine(told))
		}
		if f.wait != waitDone {
			return nil
		}
		return a.tellEvents(ctx, control, &events, outputText)
	})
}
