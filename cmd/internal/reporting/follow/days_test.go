package follow

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/proto"
)

// jobs are those that a coordinator knows.
type jobs struct {
	client.API
	all map[string]*proto.JobStatus
}

func (j jobs) Status(_ context.Context, name string) (*proto.JobStatus, error) {
	if s := j.all[name]; s != nil {
		return s, nil
	}
	return nil, status.Error(codes.NotFound, name)
}

// TestWhatIsUnusualOfADay, where scores differ by a little every day.
func TestWhatIsUnusualOfADay(t *testing.T) {
	f, c := &proto.Follower{}, jobs{all: map[string]*proto.JobStatus{}}
	var want []string
	for i, day := range []struct {
		records uint64
		auc     float64
		loss    float64
		label   float64
		want    string
	}{
		{1000, .80, .50, .3, ""}, {1000, .81, .49, .3, ""}, {1100, .80, .50, .3, ""}, {1000, .795, .502, .3, ""},
		{300, .80, .50, .3, "usually 1,000 records"},
		{1000, .60, .70, .3, "AUC usually 0.8000, log loss usually 0.5000"},
		{1000, 0, .51, 0, "all labels are equal"},
		{1000, .90, .40, .3, ""}, // better is nothing to look after
	} {
		name := fmt.Sprintf("clicks-%d", i+1)
		file := name + ".csv"
		f.Links = append(f.Links, &proto.FollowLink{Number: uint64(i + 1), State: "trained", Job: name, Count: 1, Files: []*proto.FollowedFile{{Name: file}}})
		score := &proto.Score{Split: "train", Part: 1, Samples: day.records, Auc: day.auc, LogLoss: day.loss, MeanLabel: day.label, OneLabel: day.label == 0}
		s := &proto.JobStatus{Parts: []*proto.Part{{Name: file, Rows: day.records}}, Scores: []*proto.Score{score}}
		if i%2 == 1 { // it holds records out instead
			s.Parts, score.Part, score.Split = nil, 0, "test"
			s.Scores = append(s.Scores, &proto.Score{Split: "valid", Auc: 1})
		}
		c.all[name] = s
		want = append(want, day.want)
	}
	f.Links = append(f.Links, &proto.FollowLink{Number: 99, State: "trained", Job: "forgotten", Files: []*proto.FollowedFile{{Name: "x"}}})
	want = append(want, "") // it is listed without scores
	days, err := Days(t.Context(), c, f)
	if err != nil || len(days) != len(want) {
		t.Fatalf("%d days, %v", len(days), err)
	}
	for i, d := range days {
		if got := strings.Join(d.Unusual, ", "); got != want[i] {
			t.Errorf("%s: %q, want %q", d.Name, got, want[i])
		}
	}
}

// TestDaysHaveNamesThatTellThemApart, without the settings of their store.
func TestDaysHaveNamesThatTellThemApart(t *testing.T) {
	f, c := &proto.Follower{}, jobs{all: map[string]*proto.JobStatus{}}
	for i, file := range []string{"a/part.csv", "b/part.csv", "b/other.csv"} {
		f.Links = append(f.Links, &proto.FollowLink{Number: uint64(i + 1), State: "trained", Job: file, Count: 1, Files: []*proto.FollowedFile{{Name: "s3://data/" + file + "?region=x"}}})
		c.all[file] = &proto.JobStatus{Parts: []*proto.Part{{Name: file[2:]}}}
	}
	days, err := Days(t.Context(), c, f)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"s3://data/a/part.csv", "s3://data/b/part.csv", "other.csv"} {
		if days[i].Name != want {
			t.Errorf("day %d is called %s, want %s", i+1, days[i].Name, want)
		}
	}
}
