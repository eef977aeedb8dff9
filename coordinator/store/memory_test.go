package store_test

import (
	"errors"
	"testing"

	"go.uber.org/goleak"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/coordinator/store/storetest"
)

func TestContractOfTheMemoryTwin(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	m := storetest.NewMemory()
	store.CheckContract(t, m.Open, m.Expire)
}

func TestClosedMemoryStoreRefusesAndGivesUpItsLeadership(t *testing.T) {
	m := storetest.NewMemory()
	s := m.Open()
	l, err := s.Campaign(t.Context(), "e", store.Candidate{Node: "a"})
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	<-l.Done()
	if _, err := s.Get(t.Context(), "k"); !errors.Is(err, storetest.ErrClosed) {
		t.Fatalf("get on a closed store: %v", err)
	}
	if _, err := m.Open().Campaign(t.Context(), "e", store.Candidate{Node: "b"}); err != nil {
		t.Fatal(err)
	}
}
