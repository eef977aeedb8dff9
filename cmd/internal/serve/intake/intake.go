// Package intake has the events that a server knows and its models do not. They come from clients, from a folder to which all
// servers write them, and from other servers through Redis. Every way leads to the same set, so their order and duplicates do not matter.
// [Intake] has those of an event log, and [Feedback] the labelled records of a model with a binary label.
package intake

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// BatchMax is how many events one request may have.
	BatchMax = 10_000
	// aheadMax is how far a time may be ahead of this machine's clock. It allows for local times without a zone.
	aheadMax = 24 * time.Hour
)

// The reasons for which events are refused although nothing is wrong with them.
var (
	ErrRate    = errors.New("more events come than --events-rate allows: send these again later")
	ErrBacklog = errors.New("the events cannot be written to their folder, and too many wait for it: send these again later")
)

// Config is what an Intake needs.
type Config struct {
	// Folder is the directory or URL of the files. Redis is the URL of a server, or empty.
	Folder, Redis string
	// Flush is the longest time that an event waits for its file if its client does not.
	Flush time.Duration
	// Max is how many events are kept in memory, and Rate how many are taken in a second.
	Max, Rate int
}

// Defaults is the configuration of fathom serve --events without further flags.
var Defaults = Config{Flush: 5 * time.Second, Max: 1_000_000, Rate: 20_000}

// Models calls use with the loaded versions of the model, the current one first. They stay loaded meanwhile.
type Models func(use func([]*engine.Model) error) error

// setting is what all parts of an Intake share. It does not change after New. A Feedback has no data, ids or format.
type setting struct {
	Config
	log     *slog.Logger
	metrics *metrics
	models  Models
	data    job.Data
	ids     dataset.IDs
	format  *eventlog.EventWriter
	// id tells this server's files and entries from those of others.
	id string
}

func newSetting(c Config, models Models, to prometheus.Registerer, log *slog.Logger) (*setting, error) {
	if c.Flush < time.Second || c.Flush > time.Hour || c.Max < BatchMax || c.Rate < 1 {
		return nil, fault.Input(fmt.Errorf("--events-flush must be from 1s to 1h, --events-max at least %d, and --events-rate at least 1", BatchMax))
	}
	if err := checkpoint.CheckSpelling(c.Folder); err != nil {
		return nil, fault.Input(fmt.Errorf("--events: %w", err))
	}
	return &setting{Config: c, log: log, metrics: newMetrics(to), models: models, id: strings.ToLower(rand.Text()[:8])}, nil
}

func (c Config) limiter() *rate.Limiter {
	return rate.NewLimiter(rate.Limit(c.Rate), max(c.Rate, BatchMax))
}

// Intake is safe for concurrent use.
type Intake struct {
	*setting
	// clock says that the times of the log are dates.
	clock   bool
	limiter *rate.Limiter
	memory  *memory
	writer  *writer[eventlog.SentEvent]
	reader  *reader
	redis   *sharing[eventlog.SentEvent] // nil: none
	// unlisted limits the warnings of listNewItems.
	unlisted rate.Sometimes
}

// New reads the events that the models of a name lack. Run keeps them up to date.
func New(ctx context.Context, c Config, name string, models Models, to prometheus.Registerer, log *slog.Logger) (*Intake, error) {
	s, err := newSetting(c, models, to, log)
	if err != nil {
		return nil, err
	}
	in := &Intake{setting: s, limiter: c.limiter()}
	in.unlisted.Interval = time.Hour
	err = models(func(all []*engine.Model) (err error) {
		if err := all[0].CheckTimed(); err != nil {
			return fault.Input(fmt.Errorf("%w: serve it without this flag, and send a user's new items with the request", err))
		}
		in.data, in.ids = all[0].Data, dataset.IDsOf(all[0].Data)
		_, in.clock = all[0].LogEnd()
		in.memory = &memory{setting: s, byUser: map[uint64][]engine.Event{}}
		in.reader = &reader{setting: s, memory: in.memory}
		if s.format, err = eventlog.NewEventWriter(s.data); err != nil {
			return err
		}
		if in.writer, err = newWriter(ctx, s, filesPerSecond, s.storeEvents); err != nil {
			return err
		}
		in.reader.read, err = in.reader.readAll(ctx, all, nil)
		return err
	})
	if err == nil && c.Redis != "" {
		valid := func(e eventlog.SentEvent) bool { return s.format.Check(e) == nil }
		take := func(_ context.Context, events []eventlog.SentEvent) error { return in.memory.add(nil, events) }
		in.redis, err = newSharing(ctx, s, "events:"+name, valid, take)
	}
	if err != nil {
		return nil, fmt.Errorf("--events: %w", err)
	}
	in.listNewItems(ctx, nil)
	return in, nil
}

