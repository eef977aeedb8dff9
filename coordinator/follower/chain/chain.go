// Package chain decides what a follower trains on next: it takes every new file into exactly one
// link of a chain of models, in which each goes on from the one before. It is pure: what it says is
// to be stored, in one write, before anybody acts on it.
package chain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

// File is one version of a data file, as a follower has found it, with what the follower has learned about it since.
type File struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	// Version changes whenever the file is written.
	Version string `json:"version,omitempty"`
	// Span has the times of its records, if it belongs to a table that has times.
	timespan.Span
	// Records and Digest identify the records of a period, whatever files they are in. Only the period's first file has them.
	Records int64  `json:"records,omitempty"`
	Digest  string `json:"digest,omitempty"`

	// State is the verdict on a file in a link that is Aside, and HeldBack its reason. Both are empty unless the file has a
	// verdict of its own. Use Link.StateOf for the state of any file.
	State    FileState `json:"state,omitempty"`
	HeldBack string    `json:"held_back,omitempty"`
	// Short says that the file may pass the gate once the rest of its period has come.
	Short bool `json:"short,omitempty"`
	// Replaces counts the learned files of its period that were gone when it was taken or held back.
	Replaces int `json:"replaces,omitempty"`

	// Late says that later files had been learned before its job.
	Late bool `json:"late,omitempty"`
	// Overruled says that the gate must not stop its job.
	Overruled bool `json:"released,omitempty"`
	// Quiet says that it begins no job by itself, but goes with the next files. Either it was Early, or a server has written it
	// and its model was rolled back. The next model then stores its events without training on them.
	Quiet bool `json:"quiet,omitempty"`
	// Waits says that it has replaced files whose records waited for late labels, so the next update has to be told of it.
	Waits bool `json:"waits,omitempty"`
	// Deleted says that it was learned and is gone, and that nothing sound has replaced it.
	Deleted bool `json:"deleted,omitempty"`

	// The rest comes from the listing of the files, and is not stored.

	// Whole says that the file appears all at once, as in an object store.
	Whole bool `json:"-"`
	// Uncommitted says that the job that writes to its folder has not ended. That job's working folder is such a file too.
	Uncommitted bool `json:"-"`
	// Rewritten says that its table's log has removed files, whose records it may have.
	Rewritten bool `json:"-"`
	// Merged is job.ServedFile.Model if this follower has merged the file, and otherwise 0.
	Merged uint64 `json:"-"`

	oldFileFlags
}

func bare(name string) string { return timespan.BareName(name) }

// The states of a link.
const (
	// Training: its job is under way.
	Training = "training"
	// Trained: it has a model, and the next one goes on from it.
	Trained = "trained"
	// Again: its job failed, and parts of its files are tried one after the other.
	Again = "again"
	// Aside: its files are not trained until somebody says so, they change, or they are due for another try.
	Aside = "aside"
)

