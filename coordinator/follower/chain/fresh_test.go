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
		if c.Outdated(16, 0.5) {
			c[len(c)-1].Fresh = &Fresh{}
			due = append(due, day)
		}
	}
	if want := []int64{2, 4, 8, 16, 24, 32, 40}; !slices.Equal(due, want) {
		t.Errorf("it retrains on the days %v, want %v", due, want)
	}
}

func TestNumbersThatHaveLeftTheirBinsMakeOneRetrainingDue(t *testing.T) {
	c := withDay(withDay(nil, 1), 2)
	c[1].State = Training
	c[1] = c.Done("hash", "checkpoint", Finding{Accepted: "another unit", Refit: true})[0]
	if !c.Outdated(0, 0.9) {
		t.Error("no retraining is due")
	}
	c[1].Fresh = &Fresh{}
	if withDay(c, 3).Outdated(0, 0.9) {
		t.Error("a second retraining is due")
	}
}

func TestRecentFilesAcrossACalendarThatStartsOver(t *testing.T) {
	var c Chain
	for _, age := range []int64{100, 101, 102, 103, 1, 2} {
		c = withDay(c, age)
	}
	present := slices.Concat(c.files()...)
	if recent := c.Recent(present, 3); !slices.Equal(recent, present[2:]) {
		t.Errorf("the recent files are %v", recent)
	}
	present[3].Size++
	if recent := c.Recent(present[:5], 3); !slices.Equal(recent, []File{present[2], present[4]}) {
		t.Errorf("with one file changed and one gone, the recent files are %v", recent)
	}
}
