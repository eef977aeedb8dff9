package schema

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
)

var (
	// rejections are the actions by which users say that they do not want an item. nonChoices say nothing about that.
	rejections = strings.Fields(`dislike disliked thumbsdown thumbdown downvote downvoted hate hated hide hidden block blocked notinterested dismiss dismissed return returned refund refunded`)
	nonChoices = strings.Fields(`impression impressions shown exposure skip skipped remove removed removefromcart cartremove removefromwishlist unlike unfavorite unfollow cancel cancelled canceled
		no not non noclick nonclick notclicked unclicked ignore ignored negative down`)
)

// proposedWeight returns the setting of an action that its name suggests.
func proposedWeight(action string) any {
	words := wordsOf(action)
	named := func(names []string) bool {
		return slices.Contains(names, strings.Join(words, "")) || slices.ContainsFunc(words, func(w string) bool { return slices.Contains(names, w) })
	}
	switch {
	case named(rejections):
		return job.ActionNever
	case named(nonChoices), number(action) < 0:
		return 0
	}
	return 1
}

// repeatsMin is the share of repeated choices from which a user's own items are recommended.
const repeatsMin = 0.01

// returnsMin is the share of returns within a visit from which they are mentioned.
const returnsMin = 0.05

// readEvents counts the actions and the repeats. It reads all events of some pairs of user and item, because a sample of the
// lines would hide that pairs recur.
func (d *Draft) readEvents(ctx context.Context, events int64) error {
	data, pairs := d.data, map[[2]uint64][]int64{}
	data.MaxBadRecords, d.actions = math.MaxInt64, map[string]int64{}
	chosen := map[string]bool{}
	byAction := map[[2]uint64][]int64{} // a purchase after its view is no return
	ids := dataset.IDsOf(data)
	var times eventlog.TimeCheck
	bad, err := eventlog.ReadEvents(ctx, data, job.Share{}, func(e eventlog.Event) error {
		if d.actions[e.Action] == 0 && len(d.actions) <= manyValues {
			chosen[e.Action] = d.weightOfAction(e.Action) == 1
		}
		if _, listed := chosen[e.Action]; listed {
			d.actions[e.Action]++
		} else if d.outcome != nil && d.weightOfAction(e.Action) != 1 {
			const refusal = "the label %q has over %d different values, which are too many for the actions of a log: give it two values, or remove the negative events from the files"
			return fault.Input(fmt.Errorf(refusal, d.outcome.name, manyValues))
		}
		if e.User != 0 && e.Item != 0 {
			times.Add(e)
		}
		if pair := [2]uint64{e.User, e.Item}; e.User != 0 && e.Item != 0 && chosen[e.Action] && random.Word(e.User, e.Item)%uint64(1+events/500_000) == 0 {
			pairs[pair] = append(pairs[pair], e.Time)
			pair[1] ^= ids.Key(e.Action)
			byAction[pair] = append(byAction[pair], e.Time)
		}
		return nil
	})
	if err == nil && bad > 0 {
		if _, err = eventlog.ReadEvents(ctx, d.data, job.Share{}, func(eventlog.Event) error { return nil }); len(pairs) > 0 {
			d.warn("%d records are bad, the first at %v", bad, err)
			err = nil
		}
	}
	if err != nil {
		return err
	}
	d.checkEventTimes(times)
	if d.data.Events.Time != "" {
		d.repeats, _ = repeatsOf(pairs)
		_, d.returns = repeatsOf(byAction)
	}
	return nil
}

// checkEventTimes takes a column that is no time out of the job, and says what a log without one cannot do.
func (d *Draft) checkEventTimes(times eventlog.TimeCheck) {
	e := d.data.Events
	if why := times.Objection(); e.Time != "" && why != "" {
		d.tell("left out %s: it counts as no time, because %s", quote(e.Time), why)
		e.Time = ""
	}
	if e.Time == "" {
		d.remarks = append(d.remarks, "no time: a random tenth of the events is held out, and the model cannot be updated or take live events; --column time=NAME names a time")
	}
}

// repeatsOf returns the share of the visits to an item that are not the user's first, and that of the events which return to it
// within a visit. pairs has the times of each user and item.
func repeatsOf(pairs map[[2]uint64][]int64) (repeats, returns float64) {
	all := slices.Concat(slices.Collect(maps.Values(pairs))...)
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	pause, again := eventlog.VisitPause(all[len(all)/20], all[len(all)-1-len(all)/20]), 0
	for _, times := range pairs {
		slices.Sort(times)
		for i := 1; i < len(times); i++ {
			if times[i]-times[i-1] > pause {
				again++
			} else if times[i] > times[i-1] {
				returns++
			}
		}
	}
	return float64(again) / float64(again+len(pairs)), returns / float64(len(all))
}

func (d *Draft) repeatsRemark() string {
	if d.data.Events.Time == "" {
		return "without a time, a user's events with one item count once, and items that a user has had are not recommended"
	}
	if d.repeats < repeatsMin {
		return fmt.Sprintf("%.1f%% of the positive interactions repeat an item from an earlier visit, so items that a user has had are not recommended", 100*d.repeats)
	}
	return fmt.Sprintf("%.1f%% of the positive interactions repeat an item from an earlier visit, so such items are recommended again", 100*d.repeats)
}

// namedActions returns those of the log, the most frequent first, with the share of each as a text.
func (d *Draft) namedActions() (actions []string, share func(string) string) {
	var all int64
	for action, n := range d.actions {
		if all += n; action != "" || d.outcome != nil {
			actions = append(actions, action)
		}
	}
	slices.SortFunc(actions, func(a, b string) int { return cmp.Or(cmp.Compare(d.actions[b], d.actions[a]), cmp.Compare(a, b)) })
	return actions, func(action string) string { return fmt.Sprintf("%.3g%%", 100*float64(d.actions[action])/float64(all)) }
}

// actionLines are those of the summary.
func (d *Draft) actionLines() (lines []string) {
	actions, share := d.namedActions()
	var listed []string
	for _, action := range actions {
		listed = append(listed, quote(action)+" "+share(action))
		switch weight := d.weightOfAction(action); {
		case weight == job.ActionNever:
			lines = append(lines, quote(action)+" is not a positive interaction, and hides the item from that user")
		case weight == 0 && d.outcome == nil: // a label has its own remark
			lines = append(lines, quote(action)+" is not a positive interaction, so the model does not learn from it")
		}
	}
	if len(listed) == 0 {
		return nil
	}
	return append([]string{"actions: " + some(listed, fewValues)}, lines...)
}

// writeActions writes the setting, within spec.data.events.
func (d *Draft) writeActions(w *writer) {
	actions, share := d.namedActions()
	for i, action := range actions {
		if i == 0 {
			w.line(3, "actions:  # the weight of each: 0 is not a positive interaction, and never also hides the item from that user")
		}
		w.line(4, fmt.Sprintf("%s: %v  # %s of the events", quote(action), d.weightOfAction(action), share(action)))
	}
}
