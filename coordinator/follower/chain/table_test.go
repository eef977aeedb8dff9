package chain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

// The traces of package follower show what becomes of a table. These are the cases that they cannot reach.

// days returns a file for each of some days.
func days(first, last int64) (all []File) {
	for day := first; day <= last; day++ {
		span := timespan.Span{Oldest: (20_000 + day) * daySeconds, Newest: (20_000 + day) * daySeconds}.WholeDays()
		all = append(all, File{Name: fmt.Sprintf("d=%d/a", day), Span: span})
	}
	return all
}

func learnedDays(first, last int64) Chain {
	return Chain{{Number: 1, State: Trained, Table: true, Job: "m", Files: days(first, last), Checkpoint: "place"}}
}

func (c Chain) decide(files []File, delay time.Duration) *Plan {
	return c.Decide(Table{Settled: files, Present: files, Periods: true, Delay: delay})
}

func TestADayThatIsJustTooLateStaysWhole(t *testing.T) {
	late := slices.Concat(days(3, 3), days(3, 3))
	late[0].Name = "d=3/b"
	late[0].Newest -= 60
	if got := learnedDays(4, 6).decide(slices.Concat(late, days(4, 6)), 0).With(Update); len(got) != 2 {
		t.Errorf("the update has %v", got)
	}
}

func TestOnlyALaterDayFinishesAShortOne(t *testing.T) {
	midnight := days(4, 4)[0].Oldest
	var hours []File
	for hour := range int64(2) {
		span := timespan.Span{Oldest: midnight + 3600*hour, Newest: midnight + 3600*hour + 3599}
		hours = append(hours, File{Name: fmt.Sprint("d=4/", hour), Span: span, HeldBack: "it has few records", State: Unfinished, Short: true})
	}
	c := append(learnedDays(1, 3), Link{Number: 2, State: Aside, Cause: Failed, Job: "m", Table: true, Files: hours})
	p := c.decide(slices.Concat(days(1, 3), hours), 0)
	if got := p.Decisions[0].State; got != Unfinished || len(p.With(Hold)) > 0 {
		t.Errorf("after its second hour the day is %s, and %d files ask for a person", got, len(p.With(Hold)))
	}
	p = c.decide(slices.Concat(days(1, 3), hours, days(5, 5)), 0)
	if got := p.Decisions[0].State; got != Unusual {
		t.Errorf("after the next day it is %s", got)
	}
}

// The days of a lasting change are learned as one, so its first day must not be too late for an update by then.
func TestALastingChangeBeginsWithinTheLateness(t *testing.T) {
	if (timespan.LastingPeriods-1)*daySeconds > lateSeconds || lastingMax < timespan.LastingPeriods {
		t.Error("the thresholds do not fit together")
	}
}

func TestALastingChangeOfLateLabelsLiesBeforeTheNewestLearnedDay(t *testing.T) {
	changed := days(4, 6)
	for i := range changed {
		changed[i].holdBack("its rate is halved", true)
	}
	c := append(learnedDays(1, 3), Link{Number: 2, State: Aside, Cause: Failed, Job: "m", Table: true, Files: changed})
	c = append(c, Link{Number: 3, State: Trained, Table: true, Files: days(7, 8)})
	for delay, want := range map[time.Duration]int{0: 0, 48 * time.Hour: 3} {
		if got := c.decide(days(1, 8), delay).With(Update); len(got) != want {
			t.Errorf("with a delay of %s, the update has %v", delay, got)
		}
	}
}

func TestADayThatHasMovedToItsRightDateIsNoDuplicate(t *testing.T) {
	c := learnedDays(19, 19)
	c[0].Files[0].Records, c[0].Files[0].Digest = 10, "ab"
	c = append(c, Link{Number: 2, State: Training, Job: "m", Table: true, Files: days(7, 7)})
	r := Rejection{Files: map[string]string{"d=7/a": "it has the same records as d=19/a"}}
	for want, present := range map[FileState][]File{Unusual: days(7, 7), HeldBack: days(7, 19)} {
		l := c.Rejected(r, present, Finding{File: "d=7/a", Records: 10, Digest: "ab"})[0]
		if got := l.StateOf(l.Files[0]); got != want {
			t.Errorf("among %d files it is %s, want %s", len(present), got, want)
		}
	}
}

