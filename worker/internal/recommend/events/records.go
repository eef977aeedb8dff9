package events

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/bits"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
)

// rangeEvents is about how many events a range of users has. Tests lower it.
var rangeEvents int64 = 1 << 20

// rangeEventsMax bounds the memory of sorting. Only a user with millions of events makes a range that large.
const rangeEventsMax = 8 << 20

// sortedPrefix begins the names of the files with the histories of a range.
const sortedPrefix = scratch + "sorted-"

func (w *piece) createWith(ctx context.Context, name string, content []byte) error {
	return w.Folder.create(ctx, name, func(to io.Writer) error { _, err := to.Write(content); return err })
}

// scatter writes the events of a share to the ranges of their users.
func (w *piece) scatter(ctx context.Context) error {
	numbers := w.names.Numbers(dataset.IDsOf(w.Job.Spec.Data), 0)
	buffers := make([][]byte, w.Ranges)
	size := 0
	flush := func() error {
		if size == 0 {
			return nil
		}
		err := w.writeChunk(ctx, buffers)
		clear(buffers)
		size = 0
		return err
	}
	t, err := w.each(ctx, map[uint64]bool{}, func(e eventlog.Event, earlier bool) error {
		if !w.Span.Timed() {
			e.Time = drawnTime(e.User, e.Item)
		}
		r, _ := bits.Mul64(e.User, uint64(w.Ranges))
		action, _ := slices.BinarySearch(w.names.Actions, e.Action)
		item, _ := numbers.Of(e.Item) // the survey has met it, or else the sums differ
		size -= len(buffers[r])
		buffers[r] = appendUser(buffers[r], e.User, []Event{{e.Time, item, uint16(action), !earlier && w.Span.at(e.Time) >= w.Cut}})
		if size += len(buffers[r]); size < scatterBytes {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	if t.Sum != w.Sums[w.Number] {
		return fmt.Errorf("the event log: %w; every worker must see the same files", dataset.ErrChanged)
	}
	return flush()
}

// allUsers calls f with the histories of the sorted ranges, in their order.
func (w *piece) allUsers(ctx context.Context, f func(user uint64, history []Event) error) error {
	for _, file := range w.Folder.Files {
		if !strings.HasPrefix(file.Name, sortedPrefix) {
			continue
		}
		if err := file.Read(ctx, w.Folder.Location, func(r io.Reader) error { return w.names.eachUser(r, f) }); err != nil {
			return err
		}
	}
	return nil
}

// sort writes the histories and the records of a range.
func (w *piece) sort(ctx context.Context) error {
	byUser, n := map[uint64][]Event{}, 0
	err := w.readChunks(ctx, func(user uint64, e []Event) error {
		if byUser[user], n = append(byUser[user], e...), n+1; n > rangeEventsMax {
			return inputError("one user has millions of events, which is probably a bot or the id of all guests: list it in spec.data.events.forget")
		}
		return nil
	})
	if err != nil {
		return err
	}
	all := slices.Sorted(maps.Keys(byUser))
	var file []byte
	for _, user := range all {
		byUser[user] = w.arrange(user, byUser[user])
		file = appendUser(file, user, byUser[user])
	}
	err = w.createWith(ctx, fmt.Sprint(sortedPrefix, w.Number), file)
	for _, split := range []string{"train", job.SplitNewest} {
		newest := split == job.SplitNewest
		if err != nil || newest && w.sorted.Newest == 0 || !newest && (w.sorted.Early == 0 || w.Earlier != nil) {
			continue
		}
		err = w.writeRecords(ctx, recordsOf(split, w.Number), TowerEvents(w.Job), func(yield func(choice, []Event) bool) {
			for _, user := range all {
				read, choices := w.choices(user, byUser[user])
				for _, c := range choices {
					if c.Newest == newest && !yield(c, read[:c.earlier]) {
						return
					}
				}
			}
		})
	}
	return err
}

func recordsOf(split string, userRange int) string {
	return fmt.Sprintf("%s/%05d.parquet", split, userRange)
}

// arrange makes a history of a user's events, and counts what it has.
func (w *piece) arrange(user uint64, history []Event) []Event {
	if w.Earlier != nil {
		history = w.sorted.Overlap.drop(history)
	}
	for i, e := range history {
		if w.Span.Outside(e.Time) && (e.Newest || w.Earlier == nil) {
			w.sorted.add(sorted{Outside: 1, Example: e.Time})
			history[i].Newest = false
		}
	}
	compare := func(a, b Event) int {
		if a.Time != b.Time {
			return cmp.Or(cmp.Compare(w.Span.at(a.Time), w.Span.at(b.Time)), cmp.Compare(a.Time, b.Time))
		}
		return cmp.Or(CompareInBasket(user, w.keys[a.Item], w.keys[b.Item]), cmp.Compare(a.Action, b.Action))
	}
	slices.SortStableFunc(history, compare)
	history = slices.CompactFunc(history, func(a, b Event) bool { return compare(a, b) == 0 }) // equal events count once
	_, choices := w.choices(user, history)
	for _, c := range choices {
		if c.Newest {
			w.sorted.Newest++
		} else {
			w.sorted.Early++
		}
	}
	return history
}

// CompareInBasket orders the keys of items that a user has at one time. It goes by a hash, so that cutting a history favors no ids.
func CompareInBasket(user, a, b uint64) int {
	return cmp.Compare(random.Word(user, a), random.Word(user, b))
}

// noItem is the item of the one record of an update without choices.
const noItem = -1

// readCatalog reads it once for all records of a piece.
func (w *piece) readCatalog(ctx context.Context) (err error) {
	if w.catalog != nil {
		return nil
	}
	d := w.Job.Spec.Data
	if w.catalog, err = dataset.ReadItemTable(ctx, d.Records(w.Folder.Location), false); err != nil {
		return err
	}
	w.rows = make([][]string, w.names.Len())
	listed := w.catalog.Rows
	for i := range w.rows { // both are sorted by key
		id := w.names.ID(int32(i))
		if len(listed) > 0 && listed[0][0] == id {
			w.rows[i], listed = listed[0], listed[1:]
		} else {
			w.rows[i] = []string{id}
		}
	}
	return nil
}

// writeRecords joins choices with the catalog, and gives each the last n events of its history.
func (w *piece) writeRecords(ctx context.Context, name string, n int, records iter.Seq2[choice, []Event]) error {
	if err := w.readCatalog(ctx); err != nil {
		return err
	}
	d := w.Job.Spec.Data
	catalog, width := *w.catalog, len(w.catalog.Columns)
	if d.Events.Weighted() {
		catalog.Columns = append(slices.Clip(catalog.Columns), job.ChoiceWeight)
	}
	return w.Folder.create(ctx, name, func(to io.Writer) error {
		return catalog.Write(to, []string{job.HistoryItems, job.HistoryActions}[:len(d.TowerColumns(false))], func(add func([]string, ...[]string) error) error {
			var h History
			row := make([]string, width+1)
			for c, earlier := range records {
				if clear(row); c.Item != noItem {
					copy(row, w.rows[c.Item])
				}
				if d.Events.Weighted() {
					row[width] = strconv.FormatFloat(float64(c.weight), 'g', -1, 32)
				}
				h = w.names.Named(History{h.Items[:0], h.Actions[:0]}, Last(earlier, n))
				if err := cmp.Or(add(row, h.Items, h.Actions), ctx.Err()); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// samples reports whether a choice is measured on. The first of the newest always is.
func (w *piece) samples(user uint64, c choice, first bool) bool {
	return c.Newest && (first || hashOf(user, uint64(c.Item), c.Time) <= w.Sampled)
}

// writeUsers writes the histories for serving, and the sample of the newest choices.
func (w *piece) writeUsers(ctx context.Context) error {
	var sample, stream, entry []byte
	err := w.Folder.create(ctx, UsersFile, func(to io.Writer) error {
		sample, stream = nil, nil
		return w.allUsers(ctx, func(user uint64, history []Event) error {
			_, choices := w.choices(user, history)
			for _, c := range choices {
				if c.Newest && user%w.Folder.streamShare() == 0 {
					stream = appendUser(stream, user, []Event{c.Event})
				}
				if w.samples(user, c, len(sample) == 0) {
					earlier := sort.Search(len(history), func(i int) bool { return w.Span.at(history[i].Time) >= c.Time })
					sample = appendUser(appendUser(sample, user, kept(history[:earlier])), user, c.events)
				}
			}
			entry = appendUser(entry[:0], user, kept(history))
			_, err := to.Write(entry)
			return err
		})
	})
	if err == nil {
		err = cmp.Or(w.createWith(ctx, queriesFile, sample), w.createWith(ctx, streamFile, stream))
	}
	switch {
	case err != nil:
		return err
	case w.Earlier == nil:
		return w.writeValidation(ctx, sample)
	case w.Folder.Update.Choices > 0:
		return nil
	}
	// Every model is the result of a training. One record without an item or a history has no negatives, and so teaches nothing.
	return w.writeRecords(ctx, recordsOf(job.SplitNewest, 0), 0, func(yield func(choice, []Event) bool) {
		yield(choice{Item: noItem, weight: 1}, nil)
	})
}

// writeValidation writes the records of the sample.
func (w *piece) writeValidation(ctx context.Context, sample []byte) error {
	n := HistoryMax // a validation leaves out the items of the whole history
	if w.Job.Spec.Data.Retrieval().Repeats {
		n = TowerEvents(w.Job)
	}
	entries, err := ParseUsers(sample, w.names)
	written := w.writeRecords(ctx, "valid.parquet", n, func(yield func(choice, []Event) bool) {
		for i := 0; i < entries.Len() && err == nil; i += 2 {
			history, first := entries.At(i)
			events, second := entries.At(i + 1)
			if err = cmp.Or(first, second); err != nil {
				return
			}
			c := choice{Event: events[0], weight: Heaviest(events, w.weights)}
			if !yield(c, slices.DeleteFunc(history, func(e Event) bool { return w.weights[e.Action] <= 0 })) {
				return
			}
		}
	})
	return cmp.Or(written, err)
}
