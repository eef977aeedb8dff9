package order

import "testing"

func TestShuffledRunsKeepNeighbors(t *testing.T) {
	for _, n := range []int64{1, 63, 64, 65, 1000, 6400} {
		seen, breaks := map[int64]bool{}, int64(0)
		for pos := range n {
			row := permute(7, n, pos, 64)
			if row < 0 || row >= n || seen[row] {
				t.Fatalf("position %d of %d has row %d", pos, n, row)
			}
			seen[row] = true
			if pos > 0 && row != permute(7, n, pos-1, 64)+1 {
				breaks++
			}
		}
		if breaks > n/64+1 || breaks < n/128 {
			t.Errorf("%d rows are in %d runs", n, breaks+1)
		}
	}
	if permute(1, 6400, 0, 64)%64 == permute(2, 6400, 0, 64)%64 {
		t.Error("two epochs cut the rows at the same places")
	}
}
