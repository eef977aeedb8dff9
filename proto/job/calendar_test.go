package job

import (
	"fmt"
	"slices"
	"testing"
)

// dailyUpdates is a chain in which every update takes ten steps, and rows expire after 32 days.
type dailyUpdates struct {
	last  *Job
	steps uint64
	files int // Updates.ExpireFiles
}

// update adds one whose records span some days, and returns its calendar.
func (u *dailyUpdates) update(firstDay, lastDay int64) *Calendar {
	const epoch = 20_000
	j := &Job{Spec: Spec{Updates: &Updates{ExpireDays: new(32), ExpireFiles: &u.files}, From: &From{StateHash: fmt.Sprint(u.steps)}}}
	j.Spec.Data.Train = []string{"day.csv"}
	var was *Calendar
	if u.last != nil {
		was = u.last.Calendar()
	}
	j.keepCalendar(was, u.steps)
	u.last = j.WithTimes((epoch+firstDay)*daySeconds, (epoch+lastDay)*daySeconds)
	u.steps += 10
	return u.last.Calendar()
}

func TestRowsExpireAfterTheirDaysAndNotBefore(t *testing.T) {
	var u dailyUpdates
	var evictedDays int64 // day n has the steps 10n+1 to 10n+10
	counts := 1.0
	for day := range int64(400) {
		c := u.update(day, day)
		evictedDays = max(evictedDays, int64(c.EvictBefore)/10)
		if kept := day - evictedDays; day > 32 && (kept < 32 || kept > 34) || len(c.Marks) > calendarMarks+1 {
			t.Fatalf("day %d: the rows of %d days are kept, by %d marks", day, kept, len(c.Marks))
		}
		if c.Fade > 0 && day <= 32 {
			counts *= float64(c.Fade)
		}
	}
	if counts < 0.36 || counts > 0.39 {
		t.Errorf("after 32 days, counts have faded to %.3f, want about 1/e", counts)
	}
}

func TestOddDatesMakeNoRowsOld(t *testing.T) {
	for name, c := range map[string]struct {
		days []int64
		age  int64
	}{
		"a pause":                {[]int64{0, 1, 300, 301}, 4},
		"a file from the future": {[]int64{0, 1, 9000, 3, 4, 5}, 5},
		"late files":             {[]int64{0, 2, 1, 4, 3, 5}, 4},
	} {
		var u dailyUpdates
		for _, day := range c.days {
			u.update(day, day)
		}
		if got := u.last.Calendar().Age / daySeconds; got != c.age {
			t.Errorf("%s: %d days have passed, want %d", name, got, c.age)
		}
	}
}

func TestALongBacklogKeepsItsOwnRows(t *testing.T) {
	u := dailyUpdates{steps: 100}
	during, after := u.update(0, 200), u.update(201, 201)
	if during.EvictBefore != 0 || after.EvictBefore != 101 {
		t.Errorf("rows before the steps %d and %d are evicted, want 0 and 101", during.EvictBefore, after.EvictBefore)
	}
}

func TestAResumedUpdateKeepsItsCalendar(t *testing.T) {
	var u dailyUpdates
	u.update(0, 40)
	want := u.update(41, 80)
	u.steps -= 10
	if got := u.update(41, 80); got.Age != want.Age || got.EvictBefore != want.EvictBefore || !slices.Equal(got.Marks, want.Marks) {
		t.Errorf("it has %+v, want %+v", got, want)
	}
}

func TestRowsOfASlowLogStayForTheirFiles(t *testing.T) {
	u := dailyUpdates{files: 8}
	for file := range int64(9) {
		if evicts := u.update(100*file, 100*file+99).EvictBefore > 0; evicts != (file == 8) {
			t.Errorf("after %d files, rows are evicted: %v", file, evicts)
		}
	}
}
