package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// A log file is completed after logFileTime, or when it has logFileBytes before compression.
	logFileTime  = 10 * time.Minute
	logFileBytes = 256 << 20
	// logWaitingBytes limits the requests that wait to be written. A request that was too large to keep exceeds it alone.
	logWaitingBytes = request.SentBytesMax
	// logPause is how long logging pauses after a file could not be written.
	logPause = 10 * time.Second
	// irregularSuffix ends the name of the folder for requests that do not fit their model's schema.
	irregularSuffix = ".lists"
)

// requestLog writes a sample of the answered requests to Parquet files. Its failures never fail a request.
type requestLog struct {
	dir   string
	share float64
	// listTime replaces logFileTime for lists, so that a crash loses few of the lists that events answer.
	listTime time.Duration
	uploads  *uploads // nil unless dir only stages the files of a bucket
	log      *slog.Logger
	written  prometheus.Counter
	lost     prometheus.Counter
	incoming chan logged
	waiting  atomic.Int64 // bytes
	stop     chan struct{}
	done     chan struct{}
	// files are those being written. A folder has several only while versions with different fields are served.
	files   []*logFile
	paused  time.Time // until then
	members members
}

// logged is a request or a list, with the name of its folder. Of a list, Answered has only the time and the number of rows.
type logged struct {
	folder string
	bytes  int64
	request.Answered
	shown *shown
	// members is how many the log has met when it writes the list.
	members int
}

// logWriter writes a file of one schema.
type logWriter interface {
	fits(*logged) bool
	write(*logged) error
	Bytes() int64
	Close() error
}

type sentFile struct{ *request.SentFile }

func (f sentFile) fits(a *logged) bool   { return a.shown == nil && f.Fits(a.Sent) }
func (f sentFile) write(a *logged) error { return f.Write(&a.Answered) }

// logFile is a file that is being written, under a hidden name.
type logFile struct {
	logWriter
	file    *os.File
	folder  string
	began   time.Time
	life    time.Duration
	records int
}

// newRequestLog begins to log; close ends it.
func newRequestLog(ctx context.Context, c Config, m *metrics) (*requestLog, error) {
	if !(c.LogShare > 0 && c.LogShare <= 1) {
		return nil, fault.Input(fmt.Errorf("the share of requests to log is %v: want a number above 0, up to 1", c.LogShare))
	}
	for _, column := range c.LogKeep {
		if reserved(column) {
			return nil, fault.Input(fmt.Errorf("--log-keep %q: want the name of a column that does not begin with %s", column, request.AnsweredPrefix))
		}
	}
	l := &requestLog{dir: c.LogRequests, share: c.LogShare, log: c.Log, written: m.logged.WithLabelValues("written"), lost: m.logged.WithLabelValues("lost"),
		incoming: make(chan logged, 1024), stop: make(chan struct{}), done: make(chan struct{})}
	l.listTime = logFileTime
	if c.Events.Folder != "" {
		l.listTime = c.Events.Flush
	}
	var err error
	if bucket.IsURL(c.LogRequests) {
		err = l.uploadTo(ctx, c.LogRequests)
	} else {
		err = os.MkdirAll(c.LogRequests, 0o755)
	}
	if err != nil {
		return nil, fault.Input(fmt.Errorf("log requests: %w", err))
	}
	go l.run()
	return l, nil
}

// draws decides whether a request is logged, with all its records. That follows from its id unless it is empty, so all servers agree.
func (l *requestLog) draws(id string) bool {
	if l == nil {
		return false
	}
	if id == "" {
		return rand.Float64() < l.share
	}
	drawn := random.Word(dataset.IDs{}.Key(id), 0)
	return float64(drawn>>11)/(1<<53) < l.share
}

// identify notes the first id that is not empty, if the request keeps values.
func identify(q *engine.Request, names ...string) {
	if s := q.Sent(); s != nil {
		s.Request = cmp.Or(names...)
	}
}

// add takes an answered request that was drawn, and has kept its values.
func (l *requestLog) add(name string, r *engine.Request) {
	s := r.Sent()
	if r.N == 0 {
		return
	}
	s.Head = r.Model().Head
	if s.Irregular() {
		name += irregularSuffix
	}
	a := request.Answered{Sent: s, Records: r.N, Scores: slices.Clone(r.Scores()), Model: r.Model().Hash, Time: r.Stages.Begun}
	l.offer(logged{folder: name, bytes: s.Bytes(), Answered: a})
}

