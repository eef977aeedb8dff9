// Package events turns an event log into training records, and into what a recommender needs beside its towers: counts,
// neighbors and histories. All of it is a pure function of the events, whatever their order in the files.
// docs/formats/artifact.md describes the files that reach the artifact.
//
// A log has no test split, but its newest events are stored under that name, because a data set knows only three splits. A job
// has three stages. The towers train on "train" and are validated on "valid". The blend is fitted and measured on held-out
// events (job.SplitBlend). The towers then train on the newest events (job.SplitNewest), which dataset.Set.TrainOnHeldOut reads from "test".
package events

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// The files of a job.DataFolder, besides the records.
const (
	CountsFile = "counts.bin"
	UsersFile  = "users.bin"
	aboutFile  = "log.json"
	// queriesFile has a sample of the newest choices. Each is two entries of its user: the history, and the events of the choice.
	queriesFile = "queries.bin"
	// streamFile has the newest choices as a server would be sent them: those of all users, or of a sample. See Folder.streamShare.
	streamFile = "stream.bin"
	// summaryFile is written last.
	summaryFile = "prepared.json"
)

// HistoryMax is how many of a user's newest events are stored whole.
const HistoryMax = 1000

// Event is one of a user. Item and Action are places in Counts.
type Event struct {
	Time   int64
	Item   int32
	Action uint16
	// Newest says that it is held out until the last stage.
	Newest bool
}

var errDamaged = errors.New("the counts or histories of the event log are damaged")

// decoder reads zeros after the first fault.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) fail() {
	d.rest = nil
	d.err = errDamaged
}

// below reads a number that is less than a bound.
func (d *decoder) below(bound uint64) uint64 {
	x, n := binary.Uvarint(d.rest)
	if n <= 0 || x >= bound {
		d.fail()
		return 0
	}
	d.rest = d.rest[n:]
	return x
}

func (d *decoder) length() int { return int(d.below(uint64(len(d.rest)))) }

func (d *decoder) bytes(n int) (b []byte) {
	if n > len(d.rest) {
		d.fail()
		return make([]byte, n)
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

// userHead is the size of a user's key and of the length of the events.
const userHead = 12

func appendUser(b []byte, user uint64, history []Event) []byte {
	b = append(binary.LittleEndian.AppendUint64(b, user), 0, 0, 0, 0)
	start, before := len(b), int64(0)
	for _, e := range history {
		kind, step := uint64(e.Action)<<1, e.Time-before
		if before = e.Time; e.Newest {
			kind++
		}
		b = binary.AppendUvarint(binary.AppendUvarint(binary.AppendVarint(b, step), uint64(e.Item)), kind)
	}
	binary.LittleEndian.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
}

func (c *Counts) parseEvents(to []Event, text []byte) ([]Event, error) {
	d, at := decoder{rest: text}, int64(0)
	for len(d.rest) > 0 {
		step, item, kind := d.below(math.MaxUint64), d.below(uint64(c.Len())), d.below(2*uint64(len(c.Actions)))
		at += int64(step>>1) ^ -int64(step&1)
		to = append(to, Event{at, int32(item), uint16(kind >> 1), kind&1 == 1})
	}
	return to, d.err
}

// eachUser reads a file of users. f must not keep the history.
func (c *Counts) eachUser(file io.Reader, f func(user uint64, history []Event) error) (err error) {
	r := bufio.NewReaderSize(file, 1<<16)
	var head [userHead]byte
	var text []byte
	var history []Event
	for err == nil {
		if _, err := io.ReadFull(r, head[:]); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		n := int(binary.LittleEndian.Uint32(head[8:]))
		if n > 20*rangeEventsMax {
			return errDamaged
		}
		text = slices.Grow(text[:0], n)[:n]
		if _, err = io.ReadFull(r, text); err == nil {
			history, err = c.parseEvents(history[:0], text)
		}
		if err == nil {
			err = f(binary.LittleEndian.Uint64(head[:]), history)
		}
	}
	return err
}

// Users finds the histories in a file of users. Its zero value has none.
type Users struct {
	counts *Counts
	file   []byte
	starts []int
}

// ParseUsers keeps the file.
func ParseUsers(file []byte, c *Counts) (Users, error) {
	u := Users{counts: c, file: file}
	for at := 0; at != len(file); at += userHead + int(binary.LittleEndian.Uint32(file[at+8:])) {
		if at+userHead > len(file) {
			return Users{}, errDamaged
		}
		u.starts = append(u.starts, at)
	}
	return u, nil
}

// Len is the number of histories.
func (u Users) Len() int { return len(u.starts) }

// Key returns the user of one of them.
func (u Users) Key(i int) uint64 { return binary.LittleEndian.Uint64(u.file[u.starts[i]:]) }

// At returns one of them, oldest event first.
func (u Users) At(i int) ([]Event, error) {
	entry := u.file[u.starts[i]:]
	return u.counts.parseEvents(nil, entry[userHead:][:binary.LittleEndian.Uint32(entry[8:])])
}

// Find returns no events for an unknown user.
func (u Users) Find(user uint64) ([]Event, error) {
	if i, found := sort.Find(u.Len(), func(i int) int { return cmp.Compare(user, u.Key(i)) }); found {
		return u.At(i)
	}
	return nil, nil
}

// History is a user's events as texts, oldest first. The two lists are equally long.
type History struct{ Items, Actions []string }

// Named appends events to a History.
func (c *Counts) Named(h History, events []Event) History {
	for _, e := range events {
		h.Items, h.Actions = append(h.Items, c.ID(e.Item)), append(h.Actions, c.Actions[e.Action])
	}
	return h
}

// Last returns at most n elements from the end of a list.
func Last[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

// TowerEvents is how many of the newest events of a history the user's tower gets.
func TowerEvents(j *job.Job) int { return min(cmp.Or(j.Spec.Model.HistoryLength, 50), HistoryMax) }

// AddTo adds the newest n events as one record, to those columns of a history that v reads.
func (h History) AddTo(v *request.Values, n int) error {
	h = h.Newest(n)
	return cmp.Or(h.AddColumnTo(v, job.HistoryItems), h.AddColumnTo(v, job.HistoryActions))
}

// Newest returns a copy of the last n events.
func (h History) Newest(n int) History {
	return History{slices.Clone(Last(h.Items, n)), slices.Clone(Last(h.Actions, n))}
}

// AddColumnTo adds the items or the actions as one record, if v reads that column.
func (h History) AddColumnTo(v *request.Values, name string) error {
	column := slices.Index(v.Columns(), name)
	if column < 0 {
		return nil
	}
	texts := h.Items
	if name == job.HistoryActions {
		texts = h.Actions
	}
	values := make([]request.Value, len(texts))
	for i, text := range texts {
		values[i] = request.Text([]byte(text))
	}
	return v.AddList(column, values, nil)
}
