package chain

import (
	"testing"
	"time"
)

func TestFilesFromBeforeTheStartSettleTogether(t *testing.T) {
	start := time.Unix(1e9, 0)
	aged := func(name string, age time.Duration) File {
		return File{Name: name, Version: start.Add(-age).UTC().Format(time.RFC3339Nano)}
	}
	for _, c := range []struct {
		newest File
		wait   time.Duration
	}{
		{aged("old", time.Minute), time.Second},
		{aged("recent", 2*time.Second), 3 * time.Second},
		{aged("from a clock that is ahead", -time.Hour), 5 * time.Second},
		{File{Name: "object that grows", Version: "etag"}, 5 * time.Second},
	} {
		s := Settling{Time: 5 * time.Second}
		found := []File{aged("first", time.Hour), c.newest}
		for waited := time.Duration(0); waited <= c.wait; waited += time.Second {
			want := 0
			if waited == c.wait {
				want = len(found)
			}
			if got := s.Still(found, start.Add(waited)); len(got) != want {
				t.Errorf("%s: %d files stand still after %s, want %d", c.newest.Name, len(got), waited, want)
			}
		}
	}
}
