package local

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/deploy/logfile"
)

const (
	tailBytesMax = 8 << 10
	tailLines    = 12
	lineBytesMax = 4 << 10
)

// startNote begins the line that marks a start of the process.
const startNote = "# process "

var crashLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |runtime: failed ).{1,200}`)

// begin is called before each start of the process.
func (l *logFile) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.crash, l.written = "", 0
}

// logFile is the log of one process over all of its restarts: a file of bounded
// size, and the end of it in memory for messages.
type logFile struct {
	path string

	mu   sync.Mutex    // guards all below
	file *logfile.File // nil after close
	tail []byte
	// crash is why the last process has crashed. The stacks that follow would push that line out of the tail.
	crash   string
	written int   // by the last process
	err     error // first failure to write
}

func openLog(path string, bytesMax int64) (*logFile, error) {
	file, err := logfile.Open(path, logfile.Options{MaxBytes: bytesMax, Backups: 1, Perm: 0o644})
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	return &logFile{path: path, file: file}, nil
}

// Write appends. It never fails: a child must not die of a full disk because of
// its log, and what is lost here is told by close.
func (l *logFile) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tail = append(l.tail, b...)
	if found := crashLine.Find(l.tail[max(0, len(l.tail)-len(b)-min(l.written, 200)):]); found != nil {
		l.crash = strings.ToValidUTF8(string(found), "?")
	}
	l.written += len(b)
	if n := len(l.tail) - tailBytesMax; n > 0 {
		l.tail = append(l.tail[:0], l.tail[n:]...)
	}
	if l.file != nil {
		_, err := l.file.Write(b)
		l.err = cmp.Or(l.err, err)
	}
	return len(b), nil
}

// end returns the last lines, indented. The very last is the cause of a failure.
func (l *logFile) end() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := strings.Split(strings.TrimRight(strings.ToValidUTF8(string(l.tail), "?"), "\n"), "\n")
	// On a busy machine, the note of a start can come after all that the process has written.
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, startNote) })
	if l.crash != "" {
		lines = append(lines, l.crash)
	} else if len(lines) == 0 {
		lines = []string{"the process has written nothing"}
	}
	lines = lines[max(0, len(lines)-tailLines):]
	return "\t" + strings.Join(lines, "\n\t")
}

func (l *logFile) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file != nil {
		l.err = cmp.Or(l.err, l.file.Close())
		l.file = nil
	}
	if l.err != nil {
		return fmt.Errorf("log %s: %w", l.path, l.err)
	}
	return nil
}

// readyWatcher passes standard output on and calls ready at its first line that
// begins with the word ready.
type readyWatcher struct {
	next  *logFile
	ready func()
	line  []byte // unfinished, cut at lineBytesMax
}

func (w *readyWatcher) Write(b []byte) (int, error) {
	n, err := w.next.Write(b) // before anybody is told
	rest := b
	for w.ready != nil {
		part, after, complete := bytes.Cut(rest, []byte{'\n'})
		w.line = append(w.line, part[:min(len(part), lineBytesMax-len(w.line))]...)
		if !complete {
			break
		}
		if word, _, _ := bytes.Cut(w.line, []byte{' '}); string(word) == "ready" {
			w.ready()
			w.ready = nil
		}
		w.line, rest = w.line[:0], after
	}
	return n, err
}
