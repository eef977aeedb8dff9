package follower

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/corrections"
	"github.com/fathom-train/fathom/proto"
)

func TestCorrectionsWaitInTheStore(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.arrive("2.csv")
		note := func(c corrections.Correction) error {
			return corrections.Add(t.Context(), w.dir, c, func(all []corrections.Correction) error {
				return CheckCorrections(t.Context(), w.dir, w.follower.job, all)
			})
		}
		if err := note(corrections.Correction{Retry: []string{"3.csv"}}); err == nil || !strings.Contains(err.Error(), "there is no file 3.csv") {
			t.Errorf("an unknown file gives %v", err)
		}
		w.must(note(corrections.Correction{LeaveOut: []string{"2.csv"}}))
		w.must(w.restart())
		if told := w.pass(5 * time.Second); told.GetNewest() != "000001" || told.GetAside() != 1 {
			t.Errorf("after leave-out, it tells %v", told)
		}
		w.must(note(corrections.Correction{Retry: []string{"2.csv"}}))
		// This one was noted against an earlier state, and must not stop the follower.
		w.must(corrections.Add(t.Context(), w.dir, corrections.Correction{Retry: []string{"1.csv"}}, func([]corrections.Correction) error { return nil }))
		told := w.pass(5 * time.Second)
		if told.GetFiles() != 2 || slices.ContainsFunc(told.GetLinks(), func(l *proto.FollowLink) bool { return l.GetState() != "trained" }) {
			t.Errorf("after retry, it tells %v", told)
		}
		if waiting, err := corrections.Waiting(t.Context(), w.dir); len(waiting) > 0 || err != nil {
			t.Errorf("%v still wait (error: %v)", waiting, err)
		}
	})
}
