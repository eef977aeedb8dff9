package dataset

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
)

// A fingerprint is a checksum of consecutive records of a held-out split. A model stores a few for the records that its final stage
// has trained on. A warm start finds them again wherever the files or the bounds of the holdout have moved those records, and
// then knows that it must not evaluate on them.

const (
	// A fingerprint covers fingerprintRecords records, with their labels and their first fingerprintFields fields. A later job
	// may add fields behind those.
	fingerprintRecords, fingerprintFields = 32, 4
	// A split gets up to fingerprintsEach fingerprints, each from a run of fingerprintRun records.
	fingerprintsEach, fingerprintRun = 16, 4096
	// fingerprintSearched is how many records of a split are searched. The oldest come first in most files.
	fingerprintSearched = 1 << 18
)

// Fingerprints returns fingerprints that are spread evenly over the split. Workers divide the reading into equal parts, and
// this call does one part, counted from 0.
func (p *Split) Fingerprints(ctx context.Context, part, parts int) (fingerprints []string, err error) {
	for _, lo := range startsIn(p.Rows(), max(fingerprintRecords, (p.Rows()+fingerprintsEach-1)/fingerprintsEach), part, parts) {
		before := len(fingerprints)
		// The first records nearly always have both labels, and a whole run of a random holdout lies in many units.
		for rows := int64(2 * fingerprintRecords); rows <= fingerprintRun && len(fingerprints) == before; rows *= 2 {
			err := p.eachFingerprint(ctx, lo, lo+rows, func(sum uint64) bool {
				fingerprints = append(fingerprints, fingerprintOf(sum))
				return false
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return fingerprints, nil
}

// FindFingerprints returns the fingerprints whose records are in the split. part and parts are as for Fingerprints.
func (p *Split) FindFingerprints(ctx context.Context, fingerprints []string, part, parts int) (found []string, err error) {
	wanted := map[string]bool{}
	for _, fingerprint := range fingerprints {
		if strings.HasPrefix(fingerprint, fingerprintPrefix) { // the others are samples
			wanted[fingerprint] = true
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	for _, lo := range startsIn(min(p.Rows(), fingerprintSearched), fingerprintRun, part, parts) {
		err := p.eachFingerprint(ctx, lo, lo+fingerprintRun+fingerprintRecords-1, func(sum uint64) bool {
			if fingerprint := fingerprintOf(sum); wanted[fingerprint] {
				found = append(found, fingerprint)
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// startsIn cuts the multiples of stride below end into consecutive parts, and returns one part.
func startsIn(end, stride int64, part, parts int) (starts []int64) {
	for lo := int64(0); lo < end; lo += stride {
		starts = append(starts, lo)
	}
	return starts[part*len(starts)/parts : (part+1)*len(starts)/parts]
}

const fingerprintPrefix = "x"

func fingerprintOf(sum uint64) string { return fmt.Sprintf("%s%012x", fingerprintPrefix, sum>>16) }

// eachFingerprint calls f with the checksums within the rows [lo, hi), until it returns false. It passes over records that all have
// one label, because daily files may list the same users in the same order.
func (p *Split) eachFingerprint(ctx context.Context, lo, hi int64, f func(sum uint64) bool) error {
	var b Batch
	if err := p.readBy(ctx, p.alone, &b, lo, min(hi, p.Rows())); err != nil {
		return err
	}
	labels, records := make([]uint32, b.N), make([]uint64, b.N)
	for i := range records {
		labels[i] = math.Float32bits(b.Truth(i, i+1)[0])
		records[i] = uint64(labels[i])
		for _, key := range b.Keys[b.Offsets[i*b.Fields]:b.Offsets[i*b.Fields+min(fingerprintFields, b.Fields)]] {
			records[i] = random.Word(records[i], uint64(key))
		}
	}
	for i := 0; i+fingerprintRecords <= b.N; i++ {
		if !p.set.schema.Retrieval && !slices.ContainsFunc(labels[i:i+fingerprintRecords], func(y uint32) bool { return y != labels[i] }) {
			continue
		}
		var sum uint64
		for _, record := range records[i : i+fingerprintRecords] {
			sum = random.Word(sum, record)
		}
		if !f(sum) {
			break
		}
	}
	return nil
}
