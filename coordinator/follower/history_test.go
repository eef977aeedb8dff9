package follower

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
)

// fakeHistorian notes its orders.
type fakeHistorian struct {
	Storage
	orders []HistoryOrder
	err    error
}

func (h *fakeHistorian) History(_ context.Context, order HistoryOrder) (History, error) {
	h.orders = append(h.orders, order)
	return History{Days: []byte("[]"), Newest: 1, Gauges: map[string]float64{GaugeAUC: 0.8}}, h.err
}

// judgedFollower has one model, and a second job with its verdict.
func judgedFollower(t *testing.T) (*Manager, *fakeHistorian) {
	t.Helper()
	f := &follower{record: record{Models: t.TempDir()}}
	f.chain = chain.Chain{{Number: 1, State: chain.Trained, Hash: "ab"}, {Number: 2, State: chain.Training, Job: "m-000002", JobNumber: 7}}
	list := fileList{Format: listFormat, Job: "m", Links: f.chain}
	if err := os.WriteFile(filepath.Join(f.record.Models, ListName), encode(list), 0o600); err != nil {
		t.Fatal(err)
	}
	h := new(fakeHistorian)
	return &Manager{Log: slog.New(slog.DiscardHandler), Storage: h, follower: f}, h
}

func TestOnlyAnOutageOfTheHistoryHoldsAVerdictUp(t *testing.T) {
	m, h := judgedFollower(t)
	for _, c := range []struct {
		err   error
		waits bool
	}{{syscall.EIO, true}, {errors.New("it has a later format"), false}, {nil, false}} {
		h.err = c.err
		if err := m.enterJob(t.Context(), m.follower, &Judged{Link: m.follower.chain[1], Checkpoint: "/final"}); (err != nil) != c.waits {
			t.Errorf("after %v the round ends with %v", c.err, err)
		}
	}
	if err := m.keepHistory(t.Context(), m.follower); err != nil || len(h.orders) != 4 || h.orders[2].Judged.Checkpoint != "/final" {
		t.Errorf("the orders are %+v: %v", h.orders, err)
	}
	if gauges := m.Gauges(); gauges[GaugeAUC] != 0.8 || gauges[GaugeRefused] != 0 {
		t.Errorf("the gauges are %v", gauges)
	}
	m.follower.chain[0].Fresh = &chain.Fresh{Why: "a file is gone"}
	if gauges := m.Gauges(); gauges[GaugeRefused] != 1 {
		t.Errorf("after a refused retraining the gauges are %v", gauges)
	}
}

func TestAClusterThatWasReplacedWritesNoHistory(t *testing.T) {
	m, h := judgedFollower(t)
	m.Identity = "the earlier cluster"
	if err := m.keepHistory(t.Context(), m.follower); err != nil || len(h.orders) > 0 {
		t.Errorf("the orders are %+v: %v", h.orders, err)
	}
}

func TestAStoreTellsOfItsFollower(t *testing.T) {
	m, h := judgedFollower(t)
	told, err := Stored(t.Context(), h, m.follower.record.Models)
	if err != nil || told.GetName() != "m" || told.GetNewest() != "000001" || string(told.GetHistory()) != "[]" || h.orders[0].Store {
		t.Errorf("it tells %v after the orders %+v: %v", told, h.orders, err)
	}
}