// addList takes a list that was drawn.
func (l *requestLog) addList(name string, s *shown) {
	if len(s.items) > 0 {
		l.offer(logged{folder: name + shownSuffix, bytes: s.bytes(), Records: len(s.items), Time: s.time, shown: s})
	}
}

// offer never waits.
func (l *requestLog) offer(a logged) {
	if l.waiting.Add(a.bytes) <= logWaitingBytes {
		select {
		case l.incoming <- a:
			return
		default:
		}
	}
	l.waiting.Add(-a.bytes)
	l.lost.Add(float64(a.Records))
}

// close writes what is left; later requests are not logged.
func (l *requestLog) close() {
	if l != nil {
		close(l.stop)
		<-l.done
		l.uploads.close()
	}
}

func (l *requestLog) run() {
	defer close(l.done)
	tick := time.Tick(time.Second / 2)
	for {
		select {
		case a := <-l.incoming:
			l.write(&a)
		case <-l.stop:
			for len(l.incoming) > 0 {
				a := <-l.incoming
				l.write(&a)
			}
			for _, f := range slices.Clone(l.files) {
				l.finish(f)
			}
			return
		case now := <-tick:
			for _, f := range slices.Clone(l.files) {
				if now.Sub(f.began) >= f.life {
					l.finish(f)
				}
			}
		}
	}
}

// write adds a request to a file with its schema.
func (l *requestLog) write(a *logged) {
	defer l.waiting.Add(-a.bytes)
	if a.shown != nil {
		l.members.add(a.shown)
		a.members = len(l.members)
	}
	var f *logFile
	if i := slices.IndexFunc(l.files, func(f *logFile) bool { return f.folder == a.folder && f.fits(a) }); i >= 0 {
		f = l.files[i]
	} else if a.Time.Before(l.paused) {
		l.lost.Add(float64(a.Records))
		return
	} else {
		var err error
		if f, err = l.begin(a); err != nil {
			l.failed(a.folder, a.Records, err)
			return
		}
		l.files = append(l.files, f)
	}
	f.records += a.Records
	if err := f.write(a); err != nil {
		l.drop(f, err)
	} else if f.Bytes() >= logFileBytes {
		l.finish(f)
	}
}

// begin creates a file for a request.
func (l *requestLog) begin(a *logged) (*logFile, error) {
	dir := filepath.Join(l.dir, a.folder)
	if a.shown == nil && a.Irregular() {
		l.log.Warn("requests have several values in a column that is not known as a list, so they are logged in a folder of their own", "folder", dir)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	file, err := newfile.Create(dir, "."+a.Time.UTC().Format("20060102T150405.000000Z")+"-")
	if err != nil {
		return nil, err
	}
	f := &logFile{file: file, folder: a.folder, began: a.Time, life: logFileTime}
	if a.shown != nil {
		f.life = l.listTime
		f.logWriter = newShownFile(file, a.shown.layout, l.members)
	} else {
		f.logWriter = sentFile{request.NewSentFile(file, a.Sent)}
	}
	return f, nil
}

// finish completes a file and gives it its visible name.
func (l *requestLog) finish(f *logFile) {
	err := f.logWriter.Close()
	if err == nil {
		err = f.file.Sync()
	}
	if err != nil {
		l.drop(f, err)
		return
	}
	l.forget(f)
	hidden := f.file.Name()
	whole := filepath.Join(filepath.Dir(hidden), strings.TrimPrefix(filepath.Base(hidden), ".")+".parquet")
	if err := errors.Join(f.file.Close(), os.Rename(hidden, whole)); err != nil {
		l.failed(f.folder, f.records, err)
		return
	}
	if l.uploads != nil {
		l.uploads.add(upload{path.Join(f.folder, filepath.Base(whole)), f.records, f.Bytes()})
		return
	}
	l.written.Add(float64(f.records))
}

// drop deletes a file that cannot be written.
func (l *requestLog) drop(f *logFile, err error) {
	l.forget(f)
	l.failed(f.folder, f.records, errors.Join(err, f.file.Close(), os.Remove(f.file.Name())))
}

func (l *requestLog) forget(f *logFile) {
	l.files = slices.DeleteFunc(l.files, func(other *logFile) bool { return other == f })
}

func (l *requestLog) failed(name string, records int, err error) {
	l.lost.Add(float64(records))
	l.paused = time.Now().Add(logPause)
	l.log.Error("requests are not logged for a while", "model", name, "records", records, "until", l.paused.Format(time.TimeOnly), "error", err)
}
