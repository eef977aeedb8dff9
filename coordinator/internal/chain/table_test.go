package chain

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
)

// warehouse is a table, and a follower whose jobs and gate act at once.
type warehouse struct {
	Chain
	t     *testing.T
	files map[string]File
	// records has those of each file, as a number for each day. The gate's digest is their sum.
	records map[string]map[int]uint64
	// faults has what the gate says of a day: "broken", "changed" or "short".
	faults map[int]string
	writes int
	// undated hides the times. did lists the jobs of the last night.
	undated bool
	did     []string
}

const dayZero = 20_000

func newWarehouse(t *testing.T, days int) *warehouse {
	w := &warehouse{t: t, files: map[string]File{}, records: map[string]map[int]uint64{}, faults: map[int]string{}}
	for day := range days {
		w.write(day, 2, 10)
	}
	w.night()
	return w
}

// put writes a file with the same records for each of some days.
func (w *warehouse) put(name string, first, last int, records uint64) {
	w.writes++
	f := File{Name: name, Size: 100, Version: fmt.Sprint(w.writes)}
	if !w.undated {
		f.Span = job.Span{Oldest: int64(dayZero+first) * daySeconds, Newest: int64(dayZero+last) * daySeconds}.WholeDays()
	}
	w.files[name], w.records[name] = f, map[int]uint64{}
	for day := first; day <= last; day++ {
		w.records[name][day] = records
	}
}

// write replaces a day by some parts with new names.
func (w *warehouse) write(day, parts int, records uint64) {
	w.delete(day)
	for range parts - 1 {
		w.add(day, 1)
	}
	w.add(day, records-uint64(parts-1))
}

func (w *warehouse) add(day int, records uint64) {
	w.put(fmt.Sprintf("d=%d/%d", day, w.writes), day, day, records)
}

func (w *warehouse) delete(day int) {
	maps.DeleteFunc(w.files, func(name string, _ File) bool { return strings.HasPrefix(name, fmt.Sprintf("d=%d/", day)) })
}

func (w *warehouse) seen() []File {
	return slices.SortedFunc(maps.Values(w.files), func(a, b File) int { return strings.Compare(a.Name, b.Name) })
}

func (w *warehouse) days(files []File) (days []int) {
	for _, f := range files {
		days = slices.AppendSeq(days, maps.Keys(w.records[f.Name]))
	}
	slices.Sort(days)
	return slices.Compact(days)
}

func (w *warehouse) findings(periods [][]File) (found []Finding) {
	for _, p := range periods {
		var sum uint64
		for _, f := range p {
			for _, records := range w.records[f.Name] {
				sum += records
			}
		}
		found = append(found, Finding{File: p[0].Name, Records: int64(sum), Digest: fmt.Sprintf("%x", sum)})
		if w.faults[w.days(p)[0]] == "broken" {
			found[len(found)-1].Why = "it is broken"
		}
	}
	return found
}

// night lets the follower catch up, and returns its jobs.
func (w *warehouse) night() string {
	w.did = nil
	for range 1000 {
		seen := w.seen()
		if differences := w.Differences(seen, seen); len(differences) > 0 {
			for _, d := range differences {
				w.Chain = w.Apply(w.Revise(d, w.findings(d.Periods)))
			}
		} else if deleted := w.Deleted(seen); deleted != nil && w.Waiting(seen) != nil {
			w.Chain = w.Apply(deleted)
		} else if head := w.Head(); head != nil && head.Fresh == nil && w.Revised(0) && w.MayCorrect() {
			head.Fresh = &Fresh{Corrects: true}
			w.Chain = w.Apply([]Link{*head})
			w.did = append(w.did, fmt.Sprint("retrain", w.days(w.Recent(seen, 0))))
		} else if next := w.TakePeriods(seen); next != nil {
			w.Chain = w.Apply(next)
			w.update()
		} else {
			return strings.Join(w.did, " ")
		}
	}
	w.t.Fatalf("the follower does not come to rest: %v", w.did)
	return ""
}