func TestAnOldFileIsLeftOutOfTheNextRetraining(t *testing.T) {
	c := append(learnedDays(1, 2), Link{Number: 2, State: Trained, Table: true, Files: days(3, 4)})
	c[0].Checkpoint = ""
	files, err := c.FindAll("d=3", days(1, 4))
	if _, refused := c.LeaveOut(false, files...); err != nil || refused == nil {
		t.Fatalf("without retrainings, the errors are %v and %v", err, refused)
	}
	changed, err := c.LeaveOut(true, files...)
	if c = c.Apply(changed); err != nil || !c.Revised(0) || len(c.Recent(days(1, 4), 0)) != 3 {
		t.Errorf("the chain is %s (error: %v)", c.show(), err)
	}
}

func TestALinkOfAnySizeIsStoredInSmallRecords(t *testing.T) {
	var seen []File
	for _, day := range days(1, 120) {
		for part := range 200 {
			seen = append(seen, File{Name: fmt.Sprintf("%s-%05d-%x", day.Name, part, keyOf(fmt.Sprint(len(seen)))), Span: day.Span})
		}
	}
	l := Chain{}.decide(seen, 0).Take()[0]
	record, parts := l.Encode()
	back, err := Decode(record, parts)
	if len(l.Files) != len(seen) || len(record) > 2000 || err != nil || !slices.Equal(back.Files, l.Files) {
		t.Errorf("the link has %d files and %d bytes, and %d come back (error: %v)", len(l.Files), len(record), len(back.Files), err)
	}
	if _, err := Decode(record, nil); err == nil {
		t.Error("a link without its parts is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(pack(Link{Number: 1, State: Trained, Files: files("a")}))
	f.Add(pack(Link{Number: 1, State: Aside, Why: strings.Repeat("x", packedFrom)}))
	f.Add(pack(parted{&Link{Number: 1, State: Aside}, []string{"a"}}))
	f.Fuzz(func(t *testing.T, record []byte) {
		if l, err := Decode(record, map[string][]byte{"a": pack(files("a"))}); err == nil && l.Check() != nil {
			t.Errorf("%+v is accepted", l)
		}
	})
}

func TestRecordsFromBeforeAMaturedChangeAreLeftToTheRetraining(t *testing.T) {
	c := learnedDays(0, 7)
	for day := int64(8); day <= 12; day++ {
		change := &Link{Retook: "d=12", Files: days(8, day)}
		skips := c.Superseded(days(0, day), c.BeforeChange(change, 48*time.Hour)...)
		if skips("d=7/a") != (day == 12) || skips("d=7/rewritten") != (day == 12) || skips("d=8/a") {
			t.Errorf("on day %d, the update skips %v", day, c.BeforeChange(change, 48*time.Hour))
		}
	}
}

func TestADayThatIsBeingWrittenAgainIsNotDeleted(t *testing.T) {
	settled := slices.Concat(days(1, 1), days(3, 4))
	for writer, waits := range map[string]bool{"d=2/_temporary": true, "_temporary": true, "d=5/_temporary": false} {
		present := append(slices.Clone(settled), File{Name: writer, Uncommitted: true})
		p := learnedDays(1, 3).Decide(Table{Settled: settled, Present: present, Periods: true})
		if p.Rewriting() != waits || (p.Deleted() == nil) != waits || len(p.With(Update)) != 1 {
			t.Errorf("with %s: rewriting %v, deleted %v, update %v", writer, p.Rewriting(), p.Deleted(), p.With(Update))
		}
	}
}
