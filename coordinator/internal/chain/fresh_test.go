package chain

import (
	"fmt"
	"slices"
	"testing"
)

// withDay adds a trained link with one file.
func withDay(c Chain, age int64) Chain {
	return append(c, Link{Number: c.next(), State: Trained, Age: age, Files: []File{{Name: fmt.Sprint(c.next()), Size: 100}}})
}

func TestRetrainingsBecomeRarerUntilTheWindowIsFull(t *testing.T) {
	var c Chain
	var due []int64
	for day := int64(1); day <= 40; day++ {
		c = withDay(c, day)
		if recent, _ := c.Recent(16); c.Outdated(recent, 0.5) {
			c[len(c)-1].Fresh = &Fresh{}
			due = append(due, day)
		}
	}
	if want := []int64{2, 4, 8, 16, 24, 32, 40}; !slices.Equal(due, want) {
		t.Errorf("it retrains on the days %v, want %v", due, want)
	}
}

func TestRecentFilesAcrossACalendarThatStartsOver(t *testing.T) {
	var c Chain
	for _, age := range []int64{100, 101, 102, 103, 1, 2} {
		c = withDay(c, age)
	}
	recent, older := c.Recent(3)
	if len(recent) != 4 || !older {
		t.Errorf("the recent files are %v", recent)
	}
	if _, missing := Locate(recent, recent[1:]); missing == nil || *missing != recent[0] {
		t.Errorf("%v is missing, want %v", missing, recent[0])
	}
}
