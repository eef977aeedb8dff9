package shard

// Mixed returns the key of a value that is computed, and so has no text: the number of a bin, a part of a time, or
// another key. It is the finalizer of SplitMix64, which an ONNX graph can compute.
func (h Hasher) Mixed(v uint64) Key {
	x := uint64(h) ^ v
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return Key(x ^ x>>31)
}
