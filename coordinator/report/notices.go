package report

import (
	"slices"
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

// Routine reports whether most runs on sound data have a notice, so that people would learn to overlook the others. A terminal
// shows it only with --verbose. The report has all notices.
func Routine(notice string) bool {
	return slices.ContainsFunc([]string{"; that is usual for ids", "wait for late labels: keep their files"}, func(words string) bool {
		return strings.Contains(notice, words)
	})
}
