package layer

import "github.com/fathom-train/fathom/compute/kernel"

// AddListwise adds scale times the gradient of a listwise loss to dLogits. A list is consecutive samples of one group, and its
// loss is the sum of -target * log(softmax(logits)). A target is a label times its weight, and NaN leaves the sample out.
// The logits of neighbors are stride apart.
func AddListwise(dLogits, logits []float32, stride int, targets []float32, groups []uint64, scale float32) {
	for lo, hi := 0, 0; lo < len(groups); lo = hi {
		var mass, top float32
		members := 0
		for ; hi < len(groups) && groups[hi] == groups[lo]; hi++ {
			if y := targets[hi]; y == y {
				if members == 0 || logits[hi*stride] > top {
					top = logits[hi*stride]
				}
				mass += y
				members++
			}
		}
		if mass == 0 || members < 2 {
			continue
		}
		var total float32
		for i := lo; i < hi; i++ {
			if y := targets[i]; y == y {
				total += kernel.Exp(logits[i*stride] - top)
			}
		}
		for i := lo; i < hi; i++ {
			if y := targets[i]; y == y {
				share := kernel.Exp(logits[i*stride]-top) / total
				dLogits[i*stride] += float32(scale * (float32(mass*share) - y))
			}
		}
	}
}
