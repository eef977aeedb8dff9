package publish

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/trained"
)

// mergeFile is where a model store has the mergeState.
const mergeFile = "merge.json"

// mergeState lets the work on the servers' files go on after a kill. Files are named as a job would.
type mergeState struct {
	// From are the files to delete once Into is there.
	Into string   `json:"into,omitempty"`
	From []string `json:"from,omitempty"`
	// The files are clear of Cleared of the store's removed users, who only become more. Those up to the name At are clear of Clearing.
	Cleared  int    `json:"cleared,omitempty"`
	Clearing int    `json:"clearing,omitempty"`
	At       string `json:"at,omitempty"`
}

// workBytes is about how much one call reads, so that a long log does not hold up the next update. A file counts as fileBytes more.
const workBytes, fileBytes = 64 << 20, 16 << 10

// merger does one follower.MergeOrder.
type merger struct {
	follower.MergeOrder
	state   mergeState
	format  *eventlog.EventWriter
	removed []uint64
	sizes   map[string]int64
	work    int64
	changed bool
}

// Merge rewrites the files that servers have written, and no others.
func (*Publisher) Merge(ctx context.Context, order follower.MergeOrder) (changed bool, err error) {
	m := &merger{MergeOrder: order, sizes: map[string]int64{}}
	for _, f := range order.Present {
		if _, served := job.ParseServed(f.Name); served {
			m.sizes[f.Name] = f.Size
		}
	}
	if len(m.sizes) == 0 {
		return false, nil
	}
	if err := m.open(ctx); err != nil {
		return false, err
	}
	if m.state.Into != "" {
		_, written := m.sizes[m.state.Into]
		return true, m.complete(ctx, written)
	}
	// A bad file must not keep other days from being merged.
	for i := 0; i < len(order.Merges) && m.work < workBytes && m.state.Into == ""; i++ {
		err = cmp.Or(err, m.merge(ctx, order.Merges[i]))
	}
	if !m.changed && m.state.Cleared != len(m.removed) {
		err = cmp.Or(err, m.clear(ctx))
	}
	return m.changed, err
}

func (m *merger) open(ctx context.Context) error {
	text, err := checkpoint.ReadFile(ctx, m.Models, mergeFile)
	if err == nil {
		err = json.Unmarshal(text, &m.state)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", checkpoint.Join(m.Models, mergeFile), err)
	}
	if m.format, err = eventlog.NewEventWriter(m.Data); err != nil {
		return err
	}
	m.removed, err = trained.Removed(ctx, m.Models)
	return cmp.Or(err, follower.StillOwner(ctx))
}

func (m *merger) save(ctx context.Context) error {
	return trained.WriteJSON(ctx, m.Models, mergeFile, m.state)
}

// read returns the events of a file without those of removed users, and whether it has dropped any.
func (m *merger) read(ctx context.Context, file string) (kept []eventlog.SentEvent, dropped bool, err error) {
	m.work += m.sizes[file] + fileBytes
	all, err := m.format.Read(ctx, file)
	ids := dataset.IDsOf(m.Data)
	kept = slices.DeleteFunc(all, func(e eventlog.SentEvent) bool {
		_, removed := slices.BinarySearch(m.removed, ids.Key(e.User))
		return removed
	})
	return kept, len(kept) < len(all), err
}

// replace writes a file, or deletes it if there are no events.
func (m *merger) replace(ctx context.Context, file string, events []eventlog.SentEvent) error {
	if !bucket.IsURL(file) && !filepath.IsAbs(file) {
		file = checkpoint.Join(m.Data.Root, file)
	}
	folder, name := checkpoint.Split(file, 1)
	if err := checkpoint.CheckSpelling(folder); err != nil {
		return err
	}
	m.changed = true
	return checkpoint.With(ctx, folder, func(b checkpoint.Bucket) error {
		if len(events) == 0 {
			return b.Delete(ctx, name)
		}
		return b.Create(ctx, name, func(w io.Writer) error { return m.format.Write(w, events) })
	})
}

// merge leaves the files that it cannot read as they are.
func (m *merger) merge(ctx context.Context, what chain.Merge) (unread error) {
	into := job.ServedFile{Follower: m.Follower, Model: what.Model}
	var all []eventlog.SentEvent
	var from []string
	for _, file := range what.Files {
		events, _, err := m.read(ctx, file)
		if errors.As(err, new(*dataset.InputError)) {
			unread = err
			continue
		} else if err != nil {
			return err
		}
		all = append(all, events...)
		from = append(from, file)
		if part, _ := job.ParseServed(file); part.Written.After(into.Written) {
			into.Written = part.Written
		}
	}
	if unread != nil && len(from) < 2 {
		return unread
	}
	slices.SortFunc(all, func(a, b eventlog.SentEvent) int {
		if a.Time != b.Time {
			return cmp.Compare(a.Time, b.Time)
		}
		return slices.Compare([]string{a.User, a.Item, a.Action, a.Request}, []string{b.User, b.Item, b.Action, b.Request})
	})
	into.ID = fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, from)))
	folder, _ := checkpoint.Split(from[0], 1)
	m.state.Into = checkpoint.Join(folder, into.Name(m.Data.Format))
	m.state.From = from
	if err := m.save(ctx); err != nil {
		return err
	}
	if err := m.replace(ctx, m.state.Into, slices.Compact(all)); err != nil {
		return err
	}
	return cmp.Or(m.complete(ctx, true), unread)
}

// complete ends a merge. It deletes the parts if the merged file was written.
func (m *merger) complete(ctx context.Context, written bool) error {
	for _, file := range m.state.From {
		if _, there := m.sizes[file]; !there || !written {
			continue
		}
		if err := m.replace(ctx, file, nil); err != nil {
			return err
		}
	}
	m.state.Into, m.state.From = "", nil
	return m.save(ctx)
}

// clear drops the removed users from the next files. Users who are removed meanwhile get a pass of their own.
func (m *merger) clear(ctx context.Context) (unread error) {
	if m.state.At == "" {
		m.state.Clearing = len(m.removed)
	}
	for _, file := range slices.Sorted(maps.Keys(m.sizes)) {
		if file <= m.state.At {
			continue
		}
		if m.work >= workBytes {
			return cmp.Or(m.save(ctx), unread)
		}
		events, dropped, err := m.read(ctx, file)
		if dropped {
			err = m.replace(ctx, file, events)
		}
		if errors.As(err, new(*dataset.InputError)) {
			unread = err
			m.state.Clearing = m.state.Cleared // so that another pass follows
		} else if err != nil {
			return err
		}
		m.state.At = file
	}
	m.state.Cleared = m.state.Clearing
	m.state.At = ""
	return cmp.Or(m.save(ctx), unread)
}
