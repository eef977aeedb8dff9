package intake

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/correction"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// scoredMax is how many labelled records are scored at once.
const scoredMax = 512

// version is what one version of the model has learned from the folder.
type version struct {
	learner atomic.Pointer[correction.Learner]
	coverage
}

// coverage says what a learner was built from.
type coverage struct {
	// The files until the millisecond since are not read: the model has trained on them, or the learner has no room for them.
	since int64
	// read has how much of each file it has learned.
	read map[string]progress
	// tables is what Requests.Tables gave before it read any file. outdated says that a file has lost lines since.
	tables   any
	outdated bool
}

// progress is the length and the checksum of the beginning of a file.
type progress struct {
	size int
	sum  uint32
}

// Prepare reads the labelled records that a version lacks before it is served, and has its scores corrected.
func (f *Feedback) Prepare(ctx context.Context, m *engine.Model) error {
	if err := correction.Check(m.Head); err != nil {
		f.log.Warn("a version is served without feedback", "model", f.name, "hash", m.Hash, "why", err)
		return nil
	}
	served := new(version)
	m.Correct(correction.TimeColumn(m.Member().Job), func(q *engine.Request) { f.correct(served.learner.Load(), q) })
	if err := f.rebuild(ctx, m, served); err != nil {
		return err
	}
	f.learning.Lock()
	defer f.learning.Unlock()
	f.versions[m] = served
	return nil
}

// Prune forgets the versions that are not loaded, and lets new ones catch up. No version may be between Prepare and its service.
func (f *Feedback) Prune() {
	f.learning.Lock()
	defer f.learning.Unlock()
	_ = f.models(func(loaded []*engine.Model) error { // it fails only when the server stops
		maps.DeleteFunc(f.versions, func(m *engine.Model, _ *version) bool { return !slices.Contains(loaded, m) })
		return nil
	})
	parallel.Wake(f.soon)
}

// buffers are those of correct.
type buffers struct {
	keys  []shard.Key
	times []int64
}

var spareBuffers = sync.Pool{New: func() any { return new(buffers) }}

// correct shifts the scores of a request.
func (f *Feedback) correct(learner *correction.Learner, q *engine.Request) {
	if q.N == 0 {
		return
	}
	b := spareBuffers.Get().(*buffers)
	defer spareBuffers.Put(b)
	now := time.Now()
	untimed, latest := present(now), now.Add(aheadMax).UnixMicro()
	var newest int64
	b.times = b.times[:0]
	for record := range q.N {
		at := q.Time(record)
		if at > latest {
			at = 0
		}
		newest = max(newest, at)
		b.times = append(b.times, cmp.Or(at, untimed))
	}
	f.clock.note(q.N, newest, now)
	if !learner.Summary().Learns() {
		return
	}
	b.keys = learner.Keys(b.keys[:0], q.Batch())
	q.Shifts = learner.Shifts(q.Shifts, b.keys, b.times)
	correction.Shift(q.Scores(), q.Shifts)
}

// rebuild gives a version a new correction from the newest files. The old one answers meanwhile.
func (f *Feedback) rebuild(ctx context.Context, m *engine.Model, served *version) error {
	v := &version{since: m.Data.FeedbackUntil, read: map[string]progress{}, tables: f.requests.Tables(m)}
	learner := correction.NewLearner(correction.FieldsOf(m.Data, m.Member().Manifest.Fields), f.Max)
	v.learner.Store(learner)
	files, err := f.list(ctx)
	for i := len(files) - 1; i >= 0 && err == nil && files[i].written > v.since; i-- {
		if learner.Held() >= learner.Most && files[i].written < files[i+1].written {
			v.since = files[i].written
			break
		}
		var text []byte
		if text, err = f.content(ctx, files[i].name); err == nil {
			err = f.advance(ctx, m, v, files[i].name, text, learner.Hold)
		}
	}
	if err != nil {
		return err
	}
	learner.Settle()
	f.learning.Lock()
	defer f.learning.Unlock()
	served.learner.Store(learner)
	served.coverage = v.coverage
	return nil
}

// listed is a file of the folder.
type listed struct {
	name    string
	written int64
	discovery.Arrived
}

// list returns the files of labelled records, the oldest first.
func (f *Feedback) list(ctx context.Context) (files []listed, err error) {
	all, err := discovery.Arrivals(ctx, job.Data{Root: f.Folder, Train: []string{"feedback-*.jsonl"}, Rules: job.RulesDefault})
	for _, a := range all {
		if name, written := job.ParseFeedback(a.Name); written > 0 {
			files = append(files, listed{name, written, a})
		}
	}
	slices.SortFunc(files, func(a, b listed) int { return strings.Compare(a.name, b.name) })
	return files, err
}

