package artifact

import (
	"encoding/binary"
	"math"
	"slices"
)

// scalesName is the tensor that has a bfloat16 scale for each row of all int8 tensors, in the model's order.
const scalesName = "__scales__"

// Below these sizes of a matrix and of its rows, int8 saves next to nothing.
const int8ElementsMin, int8RowMin = 256, 4

// quantize returns the int8 codes of a tensor and the scales of its rows, or nil if it stays float32.
//
// The largest weight of a row always gets the code ±127, and code × scale is exact. So decoded weights get the same codes again.
func quantize(t Tensor, values []float32) (codes, scales []byte) {
	if len(t.Shape) < 2 || t.Running || len(values) < max(int8ElementsMin, int8RowMin*t.Shape[0]) {
		return nil, nil
	}
	for row := range slices.Chunk(values, len(values)/t.Shape[0]) {
		largest := max(slices.Max(row), -slices.Min(row))
		upper := (math.Float32bits(max(largest/127, 0x1p-100)) + 1<<15) >> 16
		scale := math.Float32frombits(upper << 16)
		if !(max(largest, 127*scale) <= math.MaxFloat32) { // a diverged network must not look sound
			return nil, nil
		}
		scales = binary.LittleEndian.AppendUint16(scales, uint16(upper))
		for _, x := range row {
			codes = append(codes, byte(int8(math.Round(float64(x/scale)))))
		}
	}
	return codes, scales
}

func dequantize(codes, scales []byte) []float32 {
	values, width := make([]float32, len(codes)), len(codes)/(len(scales)/2)
	for i, code := range codes {
		values[i] = float32(int8(code)) * math.Float32frombits(uint32(binary.LittleEndian.Uint16(scales[i/width*2:]))<<16)
	}
	return values
}

// RoundDense returns a copy of a network with the values that a reader gets after CompactModel.Int8. Rounding twice changes nothing more.
func RoundDense(tensors []Tensor, dense [][]float32) [][]float32 {
	rounded := make([][]float32, len(tensors))
	for i, t := range tensors {
		if codes, scales := quantize(t, dense[i]); codes != nil {
			rounded[i] = dequantize(codes, scales)
		} else {
			rounded[i] = slices.Clone(dense[i])
		}
	}
	return rounded
}
