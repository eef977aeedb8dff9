package events

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sort"
)

// The held-out choices are divided into a few steps by their time. Each is measured with the counts from just before it,
// which are about as old as those of a model in service. A server with live events is measured with the counts of the first step.

// stepShare is about the share of a log's choices in one step.
const stepShare, stepsMax = 0.02, 5

// stepFile names the counts before a step.
func stepFile(step int) string {
	if step == 0 {
		return "early.bin"
	}
	return fmt.Sprintf("early-%d.bin", step)
}

// Query is a held-out choice, with the strictly earlier events of its user.
type Query struct {
	User    uint64
	History []Event
	// Choice has an event for each action with the item.
	Choice []Event
}

// Step is a part of the sample of the held-out choices.
type Step struct {
	folder *Folder
	number int
	file   Users
	// entries has the place of each query's choice in the file.
	entries []int
}

// HeldOut returns the steps that have a query, the oldest first.
func (f *Folder) HeldOut(ctx context.Context) (steps []Step, err error) {
	names, err := f.Counts(ctx, stepFile(0))
	if err != nil {
		return nil, err
	}
	text, err := f.whole(ctx, queriesFile)
	if err != nil {
		return nil, err
	}
	file, err := ParseUsers(text, names)
	entries, each := make([][]int, len(f.Steps)+1), 2
	if f.Update == nil {
		each = 1
	}
	for i := each - 1; i < file.Len(); i += each {
		choice, err := file.At(i)
		if err != nil || len(choice) == 0 {
			return nil, errDamaged
		}
		step := sort.Search(len(f.Steps), func(k int) bool { return f.Steps[k] > choice[0].Time })
		entries[step] = append(entries[step], i)
	}
	for number, own := range entries {
		if len(own) > 0 {
			steps = append(steps, Step{f, number, file, own})
		}
	}
	return steps, err
}

// Len is the number of queries.
func (s Step) Len() int { return len(s.entries) }

// User returns the key of a query's user.
func (s Step) User(i int) uint64 { return s.file.Key(s.entries[i]) }

// Query returns one of them.
func (s Step) Query(i int) (q Query, err error) {
	entry := s.entries[i]
	q.User = s.User(i)
	if q.Choice, err = s.file.At(entry); err != nil {
		return q, err
	}
	if last := len(q.Choice) - 1; s.folder.Update == nil { // release 0.4 wrote the history and its event as one entry
		q.History, q.Choice = q.Choice[:last], q.Choice[last:]
		return q, nil
	}
	q.History, err = s.file.At(entry - 1)
	return q, err
}

// Counts returns those from before the step, or with final those of the artifact.
func (s Step) Counts(ctx context.Context, final bool) (*Counts, error) {
	if final {
		return s.folder.Counts(ctx, CountsFile)
	}
	return s.folder.Counts(ctx, stepFile(s.number))
}

// Knows reports whether a model that was trained just before the step has an event.
func (s Step) Knows(e Event) bool { return !e.Newest || e.Time < s.folder.stepBegins(s.number) }

// stepBegins is the time from which on the counts of a step lack the newest events. The final counts are one step more.
func (f *Folder) stepBegins(step int) int64 {
	switch {
	case step == 0:
		return math.MinInt64
	case step > len(f.Steps):
		return math.MaxInt64
	}
	return f.Steps[step-1]
}

// streamShare is for how many users one of the stream stands, which keeps it at about a million choices.
func (f *Folder) streamShare() uint64 { return 1 + uint64(f.Update.Choices)>>20 }

// Sent is a choice of the stream, which stands for those of so many Users.
type Sent struct {
	Event
	User, Users uint64
}

// Stream returns the choices of the step and of all later ones, by their time. It needs counts of the folder that have a Span.
func (s Step) Stream(ctx context.Context, c *Counts) (all []Sent, err error) {
	err = s.folder.read(ctx, streamFile, func(r io.Reader) error {
		return c.eachUser(r, func(user uint64, choices []Event) error {
			for _, e := range choices {
				if !s.Knows(e) {
					all = append(all, Sent{e, user, s.folder.streamShare()})
				}
			}
			return nil
		})
	})
	slices.SortFunc(all, func(a, b Sent) int { return cmp.Compare(a.Time, b.Time) })
	return all, err
}
