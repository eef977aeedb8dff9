package ps

import (
	"bytes"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAChecksumIsThatOfAllBytes(t *testing.T) {
	t.Parallel()
	for _, size := range []int{0, 100, checksumPiece, 5*checksumPiece + 17} {
		all := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(all)
		want := sha256.Sum256(all)
		for _, each := range []int{1000, 2*checksumPiece + 1} {
			c := newChecksum()
			for some := range slices.Chunk(all, each) {
				c.Write(some)
			}
			if !bytes.Equal(c.sum(), want[:]) {
				t.Errorf("%d bytes in writes of %d have another checksum", size, each)
			}
		}
	}
}
