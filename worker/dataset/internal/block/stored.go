package block

import (
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/shard"
)

// blockHead is what a stored block begins with: the numbers of its elements.
type blockHead struct {
	rows, fields                                                                                       int64
	groups, keys, samples, weights, offsets, first, weighted, index, labelCount, targets, dense, folds int64
}

// AppendStored appends the block as bytes: after the head come its slices, those with the widest
// elements first, so that each is aligned.
func (b *Block) AppendStored(out []byte) []byte {
	head := [1]blockHead{{int64(b.Rows), int64(b.Fields), int64(len(b.Groups)), int64(len(b.Keys)), int64(len(b.Samples)), int64(len(b.Weights)),
		int64(len(b.Offsets)), int64(len(b.First)), int64(len(b.Weighted)), int64(len(b.Index)), int64(len(b.Labels)), int64(len(b.Targets)), int64(len(b.Dense)), int64(len(b.Folds))}}
	out = slices.Grow(out, int(unsafe.Sizeof(head))+int(b.Bytes()))
	out = appendRaw(out, head[:])
	out = appendRaw(appendRaw(out, b.Groups), b.Keys)
	out = appendRaw(appendRaw(appendRaw(out, b.Samples), b.Weights), b.Offsets)
	out = appendRaw(appendRaw(out, b.First), b.Weighted)
	out = appendRaw(appendRaw(out, b.Targets), b.Dense)
	return append(appendRaw(appendRaw(out, b.Index), b.Labels), b.Folds...)
}

// Restored returns the block whose bytes these are; it keeps them.
func Restored(data []byte) *Block {
	head := takeRaw[blockHead](&data, 1)[0]
	b := &Block{Rows: int(head.rows), Fields: int(head.fields)}
	b.Groups, b.Keys = takeRaw[uint64](&data, head.groups), takeRaw[shard.Key](&data, head.keys)
	b.Samples, b.Weights, b.Offsets = takeRaw[float32](&data, head.samples), takeRaw[float32](&data, head.weights), takeRaw[int32](&data, head.offsets)
	b.First, b.Weighted = takeRaw[int32](&data, head.first), takeRaw[int32](&data, head.weighted)
	b.Targets, b.Dense = takeRaw[float32](&data, head.targets), takeRaw[float32](&data, head.dense)
	b.Index, b.Labels = takeRaw[uint16](&data, head.index), takeRaw[uint8](&data, head.labelCount)
	b.Folds = takeRaw[uint8](&data, head.folds)
	return b
}

// appendRaw appends numbers as they are in memory.
func appendRaw[T any](dst []byte, s []T) []byte {
	var one T
	return append(dst, unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(s))), len(s)*int(unsafe.Sizeof(one)))...)
}

// takeRaw takes n numbers from the beginning of data, which is aligned for them.
func takeRaw[T any](data *[]byte, n int64) []T {
	if n == 0 {
		return nil
	}
	var one T
	out := unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(*data))), n)
	*data = (*data)[n*int64(unsafe.Sizeof(one)):]
	return out
}
