package intake

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// lookPause is between two looks at the folder, and at least lookShare times as long as listing it takes, up to lookPauseMax.
	lookPause, lookShare = time.Second, 20
	lookPauseMax         = time.Minute
	// retryMax bounds the pause before a file that could not be read is tried again. It doubles from lookPause on.
	retryMax = 10 * time.Minute
	// trainedAfter is how much older than a model's newest event a server's file must be, to be taken for trained on where the
	// model does not say.
	trainedAfter = 7 * 24 * time.Hour
)

// reader takes events from the files of the folder.
type reader struct {
	*setting
	memory *memory
	// read has the files that were read for all versions, as they were then. Only follow uses it.
	read map[string]reading
}

// reading is an attempt to read a file. Unless pause is 0, it has failed and is repeated at retry.
type reading struct {
	file  discovery.Arrived
	pause time.Duration
	retry time.Time
}

// dataOf returns the model's settings for reading some files.
func (r *reader) dataOf(files string) job.Data {
	d := r.data
	d.Events = new(*d.Events)
	d.Root, d.Train, d.Valid, d.Test, d.Catalog, d.Events.Forget = "", []string{files}, nil, nil, nil, nil
	return d
}

// trainedOn returns a test of whether all of some models have a file, among those of a listing.
func trainedOn(models []*engine.Model, files []discovery.Arrived) func(discovery.Arrived) bool {
	var served []job.ServedFile
	for _, f := range files {
		if file, ok := job.ParseServed(f.Name); ok {
			served = append(served, file)
		}
	}
	var tests []func(job.ServedFile) bool
	for _, m := range models {
		end, _ := m.LogEnd()
		old := func(f job.ServedFile) bool {
			return f.Written.Add(trainedAfter).UnixMicro() <= min(end, time.Now().UnixMicro())
		}
		mark := m.Data.Events.Trained
		if mark == nil {
			tests = append(tests, old)
			continue
		}
		has := mark.Among(served)
		tests = append(tests, func(f job.ServedFile) bool { return has(f) || mark.Silent(f) && old(f) })
	}
	return func(f discovery.Arrived) bool {
		file, ok := job.ParseServed(f.Name)
		return ok && !slices.ContainsFunc(tests, func(has func(job.ServedFile) bool) bool { return !has(file) })
	}
}

// readAll reads every file that some models may lack events of. It returns all files. coming is that of memory.add.
func (r *reader) readAll(ctx context.Context, models []*engine.Model, coming *engine.Model) (read map[string]reading, err error) {
	read = map[string]reading{}
	// A file may vanish because it is merged, and the next listing then has its events under another name.
	for attempt, failed := 0, true; attempt < 3 && failed; attempt++ {
		var files []discovery.Arrived
		files, err = discovery.Arrivals(ctx, r.dataOf(r.Folder))
		trained := trainedOn(models, files)
		failed = false
		for i := 0; i < len(files) && err == nil; i++ {
			switch f := files[i]; {
			case trained(f):
				read[f.Name] = reading{file: f}
			case read[f.Name].file != f:
				read[f.Name], err = r.readFile(ctx, coming, reading{file: f})
				failed = failed || read[f.Name].pause > 0
			}
		}
		failed = failed || err != nil
	}
	return read, err
}

// readFile makes the attempt after a last one. It reports a bad or refused file to the log, and returns the other errors.
func (r *reader) readFile(ctx context.Context, coming *engine.Model, last reading) (reading, error) {
	var some []eventlog.SentEvent
	now := time.Now()
	_, err := eventlog.ReadEvents(ctx, r.dataOf(last.file.Name), job.Share{}, func(e eventlog.Event) (err error) {
		if e.User != 0 && e.Item != 0 && !ahead(e.Time, now) {
			some = append(some, eventlog.SentEvent{User: e.UserID, Item: e.ItemID, Action: e.Action, Time: e.Time})
		}
		if len(some) == waitingMax {
			err = r.memory.add(coming, some)
			some = some[:0]
		}
		return err
	})
	next := reading{file: last.file}
	if errors.As(err, new(*dataset.InputError)) {
		if last.pause == 0 {
			r.log.Error("a file of events cannot be read, so the events from its fault on count in no list until it can", "error", err)
		}
		next.pause = max(lookPause, min(2*last.pause, retryMax), lookShare*time.Since(now))
		next.retry = time.Now().Add(next.pause)
		err = nil
	}
	if err = cmp.Or(err, r.memory.add(coming, some)); err != nil {
		return reading{}, err
	}
	return next, nil
}

// follow reads the files that others write, until ctx ends.
func (r *reader) follow(ctx context.Context) {
	h := health{setting: r.setting, part: "read", consequence: "the folder of the events cannot be read, so those of other servers may be missing"}
	list := func(ctx context.Context) ([]discovery.Arrived, error) {
		return discovery.Arrivals(ctx, r.dataOf(r.Folder))
	}
	watchFolder(ctx, h, nil, list, r.readNew)
}

// watchFolder lists a folder until ctx ends, or earlier if soon asks for it. look gets each listing with its own last result.
func watchFolder[F any](ctx context.Context, h health, soon <-chan struct{}, list func(context.Context) ([]F, error),
	look func(ctx context.Context, files []F, before map[string]F) (map[string]F, error)) {
	var before map[string]F
	for ctx.Err() == nil {
		began := time.Now()
		files, err := list(ctx)
		listing := time.Since(began)
		if err == nil {
			before, err = look(ctx, files, before)
		}
		if ctx.Err() == nil {
			h.note(err)
		}
		select {
		case <-ctx.Done():
		case <-soon:
		case <-time.After(max(lookPause, min(lookShare*listing, lookPauseMax))):
		}
	}
}

// readNew reads the files that are new or changed. Those that may still grow must be as in the look before.
func (r *reader) readNew(ctx context.Context, files []discovery.Arrived, before map[string]discovery.Arrived) (now map[string]discovery.Arrived, err error) {
	now = make(map[string]discovery.Arrived, len(files))
	var due []reading
	for _, f := range files {
		now[f.Name] = f
		last := r.read[f.Name]
		if last.file == f {
			if last.pause > 0 && !time.Now().Before(last.retry) {
				due = append(due, last)
			}
			continue
		}
		switch file, served := job.ParseServed(f.Name); {
		case served && file.ID == r.id: // this server has its own events
			r.read[f.Name] = reading{file: f}
		case served || f.Whole || before[f.Name] == f:
			due = append(due, reading{file: f})
		}
	}
	maps.DeleteFunc(r.read, func(name string, _ reading) bool { return now[name].Name == "" })
	return now, r.models(func(models []*engine.Model) (err error) {
		trained := trainedOn(models, nil) // which is enough for merged files
		for _, last := range due {
			var failed error
			if file, _ := job.ParseServed(last.file.Name); file.Follower != "" && trained(last.file) {
				r.read[last.file.Name] = reading{file: last.file}
				continue
			}
			r.read[last.file.Name], failed = r.readFile(ctx, nil, last)
			err = cmp.Or(err, failed)
		}
		return err
	})
}
