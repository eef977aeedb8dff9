// Package store owns the coordinator's durable state: one small key-value
// contract on etcd, and the election of the one coordinator that may write. It
// is the only package that knows etcd. Package storetest has a store in memory.
//
// There is no unfenced write. Reading is open to everyone; writing needs a
// Leadership, and every write is one transaction that holds only while the
// leader's election key is still the one it won with. A leader that was
// replaced while it was paused therefore cannot write, whatever its clock says.
//
// All methods may be called by several goroutines.
package store

import (
	"context"
	"errors"
	"fmt"
)

var (
	// ErrNotFound says that a key does not exist.
	ErrNotFound = errors.New("key not found")
	// ErrFenced says that the writer is no longer the leader; nothing was written.
	ErrFenced = errors.New("no longer the leader")
	// ErrTooLarge says that a write is above the limits of what a store accepts;
	// nothing was written, and the leadership stays.
	ErrTooLarge = errors.New("too large for the store")
	// ErrNoLeader says that nobody leads at the moment.
	ErrNoLeader = errors.New("no leader")
)

// Limits of what a store accepts, below those of etcd (1.5 MiB and 128
// operations for one request) so that all stores refuse the same writes.
const (
	// ValueBytesMax bounds the values of one transaction together.
	ValueBytesMax = 1400 << 10
	// OpsMax bounds the operations of one transaction.
	OpsMax = 100
)

// Entry is one key with its value.
type Entry struct {
	Key   string
	Value []byte
}

// Store is the coordinator's view of etcd.
type Store interface {
	// Get returns one entry or ErrNotFound. The read is linearizable.
	Get(ctx context.Context, key string) (Entry, error)
	// Range returns all entries whose key begins with prefix, keys ascending,
	// as of one moment.
	Range(ctx context.Context, prefix string) ([]Entry, error)
	// Campaign waits until the candidate leads the named election. A candidacy
	// or leadership of an earlier process of the same node is removed at once,
	// so that a restarted coordinator does not wait for its own old lease.
	Campaign(ctx context.Context, election string, c Candidate) (Leadership, error)
	// Leader returns who leads, or ErrNoLeader.
	Leader(ctx context.Context, election string) (Candidate, error)
	// Close gives up what this store holds, leaderships included.
	Close() error
}

// Candidate is who stands for election.
type Candidate struct {
	Node    string `json:"node"`    // stable over restarts
	Address string `json:"address"` // where it serves, told to those it should serve
}

// Leadership is a won election, and the right to write.
type Leadership interface {
	// Term is larger than that of every earlier leadership of the election.
	Term() int64
	// Done is closed when the leadership is lost or can no longer be renewed;
	// it may still hold then, but must no longer be acted upon.
	Done() <-chan struct{}
	// Write applies all operations or none, and only while the leadership
	// holds: otherwise ErrFenced. A write above the limits is ErrTooLarge.
	// After any other error it may or may not have happened.
	Write(ctx context.Context, ops ...Op) error
	// Resign ends the leadership, so that the next candidate need not wait.
	Resign(ctx context.Context) error
}

// Op is one operation of a write.
type Op struct {
	Kind  OpKind
	Key   string
	Value []byte
}

// OpKind says which function has made an Op.
type OpKind int

// The kinds of Put, Delete and DeleteAll.
const (
	OpPut OpKind = iota
	OpDelete
	OpDeleteAll
)

// Put writes a value, whatever was there.
func Put(key string, value []byte) Op { return Op{Kind: OpPut, Key: key, Value: value} }

// Delete removes a key; removing an absent one is no error.
func Delete(key string) Op { return Op{Kind: OpDelete, Key: key} }

// DeleteAll removes every key that begins with prefix. No other operation of the write
// may be about one of these.
func DeleteAll(prefix string) Op { return Op{Kind: OpDeleteAll, Key: prefix} }

// Bytes is what the operation counts of a write's ValueBytesMax.
func (op Op) Bytes() int { return len(op.Key) + len(op.Value) }

// CheckOps refuses a write that is empty or above the limits.
func CheckOps(ops []Op) error {
	if len(ops) == 0 {
		return errors.New("a write without operations")
	}
	if len(ops) > OpsMax {
		return fmt.Errorf("%w: a write of %d operations, at most %d are possible", ErrTooLarge, len(ops), OpsMax)
	}
	size := 0
	for _, op := range ops {
		if op.Key == "" {
			return errors.New("a write to the empty key")
		}
		size += op.Bytes()
	}
	if size > ValueBytesMax {
		return fmt.Errorf("%w: a write of %d bytes, at most %d are possible", ErrTooLarge, size, ValueBytesMax)
	}
	return nil
}