// content returns the bytes of a file, and none if the file is gone.
func (f *Feedback) content(ctx context.Context, name string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	text, err := checkpoint.ReadFile(ctx, f.Folder, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// follow reads the files that others write, change or delete, until ctx ends.
func (f *Feedback) follow(ctx context.Context) {
	h := health{setting: f.setting, part: "read", consequence: "the folder of the feedback cannot be read, so that of other servers may be missing"}
	watchFolder(ctx, h, f.soon, f.list, f.look)
}

// look brings the versions up to date with a listing. It returns the listing, or after an error the one before.
func (f *Feedback) look(ctx context.Context, files []listed, before map[string]listed) (map[string]listed, error) {
	now := make(map[string]listed, len(files))
	for _, file := range files {
		now[file.name] = file
	}
	err := f.models(func(models []*engine.Model) error {
		err := f.readNamed(ctx, f.changed(models, now, before))
		for _, m := range models {
			f.learning.Lock()
			v := f.versions[m]
			outdated := v != nil && (v.outdated || v.tables != f.requests.Tables(m))
			f.learning.Unlock()
			if outdated {
				began := time.Now()
				err = cmp.Or(err, f.rebuild(ctx, m, v))
				ctxtime.Sleep(ctx, min(time.Since(began), lookPauseMax)) // tables may change all the time
			}
		}
		return err
	})
	if err != nil {
		return before, err
	}
	return now, nil
}

// changed returns the sorted names of the files that are not as some models have read them.
func (f *Feedback) changed(models []*engine.Model, now, before map[string]listed) (names []string) {
	f.learning.Lock()
	defer f.learning.Unlock()
	for _, m := range models {
		v := f.versions[m]
		if v == nil {
			continue
		}
		for name, file := range now {
			was, known := before[name]
			edited := !known || was != file && was.Size == file.Size // a file may change between its reading and its first listing
			if file.written > v.since && (int64(v.read[name].size) != file.Size || edited) {
				names = append(names, name)
			}
		}
		for name := range v.read {
			if _, there := now[name]; !there {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// readNamed lets the versions learn what is new in some files.
func (f *Feedback) readNamed(ctx context.Context, names []string) (err error) {
	for _, name := range slices.Compact(names) {
		f.learning.Lock() // also while it reads, or store could learn a longer file in between
		text, failed := f.content(ctx, name)
		if failed == nil {
			failed = f.learn(ctx, name, text)
		}
		f.learning.Unlock()
		err = cmp.Or(err, failed)
	}
	f.learning.Lock()
	defer f.learning.Unlock()
	f.settle()
	return err
}

// learn gives the loaded versions the content of a file. The caller holds learning.
func (f *Feedback) learn(ctx context.Context, name string, text []byte) error {
	_, written := job.ParseFeedback(name)
	return f.models(func(models []*engine.Model) (err error) {
		for _, m := range models {
			if v := f.versions[m]; v != nil && written > v.since {
				err = cmp.Or(err, f.advance(ctx, m, v, name, text, v.learner.Load().Add))
			}
		}
		return err
	})
}

// advance passes on the labels in the lines of a file that a version has not read.
func (f *Feedback) advance(ctx context.Context, m *engine.Model, v *version, name string, text []byte, take func([]*correction.Label)) error {
	was := v.read[name]
	if len(text) < was.size || crc32.ChecksumIEEE(text[:was.size]) != was.sum {
		v.outdated = true
		return nil
	}
	if len(text) == was.size {
		return nil
	}
	file := labelling{Feedback: f, model: m, fields: v.learner.Load().Fields, name: name}
	var records []record
	s := newScanner(m.Member().Job)
	s.texts = make([]byte, 0, len(text)-was.size)
	for line := range bytes.Lines(text[was.size:]) {
		if r, err := s.line(line); err != nil {
			file.skip(err)
		} else {
			records = append(records, r)
		}
	}
	for some := range slices.Chunk(records, scoredMax) {
		if err := file.add(ctx, some); err != nil {
			return err
		}
	}
	if file.skipped > 0 {
		f.metrics.count("skipped", file.skipped)
		f.log.Warn("a version cannot read some feedback, and goes on without it", "model", f.name, "hash", m.Hash, "file", name, "records", file.skipped, "error", file.why)
	}
	take(file.labels)
	v.read[name] = progress{len(text), crc32.Update(was.sum, crc32.IEEETable, text[was.size:])}
	return nil
}

// labelling turns the records of a file into the labels of one version.
type labelling struct {
	*Feedback
	model  *engine.Model
	fields correction.Fields
	name   string
	labels []*correction.Label
	// skipped counts the records that the version cannot read, and why is the first reason.
	skipped int
	why     error
}

func (l *labelling) skip(why error) {
	l.skipped++
	l.why = cmp.Or(l.why, why)
}

// add skips the bad ones among some records, and returns only the errors that pass.
func (l *labelling) add(ctx context.Context, records []record) error {
	err := l.score(ctx, records)
	switch {
	case err == nil || ctx.Err() != nil || errors.Is(err, engine.ErrBusy) || errors.Is(err, engine.ErrDamaged):
		return err
	case len(records) == 1:
		l.skip(err)
		return nil
	}
	half := len(records) / 2
	return cmp.Or(l.add(ctx, records[:half]), l.add(ctx, records[half:]))
}

// score adds the labels of all records, or of none.
func (l *labelling) score(ctx context.Context, records []record) error {
	positive, err := labelsOf(l.model.Member().Job, records)
	if err != nil {
		return err
	}
	q := l.model.Request() // the caller keeps the model open
	defer q.Close()
	if err := l.requests.Read(q, bodyOf(records)); err != nil {
		return err
	}
	scores, err := q.Frozen(ctx)
	if err != nil {
		return err
	}
	width := l.fields.Width()
	keys := l.fields.Keys(make([]shard.Key, 0, width*len(records)), q.Batch())
	labels := make([]correction.Label, len(records))
	for i, r := range records {
		labels[i] = correction.Label{ID: r.id, File: l.name, At: r.at, Seen: r.seen, Requested: r.requested, Keys: keys[i*width:][:width], Score: scores[i], Positive: positive[i]}
		l.labels = append(l.labels, &labels[i])
	}
	return nil
}
