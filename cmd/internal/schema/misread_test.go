package schema

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestTheIndexOfADataFrameIsLeftOut(t *testing.T) {
	t.Parallel()
	for _, index := range []string{"__index_level_0__", "Unnamed: 0"} {
		tables := drawn("y city index", 2000, func(r *rand.Rand, i int) []any { // two frames of different sizes
			return []any{flag(i >= 1700), fmt.Sprint("c", r.IntN(5)), i % 1700}
		})
		tables.Train.Columns[2] = index
		expect(t, jobFor(t, tables, Options{}), "it is the index of a pandas DataFrame", "!name: "+quote(index), "!warning")
		expect(t, jobFor(t, tables, Options{Types: map[string]string{index: "numeric"}}), "name: "+quote(index))
	}
}

func TestIdsWithUnderscoresAreNoNumbersInContainers(t *testing.T) {
	t.Parallel()
	for _, format := range []string{`["1_%d", "12_%d", "300_%d", "4100_%d"]`, "[1_%d, 12_%d, 300_%d, 4100_%d]", "a:1_%d|b:12_%d|c:300_%d|d:4100_%d"} {
		tables := drawn("y cross_features", 1000, func(r *rand.Rand, _ int) []any {
			return []any{r.IntN(2), fmt.Sprintf(format, r.IntN(20), r.IntN(20), r.IntN(20), r.IntN(20))}
		})
		expect(t, jobFor(t, tables, Options{}), "name: cross_features", "!numeric", "!size", "!weights")
	}
}

func TestALongSparseVectorIsAMap(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"(262144,[%d,%d],[%.2f,%.2f])", "SparseVector(262144, {%[1]d: %.2[3]f, %[2]d: %.2[4]f})"} {
		tables := drawn("y features", 1000, func(r *rand.Rand, _ int) []any {
			return []any{r.IntN(2), fmt.Sprintf(format, 7*r.IntN(200), 100_000+r.IntN(200), r.Float64(), r.Float64())}
		})
		expect(t, jobFor(t, tables, Options{}), "name: features, weights: plain, pooling: sum", "!size", "!separator")
	}
}
