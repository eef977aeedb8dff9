package serve

import (
	"context"
	"errors"
	"io/fs"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
)

// awaitModels returns, with Config.Wait, when every source has a model, or a fault that waiting does not mend.
func (s *Server) awaitModels(ctx context.Context) error {
	if !s.Wait {
		return nil
	}
	for _, from := range s.Models {
		for told := ""; ; {
			_, err := artifact.Locate(ctx, from.Location)
			// S3 refuses a missing object to those who may not list.
			if !errors.Is(err, artifact.ErrNone) && !errors.Is(err, fs.ErrNotExist) && !bucket.Passing(err, bucket.IsURL(from.Location)) {
				break
			}
			if err.Error() != told {
				told = err.Error()
				s.Log.Info("the server waits for its first model", "reason", told)
			}
			if !ctxtime.Sleep(ctx, lookEvery) {
				return context.Cause(ctx)
			}
		}
	}
	return nil
}