// update ends the job under way. Like the gate, it accepts three changed days, and after them any other.
func (w *warehouse) update() {
	l := w.Active()
	days := slices.DeleteFunc(w.days(l.Files), func(day int) bool { return int64(dayZero+day)*daySeconds < l.Since })
	changed := slices.DeleteFunc(slices.Clone(days), func(day int) bool { return w.faults[day] != "changed" })
	r := Rejection{Files: map[string]string{}, Short: map[string]bool{}, Plausible: map[string]bool{}}
	for _, f := range l.Files {
		fault := w.faults[w.days([]File{f})[0]]
		if fault != "" && (fault != "changed" || len(changed) < job.LastingPeriods) {
			r.Files[f.Name], r.Short[f.Name], r.Plausible[f.Name] = fault, fault == "short", fault != "broken"
		}
	}
	if len(r.Files) > 0 {
		w.did = append(w.did, fmt.Sprint("fail", days))
		w.Chain = w.Apply(w.Rejected(r))
		return
	}
	w.did = append(w.did, fmt.Sprint("update", days))
	w.Chain = w.Apply(w.Done("hash", "place", w.findings(l.Periods())...))
}

func (w *warehouse) expect(after, want string) {
	w.t.Helper()
	if got := w.night(); got != want {
		w.t.Errorf("after %s, the jobs are %q, want %q", after, got, want)
	}
}

func TestOnlyOtherRecordsMakeARetrainingDue(t *testing.T) {
	w := newWarehouse(t, 5)
	w.write(5, 3, 10)
	w.expect("a new day", "update[5]")
	w.write(5, 1, 10)
	w.write(1, 7, 10)
	w.expect("the same records under other names", "")
	w.delete(0)
	w.delete(1)
	w.delete(2)
	w.put("compacted", 1, 2, 10)
	w.write(6, 1, 10)
	w.expect("retention and a compaction of two days", "update[6]")
	w.write(3, 2, 11)
	w.write(7, 1, 10)
	w.expect("a correction", "retrain[1 2 3 4 5 6] update[7]")
	w.write(-9, 2, 10)
	w.expect("a backfill", "retrain[-9 1 2 3 4 5 6 7]")
}

func TestADeletedDayCountsWhenTheNextOneArrives(t *testing.T) {
	w := newWarehouse(t, 4)
	w.delete(2)
	w.expect("the first half of a rewrite", "")
	w.write(2, 1, 10)
	w.delete(1)
	w.write(4, 1, 10)
	w.expect("its second half, and a deletion", "retrain[0 2 3] update[4]")
	w.write(5, 1, 10)
	w.expect("one more day", "update[5]")
}

func TestNightlyCorrectionsShareRetrainings(t *testing.T) {
	w := newWarehouse(t, 5)
	var nights []int
	for day := 5; day < 30; day++ {
		w.write(day-4, 1, 11)
		w.write(day, 1, 10)
		if strings.Contains(w.night(), "retrain") {
			nights = append(nights, day)
		}
	}
	if want := []int{5, 6, 14, 15, 24, 25}; !slices.Equal(nights, want) {
		t.Errorf("it retrains in the nights %v, want %v", nights, want)
	}
}

func TestABrokenRewriteReachesNoRetraining(t *testing.T) {
	w := newWarehouse(t, 8)
	w.faults[1] = "broken"
	w.write(1, 2, 9)
	w.write(2, 2, 11)
	w.expect("a broken and a sound correction", "retrain[0 2 3 4 5 6 7]")
	delete(w.faults, 1)
	w.write(1, 1, 10)
	w.write(8, 1, 10)
	w.expect("its repair", "update[8] retrain[0 1 2 3 4 5 6 7 8]")
}

