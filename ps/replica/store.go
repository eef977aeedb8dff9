package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
)

// Disk is what a log lives on: raft-wal, or a stand-in of the tests.
type Disk interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// store is raft's view of the disk. It checks every entry that is read, keeps
// the tail file, and knows how long an operation has been under way.
type store struct {
	Disk
	// first hides the entries that were cut before raft started: raft-wal still reads those of its newest segment.
	first uint64

	dir  string
	tail *tailFile
	// opened is the origin of started: durations since it are monotonic.
	opened time.Time
	// started is when each kind of operation began (ns since opened), 0 when idle.
	started [opKinds]atomic.Int64
	// appends are the times that the last ones took, and appended counts them all.
	appends  [4]atomic.Int64
	appended atomic.Uint32
	// serving is set once raft runs; from then on damage ends the goroutine
	// that met it, after telling fail.
	serving atomic.Bool
	fail    func(error)
	// failed is the first write that failed.
	failed atomic.Pointer[error]
	// commands has the terms of the commands that verify has read, by index.
	commands map[uint64]uint64
}

type opKind int

const (
	opAppend opKind = iota
	opDelete
	opStable
	opKinds
)

func (k opKind) String() string { return [...]string{"append", "delete", "stable"}[k] }

// newStore wraps an open disk; tailPath is its tail file.
func newStore(d Disk, dir, tailPath string, fail func(error)) (*store, error) {
	tail, err := openTail(tailPath)
	if err != nil {
		return nil, err
	}
	return &store{Disk: d, dir: dir, tail: tail, opened: time.Now(), fail: fail}, nil
}

// verifyBallast is small, because a server verifies the logs of all its groups.
const verifyBallast = 8 << 20

// verify reads the whole log: every checksum, the order of the terms, that
// nothing synced is missing at its end.
func (s *store) verify() (first, last uint64, err error) {
	if first, err = s.Disk.FirstIndex(); err != nil {
		return 0, 0, fmt.Errorf("first index of log %s: %w", s.dir, err)
	}
	if last, err = s.Disk.LastIndex(); err != nil {
		return 0, 0, fmt.Errorf("last index of log %s: %w", s.dir, err)
	}
	known, err := readTail(s.tail.path)
	if err != nil {
		return 0, 0, err
	}
	if last < known {
		return 0, 0, damaged(s.segment(math.MaxUint64), "the log ends at entry %d, entry %d was written", last, known)
	}
	// raft-wal makes new memory for every entry, twice. Beside a heap as small as that of a server that starts, the collector
	// would take most of the time. This is never touched, so the system gives no memory for it.
	ballast := make([]byte, min(verifyBallast, (last-first)<<16))
	defer runtime.KeepAlive(ballast)
	s.commands = map[uint64]uint64{}
	var term uint64
	for i := first; i <= last && last > 0; i++ {
		var l raft.Log
		if err := s.read(i, &l); err != nil {
			return 0, 0, damaged(s.segment(i), "entry %d: %w", i, err)
		}
		if l.Term < term {
			return 0, 0, damaged(s.segment(i), "entry %d is of term %d, the one before it of term %d", i, l.Term, term)
		}
		if term = l.Term; l.Type == raft.LogCommand {
			s.commands[i] = term
		}
	}
	return first, last, nil
}

// verifyTerm finds that the newest term was forgotten, and with it the vote in it:
// it is stored before the first entry of a term is.
func (s *store) verifyTerm(last uint64) error {
	if last == 0 {
		return nil
	}
	var l raft.Log
	if err := s.read(last, &l); err != nil {
		return damaged(s.segment(last), "entry %d: %w", last, err)
	}
	stored, err := s.GetUint64(currentTerm)
	if err != nil {
		return err
	}
	if stored < l.Term {
		return damaged(filepath.Join(s.dir, metadb.FileName), "the newest term in it is %d, entry %d is of term %d", stored, last, l.Term)
	}
	return nil
}

// segment names the file that holds an entry: the files' names carry the index
// of their first entry. The directory, if it cannot be told.
func (s *store) segment(index uint64) string {
	found, best := s.dir, uint64(0)
	files, _ := filepath.Glob(filepath.Join(s.dir, "*.wal"))
	for _, f := range files {
		var base, id uint64
		if _, err := fmt.Sscanf(filepath.Base(f), "%020d-%016x.wal", &base, &id); err == nil && base <= index && base >= best {
			found, best = f, base
		}
	}
	return found
}

// IsMonotonic tells raft that the log has no gaps.
func (s *store) IsMonotonic() bool {
	m, ok := s.Disk.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// GetLog reads one entry. Damage takes the replica out of service: the
// goroutine of raft that asked ends here, running its deferred calls, because
// raft's answer to an error would be a panic of the whole process, and other
// groups must go on.
func (s *store) GetLog(index uint64, l *raft.Log) error {
	if index < s.first {
		return raft.ErrLogNotFound
	}
	err := s.read(index, l)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, wal.ErrClosed) {
		return err
	}
	err = damaged(s.segment(index), "entry %d: %w", index, err)
	if s.serving.Load() {
		s.fail(err)
		runtime.Goexit()
	}
	return err
}

