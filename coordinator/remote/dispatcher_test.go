package remote

import (
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/proto"
)

func TestALateRemoteTaskGoesToAnotherNode(t *testing.T) {
	for _, sound := range []string{"a", "b", "c"} {
		synctest.Test(t, func(t *testing.T) {
			d, began := &Dispatcher{Log: slog.New(slog.DiscardHandler)}, time.Now()
			d.Runners = func() (all []Runner) {
				for _, name := range []string{"a", "b", "c"} {
					if all = append(all, Runner{Name: name}); name == sound && time.Since(began) > 90*time.Second { // slow, but not stuck
						all[len(all)-1].Done = d.Of(name).GetId()
					}
				}
				return all
			}
			if err := d.run(t.Context(), &proto.RemoteTask{}, time.Minute); err != nil || d.last != sound || time.Since(began) > 4*time.Minute || d.Of("a") != nil {
				t.Errorf("only %s works: %s has done it after %v: %v", sound, d.last, time.Since(began), err)
			}
		})
	}
}

func TestRemoteTasksAreSharedAndALostNodeCostsOnlyItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, began := &Dispatcher{Log: slog.New(slog.DiscardHandler)}, time.Now()
		var mu sync.Mutex
		since, begun := map[string]time.Time{}, map[string]int{}
		d.Runners = func() (all []Runner) {
			mu.Lock()
			defer mu.Unlock()
			for _, name := range []string{"a", "b", "c"} {
				if name == "c" && time.Since(began) > 30*time.Second {
					continue
				}
				r, order := Runner{Name: name}, d.Of(name)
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
		var orders []*proto.RemoteTask
		for _, name := range "123456" {
			orders = append(orders, &proto.RemoteTask{Name: string(name)})
		}
		err := d.runAll(t.Context(), orders, time.Hour)
		if took := time.Since(began); err != nil || len(since) != 7 || len(begun) != 6 || took > 3*time.Minute+time.Second {
			t.Errorf("after %v, the remote tasks were begun so often: %v: %v", took, begun, err)
		}
	})
}

func TestASickNodeDoesNotUseUpTheTriesWhileTheOthersAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &Dispatcher{Log: slog.New(slog.DiscardHandler)}
		d.Runners = func() []Runner {
			return []Runner{{Name: "sick", Done: d.Of("sick").GetId(), Error: "no space left on device"}, {Name: "sound", Done: d.Of("sound").GetId()}}
		}
		d.orders.Store("sound", &proto.RemoteTask{Id: "of somebody else"})
		time.AfterFunc(time.Minute, func() { d.orders.Delete("sound") })
		if err := d.run(t.Context(), &proto.RemoteTask{}, time.Minute); err != nil {
			t.Error(err)
		}
	})
}
