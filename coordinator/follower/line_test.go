package follower

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

func TestAPromotedModelThatNobodyUpdatesAsksForAPerson(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		canary := artifact.Line{Store: w.dir, Label: "canary"}
		w.must(canary.Add(t.Context(), "000001"))
		w.must(checkpoint.WriteFileAt(t.Context(), w.dir, artifact.NewestName, []byte("000001\n")))
		for ahead := 1; ahead <= timespan.LastingPeriods+1; ahead++ {
			w.arrive(fmt.Sprintf("%d.csv", ahead+1))
			stuck := strings.Join(w.follower.stuck(), "\n")
			if strings.Contains(stuck, "000001 was trained once") != (ahead > timespan.LastingPeriods) {
				t.Errorf("%d models ahead: %q", ahead, stuck)
			}
		}
		w.must(checkpoint.WriteFileAt(t.Context(), canary.Location(), ListName, []byte("{}")))
		w.arrive("9.csv")
		if stuck := w.follower.stuck(); len(stuck) > 0 {
			t.Errorf("once a follower updates it: %q", stuck)
		}
	})
}

func TestAChallengerNeedsAChampion(t *testing.T) {
	err := checkLine(t.Context(), artifact.Line{Store: t.TempDir(), Label: "canary"}, new(job.Job))
	if err == nil || !strings.Contains(err.Error(), "without a label first") {
		t.Errorf("in an empty store: %v", err)
	}
}
