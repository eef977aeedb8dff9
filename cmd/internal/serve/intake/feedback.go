package intake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/fathom-train/fathom/cmd/internal/correction"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// ErrTooMany refuses a request with more than BatchMax labelled records.
var ErrTooMany = fmt.Errorf("the request has more than %d records: send fewer at a time", BatchMax)

const (
	// A local file is replaced by a longer one until it is growFor old or has growBytes, so that few files are made and nobody waits.
	// A follower takes a file only after it has stayed as it is for 5 seconds.
	growFor, growBytes = time.Second, 256 << 10
	// A follower takes an object at once, so after filesAtOnce a server writes only objectsPerSecond.
	objectsPerSecond = 2
)

// Requests is how a server reads requests for scores.
type Requests interface {
	// Check refuses a body that no version would score.
	Check(body []byte) error
	// Read adds the records of a body to a request.
	Read(q *engine.Request, body []byte) error
	// Tables returns a comparable value that changes whenever the tables do from which a model's requests get further columns.
	Tables(*engine.Model) any
}

// Feedback has the labelled records of a model with one binary label, and corrects the scores of its versions. A record counts only
// once it is in a file, so a correction is a function of the version and the folder. Redis passes on only the names of new files.
// It is safe for concurrent use.
type Feedback struct {
	*setting
	name     string
	requests Requests
	clock    clock
	limiter  *rate.Limiter
	writer   *writer[record]
	redis    *sharing[string] // nil: none
	// growing is the file that was written last. Only store uses it.
	growing struct {
		name  string
		begun time.Time
		text  []byte
	}
	// soon asks for a look at the folder before its time.
	soon chan struct{}

	// learning is held while versions take in files or settle. It guards the fields below.
	learning sync.Mutex
	versions map[*engine.Model]*version
	// settleFrom is when the time that settling has taken is paid off: see settle.
	settleFrom time.Time
}

// NewFeedback reads the labelled records that the loaded versions of a model lack, and has their scores corrected. They must have no
// open request. Run keeps them up to date.
func NewFeedback(ctx context.Context, c Config, name string, loaded []*engine.Model, models Models, requests Requests, to prometheus.Registerer, log *slog.Logger) (*Feedback, error) {
	s, err := newSetting(c, models, to, log)
	if err != nil {
		return nil, err
	}
	f := &Feedback{setting: s, name: name, requests: requests, limiter: c.limiter(), soon: make(chan struct{}, 1), versions: map[*engine.Model]*version{}}
	files := rate.Inf
	if bucket.IsURL(c.Folder) {
		files = objectsPerSecond
	}
	f.writer, err = newWriter(ctx, s, files, f.store)
	for i := 0; i < len(loaded) && err == nil; i++ {
		err = f.Prepare(ctx, loaded[i])
	}
	if err == nil && c.Redis != "" {
		isFile := func(name string) bool {
			own, written := job.ParseFeedback(name)
			return written > 0 && own == name
		}
		f.redis, err = newSharing(ctx, s, "feedback:"+name, isFile, f.readNamed)
	}
	if err != nil {
		return nil, fmt.Errorf("--events: %w", err)
	}
	if to != nil {
		to.MustRegister(gains{f})
	}
	return f, nil
}

// Run works until ctx ends, and then writes the last file. No records may be added from then on.
func (f *Feedback) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { f.follow(ctx) })
	all.Go(func() { f.settleAndReport(ctx) })
	if f.redis != nil {
		all.Go(func() { f.redis.run(ctx) })
	}
	return f.writer.run(ctx)
}

// Add takes the records of a body, all or none, and returns their number. Unless the body says otherwise, it waits until
// they are in the folder and count in the scores.
func (f *Feedback) Add(ctx context.Context, body []byte) (int, error) {
	var records []record
	var durable bool
	err := f.models(func(all []*engine.Model) (err error) {
		if err := correction.Check(all[0].Head); err != nil {
			return err
		}
		j := all[0].Member().Job
		if records, durable, err = newScanner(j).request(body); err == nil {
			err = f.check(j, records)
		}
		if err != nil {
			return fmt.Errorf("%w; no record of the request was taken", err)
		}
		return nil
	})
	if err != nil || len(records) == 0 {
		return 0, err
	}
	if !f.limiter.AllowN(time.Now(), len(records)) {
		f.metrics.count("refused", len(records))
		return 0, ErrRate
	}
	written := f.writer.add(records, max(len(records), len(body)>>10), durable) // so that large records cannot fill the memory
	if written == nil {
		f.metrics.count("refused", len(records))
		return 0, ErrBacklog
	}
	f.metrics.count("taken", len(records))
	if durable && written.wait(ctx) != nil {
		return 0, errNotStored
	}
	return len(records), nil
}