func TestAFileThatRepeatsLearnedDaysGivesOnlyItsNewOnes(t *testing.T) {
	w := newWarehouse(t, 0)
	w.put("export", 0, 30, 10)
	w.night()
	w.put("export", 0, 31, 10)
	w.expect("an overwritten export", "update[31]")
	delete(w.files, "export")
	w.put("renamed", 1, 32, 10)
	w.expect("one with another name", "update[32]")
	if w.Outdated(0, 0.25) {
		t.Error("two more days make the model outdated")
	}
}

func TestAnOverwrittenFileWithoutTimesGivesAnUpdate(t *testing.T) {
	w := newWarehouse(t, 0)
	w.undated = true
	w.put("a", 0, 0, 10)
	w.night()
	w.put("b", 1, 1, 10)
	w.night()
	w.put("b", 1, 1, 10)
	w.expect("a copy of the newest file", "")
	w.put("b", 2, 2, 11)
	w.expect("other records in it", "update[2] retrain[0 2]")
}

func TestFilesThatAreDeletedOnceReadReplaceNothing(t *testing.T) {
	w := newWarehouse(t, 1)
	for range 3 {
		w.write(0, 1, 3)
		w.expect("the next piece of the day", "update[0]")
	}
}

func TestAWrongClockMakesNoLaterDayOld(t *testing.T) {
	w := newWarehouse(t, 3)
	w.write(900, 1, 10)
	w.night()
	w.write(3, 1, 10)
	w.expect("a day in the future", "update[3]")
}

func TestADayThatIsJustTooLateStaysWhole(t *testing.T) {
	w := newWarehouse(t, 3)
	w.write(6, 1, 10)
	w.night()
	w.put("d=3/a", 3, 3, 5)
	w.put("d=3/b", 3, 3, 5)
	earlier := w.files["d=3/a"]
	earlier.Newest -= 60
	w.files["d=3/a"] = earlier
	w.expect("parts on both sides of the bound", "update[3]")
	if got := len(w.Head().Files); got != 2 {
		t.Errorf("the update has %d files of the day", got)
	}
}

func TestTheRestOfADayBringsItsFirstPartsBack(t *testing.T) {
	w := newWarehouse(t, 3)
	w.faults[3] = "short"
	w.add(3, 2)
	w.expect("one part", "fail[3]")
	delete(w.faults, 3)
	w.add(3, 8)
	w.expect("the rest", "update[3]")
	if got := len(w.Head().Files); got != 2 {
		t.Errorf("the update has %d files of the day", got)
	}
}

func TestThreeChangedDaysAreTriedTogether(t *testing.T) {
	w := newWarehouse(t, 3)
	for day, want := range []string{"fail[3]", "fail[4]", "fail[5]", "fail[6] update[3 5 6]"} {
		w.faults[3+day] = "changed"
		if day == 1 {
			w.faults[4] = "broken"
		}
		w.write(3+day, 2, 10)
		w.expect("a changed or broken day", want)
	}
}

func TestAnOddDayIsCheckedOnceMore(t *testing.T) {
	w := newWarehouse(t, 3)
	w.faults[3] = "changed"
	for day, want := range []string{"fail[3]", "update[4]", "update[5] fail[3]", "update[6]", "update[7]"} {
		w.write(3+day, 1, 10)
		w.expect("one more day", want)
	}
}

func TestAnOldFileIsLeftOutOfTheNextRetraining(t *testing.T) {
	w := newWarehouse(t, 2)
	for day := 2; day < 4; day++ {
		w.write(day, 2, 10)
		w.night()
	}
	w.Chain[0].Checkpoint = ""
	files, err := w.FindAll("d=2", w.seen())
	if _, refused := w.LeaveOut(false, files...); err != nil || refused == nil {
		t.Fatalf("without retrainings, the errors are %v and %v", err, refused)
	}
	changed, err := w.LeaveOut(true, files...)
	if err != nil {
		t.Fatal(err)
	}
	w.Chain = w.Apply(changed)
	w.expect("leave-out", "retrain[0 1 3]")
}

