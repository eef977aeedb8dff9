package report

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func TestIdsAreCountedByFieldWhileAJobTrains(t *testing.T) {
	s := &proto.JobStatus{Tables: []*proto.TableStatus{
		{Name: "linear", Ids: []*proto.IdCount{{Table: "user", Rows: 1200, Waiting: 3}, {Table: "page", Rows: 7, Expired: 12}}},
		{Name: "embedding"},
	}}
	want := []string{
		"ids of   rows  waiting  expired",
		"user    1,200        3        0",
		"page        7        0       12",
	}
	if got := IDLines(s); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := IDLines(&proto.JobStatus{Tables: []*proto.TableStatus{{Name: "linear"}}}); len(got) != 0 {
		t.Errorf("without such fields: %q", got)
	}
}
