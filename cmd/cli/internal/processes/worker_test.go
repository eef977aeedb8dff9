package processes

import (
	"context"
	"errors"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/worker"
)

type component func(ctx context.Context) error

func (r component) Run(ctx context.Context) error { return r(ctx) }

// An indexed Job of Kubernetes never again starts what ended with status 0.
func TestAWorkerThatIsStoppedIsNotDone(t *testing.T) {
	t.Parallel()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for name, c := range map[string]struct {
		counted bool
		ctx     context.Context
		err     error
		want    int
	}{
		"the job is done":                     {true, t.Context(), nil, app.ExitDone},
		"the job failed":                      {true, t.Context(), worker.ErrJobFailed, app.ExitInput},
		"the job failed, not by its input":    {true, t.Context(), worker.ErrRetryable, app.ExitTempFail},
		"stopped in a Job":                    {true, stopped, nil, exitTerminated},
		"stopped in a Job, with an error":     {true, stopped, context.Canceled, exitTerminated},
		"stopped in a Job, when it failed":    {true, stopped, worker.ErrJobFailed, app.ExitInput},
		"stopped elsewhere":                   {false, stopped, nil, app.ExitDone},
		"cannot continue, for another reason": {true, t.Context(), errors.New("no room"), app.ExitFailed},
	} {
		w := untilDone{component(func(context.Context) error { return c.err }), c.counted}
		if got := app.ExitCode(w.Run(c.ctx)); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
