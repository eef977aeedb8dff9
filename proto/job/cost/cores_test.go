package cost

import (
	"math"
	"testing"
)

// local is DeepFM on 26 ids and 13 numbers, as `fathom run` trains it with one worker and one server.
func local(batch, lanes, depth int) Job {
	const weights = 58369
	return Job{Batch: batch, Lanes: lanes, Depth: depth, Shards: 1, Replicas: 1, Tables: 39, Fields: 39, Numbers: 13, Width: 11,
		Weights: weights, DenseBytes: 4 * weights, ShardBytes: 4 * weights, Unlogged: true}
}

// measuredGains say how many times as fast as one core some cores make the steps of a job. e2e/measure/README.md says how
// they are measured. Those of fewer cores are left out, because the worker and the server then take cores from each other.
var measuredGains = []struct {
	job   Job
	gains map[int]float64
}{
	{local(4096, 1, 0), map[int]float64{16: 1.7}},
	{local(4096, 4, 0), map[int]float64{16: 3.7, 64: 4.0}},
	{local(16384, 16, 2), map[int]float64{16: 7.2, 64: 7.9}},
}

// localGain is the estimate of such a gain. The worker and the server share the cores, and no link or disk delays them.
func localGain(law coreLaw, j Job, cores int) float64 {
	step := estimate(law, j, Machines{Cores: cores, Link: math.Inf(1), Disk: math.Inf(1)}, 1, 1)
	return min(float64(cores), (step.WorkerCPU+step.ServerCPU)/step.Seconds)
}

// misfit adds up the squares of the logarithmic errors of a law.
func misfit(l coreLaw) (sum float64) {
	for _, m := range measuredGains {
		for cores, gain := range m.gains {
			sum += math.Pow(math.Log(localGain(l, m.job, cores)/gain), 2)
		}
	}
	return sum
}

func TestTheLawMeetsTheMeasuredGains(t *testing.T) {
	for _, m := range measuredGains {
		for cores, measured := range m.gains {
			estimated := localGain(stepLaw, m.job, cores)
			t.Logf("%d lanes at depth %d on %d cores: %.2f, estimated %.2f", m.job.Lanes, m.job.Depth, cores, measured, estimated)
			if max(estimated/measured, measured/estimated) > 1.25 {
				t.Errorf("%d cores make %+v %.2f times as fast, and the estimate is %.2f", cores, m.job, measured, estimated)
			}
		}
	}
}

func TestTheLawIsTheBestFit(t *testing.T) {
	best, least := stepLaw, misfit(stepLaw)-1e-9 // a tie leaves the law as it is
	for _, most := range []float64{16, 32, 64} {
		for serial := range 51 {
			for byLane := range 51 - serial {
				for overlap := range 11 {
					tried := coreLaw{float64(serial) / 50, float64(byLane) / 50, float64(overlap) / 10, most}
					if errors := misfit(tried); errors < least {
						best, least = tried, errors
					}
				}
			}
		}
	}
	if best != stepLaw {
		t.Errorf("the measured gains give coreLaw%+v: make that the stepLaw", best)
	}
}

// These phases of the first job share one law, so each may be off by a third.
func TestTheLawBesideTheStepsMeetsTheMeasuredGains(t *testing.T) {
	for phase, measured := range map[string]float64{"the first pass": 4.5, "an evaluation": 4.3} {
		if estimated := besideLaw.gain(16); max(estimated/measured, measured/estimated) > 4.0/3 {
			t.Errorf("16 cores make %s %.1f times as fast, and the estimate is %.1f", phase, measured, estimated)
		}
	}
}

func TestOneCoreDoesAllWorkAndMoreNeverSlowAStep(t *testing.T) {
	m := Typical()
	m.Cores = 1
	before := Estimate(criteo, m, 4, 32)
	if math.Abs(before.working/before.WorkerCPU-1) > 1e-12 {
		t.Errorf("one core takes %v s for %v CPU seconds", before.working, before.WorkerCPU)
	}
	for m.Cores = 2; m.Cores <= 128; m.Cores++ {
		step := Estimate(criteo, m, 4, 32)
		if step.Seconds > before.Seconds || step.working < step.WorkerCPU/float64(m.Cores) {
			t.Errorf("%d cores take %+v, and one less %+v", m.Cores, step, before)
		}
		before = step
	}
}

func TestAServerAsksForTheCoresThatKeepUpAndAreOfUse(t *testing.T) {
	for servers := 1; servers <= 32; servers++ {
		with := func(cores int) (keepsUp bool, gain float64) {
			m := Typical()
			m.ServerCores = cores
			step := Estimate(criteo, m, 4, servers)
			return step.ServerCPU/step.ServerGain <= step.working, step.ServerGain
		}
		enough := func(cores int) bool {
			keepsUp, gain := with(cores)
			_, doubled := with(2 * cores)
			return keepsUp || doubled < WorthGain*gain
		}
		cores := int(Estimate(criteo, Typical(), 4, servers).CoresToKeepUp())
		if !enough(cores) || cores > 1 && enough(cores-1) {
			t.Errorf("each of %d servers asks for %d cores", servers, cores)
		}
	}
}
