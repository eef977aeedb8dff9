package cost

// coreLaw says how much faster several cores make a process. It is Amdahl's law, up to a number of cores.
type coreLaw struct {
	// serial is the share of a process's work that only one thread does. The matrix products are not part of that work.
	serial float64
	// byLane is the further share of a worker's work that only one thread for each of its lanes does.
	byLane float64
	// overlap is how well each further step in a pipeline fills the time of those two shares, from 0 to 1.
	overlap float64
	// most is the number of cores beyond which a process gets no faster.
	most float64
}

// These laws are fitted to the speed-ups in cores_test.go. The second is for the work beside the steps.
var (
	stepLaw   = coreLaw{serial: 0.28, byLane: 0.72, overlap: 0.1, most: 64}
	besideLaw = coreLaw{serial: 0.17, most: 16}
)

// WorthGain is how many times as fast twice the machines or cores must make a job to be of use.
const WorthGain = 1.1

// atDepth is the law with a pipeline. The stages of several steps overlap, so other threads have work during a serial section.
func (l coreLaw) atDepth(depth int) coreLaw {
	l.serial /= 1 + float64(l.overlap*float64(depth))
	l.byLane /= 1 + float64(l.overlap*float64(depth))
	return l
}

// busy returns how many of the given cores a process can occupy.
func (l coreLaw) busy(cores int) float64 { return min(max(1, float64(cores)), l.most) }

// gain returns the speed-up of the given number of cores over one core.
func (l coreLaw) gain(cores int) float64 {
	n := l.busy(cores)
	return n / (1 + float64(l.serial*(n-1)))
}

// compute returns the time that a worker with the given cores and lanes needs. products and rest are the CPU seconds of its
// matrix products and of its other work.
func (l coreLaw) compute(products, rest float64, cores int, lanes float64) float64 {
	n := l.busy(cores)
	return products/n + rest/l.gain(cores) + float64(l.byLane*rest*(1/min(n, lanes)-1/n))
}

// coresFor is the least number of cores that have this gain, or the most that are of use if that is less.
func (l coreLaw) coresFor(gain float64) int {
	cores := 1
	for l.gain(cores) < gain && l.gain(2*cores) >= WorthGain*l.gain(cores) {
		cores++
	}
	return cores
}

func (m Machines) serverCores() int {
	if m.ServerCores == 0 {
		return m.Cores
	}
	return m.ServerCores
}

// CoresToKeepUp is how many cores a server needs so that its processor takes no longer than that of a worker, but no more
// than are of use.
func (s Step) CoresToKeepUp() float64 { return float64(s.law.coresFor(s.ServerCPU / s.working)) }