// Link is one entry of a follower's history: a group of data files, and the model or the refusal that they led to. The last link is
// never removed, so that no number names two models. A file that a link lets go counts as new.
type Link struct {
	Number uint64 `json:"number"`
	State  string `json:"state"`
	// Cause is the state of the files of a link that is Aside, and otherwise empty. It is New once the link has let them go.
	Cause FileState `json:"cause,omitempty"`
	Files []File    `json:"files,omitempty"`
	// Digests stand for more files, and Forgotten counts those of which nothing is kept. See Fold.
	Digests   []byte `json:"digests,omitempty"`
	Forgotten int    `json:"forgotten,omitempty"`
	// Day is job.ServedFile.Day of its newest such file, or 0.
	Day int64 `json:"day,omitempty"`
	// Why its files are aside, or its job failed.
	Why string `json:"why,omitempty"`
	// Note tells people what the follower has decided by itself about the files of a trained link.
	Note string `json:"note,omitempty"`
	// Once: a job of these files failed for a reason that need not be theirs.
	Once bool `json:"failed_once,omitempty"`
	// Failures is how often its file was set aside for reasons other than its content. If not 0, it is tried again.
	Failures int `json:"failures,omitempty"`
	// Job and JobNumber are those of its job, empty when it had none.
	Job       string `json:"job,omitempty"`
	JobNumber uint64 `json:"job_number,omitempty"`
	// Hash is that of the model, Checkpoint where it lies as long as it is kept.
	Hash       string `json:"state_hash,omitempty"`
	Checkpoint string `json:"checkpoint,omitempty"`
	// Anew: the chain begins anew behind it. What the links before have trained is let go, however
	// many they are: one write does not change them all.
	Anew bool `json:"anew,omitempty"`
	// Steady: spec.updates is on by default. A chain that an earlier release has begun goes on without it.
	Steady bool `json:"steady,omitempty"`
	// SharedOptimizer: an optimizer that the job names holds for the network too. An earlier release's chain goes on without that.
	SharedOptimizer bool `json:"shared_optimizer,omitempty"`
	// Accepts is the same for spec.gate.accept_lasting.
	Accepts bool `json:"accepts,omitempty"`
	// Table: its files go by periods. Since is the time from which on its job takes their records, or 0 for all.
	Table bool  `json:"table,omitempty"`
	Since int64 `json:"since,omitempty"`
	// Tables is Table.Tables as of the start of its job. ByTables: a side table or the catalog is why it is aside.
	Tables   string `json:"tables,omitempty"`
	ByTables bool   `json:"by_tables,omitempty"`
	// TablesReleased: its files were released while they waited for such a table, so the gate must not stop that either.
	TablesReleased bool `json:"tables_released,omitempty"`
	// Bytes is how much it has added to the model, if its files no longer tell that.
	Bytes int64 `json:"bytes,omitempty"`
	// Retook names the newest of the held-back periods that its job has tried together, as a lasting change.
	Retook string `json:"retook,omitempty"`
	// Refit: it has accepted a lasting change that needs new bins, so a retraining is due.
	Refit bool `json:"refit,omitempty"`
	// Reviewed: it had no job, and holds files of earlier days that have failed the gate.
	Reviewed bool `json:"reviewed,omitempty"`
	// Revision is set once the table has other records for its periods than its model has learned.
	Revision *Revision `json:"revision,omitempty"`
	// Age is that of its job's calendar, in seconds.
	Age int64 `json:"age,omitempty"`
	// Comparison says whether it continues from a retrained model, and why. Fresh is the retraining that follows it, if any.
	Comparison string `json:"contest,omitempty"`
	Fresh      *Fresh `json:"fresh,omitempty"`
	// Dropped: the model before it was retrained, and it does not continue from that.
	Dropped bool `json:"dropped,omitempty"`

	oldLinkFlags
}

// Chain is all links, by ascending numbers. Its methods return the links that change, whole, and
// leave it as it is; Apply puts them into it.
type Chain []Link

// Apply puts links into the chain, in place of those with their numbers.
func (c Chain) Apply(changed []Link) Chain {
	next := slices.Clone(c)
	for _, l := range changed {
		if i, ok := next.find(l.Number); ok {
			next[i] = l
		} else {
			next = slices.Insert(next, i, l)
		}
	}
	anew := false
	for i, l := range slices.Backward(next) {
		if anew && (l.State == Trained || l.State == Training) {
			next[i] = l.released()
		}
		anew = anew || l.Anew
	}
	return next
}

func (c Chain) find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(c, number, func(l Link, n uint64) int { return cmp.Compare(l.Number, n) })
}

// Head is the link whose model is the newest of the chain; nil: there is none.
func (c Chain) Head() *Link { return c.last(Trained) }

// Inherits reports whether the chain began behind models that are not its own, and has none yet. Its
// first link then only takes up their numbers.
func (c Chain) Inherits() bool {
	return len(c) > 0 && c[0].State == Aside && c[0].Job == "" && c[0].Why == "" && c.Head() == nil
}

// Active is the link whose job is under way; nil: none is.
func (c Chain) Active() *Link { return c.last(Training) }

// Open is the number of the first link whose outcome is still to come.
func (c Chain) Open() uint64 {
	if active := c.Active(); active != nil {
		return active.Number
	}
	return c.next()
}

func (c Chain) last(state string) *Link {
	for i := range slices.Backward(c) {
		if c[i].State == state {
			l := c[i]
			return &l
		}
	}
	return nil
}

// next is the number of a new link.
func (c Chain) next() uint64 {
	if len(c) == 0 {
		return 1
	}
	return c[len(c)-1].Number + 1
}

// with returns the last link that has a file, and the file's place in it.
func (c Chain) with(name string) (l *Link, at int) {
	for i := range slices.Backward(c) {
		if at := slices.IndexFunc(c[i].Files, func(f File) bool { return bare(f.Name) == bare(name) }); at >= 0 {
			l := c[i]
			return &l, at
		}
	}
	return nil, -1
}

