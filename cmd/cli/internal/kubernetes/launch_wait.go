package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
)

// await shows the pods until they are ready and, if that is wanted, the job until
// it has ended.
func await(ctx context.Context, a *app.App, c *launch.Cluster, j *job.Job, f *launchFlags) error {
	name := j.Metadata.Name
	if f.wait == waitNot {
		return attendFollower(ctx, a, c, name, f)
	}
	t := newPodTable(a.Err, a.Now)
	var last launch.State
	show := func(s launch.State) { last = s; t.show(s) }
	err := c.WaitReady(ctx, name, f.timeout, show)
	t.close()
	if err == nil {
		err = warnOfNodes(ctx, a, c, name, last)
	}
	switch {
	case err != nil:
		return err
	case f.Launch.Follow:
		return attendFollower(ctx, a, c, name, f)
	case f.wait == waitReady:
		tellLater(a, f)
		return nil
	case last.Suspended && f.Launch.Publish != "":
		return app.WithExitCode(fmt.Errorf("job %s is suspended, so its model is not published; fathom resume continues", name), app.ExitTempFail)
	case last.Suspended:
		fmt.Fprintf(a.Err, "job %s is suspended; fathom resume continues\n", name)
		return nil
	}
	var done *proto.JobStatus
	err = c.Follow(ctx, j, f.timeout, a.Dial, func(why error) {
		if app.RPCStatus(why).Code() == codes.FailedPrecondition {
			fmt.Fprintf(a.Err, "%s: waits for its storage: %s\n", name, app.ErrorText(why))
			return
		}
		fmt.Fprintf(a.Err, "no progress is shown until a coordinator leads: %s\n", app.ErrorText(why))
	}, func(ctx context.Context, control control.API) (err error) {
		p := progress.New(a.Err, false, a.Now)
		defer p.Close()
		done, err = train.Follow(ctx, control, name, p)
		return err
	})
	if errors.Is(err, launch.ErrRefused) && f.Launch.Publish != "" {
		return fmt.Errorf("the cluster trains and publishes, but no coordinator may be asked whether it succeeds (--wait ready does without that): %w", err)
	}
	if errors.Is(err, launch.ErrRefused) {
		// Who may not read the admin's secret, or not reach pods, still sees how they are.
		fmt.Fprintf(a.Err, "no progress is shown: %s\n", app.ErrorText(err))
		if err := c.WaitDone(ctx, name, show); err != nil {
			return err
		}
		fmt.Fprintf(a.Err, "job %s has ended; its result is for those who may ask the coordinator: fathom watch %s --on kubernetes\n", name, name)
		return nil
	}
	if err != nil {
		return err
	}
	if restored := done.GetRestoredFrom(); restored != "" {
		fmt.Fprintf(a.Err, "%s: continued from the checkpoint %s\n", name, text.Line(restored))
	}
	return handOver(ctx, a, c, done, j.Spec.Cluster.OutageLimit(), f)
}

// podTable shows how the pods of a job are: in place on a terminal, otherwise a
// line whenever something has changed.
type podTable struct {
	w      io.Writer
	now    func() time.Time
	screen *progress.Screen // nil: no terminal
	last   string
	told   map[string]bool // what was said in full
}

func newPodTable(w io.Writer, now func() time.Time) *podTable {
	return &podTable{w: w, now: now, screen: progress.NewScreen(w), told: map[string]bool{}}
}

func (t *podTable) show(s launch.State) {
	if t.screen == nil {
		t.showLine(s)
		return
	}
	t.screen.Draw(nil, cluster.PodLines(s))
}

// showLine writes a line if something has changed. Why a pod is not ready may be
// long, and the others change meanwhile: it is told in full once.
func (t *podTable) showLine(s launch.State) {
	var short, full []string
	for _, c := range s.Components {
		part := fmt.Sprintf("%s %d/%d", c.Label(), c.Ready, c.Want)
		if c.Text == "ready" || c.Text == "starting" {
			short, full = append(short, part), append(full, part)
			continue
		}
		brief, why := c.Text, ""
		if pod, reason, found := strings.Cut(c.Text, ": "); found {
			reason, why, _ = strings.Cut(reason, ": ")
			brief = pod + ": " + reason
		}
		short = append(short, part+" "+brief)
		if why != "" && !t.told[why] {
			t.told[why] = true
			brief = c.Text
		}
		full = append(full, part+" "+brief)
	}
	if line := strings.Join(short, ", "); line != t.last {
		fmt.Fprintf(t.w, "%s %s\n", t.now().Format(time.TimeOnly), text.Line(strings.Join(full, ", ")))
		t.last = line
	}
}

// close leaves what is shown on the screen.
func (t *podTable) close() {
	if t.screen != nil {
		t.screen.Leave()
	}
}
