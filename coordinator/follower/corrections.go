package follower

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower/corrections"
	"github.com/fathom-train/fathom/proto/job"
)

// CheckCorrections returns why the follower of a store would refuse the last of some corrections. j stands for its job.
func CheckCorrections(ctx context.Context, models string, j *job.Job, all []corrections.Correction) error {
	list, err := readList(ctx, models)
	if list == nil {
		return err
	}
	f := &follower{record: record{Keep: ModelsMax}, job: j, chain: list.Links}
	for _, c := range all {
		changed, refused := f.correct(c.Request())
		f.chain = f.chain.Apply(changed)
		err = refused
	}
	return err
}

// carryOutCorrections asks the store as often as for new files. Each is dropped before the next one or any job begins, so a crash
// repeats only the last one, which changes no model.
func (m *Manager) carryOutCorrections(ctx context.Context, f *follower) error {
	if time.Now().Before(f.arrivals.next) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	waiting, err := corrections.Waiting(ctx, f.record.Models)
	for i := 0; i < len(waiting) && err == nil; i++ {
		if _, err = m.Follow(ctx, waiting[i].Request()); status.Code(err) == codes.InvalidArgument {
			m.Log.Warn("a correction no longer applies", "correction", waiting[i].String(), "error", err)
		} else if err != nil {
			return fmt.Errorf("%s: %w", waiting[i], err)
		}
		err = corrections.DropFirst(ctx, f.record.Models)
	}
	return err
}
