package job

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Data.Learned has two kinds of entry, because each misses what the other finds.
//
// A fingerprint (worker/dataset/fingerprints.go) is a checksum of 32 consecutive records of a final stage. A match is certain, so it may change
// a training: the split is then Seen, and neither scored nor used to stop. The fingerprints of several final stages are kept side by side,
// so yesterday's stay as sharp as they were. But a fingerprint is lost when the records are reordered or mixed with others.
//
// A sample (worker/dataset/learned.go) has single records of all training data, and finds them in any order. But all earlier models
// share one sample, in which a day soon has no record left, and records can match by chance. So it tells only that
// many records are learned, and its Reach tells which.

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

// Reach says that some records are older than a Unix time, by their time column. It is zero if they have no times.
type Reach struct {
	Column string
	Until  int64
}

// Later returns the one that reaches further.
func (r Reach) Later(other Reach) Reach {
	if other.Until > r.Until {
		return other
	}
	return r
}

// Sample is an entry of Data.Learned that is no fingerprint.
type Sample struct {
	// Of names the part of the data that it was drawn from, and Reach is that of all records of this part.
	Of    string
	Reach Reach
	// Records has two bytes and then six for each record. Its first byte says how often the records were halved.
	Records []byte
}

// String returns the entry.
func (s Sample) String() string {
	entry := s.Of + ":" + base64.RawURLEncoding.EncodeToString(s.Records)
	if s.Reach.Until > 0 {
		entry += fmt.Sprintf(":%d:%s", s.Reach.Until, s.Reach.Column)
	}
	return entry
}

// Samples returns those among the entries of Data.Learned.
func Samples(learned []string) (all []Sample) {
	for _, entry := range learned {
		parts := strings.SplitN(entry, ":", 4)
		if len(parts) < 2 {
			continue
		}
		records, err := base64.RawURLEncoding.DecodeString(parts[1])
		if err != nil {
			continue // a user has edited it
		}
		s := Sample{Of: parts[0], Records: records}
		if len(parts) == 4 {
			if until, err := strconv.ParseInt(parts[2], 10, 64); err == nil {
				s.Reach = Reach{parts[3], until}
			}
		}
		all = append(all, s)
	}
	return all
}

// LearnedReach returns the Reach of all records that the earlier models have learned. Its column is the job's own time column if it
// names one. A warm start may not, because it gives up its holdout by time.
func (j *Job) LearnedReach() (r Reach) {
	for _, s := range Samples(j.Spec.Data.Learned) {
		r = r.Later(s.Reach)
	}
	r.Column = cmp.Or(j.TimeColumn(), r.Column)
	return r
}

// AfterLearned returns the window of an update that leaves out the records of the earlier models.
func (j *Job) AfterLearned() *LabelDelay {
	r := j.LearnedReach()
	return Since(r.Column, r.Until, nil)
}

// sampledRecords estimates how many different records the samples were drawn from.
func (d Data) sampledRecords() (records int64) {
	for _, s := range Samples(d.Learned) {
		if b := s.Records; len(b) > 2 && b[0] <= 40 {
			records += int64(len(b)-2) / 6 << b[0]
		}
	}
	return records
}
