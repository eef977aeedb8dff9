package coordinator

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
)

const (
	// The newest indexes are kept, as long as they are no more than indexesMax and indexesBytesMax; the newest one always is.
	indexesMax, indexesBytesMax = 8, 64 << 20
	// indexChunkBytes of an index are one value in the store.
	indexChunkBytes = 1 << 20
)

func (k keys) indexList() string         { return k.cluster + "/indexes/list" }
func (k keys) indexSlot(slot int) string { return fmt.Sprintf("%s/indexes/%d/", k.cluster, slot) }

// indexes are those of the data of the last jobs, in the store. An index is listed only when all its chunks are written. It
// has one of a few slots, so that what a leader that died has half written is overwritten.
type indexes struct {
	mu   sync.Mutex    // guards what follows, and is taken before the leader's writing
	list []storedIndex // the oldest first; nil until it is read
	// last is the index that was read or written last.
	last    []byte
	lastSum string
}

// storedIndex describes an index. Key, Shape and Digest are as in proto.IndexMessage.
type storedIndex struct {
	Key    string `json:"key"`
	Shape  string `json:"shape"`
	Digest string `json:"digest"`
	Slot   int    `json:"slot"`
	Bytes  int    `json:"bytes"`
	SHA256 string `json:"sha256"`
}

func sumOfIndex(index []byte) string { return fmt.Sprintf("%x", sha256.Sum256(index)) }

// find returns the index of the files that a worker has, or nil. Once a job has begun with data of a digest, their index
// serves every copy of them: workers check each unit against it when they read it.
func (x *indexes) find(ctx context.Context, s store.Store, l *leader, join *proto.IndexMessage, digest string) ([]byte, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.list == nil {
		e, err := s.Get(ctx, l.keys.indexList())
		if err != nil && !errors.Is(err, store.ErrNotFound) {
			return nil, fmt.Errorf("load the list of indexes: %w", err)
		}
		if x.list = []storedIndex{}; err == nil && json.Unmarshal(e.Value, &x.list) != nil {
			l.log.Warn("the list of stored indexes cannot be read: the data are indexed again")
			x.list = []storedIndex{}
		}
	}
	for _, stored := range slices.Backward(x.list) {
		if stored.Shape != join.GetShape() || stored.Digest != digest && (stored.Key == "" || stored.Key != join.GetKey()) {
			continue
		}
		if stored.SHA256 == x.lastSum {
			return x.last, nil
		}
		var index []byte
		for chunk := 0; len(index) < stored.Bytes; chunk++ {
			e, err := s.Get(ctx, fmt.Sprint(l.keys.indexSlot(stored.Slot), chunk))
			if errors.Is(err, store.ErrNotFound) {
				break
			}
			if err != nil {
				return nil, fmt.Errorf("load the index of the data: %w", err)
			}
			index = append(index, e.Value...)
		}
		if sumOfIndex(index) == stored.SHA256 {
			x.last, x.lastSum = index, stored.SHA256
			return index, nil
		}
		l.log.Warn("a stored index is damaged and is not used", "slot", stored.Slot)
	}
	return nil, nil
}

// add stores an index in the place of the oldest ones. find has been called before.
func (x *indexes) add(ctx context.Context, l *leader, stored storedIndex, index []byte) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	put := func(ops ...store.Op) error {
		return l.commit(ctx, func(time.Time) (*write, error) { return &write{ops: ops, apply: func() {}}, nil })
	}
	list := func(all []storedIndex, ops ...store.Op) error {
		if err := put(append(ops, store.Put(l.keys.indexList(), encode(all)))...); err != nil {
			return err
		}
		x.list = all
		return nil
	}
	stored.Bytes, stored.SHA256 = len(index), sumOfIndex(index)
	first, size := len(x.list), stored.Bytes
	for ; first > 0 && len(x.list)-first < indexesMax-1 && size+x.list[first-1].Bytes <= indexesBytesMax; first-- {
		size += x.list[first-1].Bytes
	}
	kept := x.list[first:]
	var free []store.Op
	for slot := range indexesMax {
		if !slices.ContainsFunc(kept, func(k storedIndex) bool { return k.Slot == slot }) {
			stored.Slot, free = slot, append(free, store.DeleteAll(l.keys.indexSlot(slot)))
		}
	}
	if err := list(kept, free...); err != nil {
		return err
	}
	for chunk, part := range slices.Collect(slices.Chunk(index, indexChunkBytes)) {
		if err := put(store.Put(fmt.Sprint(l.keys.indexSlot(stored.Slot), chunk), part)); err != nil {
			return err
		}
	}
	x.last, x.lastSum = index, stored.SHA256
	return list(append(slices.Clone(kept), stored))
}
