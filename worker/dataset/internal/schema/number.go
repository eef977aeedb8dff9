package schema

import (
	"math"
	"strconv"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// Weight returns the weight of a numeric value: the value itself or its
// signed logarithm. ok is false when it does not fit a float32.
func (f *Field) Weight(x float64) (w float32, ok bool) {
	w = float32(x)
	if f.Transform == TransformLog || f.LogWeights {
		if w < 0 {
			w = -kernel.Log1p(-w)
		} else {
			w = kernel.Log1p(w)
		}
	}
	return w, !math.IsInf(float64(w), 0)
}

// Bucket returns the category of a numeric value: floor(ln(x)^2) for x > 2,
// as the preprocessing of Criteo does it, and floor(x) otherwise. The result is
// integral; it need not fit an int64.
//
// kernel.Ln has the same bits on every machine, so a value at a boundary falls on the
// same side everywhere.
func Bucket(x float64) float64 {
	if x > 2 {
		l := kernel.Ln(x)
		return math.Floor(l * l)
	}
	return math.Floor(x)
}

// BucketKey returns the key of a bucket: that of its decimal text.
func BucketKey(h shard.Hasher, b float64) shard.Key {
	if b >= -1<<53 && b <= 1<<53 {
		return h.Int(int64(b))
	}
	var buf [400]byte
	return h.Bytes(strconv.AppendFloat(buf[:0], b, 'f', -1, 64))
}
