package matrix

import "math"

// Pairing returns, for every row, the column it is given, each to one, so that the sum of the elements is as large as
// possible (the Hungarian method with shortest paths; Jonker and Volgenant, 1987). It takes N^3 steps.
func Pairing(worth Square) []int {
	n := worth.N
	// Columns and rows count from 1; 0 is the start of a search.
	ofRow, ofColumn := make([]float64, n+1), make([]float64, n+1) // potentials
	row := make([]int, n+1)                                       // of a column
	before := make([]int, n+1)
	for i := 1; i <= n; i++ {
		row[0] = i
		least := make([]float64, n+1)
		for j := range least {
			least[j] = math.Inf(1)
		}
		done := make([]bool, n+1)
		at := 0
		for row[at] != 0 {
			done[at] = true
			from, step, next := row[at], math.Inf(1), 0
			costs := worth.Row(from - 1)
			for j := 1; j <= n; j++ {
				if done[j] {
					continue
				}
				if cost := -costs[j-1] - ofRow[from] - ofColumn[j]; cost < least[j] {
					least[j], before[j] = cost, at
				}
				if least[j] < step {
					step, next = least[j], j
				}
			}
			for j := range done {
				if done[j] {
					ofRow[row[j]] += step
					ofColumn[j] -= step
				} else {
					least[j] -= step
				}
			}
			at = next
		}
		for at != 0 {
			row[at], at = row[before[at]], before[at]
		}
	}
	column := make([]int, n)
	for j := 1; j <= n; j++ {
		column[row[j]-1] = j - 1
	}
	return column
}
