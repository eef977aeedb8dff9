package coordinator

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/coordinator/store/storetest"
	"github.com/fathom-train/fathom/proto"
)

func TestTheNextLeaderFindsTheNewestIndexes(t *testing.T) {
	ctx, kept := t.Context(), storetest.NewMemory().Open()
	defer kept.Close()
	s, err := New(Config{Node: "c", Listen: "127.0.0.1:0", Store: kept})
	if err != nil {
		t.Fatal(err)
	}
	defer s.listener.Close()
	rights, err := kept.Campaign(ctx, s.keys.election(), s.self)
	if err != nil {
		t.Fatal(err)
	}
	l, err := newLeader(ctx, s, rights)
	if err != nil {
		t.Fatal(err)
	}
	find := func(x *indexes, key, shape, digest string) []byte {
		found, err := x.find(ctx, kept, l, &proto.IndexMessage{Key: key, Shape: shape}, digest)
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	index := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 1+i%3*indexChunkBytes) }
	find(&l.indexes, "", "", "")
	for i := range indexesMax + 2 {
		if err := l.indexes.add(ctx, l, storedIndex{Key: fmt.Sprint("k", i), Shape: "s", Digest: fmt.Sprint("d", i)}, index(i)); err != nil {
			t.Fatal(err)
		}
	}
	next := new(indexes)
	for _, c := range []struct {
		what, key, shape, digest string
		want                     []byte
	}{
		{"the same files", "k8", "s", "", index(8)},
		{"the oldest that is kept", "k2", "s", "", index(2)},
		{"one that has made room", "k1", "s", "", nil},
		{"files of another version", "other", "s", "", nil},
		{"a copy of the files that a job began with", "other", "s", "d4", index(4)},
		{"files of other sizes", "other", "t", "d4", nil},
	} {
		if got := find(next, c.key, c.shape, c.digest); !bytes.Equal(got, c.want) {
			t.Errorf("%s: an index of %d bytes, want %d", c.what, len(got), len(c.want))
		}
	}
	if err := rights.Write(ctx, store.Put(l.keys.indexSlot(next.list[0].Slot)+"1", []byte("damaged"))); err != nil {
		t.Fatal(err)
	}
	if find(next, "k2", "s", "") != nil {
		t.Error("a damaged index is used")
	}
}
