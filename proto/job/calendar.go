package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// Calendar relates the steps of a chain of updates to the time of their records. Rows know only the last step with their
// value, so this is what lets them expire after days. Each update hands it to the next one, which evicts before its first step.
type Calendar struct {
	// Of is the hash of the model that the update continues.
	Of string `json:"of"`
	// Counted says that Newest and Age include the update's own records.
	Counted bool `json:"counted,omitempty"`
	// Newest is the Unix time of the newest records, and Age the seconds that the records of all updates span.
	Newest int64 `json:"newest,omitempty"`
	Age    int64 `json:"age,omitempty"`
	// Marks are the beginnings of some updates whose rows have not expired yet, oldest first.
	Marks []Mark `json:"marks,omitempty"`
	// The update evicts the rows that were last seen before the step EvictBefore. It multiplies counts by Fade, unless that is 0.
	EvictBefore uint64  `json:"evict_before,omitempty"`
	Fade        float32 `json:"fade,omitempty"`
	// ReplacedSteps are the steps of the marks in From.Replaces. The retrained model has steps of its own, so there a row
	// counts as seen at step n if n of these lie before its last occurrence.
	ReplacedSteps []uint64 `json:"replaced_steps,omitempty"`
}

// Mark says that all records up to a step are no newer than an age.
type Mark struct {
	Age  int64  `json:"age"`
	Step uint64 `json:"step"`
}

const (
	daySeconds = 24 * 60 * 60
	// calendarMarks is into how many periods expire_days is divided. A row leaves at most one period and one update late.
	calendarMarks = 16
	// wrongTime is how far records must lie before the newest ones for those to be taken for an error.
	wrongTime = 30 * daySeconds
)

// Calendar returns that of a warm start whose rows expire, or nil.
func (j *Job) Calendar() *Calendar {
	if j.Spec.Updates == nil {
		return nil
	}
	return j.Spec.Updates.Calendar
}

func (j *Job) setCalendar(c *Calendar) {
	j.Spec.Updates = new(*j.Spec.Updates)
	j.Spec.Updates.Calendar = c
}

// keepCalendar continues the calendar of a model that was trained for so many steps. It may be nil.
func (j *Job) keepCalendar(was *Calendar, steps uint64) {
	life := j.Spec.Updates.ExpireSeconds()
	hash := j.Spec.From.StateHash
	if life == 0 {
		return
	}
	if was != nil && was.Of == hash { // it is this very job, which is resumed
		j.setCalendar(was)
		return
	}
	if was == nil || len(was.Marks) == 0 {
		j.setCalendar(&Calendar{Of: hash, Marks: []Mark{{Step: steps}}})
		return
	}
	c := &Calendar{Of: hash, Newest: was.Newest, Age: was.Age, Marks: slices.Clone(was.Marks)}
	if elapsed := c.Age - c.Marks[len(c.Marks)-1].Age; elapsed >= life/calendarMarks {
		c.Marks = append(c.Marks, Mark{c.Age, steps})
		c.Fade = float32(life) / float32(life+elapsed)
	}
	for c.Age-c.Marks[0].Age >= life {
		c.EvictBefore = c.Marks[0].Step + 1
		c.Marks = c.Marks[1:]
	}
	j.setCalendar(c)
}

// Replacing returns a warm start from a retrained model of so many steps, with the calendar of the model that this replaces.
// Without it, every retraining would give the ids of its oldest files a new life.
func (j *Job) Replacing(replaced *Job, steps uint64) *Job {
	if replaced.Calendar() == nil || j.Calendar() == nil {
		return j
	}
	was := *replaced.Calendar()
	marks := was.Marks
	was.Marks = nil
	var replacedSteps []uint64
	for n, m := range marks[:min(uint64(len(marks)), steps)] {
		replacedSteps = append(replacedSteps, m.Step)
		was.Marks = append(was.Marks, Mark{m.Age, uint64(n)})
	}
	s := j.apart()
	s.keepCalendar(&was, steps)
	s.Calendar().ReplacedSteps = replacedSteps
	return s
}

// AwaitsTimes reports whether the job's calendar has yet to learn the times of its records.
func (j *Job) AwaitsTimes() bool { return j.Calendar() != nil && !j.Calendar().Counted }

// WithTimes returns the job with the Unix times of its oldest and its newest records, which are 0 if it has none.
func (j *Job) WithTimes(oldest, newest int64) *Job {
	if !j.AwaitsTimes() {
		return j
	}
	c := *j.Calendar()
	c.Counted = true
	switch {
	case newest == 0:
	case newest > c.Newest:
		// A pause in the log, or a file with wrong dates, must not make all ids old. Both count as at most a day.
		elapsed := newest - max(c.Newest, oldest-daySeconds)
		if u := j.Spec.Updates; u.ExpireFiles != nil && *u.ExpireFiles > 0 {
			elapsed = min(elapsed, u.ExpireSeconds()*int64(len(j.Spec.Data.Train))/int64(*u.ExpireFiles))
		}
		c.Age += elapsed
		c.Newest = newest
	case newest < c.Newest-wrongTime:
		c.Newest = newest
	}
	s := j.apart()
	s.setCalendar(&c)
	return s
}

// notingAges lets the rows of single values note their last step, if the job has a calendar.
func (j *Job) notingAges(tables []Table, plan *embedding.Plan) {
	if j.Calendar() == nil {
		return
	}
	for _, part := range slices.Concat(plan.Fields...) {
		if part.Key == (embedding.Key{}) {
			setDefault(&tables[part.Table].ExpireSteps, embedding.ExpireStepsMax)
		}
	}
	for c := range plan.Counters {
		setDefault(&tables[len(plan.Tables)+c].ExpireSteps, embedding.ExpireStepsMax)
	}
}

// LastingKeys returns the keys whose rows never expire by days, in ascending order. A lost bin would leave a hole in a
// curve, and December comes only once a year.
func (j *Job) LastingKeys() []shard.Key {
	const yeardays = 366
	keys := []shard.Key{embedding.OOVKey, embedding.TotalKey}
	for _, f := range j.Spec.Data.ResolvedFields() {
		hash := shard.NewHasher(f.KeyName())
		keys = append(keys, hash.Missing())
		numbers := len(f.Edges)
		if f.Part != "" {
			numbers = yeardays + 1
		}
		for n := range uint64(numbers) {
			keys = append(keys, hash.Mixed(n))
		}
	}
	slices.Sort(keys)
	return keys
}
