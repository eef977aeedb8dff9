package parallel

import (
	"fmt"
	"slices"
	"testing"
)

func TestTheLowestErrorWinsEvenIfItComesLast(t *testing.T) {
	last := make(chan struct{})
	got, err := Map(4, 2, func(i int) (int, error) {
		switch i {
		case 0:
			<-last
		case 3:
			close(last)
		}
		return i * i, fmt.Errorf("piece %d", i)
	})
	if !slices.Equal(got, []int{0, 1, 4, 9}) || fmt.Sprint(err) != "piece 0" {
		t.Errorf("got %v and the error %v", got, err)
	}
}
