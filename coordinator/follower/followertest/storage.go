// Package followertest helps tests to fake a follower.Storage.
package followertest

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
)

// Storage is for a fake to embed. Its files have no times, its gate passes everything, and its models are never damaged or
// withdrawn. The fake adds the methods that list files and publish models. A method that neither has panics.
type Storage struct{ follower.Storage }

func (Storage) SetDispatcher(*remote.Dispatcher)                           {}
func (Storage) TableFiles(context.Context, job.Data) ([]chain.File, error) { return nil, nil }
func (Storage) Span(context.Context, *job.Job, chain.File) (timespan.Span, error) {
	return timespan.Span{}, nil
}
func (Storage) Merge(context.Context, follower.MergeOrder) (bool, error)   { return false, nil }
func (Storage) Verdict(context.Context, *proto.RemoteTask) ([]byte, error) { return nil, nil }
func (Storage) Judge(context.Context, *proto.JobStatus, string) (*chain.Rejection, error) {
	return nil, nil
}
func (Storage) Periods(context.Context, string) ([]chain.Finding, error) { return nil, nil }
func (Storage) LabelShift(context.Context, string) (job.LabelShift, error) {
	return job.LabelShift{}, nil
}
func (Storage) Newest(context.Context, string) (string, error)                      { return "", nil }
func (Storage) Begin(context.Context, string, string) error                         { return nil }
func (Storage) Withdrawn(context.Context, string, string) (bool, error)             { return false, nil }
func (Storage) Repair(context.Context, string, map[string]string) ([]string, error) { return nil, nil }
func (Storage) Observe(*proto.JobStatus)                                            {}
func (Storage) Report(context.Context, *proto.RemoteTask) error                     { return nil }
func (Storage) Findings(context.Context, string) ([]byte, error)                    { return nil, nil }

func (Storage) TakeNumber(_ context.Context, _ string, least uint64) (uint64, error) {
	return least, nil
}

func (Storage) History(context.Context, follower.HistoryOrder) (follower.History, error) {
	return follower.History{}, nil
}

func (Storage) Review(_ context.Context, _ string, _ *job.Job, periods [][]chain.File, _ string) ([]chain.Finding, error) {
	return make([]chain.Finding, len(periods)), nil
}

func (Storage) Compare(context.Context, string, *job.Job, string) (bool, string, error) {
	return false, "the scores are equal", nil
}
