package worker

import (
	"bytes"

	"github.com/fathom-train/fathom/proto/job"
)

// orderedJob is the job of the last order. Every epoch brings two orders with the same text, and checking it takes longer than the
// steps of a small epoch.
type orderedJob struct {
	text []byte
	job  *job.Job
}

// parse returns the job of an order's text. The caller must not change it.
func (o *orderedJob) parse(text []byte) (*job.Job, error) {
	if o.job != nil && bytes.Equal(text, o.text) {
		return o.job, nil
	}
	parsed, err := job.FromJSON(text)
	if err != nil {
		return nil, err
	}
	o.text, o.job = text, parsed
	return parsed, nil
}
