package ps

import (
	"crypto/sha256"
	"hash"
	"sync"
)

// checksumPiece is how many bytes a checksum hands to its other thread at a time.
const checksumPiece = 256 << 10

// checksum is the SHA-256 of a checkpoint file. Hashing takes about as long as all the rest of writing one, so another thread
// hashes each piece while the next is filled. One that is given up needs no closing.
type checksum struct {
	hash            hash.Hash
	filling, hashed []byte
	hashing         sync.WaitGroup
}

// checksumPieces has the buffers of finished checksums. A short job writes a checkpoint every few milliseconds.
var checksumPieces = sync.Pool{New: func() any { return new([checksumPiece]byte) }}

func newChecksum() *checksum {
	piece := func() []byte { return checksumPieces.Get().(*[checksumPiece]byte)[:0] }
	return &checksum{hash: sha256.New(), filling: piece(), hashed: piece()}
}

// Write implements io.Writer, and never fails.
func (c *checksum) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), checksumPiece-len(c.filling))
		c.filling = append(c.filling, rest[:n]...)
		rest = rest[n:]
		if len(c.filling) == checksumPiece {
			c.handOver()
		}
	}
	return len(p), nil
}

func (c *checksum) handOver() {
	c.hashing.Wait()
	c.filling, c.hashed = c.hashed[:0], c.filling
	c.hashing.Go(func() { c.hash.Write(c.hashed) })
}

// sum returns the checksum of all that was written, and ends the checksum's use.
func (c *checksum) sum() []byte {
	c.handOver()
	c.hashing.Wait()
	for _, piece := range [][]byte{c.filling, c.hashed} {
		checksumPieces.Put((*[checksumPiece]byte)(piece[:checksumPiece]))
	}
	c.filling, c.hashed = nil, nil
	return c.hash.Sum(nil)
}
