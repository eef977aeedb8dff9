package events

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
)

// About is what the model of an event log knows about the log as a whole. It is empty for the models of release 0.4.
type About struct {
	Span *Span `json:"span"`
	// Removed has the ascending keys of the users who were listed in spec.data.events.forget, also by an earlier job.
	Removed []uint64 `json:"removed"`
}

// Removes reports whether a user is removed.
func (a *About) Removes(user uint64) bool {
	_, found := slices.BinarySearch(a.Removed, user)
	return found
}

// Revived warns if a model that has removed some users is replaced by one that has not. Otherwise it is empty.
func Revived(from, to About) string {
	n := len(slices.DeleteFunc(slices.Clone(from.Removed), to.Removes))
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("this model may have the histories of users whom the other one had removed (%s): update it with spec.data.events.forget", show.Grouped(n))
}

// About reads the log's time span and removed users from the folder, which may be nil.
func (f *Folder) About(ctx context.Context) (a About, err error) {
	if f == nil || f.index(aboutFile) < 0 {
		return a, nil
	}
	text, err := f.whole(ctx, aboutFile)
	if err == nil && (json.Unmarshal(text, &a) != nil || !slices.IsSorted(a.Removed)) {
		err = errDamaged
	}
	return a, err
}

func (a About) write(w io.Writer) error { return json.NewEncoder(w).Encode(a) }

// removed returns the keys of the users whom the job lists, and those of all who are removed. Both ascend.
func (p *Pass) removed(ctx context.Context) (listed, all []uint64, err error) {
	if listed, err = listedUsers(ctx, p.Job.Spec.Data); err != nil {
		return nil, nil, fmt.Errorf("spec.data.events.forget: %w", err)
	}
	before, err := p.Earlier.About(ctx)
	all = slices.Concat(listed, before.Removed)
	slices.Sort(all)
	return listed, slices.Compact(all), err
}

func listedUsers(ctx context.Context, d job.Data) (users []uint64, err error) {
	if len(d.Events.Forget) == 0 {
		return nil, nil
	}
	if d, err = dataset.Fit(ctx, d.Only("the list of users", d.Events.Forget...)); err != nil {
		return nil, err
	}
	ids := dataset.IDsOf(d)
	for row, err := range dataset.Texts(ctx, d, []string{d.Events.User}) {
		if err != nil {
			return nil, err
		}
		if key := ids.Key(row[0]); key != 0 {
			users = append(users, key)
		}
	}
	slices.Sort(users)
	return slices.Compact(users), nil
}
