package continuous

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/proto"
)

func TestALateErrandGoesToAnotherNode(t *testing.T) {
	for _, sound := range []string{"a", "b", "c"} {
		synctest.Test(t, func(t *testing.T) {
			e, began := &Errands{Log: slog.New(slog.DiscardHandler)}, time.Now()
			e.Runners = func() (all []Runner) {
				for _, name := range []string{"a", "b", "c"} {
					if all = append(all, Runner{Name: name}); name == sound && time.Since(began) > 90*time.Second { // slow, but not stuck
						all[len(all)-1].Done = e.Of(name).GetId()
					}
				}
				return all
			}
			if err := e.run(t.Context(), &proto.Errand{}, time.Minute); err != nil || e.last != sound || time.Since(began) > 4*time.Minute || e.Of("a") != nil {
				t.Errorf("only %s works: %s has done it after %v: %v", sound, e.last, time.Since(began), err)
			}
		})
	}
}
