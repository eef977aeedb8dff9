package strategy

import "slices"

// Offer is one way to store a table.
type Offer struct {
	Size int64
	Loss float64
}

// basket has one offer for each of the first tables.
type basket struct {
	Offer
	last   int
	before *basket
}

// shelves is into how many steps the sizes of baskets are cut; of each step one basket is kept.
const shelves = 4096

// Cheapest returns the place of one offer of every table, with the least sum of losses within a limit that the first
// offers keep; no other one of a table may be smaller than its first. Buying what gains most per byte would spend on
// small tables what a large one needs for its next step.
func Cheapest(offers [][]Offer, limit int64) []int {
	var most int64
	for _, table := range offers {
		limit -= table[0].Size
		most += slices.MaxFunc(table, func(a, b Offer) int { return int(a.Size - b.Size) }).Size - table[0].Size
	}
	limit = max(0, min(limit, most))
	step, front := limit/shelves+1, []*basket{{}}
	for _, table := range offers {
		next := make([]basket, shelves+1)
		for _, b := range front {
			for i, o := range table {
				sum := Offer{b.Size + o.Size - table[0].Size, b.Loss + o.Loss}
				if sum.Size > limit {
					continue
				}
				if to := &next[(sum.Size+step-1)/step]; to.before == nil || sum.Loss < to.Loss {
					*to = basket{sum, i, b}
				}
			}
		}
		front = nil
		for _, b := range next {
			if b.before != nil && (front == nil || b.Loss < front[len(front)-1].Loss) {
				front = append(front, &b)
			}
		}
	}
	chosen := make([]int, len(offers))
	for b, t := front[len(front)-1], len(offers)-1; t >= 0; b, t = b.before, t-1 {
		chosen[t] = b.last
	}
	return chosen
}