// read reads and checks one entry. The library panics on some damage.
func (s *store) read(index uint64, l *raft.Log) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v: %w", p, errChecksum)
		}
	}()
	*l = raft.Log{}
	err = s.Disk.GetLog(index, l)
	if err != nil {
		return err
	}
	if err := unseal(l); err != nil {
		return err
	}
	if l.Index != index {
		return fmt.Errorf("entry %d stands in its place: %w", l.Index, errChecksum)
	}
	return nil
}

// StoreLog appends one entry.
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries and returns when they are on disk.
func (s *store) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	defer s.begin(opAppend)()
	sealed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		sealed[i] = seal(l)
	}
	began := time.Now()
	if err := s.Disk.StoreLogs(sealed); err != nil {
		return s.refuse(fmt.Errorf("append to log %s: %w", s.dir, err))
	}
	s.appends[s.appended.Add(1)%uint32(len(s.appends))].Store(int64(time.Since(began)))
	if err := s.tail.set(logs[len(logs)-1].Index, false); err != nil {
		return s.refuse(err)
	}
	return nil
}

// DeleteRange cuts the log at either end.
func (s *store) DeleteRange(lo, hi uint64) error {
	defer s.begin(opDelete)()
	last, err := s.Disk.LastIndex()
	if err != nil {
		return fmt.Errorf("last index of log %s: %w", s.dir, err)
	}
	if hi >= last {
		first, err := s.Disk.FirstIndex()
		if err != nil {
			return fmt.Errorf("first index of log %s: %w", s.dir, err)
		}
		keep := lo - 1
		if lo <= first {
			keep = 0
		}
		if err := s.tail.set(keep, true); err != nil {
			return s.refuse(err)
		}
	}
	if err := s.Disk.DeleteRange(lo, hi); err != nil {
		return s.refuse(fmt.Errorf("cut log %s: %w", s.dir, err))
	}
	return nil
}

// refuse takes the replica out of service after a failed write: what is on
// disk is not known any more, and a failed sync must never be tried again.
func (s *store) refuse(err error) error {
	s.failed.CompareAndSwap(nil, &err)
	if s.serving.Load() && !errors.Is(err, wal.ErrClosed) {
		s.fail(err)
	}
	return err
}

// Set stores a value with its checksum.
func (s *store) Set(key, val []byte) error {
	defer s.begin(opStable)()
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, val)
	b := append(binary.LittleEndian.AppendUint32(nil, sum), val...)
	if err := s.Disk.Set(key, b); err != nil {
		err = s.refuse(fmt.Errorf("store %s in %s: %w", key, s.dir, err))
		if s.serving.Load() {
			runtime.Goexit() // raft would panic: see GetLog
		}
		return err
	}
	return nil
}

// Get returns a value, or nil when there is none.
func (s *store) Get(key []byte) ([]byte, error) {
	b, err := s.Disk.Get(key)
	if err != nil && err.Error() == notStored {
		return nil, nil
	}
	if err != nil || len(b) == 0 {
		return nil, err
	}
	if len(b) < 4 || crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, b[4:]) != binary.LittleEndian.Uint32(b) {
		return nil, damaged(filepath.Join(s.dir, metadb.FileName), "value of %s: %w", key, errChecksum)
	}
	return b[4:], nil
}

// SetUint64 stores a number.
func (s *store) SetUint64(key []byte, val uint64) error {
	return s.Set(key, binary.LittleEndian.AppendUint64(nil, val))
}

// GetUint64 returns a number, 0 when there is none.
func (s *store) GetUint64(key []byte) (uint64, error) {
	b, err := s.Get(key)
	if err != nil || len(b) == 0 {
		return 0, err
	}
	if len(b) != 8 {
		return 0, damaged(filepath.Join(s.dir, metadb.FileName), "value of %s has %d bytes", key, len(b))
	}
	return binary.LittleEndian.Uint64(b), nil
}

// Close closes log and tail file.
func (s *store) Close() error { return errors.Join(s.Disk.Close(), s.tail.close()) }

func (s *store) begin(k opKind) (end func()) {
	s.started[k].Store(int64(time.Since(s.opened)) + 1)
	return func() { s.started[k].Store(0) }
}

// stalled returns the longest operation under way and its kind.
func (s *store) stalled() (time.Duration, opKind) {
	var longest time.Duration
	var kind opKind
	for k := range s.started {
		if at := s.started[k].Load(); at != 0 {
			if d := time.Since(s.opened) - time.Duration(at-1); d > longest {
				longest, kind = d, opKind(k)
			}
		}
	}
	return longest, kind
}