// Run works until ctx ends, and then writes the last file. No events may be added from then on.
func (in *Intake) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { in.reader.follow(ctx) })
	all.Go(func() { in.followNewItems(ctx) })
	if in.redis != nil {
		all.Go(func() { in.redis.run(ctx) })
	}
	return in.writer.run(ctx)
}

// Time reads that of an event. An empty text means now.
func (in *Intake) Time(text string, now time.Time) (int64, error) {
	if text == "" && !in.clock {
		return 0, errors.New("it needs a time, because those of the model's log are no dates")
	} else if text == "" {
		return now.UnixMicro(), nil
	}
	at, err := eventlog.EventTime(text, &in.data)
	if err == nil && (ahead(at, now) || time.UnixMicro(at).Year() < 1900) {
		return 0, fmt.Errorf("its time %.40q is more than a day ahead of the server's clock, or before 1900: correct it, or leave it out", text)
	}
	return at, err
}

func ahead(at int64, now time.Time) bool { return at > now.Add(aheadMax).UnixMicro() }

// Check returns an error unless the event can be added.
func (in *Intake) Check(e eventlog.SentEvent) error { return in.format.Check(e) }

// Add takes checked events, all or none, and returns how many it has dropped because their users are removed. With durable, it
// waits until they are in the folder.
func (in *Intake) Add(ctx context.Context, all []eventlog.SentEvent, durable bool) (removed int, err error) {
	if !in.limiter.AllowN(time.Now(), len(all)) {
		in.metrics.count("refused", len(all))
		return 0, ErrRate
	}
	var written *batch[eventlog.SentEvent]
	err = in.models(func(models []*engine.Model) error {
		kept := slices.DeleteFunc(slices.Clone(all), func(e eventlog.SentEvent) bool {
			return slices.ContainsFunc(models, func(m *engine.Model) bool { return m.Removes(in.ids.Key(e.User)) })
		})
		removed = len(all) - len(kept)
		if len(kept) == 0 {
			return nil
		}
		if written = in.writer.add(kept, len(kept), durable); written == nil {
			in.metrics.count("refused", len(all))
			return ErrBacklog
		}
		in.metrics.count("taken", len(kept))
		in.redis.send(kept)
		return in.memory.add(nil, kept)
	})
	if err != nil || !durable || written == nil {
		return removed, err
	}
	return removed, written.wait(ctx)
}

// Of returns the events of a user, if there is an Intake.
func (in *Intake) Of(user string) []engine.Event {
	if in == nil {
		return nil
	}
	return in.memory.of(in.ids.Key(user))
}

// Prepare reads the events that a version lacks, before it is served. An update of the current one lacks none that are not here.
func (in *Intake) Prepare(ctx context.Context, m, current *engine.Model) error {
	if m.Data.Events == nil {
		return fault.Input(errors.New("--events needs the model of an event log"))
	}
	if err := m.CheckTimed(); err != nil {
		return fault.Input(fmt.Errorf("--events: %w", err))
	}
	if !m.Continues(current) {
		if _, err := in.reader.readAll(ctx, []*engine.Model{m}, m); err != nil {
			return err
		}
	}
	err := in.memory.recount(m, false)
	in.listNewItems(ctx, m)
	return err
}

// Prune drops the events that all loaded versions have, and gives new ones those that have come since Prepare.
// No version may be between Prepare and its service.
func (in *Intake) Prune() {
	if err := in.memory.recount(nil, true); err != nil {
		in.log.Error("the events that the model has could not be dropped from memory", "error", err)
	}
}

// listNewItems lets the served models and a coming one, which may be nil, recommend the items that only live events name.
func (in *Intake) listNewItems(ctx context.Context, coming *engine.Model) {
	err := in.models(func(models []*engine.Model) (err error) {
		for _, m := range append(models, coming) {
			if m != nil {
				err = cmp.Or(err, m.ListNewItems(ctx))
			}
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		in.unlisted.Do(func() { in.log.Warn("new items are recommended only with the next model", "error", err) })
	}
}

// followNewItems calls listNewItems until ctx ends, in a small share of the time.
func (in *Intake) followNewItems(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		in.listNewItems(ctx, nil)
		ctxtime.Sleep(ctx, max(lookPause/10, lookShare*time.Since(began)))
	}
}
