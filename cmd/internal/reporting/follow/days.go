// Package follow tells users what continuous training has done: its events, and the scores of the recent files.
package follow

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/analysis/gate"
)

// Day is one file with the metrics that the model had on it before it was trained on. For a job that does
// not evaluate each file, it is all of the job's files, with the final metrics on the held-out records.
type Day struct {
	Model   string    `json:"model"`
	Trained time.Time `json:"trained,omitzero"`
	Files   uint64    `json:"files"`
	Late    bool      `json:"late,omitempty"`
	// Split is where the scores are from: train, or the test or valid split.
	Split string `json:"split,omitempty"`
	report.Part
	// Unusual is what stands out from the files before it.
	Unusual []string `json:"unusual,omitempty"`
}

// daysTold is how many days are told, and jobs asked for.
const daysTold = 14

// Days are the last files that a cluster has trained on. Those of jobs that it does not know, such as
// the jobs of a cluster before it, have no time and no scores.
func Days(ctx context.Context, c client.API, f *proto.Follower) ([]Day, error) {
	var trained []*proto.FollowLink
	for _, l := range f.GetLinks() {
		if l.GetState() == "trained" {
			trained = append(trained, l)
		}
	}
	all := []Day{}
	for _, l := range trained[max(0, len(trained)-daysTold):] {
		s, err := c.Status(ctx, l.GetJob())
		if err != nil && status.Code(err) != codes.NotFound {
			return nil, err
		}
		all = append(all, daysOf(l, s, f.GetLinks())...)
	}
	for i := range all {
		all[i].Unusual = all[i].unusual(all[:i])
	}
	return all[max(0, len(all)-daysTold):], nil
}

// daysOf are the files of a job, or one day for all when it has not scored them one by one.
func daysOf(l *proto.FollowLink, s *proto.JobStatus, links []*proto.FollowLink) (all []Day) {
	day := Day{Model: fmt.Sprintf("%06d", l.GetNumber()), Files: 1}
	if s != nil {
		day.Trained = time.Unix(0, s.GetEndedUnixNano())
	}
	for _, p := range report.PartsOf(s) {
		day.Part, day.Split, day.Late = p, "train", false
		if own := filesNamed(p.Name, l); len(own) > 0 {
			day.Late = own[0].GetLate()
			if len(filesNamed(p.Name, links...)) > 1 { // leave-out could not tell which one is meant
				day.Name = FileName(own[0])
			}
		}
		all = append(all, day)
	}
	if len(all) == 0 {
		day.Files, day.Part, day.Late = l.GetCount(), report.Part{Name: FileName(l.GetFiles()[0])}, l.GetFiles()[0].GetLate()
		for _, score := range s.GetScores() {
			if day.Split == "test" && score.GetSplit() != "test" {
				continue
			}
			q := report.QualityOf(score)
			day.Split, day.Records, day.Quality, day.Calibration = score.GetSplit(), score.GetSamples(), &q, report.Calibration(score)
		}
		all = append(all, day)
	}
	return all
}

// FileName is the name of a file without the settings of its store, as leave-out and retry take it.
func FileName(f *proto.FollowedFile) string { return gate.Name(f.GetName()) }

// filesNamed are the files of links that a part may be: its name lacks the folder that all parts of its job are in.
func filesNamed(part string, links ...*proto.FollowLink) (found []*proto.FollowedFile) {
	for _, l := range links {
		for _, f := range l.GetFiles() {
			if strings.HasSuffix("/"+FileName(f), "/"+part) {
				found = append(found, f)
			}
		}
	}
	return found
}

// What is usual is told by the last files: at least usualMin, at most usualMax.
const usualMin, usualMax = 3, 7

// unusual compares a day with the median of those before it. Small steps and what varies anyway are no news.
func (d *Day) unusual(before []Day) (all []string) {
	if d.Quality == nil {
		return nil
	}
	if oneLabel(d) {
		all = append(all, "all labels are equal")
	}
	before = slices.DeleteFunc(slices.Clone(before), func(b Day) bool { return b.Quality == nil || oneLabel(&b) })
	before = before[max(0, len(before)-usualMax):]
	if len(before) < usualMin {
		return all
	}
	usual := func(of func(Day) float64) (middle, spread float64) {
		var values []float64
		for _, b := range before {
			values = append(values, of(b))
		}
		middle = median(values)
		for i, v := range values {
			values[i] = math.Abs(v - middle)
		}
		return middle, median(values)
	}
	const wide = 5 // so many times the usual distance from the median
	if n, _ := usual(func(b Day) float64 { return float64(b.Records) }); float64(d.Records) < n/2 || float64(d.Records) > 2*n {
		all = append(all, fmt.Sprintf("usually %s records", show.Grouped(uint64(n))))
	}
	if auc, spread := usual(func(b Day) float64 { return float64(b.AUC) }); !oneLabel(d) && float64(d.AUC) < auc-max(0.01, wide*spread) {
		all = append(all, fmt.Sprintf("AUC usually %.4f", auc))
	}
	if loss, spread := usual(func(b Day) float64 { return b.LogLoss }); d.LogLoss > loss+max(0.03*loss, wide*spread) {
		all = append(all, fmt.Sprintf("log loss usually %.4f", loss))
	}
	return all
}

// oneLabel reports whether all records of a day have one label.
func oneLabel(d *Day) bool { return math.IsNaN(float64(d.AUC)) }

func median(values []float64) float64 {
	values = slices.Sorted(slices.Values(values))
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
