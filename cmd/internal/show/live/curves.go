package live

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/report"
)

// curvesFile has the curves and the settings of a working directory's jobs: a report.Run without a result for each job's name.
const curvesFile = "curves.json"

// curvesEvery is how much of a curve is lost if a run is killed.
const curvesEvery = 10 * time.Second

// ReadCurves returns the curves in a working directory, by job. A directory of an earlier release has none.
func ReadCurves(dir string) (all map[string]report.Run, err error) {
	path := filepath.Join(dir, curvesFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return all, nil
}

// Recorder is a Board that keeps its curves in a working directory, so that a resumed run continues them.
type Recorder struct {
	*Board
	dir string

	// writing guards all below.
	writing sync.Mutex
	written time.Time
	err     error
}

// NewRecorder lets a new board continue the curves in dir.
func NewRecorder(b *Board, dir string) *Recorder {
	earlier, err := ReadCurves(dir)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.earlier = earlier
	return &Recorder{Board: b, dir: dir, written: b.now(), err: err}
}

// Status implements progress.Progress.
func (r *Recorder) Status(s *proto.JobStatus) {
	r.Board.Status(s)
	r.writeAfter(curvesEvery)
}

// Close implements progress.Progress.
func (r *Recorder) Close() { r.writeAfter(0) }

// Err is the first failure to read or write the curves.
func (r *Recorder) Err() error {
	r.writing.Lock()
	defer r.writing.Unlock()
	return r.err
}

// writeAfter writes the curves, unless that was done less than pause ago.
func (r *Recorder) writeAfter(pause time.Duration) {
	r.writing.Lock()
	defer r.writing.Unlock()
	if r.now().Sub(r.written) < pause {
		return
	}
	r.written = r.now()
	err := newfile.Write(filepath.Join(r.dir, curvesFile), func(w io.Writer) error { return json.NewEncoder(w).Encode(r.curves()) })
	r.err = cmp.Or(r.err, err)
}

// curves are the content of the curvesFile.
func (b *Board) curves() map[string]report.Run {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := map[string]report.Run{}
	maps.Copy(all, b.earlier) // of seeds whose turn has not come again
	for _, f := range b.jobs {
		all[f.name] = f.run(nil)
	}
	return all
}
