// Package shm passes the large bodies of pulls and pushes through the memory that the processes of a local cluster share, which
// saves their encryption and their way through a socket. The calls themselves still go through gRPC, with its checks.
//
// Each process has a region of buffers that only it fills. A call names a buffer and the random ticket of its content. The receiver
// copies the body and then clears the ticket, which succeeds only if the buffer has not been taken for anything else. So nobody
// waits for a process that is killed or stopped, and a body that is gone is sent again like any lost message.
package shm

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/fathom-train/fathom/deploy/local"
	"github.com/fathom-train/fathom/ps/frame"
)

// Only the pages that are written take memory, and a sender prefers its first buffers.
const (
	regions     = 64
	buffers     = 16
	bufferBytes = 16 << 20
	regionBytes = buffers * bufferBytes
	// ticketBytes keeps a ticket in a cache line of its own.
	ticketBytes = 64
	// bodyLeast is the size below which the socket is as cheap.
	bodyLeast = 16 << 10
	bodyMost  = bufferBytes - ticketBytes
)

// patience is how long a body is kept for a receiver that may have given up its call.
const patience = time.Second

// Memory is this process's view of the shared memory.
type Memory struct {
	file *os.File
	// name tells this memory from that of any other cluster.
	name string
	own  uint32

	mu      sync.Mutex
	mapped  [regions][]byte
	filling [buffers]bool
	filled  [buffers]time.Time
}

// Inherit returns the memory that a local cluster has handed to this process, or nil if there is none.
func Inherit() (*Memory, error) {
	number, name, ok := strings.Cut(os.Getenv(local.MemoryVariable), ":")
	if !ok {
		return nil, nil
	}
	fd, err := strconv.Atoi(number)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", local.MemoryVariable, err)
	}
	syscall.CloseOnExec(fd)
	if err := os.Unsetenv(local.MemoryVariable); err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "shared memory")
	own, err := claimRegion(file)
	if err != nil {
		return nil, err
	}
	return open(file, name, own)
}

// claimRegion locks the first free region. The kernel releases the lock when the process ends, however that happens.
func claimRegion(file *os.File) (region uint32, err error) {
	for region = range regions {
		lock := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart, Start: int64(region), Len: 1}
		if err = syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &lock); err == nil {
			return region, nil
		}
	}
	return 0, fmt.Errorf("claim one of %d regions of the shared memory: %w", regions, err)
}

func open(file *os.File, name string, own uint32) (*Memory, error) {
	if err := file.Truncate(regions * regionBytes); err != nil {
		return nil, err
	}
	m := &Memory{file: file, name: name, own: own}
	if _, _, err := m.buffer(own, 0); err != nil {
		return nil, err
	}
	return m, nil
}

// buffer returns the ticket of a buffer, which is 0 if it is free, and its room. The caller holds mu.
func (m *Memory) buffer(region, number uint32) (ticket *atomic.Uint64, room []byte, err error) {
	if m.mapped[region] == nil {
		m.mapped[region], err = syscall.Mmap(int(m.file.Fd()), int64(region)*regionBytes, regionBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
		if err != nil {
			return nil, nil, fmt.Errorf("map the shared memory: %w", err)
		}
	}
	b := m.mapped[region][number*bufferBytes:][:bufferBytes]
	return (*atomic.Uint64)(unsafe.Pointer(&b[0])), b[ticketBytes:], nil
}

// reference names a body in the memory. The zero value names none.
type reference struct {
	Ticket               uint64
	Region, Buffer, Size uint32
}

// put copies a body into a buffer. It names none if the body is too small or too large, or if all buffers are taken.
func (m *Memory) put(body []byte) reference {
	if len(body) < bodyLeast || len(body) > bodyMost {
		return reference{}
	}
	ref, room := m.reserve()
	if room == nil {
		return reference{}
	}
	ref.Size = uint32(copy(room, body))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.filling[ref.Buffer] = false
	m.filled[ref.Buffer] = time.Now()
	return ref
}

func (m *Memory) reserve() (reference, []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for number := range uint32(buffers) {
		ticket, room, _ := m.buffer(m.own, number) // open has mapped this region
		if m.filling[number] || ticket.Load() != 0 && time.Since(m.filled[number]) < patience {
			continue
		}
		m.filling[number] = true
		ref := reference{Ticket: rand.Uint64() | 1, Region: m.own, Buffer: number}
		ticket.Swap(ref.Ticket) // unlike a store, it cannot be overtaken by the writes of the body
		return ref, room
	}
	return reference{}, nil
}

var errGone = errors.New("the body has left the shared memory")

// take returns a copy of a body in memory of frame.Get, and frees its buffer.
func (m *Memory) take(ref reference) ([]byte, error) {
	if ref.Region >= regions || ref.Buffer >= buffers || ref.Size > bodyMost {
		return nil, fmt.Errorf("the shared memory has no buffer %d of %d bytes in region %d", ref.Buffer, ref.Size, ref.Region)
	}
	m.mu.Lock()
	ticket, room, err := m.buffer(ref.Region, ref.Buffer)
	m.mu.Unlock()
	if err != nil {
		return nil, err
	}
	body := frame.Get(int(ref.Size))
	copy(*body, room)
	if !ticket.CompareAndSwap(ref.Ticket, 0) {
		frame.Put(body)
		return nil, errGone
	}
	return *body, nil
}
