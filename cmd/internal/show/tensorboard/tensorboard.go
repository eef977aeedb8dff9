// Package tensorboard writes how jobs go on as event files, which TensorBoard reads.
package tensorboard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Writer writes a run of TensorBoard for every job that it is told of, in a folder named like the job. It is
// a progress.Progress for one goroutine; the first error is kept for Err.
type Writer struct {
	dir  string
	now  func() time.Time
	runs map[string]*run
	err  error
}

// run is the event file of a job.
type run struct {
	file   *os.File
	step   uint64
	stage  string
	scores int // written
}

// New returns a writer of runs in dir.
func New(dir string, now func() time.Time) *Writer {
	return &Writer{dir: dir, now: now, runs: map[string]*run{}}
}

// Status writes what is new: the loss and the speed at every step that is told, and every score.
func (w *Writer) Status(s *proto.JobStatus) {
	if w.err != nil {
		return
	}
	r := w.runs[s.GetJob()]
	if r == nil {
		if r, w.err = w.open(s.GetJob()); w.err != nil {
			return
		}
		w.runs[s.GetJob()] = r
	}
	if s.GetStep() != r.step || s.GetStage() != r.stage {
		r.step, r.stage = s.GetStep(), s.GetStage()
		if loss := show.Finite(s.GetLoss()); loss > 0 {
			w.write(r, s.GetStep(), tag(s.GetStage(), "train/loss"), loss)
		}
		if rate := show.Finite(s.GetSamplesPerSecond()); rate > 0 {
			w.write(r, s.GetStep(), tag(s.GetStage(), "train/samples_per_second"), rate)
		}
	}
	for ; r.scores < len(s.GetScores()); r.scores++ {
		w.score(r, s.GetScores()[r.scores])
	}
}

// score writes all values of a score. Those of a part have the part as their step.
func (w *Writer) score(r *run, c *proto.Score) {
	values := c.Metrics()
	if len(c.GetTasks()) == 0 {
		values["mean_prediction"], values["mean_label"] = c.GetMeanPrediction(), c.GetMeanLabel()
	}
	split, step := c.GetSplit(), c.GetVersion()
	if c.GetCalibrated() {
		split = "calibrated"
	}
	if c.GetPart() > 0 {
		split, step = "parts", uint64(c.GetPart())
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		w.write(r, step, tag(c.GetStage(), split+"/"+name), values[name])
	}
}

// tag puts the stage of a search before the name of a value, so that each has its own diagram.
func tag(stage, name string) string {
	if stage == "" {
		return name
	}
	return stage + "/" + name
}

// Restarted implements progress.Progress.
func (w *Writer) Restarted(string, int) {}

// Close closes the files.
func (w *Writer) Close() {
	for _, r := range w.runs {
		w.err = errors.Join(w.err, r.file.Close())
	}
	w.runs = map[string]*run{}
}

// Err is why something was not written; nil: all was.
func (w *Writer) Err() error { return w.err }

func (w *Writer) open(job string) (*run, error) {
	dir := filepath.Join(w.dir, job)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	now := w.now()
	// TensorBoard takes files with tfevents in their names, in the order of these.
	f, err := os.OpenFile(filepath.Join(dir, fmt.Sprintf("events.out.tfevents.%010d.%d.fathom", now.Unix(), now.Nanosecond())), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
	if err != nil {
		return nil, err
	}
	// An Event's field 3 is file_version.
	return &run{file: f}, record(f, protowire.AppendString(protowire.AppendTag(event(now, 0), 3, protowire.BytesType), "brain.Event:2"))
}

// write appends an event with one value, unless something has failed.
func (w *Writer) write(r *run, step uint64, name string, value float64) {
	if w.err != nil {
		return
	}
	// Summary.Value: tag = 1, simple_value = 2. Summary: value = 1. Event: summary = 5.
	v := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), name)
	v = protowire.AppendFixed32(protowire.AppendTag(v, 2, protowire.Fixed32Type), math.Float32bits(float32(value)))
	summary := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), v)
	w.err = record(r.file, protowire.AppendBytes(protowire.AppendTag(event(w.now(), step), 5, protowire.BytesType), summary))
}

// event begins an Event: wall_time = 1, step = 2, which is left out where it is 0.
func event(now time.Time, step uint64) []byte {
	b := protowire.AppendFixed64(protowire.AppendTag(nil, 1, protowire.Fixed64Type), math.Float64bits(float64(now.UnixNano())/1e9))
	if step == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, 2, protowire.VarintType), step)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// record writes a record as TFRecord files have it: length, its checksum, the bytes, their checksum.
func record(f *os.File, body []byte) error {
	b := binary.LittleEndian.AppendUint64(nil, uint64(len(body)))
	b = binary.LittleEndian.AppendUint32(b, masked(b))
	b = append(b, body...)
	_, err := f.Write(binary.LittleEndian.AppendUint32(b, masked(body)))
	return err
}

// masked is the checksum of TFRecord files: one that is not itself that of bytes with a checksum in them.
func masked(b []byte) uint32 {
	c := crc32.Checksum(b, castagnoli)
	return (c>>15 | c<<17) + 0xa282ead8
}
