package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/cmd/internal/training/shortjob"
	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/publish"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
)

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
	if started.Publish != "" {
		stores = append(stores, started.Publish)
	}
	return append(stores, filepath.Join(dir, train.ModelsDir), dir), nil
}
