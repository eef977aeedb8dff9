package remote

import (
	"log/slog"
	"sync"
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

func TestErrandsAreSharedAndALostNodeCostsOnlyItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, began := &Errands{Log: slog.New(slog.DiscardHandler)}, time.Now()
		var mu sync.Mutex
		since, begun := map[string]time.Time{}, map[string]int{}
		e.Runners = func() (all []Runner) {
			mu.Lock()
			defer mu.Unlock()
			for _, name := range []string{"a", "b", "c"} {
				if name == "c" && time.Since(began) > 30*time.Second {
					continue
				}
				r, order := Runner{Name: name}, e.Of(name)
				if _, known := since[order.GetId()]; !known && order != nil {
					since[order.GetId()] = time.Now()
					begun[order.GetName()]++
				}
				if order != nil && time.Since(since[order.GetId()]) >= time.Minute {
					r.Done = order.GetId()
				}
				all = append(all, r)
			}
			return all
		}
		var orders []*proto.Errand
		for _, name := range "123456" {
			orders = append(orders, &proto.Errand{Name: string(name)})
		}
		err := e.runAll(t.Context(), orders, time.Hour, func() {})
		if took := time.Since(began); err != nil || len(since) != 7 || len(begun) != 6 || took > 3*time.Minute+time.Second {
			t.Errorf("after %v, the errands were begun so often: %v: %v", took, begun, err)
		}
	})
}

func TestASickNodeDoesNotUseUpTheTriesWhileTheOthersAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Errands{Log: slog.New(slog.DiscardHandler)}
		e.Runners = func() []Runner {
			return []Runner{{Name: "sick", Done: e.Of("sick").GetId(), Error: "no space left on device"}, {Name: "sound", Done: e.Of("sound").GetId()}}
		}
		e.orders.Store("sound", &proto.Errand{Id: "of somebody else"})
		time.AfterFunc(time.Minute, func() { e.orders.Delete("sound") })
		if err := e.run(t.Context(), &proto.Errand{}, time.Minute); err != nil {
			t.Error(err)
		}
	})
}
