package report

import (
	"strings"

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

// NoteworthyOf is NoticesOf without the notices that only a report shows.
func NoteworthyOf(s *proto.JobStatus) []dataset.Notice { return dataset.Noteworthy(NoticesOf(s)) }

// Routine reports whether a notice, or a note of the publishing gate, comes with every job that has late labels or a final stage.
func Routine(notice string) bool {
	return strings.Contains(notice, "wait for late labels: keep their files") || strings.Contains(notice, "compared before the final stage")
}
