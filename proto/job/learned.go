package job

import (
	"encoding/base64"
	"slices"
	"strings"
)

// Data.Learned has two kinds of entry, because each misses what the other finds.
//
// A fingerprint (worker/dataset/fingerprints.go) is a checksum of 32 consecutive records of a final stage. A match is certain, so it may change
// a training: the split is then Seen, and neither scored nor used to stop. The fingerprints of several final stages are kept side by side,
// so yesterday's stay as sharp as they were. But a fingerprint is lost when the records are reordered or mixed with others.
//
// A sample (worker/dataset/learned.go) has single records of all training data, and finds them in any order. But all earlier models
// share one sample, in which a day soon has no record left, and records can match by chance. So it only gives a warning,
// unless it finds most records of the validation files.

// learnedMax bounds Data.Learned.
const learnedMax = 96

// HavingLearned returns the job with the checksums of its own records in front of the inherited ones.
func (j *Job) HavingLearned(own []string) *Job {
	s := j.apart()
	inherited := slices.DeleteFunc(slices.Clone(s.Spec.Data.Learned), func(fingerprint string) bool {
		return slices.Contains(own, fingerprint) || isSample(fingerprint) // the own samples include the inherited ones
	})
	all := slices.Concat(own, inherited)
	s.Spec.Data.Learned = all[:min(len(all), learnedMax)]
	return s
}

// isSample tells the samples in Data.Learned from the fingerprints. A sample begins with its part of the data, as in "train:".
func isSample(entry string) bool { return strings.Contains(entry, ":") }

// sampledRecords estimates how many different records the samples were drawn from. A sample has two bytes and then six for each
// record. Its first byte says how often the records were halved.
func (d Data) sampledRecords() (records int64) {
	for _, entry := range d.Learned {
		_, text, _ := strings.Cut(entry, ":")
		if b, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(b) > 2 && b[0] <= 40 {
			records += int64(len(b)-2) / 6 << b[0]
		}
	}
	return records
}
