package events

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// rangeEvents is about how many events a range of users has. Tests lower it.
var rangeEvents int64 = 1 << 20

const (
	// rangeEventsMax bounds the memory of sorting. Only a user with millions of events makes a range that large.
	rangeEventsMax = 8 << 20
	// scatterBytes is how much a worker collects before it writes a chunk for each range.
	scatterBytes = 64 << 20

	chunks = scratch + "chunk-"
)

func chunksOf(userRange int) string { return fmt.Sprintf("%s%d-", chunks, userRange) }
func sortedOf(userRange int) string { return fmt.Sprint(scratch, "sorted-", userRange) }

func (w *piece) createWith(ctx context.Context, name string, content []byte) error {
	return w.Folder.create(ctx, name, func(to io.Writer) error { _, err := to.Write(content); return err })
}

// scatter writes the events of a share to the ranges of their users.
func (w *piece) scatter(ctx context.Context) error {
	numbers, buffers, size, chunk := w.names.Numbers(dataset.IDsOf(w.Job.Spec.Data)), make([][]byte, w.Ranges), 0, 0
	flush := func() error {
		for r, b := range buffers {
			if len(b) == 0 {
				continue
			}
			if err := w.createWith(ctx, fmt.Sprint(chunksOf(r), w.Number, "-", chunk), b); err != nil {
				return err
			}
		}
		clear(buffers)
		size, chunk = 0, chunk+1
		return nil
	}
	t, err := w.each(ctx, func(e dataset.Event, earlier bool) error {
		r, _ := bits.Mul64(e.User, uint64(w.Ranges))
		action, _ := slices.BinarySearch(w.names.Actions, e.Action)
		size -= len(buffers[r])
		buffers[r] = appendUser(buffers[r], e.User, []Event{{e.Time, numbers[e.Item], uint16(action), !earlier && e.Time >= w.Cut}})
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

// users is a sequence of histories.
type users func(f func(user uint64, history []Event) error) error

// usersIn reads the files whose names have a prefix.
func (w *piece) usersIn(ctx context.Context, prefix string) users {
	return func(f func(uint64, []Event) error) error {
		for _, file := range w.Folder.Files {
			if !strings.HasPrefix(file.Name, prefix) {
				continue
			}
			if err := file.Read(ctx, w.Folder.Location, func(r io.Reader) error { return w.names.eachUser(r, f) }); err != nil {
				return err
			}
		}
		return nil
	}
}

// allUsers reads the sorted ranges in their order.
func (w *piece) allUsers(ctx context.Context) users { return w.usersIn(ctx, scratch+"sorted-") }

// sort writes the histories and the records of a range.
func (w *piece) sort(ctx context.Context) error {
	byUser, n := map[uint64][]Event{}, 0
	err := w.usersIn(ctx, chunksOf(w.Number))(func(user uint64, e []Event) error {
		if byUser[user], n = append(byUser[user], e...), n+1; n > rangeEventsMax {
			return inputError("one user has millions of events, which is probably a robot or the id of all guests: list it in spec.data.events.forget")
		}
		return nil
	})
	if err != nil {
		return err
	}
	keys, all, has := w.names.keys(dataset.IDsOf(w.Job.Spec.Data)), slices.Sorted(maps.Keys(byUser)), map[bool]bool{}
	var sorted []byte
	for _, user := range all {
		if w.Earlier != nil {
			byUser[user] = w.overlap.drop(byUser[user])
		}
		byUser[user] = inOrder(user, byUser[user], keys)
		for _, e := range byUser[user] {
			has[e.Newest] = true
		}
		sorted = appendUser(sorted, user, byUser[user])
	}
	err = w.createWith(ctx, sortedOf(w.Number), sorted)
	for _, split := range []string{"train", job.SplitNewest} {
		newest := split == job.SplitNewest
		if err != nil || !has[newest] || !newest && w.Earlier != nil {
			continue
		}
		err = w.writeRecords(ctx, fmt.Sprintf("%s/%05d.parquet", split, w.Number), TowerEvents(w.Job), func(yield func(Event, []Event) bool) {
			for _, user := range all {
				for e, earlier := range withEarlier(byUser[user]) {
					if e.Newest == newest && !yield(e, earlier) {
						return
					}
				}
			}
		})
	}
	return err
}

// inOrder sorts a history by time, and a basket by a hash, so that cutting it favors no ids. Equal events count once.
func inOrder(user uint64, history []Event, keys []uint64) []Event {
	compare := func(a, b Event) int {
		if a.Time != b.Time {
			return cmp.Compare(a.Time, b.Time)
		}
		return cmp.Or(cmp.Compare(random.Word(user, keys[a.Item]), random.Word(user, keys[b.Item])), cmp.Compare(a.Action, b.Action))
	}
	slices.SortStableFunc(history, compare)
	return slices.CompactFunc(history, func(a, b Event) bool { return compare(a, b) == 0 })
}

// withEarlier yields each event with the strictly earlier ones.
func withEarlier(history []Event) iter.Seq2[Event, []Event] {
	return func(yield func(Event, []Event) bool) {
		visit := 0
		for i, e := range history {
			if e.Time != history[visit].Time {
				visit = i
			}
			if !yield(e, history[:visit:visit]) {
				return
			}
		}
	}
}

// writeRecords joins events with the catalog, and gives each the last n events of its history.
func (w *piece) writeRecords(ctx context.Context, name string, n int, records iter.Seq2[Event, []Event]) error {
	d := w.Job.Spec.Data
	catalog, err := dataset.ReadItemTable(ctx, d.Records(w.Folder.Location), false)
	if err != nil {
		return err
	}
	rows, listed := make([][]string, len(w.names.Items)), catalog.Rows
	for i, item := range w.names.Items { // both are sorted by key
		if rows[i] = []string{item.ID}; len(listed) > 0 && listed[0][0] == item.ID {
			rows[i], listed = listed[0], listed[1:]
		}
	}
	return w.Folder.create(ctx, name, func(to io.Writer) error {
		return catalog.Write(to, []string{job.HistoryItems, job.HistoryActions}[:len(d.TowerColumns(false))], func(add func([]string, ...[]string) error) error {
			var h History
			for e, earlier := range records {
				h = w.names.Named(History{h.Items[:0], h.Actions[:0]}, Last(earlier, n))
				if err := cmp.Or(add(rows[e.Item], h.Items, h.Actions), ctx.Err()); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// writeUsers writes the histories for serving, and the sample of the newest events.
func (w *piece) writeUsers(ctx context.Context) error {
	var sample, entry []byte
	err := w.Folder.create(ctx, UsersFile, func(to io.Writer) error {
		sample = nil
		return w.allUsers(ctx)(func(user uint64, history []Event) error {
			for e, earlier := range withEarlier(history) {
				if e.Newest && (len(sample) == 0 || hashOf(user, uint64(e.Item), e.Time) <= w.Sampled) {
					sample = appendUser(sample, user, append(Last(earlier, HistoryMax), e))
				}
			}
			entry = appendUser(entry[:0], user, Last(history, HistoryMax))
			_, err := to.Write(entry)
			return err
		})
	})
	if err == nil {
		err = w.createWith(ctx, queriesFile, sample)
	}
	if err != nil || w.Earlier != nil {
		return err
	}
	n := HistoryMax // a validation leaves out the items of the whole history
	if w.Job.Spec.Data.Retrieval().Repeats {
		n = TowerEvents(w.Job)
	}
	written := w.writeRecords(ctx, "valid.parquet", n, func(yield func(Event, []Event) bool) {
		err = w.names.eachUser(bytes.NewReader(sample), func(_ uint64, query []Event) error {
			if last := len(query) - 1; !yield(query[last], query[:last]) {
				return io.ErrShortWrite
			}
			return nil
		})
	})
	return cmp.Or(written, err)
}
