package follower

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
)

// plainStorage is followertest.Storage, which the tests of this package cannot import.
type plainStorage struct{ Storage }

func (plainStorage) TableFiles(context.Context, job.Data) ([]chain.File, error) { return nil, nil }
func (plainStorage) Span(context.Context, *job.Job, chain.File) (timespan.Span, error) {
	return timespan.Span{}, nil
}
func (plainStorage) Judge(context.Context, *proto.JobStatus, string) (*chain.Rejection, error) {
	return nil, nil
}
func (plainStorage) Periods(context.Context, string) ([]chain.Finding, error) { return nil, nil }
func (plainStorage) LabelShift(context.Context, string) (job.LabelShift, error) {
	return job.LabelShift{}, nil
}
func (plainStorage) Withdrawn(context.Context, string, string) (bool, error) { return false, nil }
func (plainStorage) Repair(context.Context, string, map[string]string) ([]string, error) {
	return nil, nil
}
func (plainStorage) Observe(*proto.JobStatus)                        {}
func (plainStorage) Report(context.Context, *proto.RemoteTask) error { return nil }

func (plainStorage) History(context.Context, HistoryOrder) (History, error) {
	return History{}, nil
}

func (plainStorage) Review(_ context.Context, _ string, _ *job.Job, periods [][]chain.File, _ string) ([]chain.Finding, error) {
	return make([]chain.Finding, len(periods)), nil
}

func (plainStorage) Compare(context.Context, string, *job.Job, string) (bool, string, error) {
	return false, "the scores are equal", nil
}
