package processes

import "testing"

func TestGarbageIsBounded(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 12 << 20: 200, 50 << 20: 100, 256 << 20: 50, 1 << 30: 12, 64 << 30: 10} {
		if got := garbagePercent(live); got != want {
			t.Errorf("a heap of %d bytes may gather %d %% of garbage, want %d", live, got, want)
		}
	}
}
