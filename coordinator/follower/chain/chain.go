// Package chain decides what a follower trains on next: it takes every new file into exactly one
// link of a chain of models, in which each goes on from the one before. It is pure: what it says is
// to be stored, in one write, before anybody acts on it.
package chain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
)

// File is a file as it was when it was found. Version tells its states apart.
type File struct {
	Name    string `json:"name"`
	Size    int64  `json:"size"`
	Version string `json:"version,omitempty"`
	// Whole: it cannot be there in part.
	Whole bool `json:"-"`
	// Uncommitted: the job that writes to its folder has not ended. That job's working folder is such a file too.
	Uncommitted bool `json:"-"`
	// Late: files that come after it in their order had been taken already.
	Late bool `json:"late,omitempty"`
	// HeldBack is why the publishing gate keeps it aside.
	HeldBack string `json:"held_back,omitempty"`
	// Released: somebody has overruled the gate. A file that is still HeldBack waits for its job.
	Released bool `json:"released,omitempty"`
	// Quiet: a server has written it, and the model that had it was given up. The next one stores its events without training on them.
	// Any other file is quiet if it was Early. Quiet files begin no job by themselves.
	Quiet bool `json:"quiet,omitempty"`
	// Merged is job.ServedFile.Model if this follower has merged it, and otherwise 0.
	Merged uint64 `json:"-"`

	// Span has the times of its records, if it belongs to a table that has times.
	job.Span
	// Records and Digest identify the records of the period that it is the first file of, whatever files they are in.
	Records int64  `json:"records,omitempty"`
	Digest  string `json:"digest,omitempty"`
	// Plausible: the gate has found it unusual, but not damaged. Short: it may pass once the rest of its period has come.
	Short     bool `json:"short,omitempty"`
	Plausible bool `json:"plausible,omitempty"`
	// Rechecked was set by release 0.7, and means nothing now.
	Rechecked bool `json:"rechecked,omitempty"`
	// Replaces counts the learned files of its period that were gone when it was taken or held back.
	Replaces int `json:"replaces,omitempty"`
	// Waits: it has replaced files whose records waited for late labels, so the next update has to be told of it.
	Waits bool `json:"waits,omitempty"`
	// Deleted: it is gone, and nothing sound has replaced it.
	Deleted bool `json:"deleted,omitempty"`
	// Rewritten: its table says that files have been removed, so it may have their records.
	Rewritten bool `json:"-"`
}

func bare(name string) string { return job.BareName(name) }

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

// Link is what became of some files. The last link never goes, so that no number names two models; files
// that a link lets go are as new.
type Link struct {
	Number uint64 `json:"number"`
	State  string `json:"state"`
	Files  []File `json:"files,omitempty"`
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
	// LeftOut: somebody has taken its files out for good.
	LeftOut bool `json:"left_out,omitempty"`
	// Early: its files are aside only until the next ones come. See TooEarly.
	Early bool `json:"early,omitempty"`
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
	// Accepts is the same for spec.gate.accept_lasting.
	Accepts bool `json:"accepts,omitempty"`
	// Table: its files go by periods. Since is the time from which on its job takes their records, or 0 for all.
	Table bool  `json:"table,omitempty"`
	Since int64 `json:"since,omitempty"`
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
	// Contest says whether it continues from a retrained model, and why. Fresh is the retraining that follows it, if any.
	Contest string `json:"contest,omitempty"`
	Fresh   *Fresh `json:"fresh,omitempty"`
	// Dropped: the model before it was retrained, and it does not continue from that.
	Dropped bool `json:"dropped,omitempty"`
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
	l.State, l.Why, l.Failures = Aside, why, 0
	if !files && !l.Once {
		l.State, l.Once = Again, true
	} else if l.Once = false; len(l.Files) > 1 {
		l.State = Again
	}
	return []Link{*l}
}

// Blamed is Failed if the content of a file is at fault. Halves would tear its period apart.
func (c Chain) Blamed(why, file string) []Link {
	l := c.Active()
	named := slices.DeleteFunc(slices.Clone(l.Files), func(f File) bool { return !strings.Contains(file, bare(f.Name)) })
	if len(named) != 1 || len(l.Periods()) == len(l.Files) {
		return c.Failed(why, true)
	}
	l.State, l.Why, l.Files, l.Once, l.Failures = Aside, why, named, false, 0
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
	l.State, l.Files, l.Why = Aside, nil, ""
	l.Digests, l.Forgotten, l.Revision = nil, 0, nil
	return l
}

// Cancelled is the link under way after somebody ended its job.
func (c Chain) Cancelled() []Link {
	l := c.Active()
	l.State, l.Why, l.Failures = Aside, "its job was cancelled", 0
	return []Link{*l}
}

// Check refuses a link that this version does not understand, and completes one of an earlier release.
func (l *Link) Check() error {
	l.LeftOut = l.LeftOut || l.Job == "" && l.Why == "left out" // up to 0.7, only these words said so
	if l.Number == 0 || !slices.Contains([]string{Training, Trained, Again, Aside}, l.State) {
		return fmt.Errorf("link %d has the unknown state %q", l.Number, l.State)
	}
	return nil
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
