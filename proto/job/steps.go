package job

// EvaluationBlockRows is how many consecutive rows of a split one evaluation
// block has; the last block of a split may have fewer. Scores are merged in
// block order, so the number is part of the result.
const EvaluationBlockRows = 16384

// What follows is of a training split that is one part; see Sequence.

// StepsPerEpoch returns how many global steps one pass over trainRows takes at the full batch size.
func (j *Job) StepsPerEpoch(trainRows int64) int64 { return j.Sequence(trainRows).PerEpoch() }

// Steps returns how many global steps the whole job takes.
func (j *Job) Steps(trainRows int64) int64 { return j.Sequence(trainRows).Steps() }

// Samples returns how many training samples the first steps consume.
func (j *Job) Samples(trainRows, steps int64) int64 { return j.Sequence(trainRows).Samples(steps) }

// BaseVersion returns the version that a global step is computed on: with a
// pipeline of depth k that after step-1-k, but none before first, the version
// that the tables were formed at.
func (j *Job) BaseVersion(first, step uint64) uint64 {
	behind := 1 + uint64(j.Depth())
	return max(step, first+behind) - behind
}

// PreImages returns how many versions beside the newest a shard must be able to
// go back to. A shard is at most 1+k versions ahead of the slowest, as a step
// is computed on what all have reached; and whoever computes the next step of
// the slowest again reads a version that is k older still.
// In mode async the newest state is read.
func (j *Job) PreImages() int {
	if j.Async() {
		return 0
	}
	return 1 + 2*j.Depth()
}

// Async reports whether the mode is async.
func (j *Job) Async() bool { return j.Spec.Train.Mode == ModeAsync }

// Depth is by how many steps a lane may be ahead: the depth of the pipeline, or
// the staleness that mode async allows.
func (j *Job) Depth() int {
	if j.Async() {
		return *j.Spec.Train.Staleness
	}
	return *j.Spec.Train.PipelineDepth
}
