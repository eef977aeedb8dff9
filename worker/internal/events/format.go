// Package events turns an event log into training records, and into what a recommender needs beside its towers: counts,
// neighbors and histories. All of it is a pure function of the events, whatever their order in the files.
// docs/formats/artifact.md describes the files that reach the artifact.
//
// A log has no test split, but its newest events are stored under that name, because a data set knows only three splits. A job
// has three stages. The towers train on "train" and are validated on "valid". The blend is fitted and measured on held-out
// events (job.SplitBlend). The towers then train on the newest events (job.SplitNewest), which dataset.Set.TrainOnTest reads from "test".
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

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// The files of a job.EventsFolder, besides the records.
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

// Counts has the items of the log and of the catalog.
type Counts struct {
	Actions []string
	Items   []Item
	// Span is that of the counted events. It is nil in counts without a Trend.
	Span *Span
}

// Item is what the log says of one.
type Item struct {
	ID string
	// Total counts its choices. In Recent they fade with time, and in Latest faster.
	Total, Recent, Latest float32
	Neighbors             []Neighbor
	// Trend counts its users, with each of the HalfLives. In all fading counts, no user weighs more than the next one.
	Trend [len(HalfLives)]float32
}

// Neighbor is an item with its share of what is chosen near another one.
type Neighbor struct {
	Item  int32
	Share float32
}

var errDamaged = errors.New("the counts or histories of the event log are damaged")

// countMax is more than any sound count.
const countMax = 1e20

// decoder reads zeros after the first fault.
type decoder struct {
	rest []byte
	err  error
}

// below reads a number that is less than a bound.
func (d *decoder) below(bound uint64) uint64 {
	x, n := binary.Uvarint(d.rest)
	if n <= 0 || x >= bound {
		d.rest, d.err = nil, errDamaged
		return 0
	}
	d.rest = d.rest[n:]
	return x
}

func (d *decoder) length() int { return int(d.below(uint64(len(d.rest)))) }

func (d *decoder) bytes(n int) (b []byte) {
	if n > len(d.rest) {
		d.rest, d.err = nil, errDamaged
		return make([]byte, n)
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

func (d *decoder) count() float32 {
	x := math.Float32frombits(binary.LittleEndian.Uint32(d.bytes(4)))
	if !(x >= 0 && x < countMax) {
		d.err = errDamaged
	}
	return x
}

// neighbors reads those of an item. They are most of a file, so it keeps its place in a variable.
func (d *decoder) neighbors(to []Neighbor, items int) {
	rest := d.rest
	for k := range to {
		item, n := binary.Uvarint(rest)
		if n <= 0 || item >= uint64(items) || len(rest) < n+4 {
			d.rest, d.err = nil, errDamaged
			return
		}
		share := math.Float32frombits(binary.LittleEndian.Uint32(rest[n:]))
		if !(share >= 0 && share < countMax) {
			d.err = errDamaged
		}
		to[k] = Neighbor{int32(item), share}
		rest = rest[n+4:]
	}
	d.rest = rest
}

// neighborRoom has the neighbors of many items in one allocation, which spares the garbage collector a million.
type neighborRoom []Neighbor

func (r *neighborRoom) take(n int) []Neighbor {
	if n > len(*r) {
		*r = make([]Neighbor, max(n, 1<<14))
	}
	taken := (*r)[:n:n]
	*r = (*r)[n:]
	return taken
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendCount(b []byte, x float32) []byte {
	return binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
}

func (c *Counts) write(w io.Writer) error {
	b := binary.AppendUvarint(nil, uint64(len(c.Actions)))
	for _, action := range c.Actions {
		b = appendText(b, action)
	}
	_, err := w.Write(binary.AppendUvarint(b, uint64(len(c.Items))))
	for i := 0; i < len(c.Items) && err == nil; i++ {
		item := &c.Items[i]
		b = appendCount(appendCount(appendCount(appendText(b[:0], item.ID), item.Total), item.Recent), item.Latest)
		b = binary.AppendUvarint(b, uint64(len(item.Neighbors)))
		for _, n := range item.Neighbors {
			b = appendCount(binary.AppendUvarint(b, uint64(n.Item)), n.Share)
		}
		_, err = w.Write(b)
	}
	if err != nil || c.Span == nil {
		return err
	}
	err = binary.Write(w, binary.LittleEndian, c.Span)
	for i := 0; i < len(c.Items) && err == nil; i++ {
		b = b[:0]
		for _, users := range c.Items[i].Trend {
			b = appendCount(b, users)
		}
		_, err = w.Write(b)
	}
	return err
}

func parseCounts(file []byte) (*Counts, error) {
	d := decoder{rest: file}
	c := &Counts{Actions: make([]string, d.length())}
	for i := range c.Actions {
		c.Actions[i] = string(d.bytes(d.length()))
	}
	c.Items = make([]Item, d.length())
	var room neighborRoom
	for i := range c.Items {
		c.Items[i] = Item{ID: string(d.bytes(d.length())), Total: d.count(), Recent: d.count(), Latest: d.count()}
		c.Items[i].Neighbors = room.take(d.length())
		d.neighbors(c.Items[i].Neighbors, len(c.Items))
	}
	if len(d.rest) == 0 {
		return c, d.err
	}
	c.Span = &Span{int64(binary.LittleEndian.Uint64(d.bytes(8))), int64(binary.LittleEndian.Uint64(d.bytes(8)))}
	for i := range c.Items {
		for k := range HalfLives {
			c.Items[i].Trend[k] = d.count()
		}
	}
	return c, d.err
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
		step, item, kind := d.below(math.MaxUint64), d.below(uint64(len(c.Items))), d.below(2*uint64(len(c.Actions)))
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
		h.Items, h.Actions = append(h.Items, c.Items[e.Item].ID), append(h.Actions, c.Actions[e.Action])
	}
	return h
}

// Last returns at most n elements from the end of a list.
func Last[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

// TowerEvents is how many of the newest events of a history the user's tower gets.
func TowerEvents(j *job.Job) int { return min(cmp.Or(j.Spec.Model.HistoryLength, 50), HistoryMax) }

// AddTo adds the newest n events as one record, to those columns of a history that v reads.
func (h History) AddTo(v *dataset.Values, n int) (err error) {
	add := func(name string, texts []string) {
		if column := slices.Index(v.Columns(), name); column >= 0 && err == nil {
			values := make([]dataset.Value, len(texts))
			for i, text := range texts {
				values[i] = dataset.Text([]byte(text))
			}
			err = v.AddList(column, values, nil)
		}
	}
	add(job.HistoryItems, Last(h.Items, n))
	add(job.HistoryActions, Last(h.Actions, n))
	return err
}
