package spare

import (
	"sync"
	"testing"
)

func TestNoValueHasTwoUsers(t *testing.T) {
	var pool Pool[int]
	var users sync.WaitGroup
	reused := make([]int, 8)
	for user := range reused {
		users.Go(func() {
			for range 10000 {
				v := pool.Get()
				if v == nil {
					v = new(int)
				} else {
					reused[user]++
				}
				if *v++; *v != 1 {
					t.Errorf("a value has %d users", *v)
				}
				*v--
				pool.Put(v)
			}
		})
	}
	users.Wait()
	for user, n := range reused {
		if n == 0 {
			t.Errorf("user %d has never got a value back", user)
		}
	}
}
