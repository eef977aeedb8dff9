package train

import (
	"fmt"

	"github.com/fathom-train/fathom/deploy/plan"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
)

// keyBytes is what a value takes in the decoded data.
const keyBytes = 8

// reportBytes is about what the command takes for the samples of the publishing gate and the report.
const reportBytes = 384 << 20

// searchBytes is about what a worker takes for the search of a serving budget, beside its cache.
const searchBytes = 2 << 30

// Fits begins what FitMemory says if there is enough memory.
const Fits = "needs about"

// FitMemory takes fewer workers when the rows that are shuffled together do not fit into
// the memory of all of them, unless insist says that their number was asked for, and
// returns what to say of it before the run; "" when nobody knows how much memory there is.
func FitMemory(j *job.Job, memory uint64, insist bool) string {
	if memory == 0 {
		return ""
	}
	d, c := j.Spec.Data, &j.Spec.Cluster
	rows, fields := d.ShuffleWindowRows, d.TypicalValues()
	if s := d.Synthetic; s != nil {
		rows, fields = min(rows, int64(s.TrainRows)), s.Numeric+s.Categorical
	}
	need := uint64(rows) * uint64(fields) * keyBytes
	wanted := c.Workers
	has := func() uint64 { return plan.CacheLimit(memory, c.Workers, c.PS+2) }
	for !insist && c.Workers > 1 && has() < need {
		c.Workers--
	}
	said := ""
	if c.Workers < wanted {
		said = fmt.Sprintf("with %s of memory, %d of %d workers are started; the model stays the same (--workers %d starts them all)",
			show.Bytes(int64(memory)), c.Workers, wanted, wanted)
	}
	if has() >= need {
		if said == "" {
			least := plan.Need(need, c.Workers, c.PS+2)
			most := mostMemory(j, max(need, min(has(), uint64(d.CacheBytes))), fields)
			said = fmt.Sprintf(Fits+" %s of memory beside the rows of the model, and takes up to %s of this machine's %s",
				show.Bytes(int64(least)), show.Bytes(int64(min(most, memory))), show.Bytes(int64(memory)))
		}
		return said
	}
	if said != "" {
		said += ". "
	}
	return said + fmt.Sprintf("With %s of memory a worker keeps %s of the up to %s of rows that are shuffled together, and reads the others again and again, which is slow: more memory helps, or fewer workers",
		show.Bytes(int64(memory)), show.Bytes(int64(has())), show.Bytes(int64(need)))
}

// mostMemory is what a run takes once its workers' caches have so many bytes each. The command decodes records too.
func mostMemory(j *job.Job, cache uint64, values int) uint64 {
	c := &j.Spec.Cluster
	most := plan.Need(cache, c.Workers, c.PS+2) + uint64(c.Workers+1)*dataset.DecodingBytes(values) + reportBytes
	if j.Spec.Budget.Serving != "" {
		most += uint64(c.Workers) * searchBytes
	}
	return most
}