var errNotStored error = notStored{}

// notStored is ErrNotDurable in the words for labelled records.
type notStored struct{}

func (notStored) Error() string { return "the records are not in their folder yet: send them again" }
func (notStored) Unwrap() error { return ErrNotDurable }

func newScanner(j *job.Job) *scanner {
	return &scanner{label: j.Spec.Data.LabelColumns()[0], time: cmp.Or(correction.TimeColumn(j), TimeMember)}
}

// check gives some records their times, unless a version or a follower could not read one of them.
func (f *Feedback) check(j *job.Job, records []record) error {
	s, now := newScanner(j), time.Now()
	if good, err := labelsOf(j, records); err != nil {
		return fmt.Errorf("records[%d]: column %q: %w", len(good), s.label, err)
	}
	for i := range records {
		r := &records[i]
		r.at, r.requested = request.Time([]byte(r.time), j.Spec.Data.DateOrder), 0
		if ahead(r.at, now) || r.at == 0 && r.time != "" && s.time == TimeMember {
			return fmt.Errorf("records[%d]: its time %.40q is no date, or more than a day ahead of the server's clock: correct it, or leave it out", i, r.time)
		}
	}
	f.clock.stamp(records, now)
	for i := range records {
		if r := &records[i]; !r.timed && takesDates(j) {
			r.text = fmt.Appendf(r.text, `,%s:"%s"`, strconv.Quote(s.time), time.UnixMicro(r.at).UTC().Format(time.RFC3339))
		}
	}
	return f.requests.Check(bodyOf(records))
}

// takesDates reports whether a date can stand in the time column. It cannot if the clock counts anything but Unix seconds.
func takesDates(j *job.Job) bool {
	return !slices.ContainsFunc(j.Spec.Data.Fields, func(f job.Field) bool {
		return f.Clock && len(f.Edges) > 0 && (f.Edges[len(f.Edges)-1] < 1e8 || f.Edges[0] > math.MaxUint32)
	})
}

func labelsOf(j *job.Job, records []record) ([]bool, error) {
	texts := make([]string, len(records))
	for i := range records {
		texts[i] = records[i].label
	}
	return request.Labels(j.Spec.Data, texts)
}

// store writes the records that are new, and lets the versions learn them.
func (f *Feedback) store(ctx context.Context, records []record, now time.Time) error {
	if records = f.unknown(records); len(records) == 0 {
		return nil
	}
	file := f.growing
	if bucket.IsURL(f.Folder) || time.Since(file.begun) > growFor || len(file.text) > growBytes {
		file.name, file.begun, file.text = job.FeedbackName(now, f.id), time.Now(), nil
	}
	records[0].requested = f.clock.requested.Swap(0)
	for i := range records {
		file.text = records[i].appendLine(file.text)
	}
	err := f.create(ctx, file.name, func(to io.Writer) error {
		_, err := to.Write(file.text)
		return err
	})
	if err != nil {
		f.clock.requested.Add(records[0].requested)
		return err
	}
	f.growing = file
	f.redis.send([]string{file.name})
	f.learning.Lock()
	defer f.learning.Unlock()
	if err := f.learn(ctx, file.name, file.text); err != nil && !errors.Is(err, context.Canceled) {
		f.log.Warn("new feedback counts only with the next look at its folder", "error", err)
	}
	f.settle()
	return nil
}

// unknown returns the records whose ids no version has, each once. So a follower does not train on a retry.
func (f *Feedback) unknown(records []record) (fresh []record) {
	f.learning.Lock()
	defer f.learning.Unlock()
	met := make(map[uint64]bool, len(records))
	for _, r := range records {
		known := met[r.id]
		for _, v := range f.versions {
			known = known || v.learner.Load().Has(r.id)
		}
		if met[r.id] = true; !known {
			fresh = append(fresh, r)
		}
	}
	f.metrics.count("repeated", len(records)-len(fresh))
	return fresh
}
