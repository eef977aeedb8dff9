package report

import (
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/dataset"
)

// NoticesOf returns what the workers found unusual in a job's data.
func NoticesOf(s *proto.JobStatus) (all []dataset.Notice) {
	for _, n := range s.GetNotices() {
		all = append(all, dataset.Notice{Field: n.GetField(), Split: n.GetSplit(), File: n.GetFile(),
			Line: int(n.GetLine()), Count: int64(n.GetCount()), Text: n.GetText()})
	}
	return all
}
