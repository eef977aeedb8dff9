package intake

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// lookPause is between two looks at the folder, and at least lookShare times as long as listing it takes.
	lookPause, lookShare = time.Second, 20
	// trainedAfter is how much older than a model's newest event a server's file must be, to be taken for trained on.
	trainedAfter = 7 * 24 * time.Hour
)

// reader takes events from the files of the folder.
type reader struct {
	*Intake
	// read has the files that were read for all versions, as they were then. Only follow uses it.
	read map[string]dataset.Arrived
}

// dataOf returns the model's settings for reading some files.
func (r *reader) dataOf(files string) job.Data {
	d := r.data
	d.Events = new(*d.Events)
	d.Root, d.Train, d.Valid, d.Test, d.Catalog, d.Events.Forget = "", []string{files}, nil, nil, nil, nil
	return d
}

// writtenAt returns when a server has written a file, if one has.
func writtenAt(f dataset.Arrived) (time.Time, bool) {
	name, served := dataset.ServedName(f.Name)
	at, err := time.Parse(fileTime, name[:min(len(name), len(fileTime))])
	return at, served && err == nil
}

// readAll reads every file that some models may lack events of. It returns all files.
func (r *reader) readAll(ctx context.Context, models []*engine.Model) ([]dataset.Arrived, error) {
	files, err := dataset.Arrivals(ctx, r.dataOf(r.Folder))
	oldest := time.Now().UnixMicro()
	for _, m := range models {
		end, _ := m.LogEnd()
		oldest = min(oldest, end)
	}
	for i := 0; i < len(files) && err == nil; i++ {
		at, served := writtenAt(files[i])
		if !served || at.Add(trainedAfter).UnixMicro() > oldest {
			err = r.readFile(ctx, models, files[i].Name)
		}
	}
	return files, err
}

// readFile reports a bad file to the log, and returns only the errors after which another attempt may succeed.
func (r *reader) readFile(ctx context.Context, models []*engine.Model, name string) error {
	var some []dataset.SentEvent
	now := time.Now()
	_, err := dataset.ReadEvents(ctx, r.dataOf(name), job.Share{}, func(e dataset.Event) (err error) {
		if e.User != 0 && e.Item != 0 && !r.ahead(e.Time, now) {
			some = append(some, dataset.SentEvent{User: e.UserID, Item: e.ItemID, Action: e.Action, Time: e.Time})
		}
		if len(some) == waitingMax {
			some, err = some[:0], r.memory.add(models, some)
		}
		return err
	})
	if errors.As(err, new(*dataset.InputError)) {
		r.log.Error("a file of events cannot be read, so the events from its fault on count in no list", "error", err)
		err = nil
	}
	return cmp.Or(err, r.memory.add(models, some))
}

// follow reads the files that others write, until ctx ends.
func (r *reader) follow(ctx context.Context) {
	h := health{Intake: r.Intake, part: "read", consequence: "the folder of the events cannot be read, so those of other servers may be missing"}
	var before map[string]dataset.Arrived
	for ctx.Err() == nil {
		began := time.Now()
		files, err := dataset.Arrivals(ctx, r.dataOf(r.Folder))
		listing := time.Since(began)
		if err == nil {
			before, err = r.readNew(ctx, files, before)
		}
		if ctx.Err() == nil {
			h.note(err)
		}
		pause(ctx, max(lookPause, lookShare*listing))
	}
}

// readNew reads the files that are new or changed. Those that may still grow must be as in the look before.
func (r *reader) readNew(ctx context.Context, files []dataset.Arrived, before map[string]dataset.Arrived) (now map[string]dataset.Arrived, err error) {
	now = make(map[string]dataset.Arrived, len(files))
	for _, f := range files {
		now[f.Name] = f
		_, served := writtenAt(f)
		if r.read[f.Name] == f || !served && !f.Whole && before[f.Name] != f {
			continue
		}
		if !served || !strings.Contains(f.Name, "-"+r.writer.id+".") { // this server has its own events
			failed := r.models(func(models []*engine.Model) error { return r.readFile(ctx, models, f.Name) })
			err = cmp.Or(err, failed)
			if failed != nil {
				continue
			}
		}
		r.read[f.Name] = f
	}
	maps.DeleteFunc(r.read, func(name string, _ dataset.Arrived) bool { return now[name].Name == "" })
	return now, err
}