func TestAFirstLinkHasThousandsOfParts(t *testing.T) {
	w := newWarehouse(t, 0)
	for day := range 25 {
		for part := range 200 {
			w.put(fmt.Sprintf("dt=%d/part-%05d-8f3c5a7e-1b2d-4c3e-9f40-%012x-c000.snappy.parquet", day, part, day), day, day, 1)
		}
	}
	l := w.TakePeriods(w.seen())[0]
	record := l.Encode()
	back, err := Decode(record)
	if len(l.Files) != 5000 || len(record) > packedMax || err != nil || !slices.Equal(back.Files, l.Files) {
		t.Errorf("the link has %d files in %d bytes, and %d come back (error: %v)", len(l.Files), len(record), len(back.Files), err)
	}
}

// Whatever a warehouse does, the follower comes to rest, stands for every sound file, and has no day in two updates.
func TestRandomLivesOfATable(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := newWarehouse(t, 5)
		updated := map[string]bool{}
		for today := 5; today < 30; today++ {
			w.faults[today] = []string{"", "", "", "broken"}[r.IntN(4)]
			w.write(today, 1+r.IntN(4), 10)
			for range r.IntN(3) {
				day := r.IntN(today+5) - 5
				w.faults[day] = []string{"", "", "broken"}[r.IntN(3)]
				if w.write(day, 1+r.IntN(4), 10+r.Uint64N(2)); r.IntN(5) == 0 {
					w.delete(day)
				}
			}
			w.night()
			for _, did := range w.did {
				days, ok := strings.CutPrefix(did, "update")
				for _, day := range strings.Fields(strings.Trim(days, "[]")) {
					if ok && updated[day] {
						t.Fatalf("seed %d: day %s is in a second update", seed, day)
					}
					updated[day] = updated[day] || ok
				}
			}
			seen := w.seen()
			sound := slices.DeleteFunc(slices.Clone(seen), func(f File) bool { return w.faults[w.days([]File{f})[0]] != "" })
			if got := w.Recent(seen, 0); !slices.Equal(got, sound) {
				t.Fatalf("seed %d, night %d: the model stands for the days %v, want %v", seed, today, w.days(got), w.days(sound))
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Link{Number: 1, State: Trained, Files: files("a")}.Encode())
	f.Add(Link{Number: 1, State: Aside, Why: strings.Repeat("x", packedFrom)}.Encode())
	f.Fuzz(func(t *testing.T, record []byte) {
		if l, err := Decode(record); err == nil && l.Check() != nil {
			t.Errorf("%+v is accepted", l)
		}
	})
}

func TestRecordsFromBeforeAMaturedChangeAreLeftToTheRetraining(t *testing.T) {
	w := newWarehouse(t, 8)
	change := &Link{Retook: "d=12"}
	for day := 8; day <= 12; day++ {
		w.write(day, 1, 5)
		change.Files = append(change.Files, w.files[fmt.Sprintf("d=%d/%d", day, w.writes-1)])
		skips := w.Superseded(w.seen(), w.BeforeChange(change, 48*time.Hour)...)
		if skips("d=7/14") != (day == 12) || skips("d=7/rewritten") != (day == 12) || skips(change.Files[0].Name) {
			t.Errorf("on day %d, the update skips %v", day, w.BeforeChange(change, 48*time.Hour))
		}
	}
}

func TestARepairedDayDoesNotEndALastingChange(t *testing.T) {
	w := newWarehouse(t, 4)
	w.faults = map[int]string{4: "broken", 5: "changed", 6: "changed", 7: "changed"}
	for day := 4; day <= 6; day++ {
		w.write(day, 1, 10)
		w.night()
	}
	delete(w.faults, 4)
	w.write(4, 1, 11)
	w.expect("the repair", "update[4]")
	w.write(7, 1, 10)
	w.expect("the third changed day", "fail[7] update[5 6 7]")
}