// without returns the link after it let some files go.
func (l Link) without(names ...string) Link {
	gone := map[string]bool{}
	keys := map[[keyBytes]byte]bool{}
	for _, name := range names {
		if gone[bare(name)] = true; len(l.Digests) > 0 {
			keys[keyOf(name)] = true
		}
	}
	l.Files = slices.DeleteFunc(slices.Clone(l.Files), func(f File) bool { return gone[bare(f.Name)] })
	l.keepDigests(func(d digest) bool { return !keys[d.key()] })
	return l
}

// Same reports whether two states of a file are one version.
func Same(a, b File) bool { return a.Size == b.Size && a.Version == b.Version }

// Done is the link under way with its model, and with what the gate has found about its periods.
func (c Chain) Done(hash, checkpoint string, found ...Finding) []Link {
	l := c.Active()
	l.State, l.Hash, l.Checkpoint, l.Failures = Trained, hash, checkpoint, 0
	l.Files = identified(l.Files, found)
	if at := slices.IndexFunc(found, func(f Finding) bool { return f.Accepted != "" }); at >= 0 {
		l.Note = fmt.Sprintf("a lasting change is accepted from %s on: %s", found[at].Name, found[at].Accepted)
	}
	l.Refit = slices.ContainsFunc(found, func(f Finding) bool { return f.Refit })
	return []Link{*l}
}

// Failed is the link under way after its job ended without a model. If the files need not be at fault
// they are tried once more as they are. Else one of several may be: halves find it.
func (c Chain) Failed(why string, files bool) []Link {
	l := c.Active()
	l.Failures = 0
	l.Once = !files && !l.Once
	if l.Once || len(l.Files) > 1 {
		l.State, l.Why = Again, why
	} else {
		l.setAside(Failed, why)
	}
	return []Link{*l}
}

// Blamed is Failed if the content of a file is at fault. Halves would tear its period apart.
func (c Chain) Blamed(why, file string) []Link {
	l := c.Active()
	named := slices.DeleteFunc(slices.Clone(l.Files), func(f File) bool { return !f.IsAt(file) })
	if len(named) != 1 || len(l.Periods()) == len(l.Files) {
		return c.Failed(why, true)
	}
	l.setAside(Failed, why)
	l.Files = named
	l.Once, l.Failures = false, 0
	return []Link{*l}
}

// Overtaken is the link under way after its job has failed, if some of its files have been replaced meanwhile. Those that are
// there are as new. It returns nil for any other link.
func (c Chain) Overtaken(present []File) []Link {
	l := c.Active()
	if !l.Table || len(l.Files) == 1 || len(present) == 0 || len(among(l.Files, present)) == len(l.Files) {
		return nil
	}
	return []Link{l.released()}
}

// Orphan reports whether the link's job was under way in another cluster, and has to be submitted again.
func (l *Link) Orphan() bool { return l.State == Training && l.Job != "" && l.JobNumber == 0 }

// Name is that of the link's model.
func (l *Link) Name() string { return name(l.Number) }

func name(number uint64) string { return fmt.Sprintf("%06d", number) }

// released lets all files go.
func (l Link) released() Link {
	l.setAside(New, "")
	l.Files = nil
	l.Digests, l.Forgotten, l.Revision = nil, 0, nil
	return l
}

// Cancelled is the link under way after somebody ended its job.
func (c Chain) Cancelled() []Link {
	l := c.Active()
	l.setAside(Failed, "its job was cancelled")
	l.Failures, l.Tables = 0, ""
	return []Link{*l}
}

// Unkept returns the links whose models are deleted when the newest keep ones stay. Nobody may go back to them. Models
// that were given up are counted separately, so that they never displace a good one. Where servers write the files, models
// are minutes apart, so the last one of each of the last keep days stays too.
func (c Chain) Unkept(keep int) (old []Link) {
	head := c.Head()
	var good, givenUp int
	var today, day int64 // of the newest model, and of the oldest so far
	for _, l := range slices.Backward(c) {
		if l.Checkpoint == "" {
			continue
		}
		daily := false
		if l.State == Trained && l.Day != 0 && (day == 0 || l.Day < day) {
			day = l.Day
			today = max(today, day)
			daily = day > today-int64(keep)
		}
		if !daily && (good >= keep || l.State != Trained && givenUp >= keep) && (head == nil || l.Number != head.Number) {
			old = append(old, l)
		}
		if l.State == Trained {
			good++
		} else {
			givenUp++
		}
	}
	return old
}

// Scrap are the links whose jobs have ended without a model that is in use, and may have left
// checkpoints of their own.
func (c Chain) Scrap() (scrap []Link) {
	for _, l := range c {
		if l.State != Training && l.Hash == "" && l.JobNumber > 0 {
			scrap = append(scrap, l)
		}
	}
	return scrap
}
