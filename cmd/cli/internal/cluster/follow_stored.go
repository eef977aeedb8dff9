package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/publish"
	"github.com/fathom-train/fathom/worker/trained"
)

// correctionCommand is followCommand for a request that can also wait in the model store.
func correctionCommand(a *app.App, use, short string, args cobra.PositionalArgs, request func([]string) *proto.FollowRequest) *cobra.Command {
	cmd := followCommand(a, use, short, args, func(_ *proto.Follower, args []string) (*proto.FollowRequest, error) { return request(args), nil })
	workdir := cmd.Flags().String("workdir", "", "working directory or model store of the follower, which then need not be running")
	cmd.MarkFlagsMutuallyExclusive("workdir", "coordinator")
	askCluster := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("workdir") {
			return askCluster(cmd, args)
		}
		f, err := storedFollower(cmd.Context(), *workdir)
		if err != nil {
			return err
		}
		if err := publish.Correct(cmd.Context(), f.GetModels(), request(args)); err != nil {
			return err
		}
		fmt.Fprintf(a.Err, "%s: noted in %s; the follower carries it out when it runs next, or now if it is running\n", f.GetName(), text.Line(f.GetModels()))
		if cmd.Flag("output").Value.String() != string(app.OutputJSON) {
			return nil
		}
		if f, err = storedFollower(cmd.Context(), *workdir); err != nil {
			return err
		}
		return printFollower(a, app.OutputJSON, f, *workdir)
	}
	return cmd
}

// storedFollower reads a follower from its model store, which is named by itself or by the working directory.
func storedFollower(ctx context.Context, location string) (*proto.Follower, error) {
	stores, err := storesAt(location)
	if err != nil {
		return nil, err
	}
	for _, store := range stores {
		if f, err := publish.Followed(ctx, store); f != nil || err != nil {
			return f, err
		}
	}
	return nil, fault.Input(fmt.Errorf("%s has no files of a follower: name the working directory of fathom run --follow, or the store that it publishes to", text.Line(location)))
}

// storesAt returns the places where the model store may be, the most likely one first.
func storesAt(location string) (stores []string, err error) {
	if bucket.IsURL(location) {
		return []string{location}, nil
	}
	dir, err := filepath.Abs(location)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fault.Input(fmt.Errorf("%q is neither a directory nor one of the commands back, leave-out, retry and stop", location))
	}
	started, err := shortjob.ReadFollowed(dir)
	if err != nil {
		return nil, err
	}
	// The store of a copy is its own, and not the original's.
	if started.Publish != "" && !(started.Moved() && started.Publish == filepath.Join(started.Dir, trained.StoreDir)) {
		stores = append(stores, started.Publish)
	}
	return append(stores, filepath.Join(dir, trained.StoreDir), dir), nil
}
