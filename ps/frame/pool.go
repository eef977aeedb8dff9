package frame

import (
	"math/bits"

	"google.golang.org/grpc/mem"

	"github.com/fathom-train/fathom/ps/internal/spare"
)

// The sizes of the pool's buffers are between these powers of two, and four to a
// doubling: a buffer that is kept wastes a fifth at most.
const (
	sizeBitsMin = 8
	sizeBitsMax = 26 // MaxMessage
)

// Pool is what messages are received into and replies are made in. Unlike gRPC's
// own pool, which clears what it hands out and has nothing between 32 KiB and
// 1 MiB, it does not touch the memory: its buffers have arbitrary content.
var Pool mem.BufferPool = &pool{}

type pool struct {
	bySize [4*(sizeBitsMax-sizeBitsMin) + 1]spare.Pool[[]byte]
}

// class returns the least size of the pool that n bytes fit into, and its place.
func class(n int) (size, place int) {
	n = max(n, 1<<sizeBitsMin)
	doublings := bits.Len(uint(n-1)) - 1 // of the power of two below n
	quarter := 1 << (doublings - 2)
	quarters := (n + quarter - 1) / quarter // 5 to 8
	return quarters * quarter, 4*(doublings-sizeBitsMin) + quarters - 4
}

// Get returns a buffer of n bytes.
func (p *pool) Get(n int) *[]byte {
	size, place := class(n)
	if place >= len(p.bySize) {
		b := make([]byte, n)
		return &b
	}
	if b := p.bySize[place].Get(); b != nil {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, size)
	return &b
}

// Put takes a buffer back that came from Get; others are left to the collector.
func (p *pool) Put(b *[]byte) {
	if size, place := class(cap(*b)); size == cap(*b) && place < len(p.bySize) {
		p.bySize[place].Put(b)
	}
}

// The sizes of gRPC's buffers. A read of more than ReadBuffer goes straight into the Pool's memory, which saves a copy of
// every message. What is written stays in the second-level cache until it is encrypted.
const ReadBuffer, WriteBuffer = 2 << 10, 128 << 10
